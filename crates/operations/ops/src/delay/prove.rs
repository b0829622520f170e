//! Waits for a block that proves a delay, and adds it to the receipts.

use std::{
    cmp::Reverse,
    time::{Duration, Instant},
};

use alloy::{
    eips::BlockNumberOrTag,
    primitives::Bytes,
    rpc::types::{EIP1186AccountProofResponse, Header as RpcHeader},
};
use ande_client::{text::note, tx::Sponsor};
use ande_primitives::{
    Canonical as _, CommitSignature, Header, MAX_COMMITTEE, SignedAcceptance, Vote,
};
use ande_rpc::delay::{ChainFacts, Delay, DelayProof, PROOF_VERSION, ProofError, is_enough};
use eyre::{Result, bail, ensure, eyre};
use serde::Deserialize;
use serde_json::json;

use super::{
    receipts::Receipts,
    sources::{Source, Sources},
};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of polls of the user's node, after which the validators are polled in turn with it.
const NODE_POLLS: usize = 5;
/// Interval between progress notes.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);

/// Waits until the oldest acceptance is old enough. The clocks of validators are untrusted, so the
/// wait never exceeds the sponsor's delay.
pub async fn wait_for_delay(Sponsor { terms, .. }: &Sponsor, receipts: &Receipts) {
    let earliest = receipts.acceptances.iter().map(|it| terms.earliest_block(&it.acceptance).1);
    let wait = earliest.min().unwrap_or_default().saturating_sub(ande_util::clock::now_ms());
    let mut left = Duration::from_millis(wait).min(Duration::from_secs(terms.delay.into()));
    while !left.is_zero() {
        note(&format!("waiting {} s for the sponsor's delay", left.as_millis().div_ceil(1000)));
        let pause = left.min(PROGRESS_INTERVAL);
        tokio::time::sleep(pause).await;
        left -= pause;
    }
}

/// Polls one node at a time until its latest block gives a valid proof.
pub async fn wait_for_proof(
    sponsor: &Sponsor,
    sources: &Sources<'_>,
    receipts: &Receipts,
    timeout: Duration,
) -> Result<(DelayProof, Delay)> {
    let (began, mut noted, mut polls) = (Instant::now(), Instant::now(), 0);
    loop {
        let mut nodes = Vec::from_iter(&sources.node);
        if polls >= NODE_POLLS || nodes.is_empty() {
            nodes.extend(sources.validators().await?);
        }
        ensure!(!nodes.is_empty(), "no validator's endpoint responds; pass --node");
        let node = nodes[polls % nodes.len()];
        let problem = match build(sponsor, node, receipts).await {
            Ok((proof, facts)) => match proof.verify(&facts) {
                Ok(delay) => return Ok((proof, delay)),
                // The state is certified, so another node would say the same.
                Err(ProofError::NonceNotNext(next)) => bail!(
                    "the sender's next nonce is now {next}: the transaction was included or \
                     replaced, so there is no delay to prove; see `ande tx {}`",
                    receipts.transaction.hash
                ),
                Err(error) => eyre!("the proof from {} is invalid: {error}", node.url),
            },
            Err(error) => error,
        };
        ensure!(
            began.elapsed() < timeout,
            "no block proves the delay: {problem:#}. Raise --timeout, or pay for forced inclusion \
             yourself with `ande tx force TRANSACTION`"
        );
        if noted.elapsed() >= PROGRESS_INTERVAL {
            note(&format!("still waiting: {problem:#}"));
            noted = Instant::now();
        }
        polls += 1;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The used members of the result of `ande_getCertificate`.
#[derive(Deserialize)]
struct Certified {
    header: Header,
    vote: Vote,
    signatures: Vec<CommitSignature>,
}

/// Builds an unverified proof from a node's latest block.
async fn build(
    sponsor: &Sponsor,
    node: &Source,
    receipts: &Receipts,
) -> Result<(DelayProof, ChainFacts)> {
    let Certified { header, vote, signatures } =
        node.call("ande_getCertificate", json!(["latest"])).await?;
    let facts = sponsor.facts(header.epoch).await?;
    let Some(acceptances) = select(&receipts.acceptances, &header, &facts) else {
        bail!(
            "block {} of {} is not yet {} s and {} blocks after enough receipts of its validators",
            header.height,
            node.url,
            facts.terms.delay,
            facts.terms.delay_blocks
        );
    };
    let (sender, number) = (receipts.transaction.sender, BlockNumberOrTag::Number(header.height.0));
    let account: EIP1186AccountProofResponse =
        node.call("eth_getProof", json!([sender, [], number])).await?;
    let execution: RpcHeader = node.call("eth_getBlockByNumber", json!([number, false])).await?;
    let proof = DelayProof {
        version: PROOF_VERSION,
        l1_chain_id: facts.l1_chain_id,
        consensus: facts.consensus,
        transaction: receipts.transaction.raw.clone(),
        acceptances,
        header: header.to_canonical().into(),
        execution: Bytes::from(alloy::rlp::encode(&execution.inner)),
        round: vote.round,
        votes: signatures.iter().take(MAX_COMMITTEE).map(|it| it.signature).collect(),
        account_proof: account.account_proof,
    };
    Ok((proof, facts))
}

/// Selects the fewest acceptances that prove a delay at `block`, because each costs L1 gas.
fn select(
    acceptances: &[SignedAcceptance],
    block: &Header,
    facts: &ChainFacts,
) -> Option<Vec<SignedAcceptance>> {
    let mut usable: Vec<_> = acceptances
        .iter()
        .filter(|it| facts.terms.is_delayed(&it.acceptance, block))
        .filter_map(|it| Some((facts.committee.get(it.signer)?.weight, *it)))
        .collect();
    usable.sort_by_key(|(weight, _)| Reverse(*weight));
    let mut signed = 0;
    let last = usable.iter().position(|(weight, _)| {
        signed += weight;
        is_enough(signed, facts.committee.total_weight())
    })?;
    Some(usable[..=last].iter().map(|(_, it)| *it).collect())
}
