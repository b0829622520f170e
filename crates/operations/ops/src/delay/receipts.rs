//! Collects and verifies the validators' acceptances of a transaction.

use std::{collections::BTreeSet, path::Path, time::Duration};

use alloy::primitives::{B256, Bytes};
use ande_client::{
    text::{note, plain},
    tx::{L1, Named, Signed, files},
};
use ande_primitives::{Committee, Domain, Era, MAX_COMMITTEE, SignedAcceptance};
use ande_rpc::delay::is_enough;
use eyre::{Result, eyre};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::sources::{Source, Sources};

/// Number of times that the nodes are asked. Gossip needs a moment to reach every validator.
const ATTEMPTS: usize = 3;
/// Pause between attempts. A node reuses the validators' responses for a second.
const RETRY_DELAY: Duration = Duration::from_millis(1_200);

/// The receipt file. A proof file has these members too, so its receipts can serve a newer proof.
#[derive(Debug, Deserialize, Serialize)]
pub struct ReceiptFile {
    transaction: Bytes,
    acceptances: Vec<SignedAcceptance>,
}

/// Verified acceptances of one transaction, each from a different member of the current set.
#[derive(Debug)]
pub struct Receipts {
    /// The accepted transaction.
    pub transaction: Signed,
    /// The validators' signed receipts.
    pub acceptances: Vec<SignedAcceptance>,
    domain: Domain,
    era: Era,
    /// The current validator set.
    pub committee: Committee,
}

impl Receipts {
    async fn new(l1: &L1, transaction: Signed) -> Result<Self> {
        let (era, committee) = l1.current_set().await?;
        Ok(Self { transaction, acceptances: Vec::new(), domain: l1.domain.clone(), era, committee })
    }

    /// Reads a receipt file or a proof file, and keeps its valid acceptances.
    pub async fn read(l1: &L1, path: &Path) -> Result<Self> {
        let file: ReceiptFile = serde_json::from_slice(&files::read(path)?).map_err(|error| {
            let (path, reason) = (path.display(), plain(&error.to_string()));
            eyre!("{path} has no receipts: {reason}; write them with `ande tx receipts --out`")
        })?;
        let transaction = Signed::decode(file.transaction, l1.domain.l2_chain_id())?;
        let mut receipts = Self::new(l1, transaction).await?;
        receipts.add(file.acceptances);
        Ok(receipts)
    }

    /// Sends the transaction to the node and requests its acceptances. If those are not enough,
    /// does the same with each validator.
    pub async fn collect(sources: &Sources<'_>, named: Named) -> Result<Self> {
        let mut receipts = Self::new(sources.l1, sources.resolve(named).await?).await?;
        note(&format!("collecting receipts for {}", receipts.transaction.hash));
        let mut problems = BTreeSet::new();
        for attempt in 0..ATTEMPTS {
            if attempt > 0 {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            problems.extend(receipts.ask(sources.node.as_slice(), false).await);
            if !receipts.are_enough() && (attempt > 0 || sources.node.is_none()) {
                problems.extend(receipts.ask(sources.validators().await?, true).await);
            }
            if receipts.are_enough() {
                break;
            }
        }
        problems.iter().for_each(|problem| note(problem));
        Ok(receipts)
    }

    /// Adds the acceptances that the nodes return, and returns the errors.
    async fn ask(&mut self, nodes: &[Source], is_own_only: bool) -> Vec<String> {
        let Signed { raw, hash, .. } = &self.transaction;
        let requests = nodes.iter().map(async |node| {
            let sent = node.call::<B256>("eth_sendRawTransaction", json!([raw])).await;
            (sent.err(), node.call("ande_getAcceptances", json!([hash, is_own_only])).await)
        });
        let mut errors = Vec::new();
        for (rejection, response) in join_all(requests).await {
            let failure = response.map(|found| self.add(found)).err();
            errors.extend(rejection.or(failure));
        }
        errors.iter().map(ToString::to_string).collect()
    }

    fn add(&mut self, acceptances: Vec<SignedAcceptance>) {
        for signed in acceptances.into_iter().take(MAX_COMMITTEE) {
            if signed.acceptance.era == self.era
                && self.transaction.matches(&signed.acceptance)
                && self.committee.get(signed.signer).is_some()
                && self.acceptances.iter().all(|known| known.signer != signed.signer)
                && signed.is_authentic(&self.domain)
            {
                self.acceptances.push(signed);
            }
        }
    }

    /// Returns the weight of the validators that have signed.
    pub fn weight(&self) -> u64 {
        let members = self.acceptances.iter().filter_map(|it| self.committee.get(it.signer));
        members.map(|member| member.weight).sum()
    }

    /// Returns whether more than a third of the weight has signed.
    pub fn are_enough(&self) -> bool {
        is_enough(self.weight(), self.committee.total_weight())
    }

    /// Explains why there may be too few acceptances, and names the remedies.
    pub fn shortfall(&self) -> String {
        format!(
            "the receipts have weight {} of {}, and a proof needs more than a third. Validators \
             sign only for a pending transaction that has its sender's next nonce, is funded and \
             pays the current fees. Check `ande tx {}`, or pay for forced inclusion yourself with \
             `ande tx force TRANSACTION`",
            self.weight(),
            self.committee.total_weight(),
            self.transaction.hash
        )
    }

    /// Returns the content of a receipt file.
    pub fn to_file(&self) -> ReceiptFile {
        let transaction = self.transaction.raw.clone();
        ReceiptFile { transaction, acceptances: self.acceptances.clone() }
    }
}
