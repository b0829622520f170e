//! The attester: a follower that signs the roots of settled batches for the bridge.
//!
//! The attester trusts neither the validators nor the coordinator. It
//! signs only while all rules under "Attesters" in `docs/spec/bridge.md` hold. The chain itself
//! validates forced transactions as it imports blocks, and reports a violation to this service.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use alloy::{eips::BlockId, sol_types::SolCall};
use alloy_primitives::{Address, B256};
use ande_batcher::PostedData;
use ande_contracts::{AndeBridge, AndeGate};
use ande_execution::Payload;
use ande_l1::{Attestation, BridgeView, L1Client, RootClaim, RootRecord, newest_settled_batch};
use ande_primitives::{BatchHeader, Block, Height, ValidatorKey, with_causes};
use ande_rpc::{AttestationSource, Unattested};
use ande_store::BatchState;
use futures::future::{BoxFuture, join};
use tokio::sync::{Mutex, watch};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    attester_client::ATTESTER_ALARM, attester_data::DataCheck, attester_history::AttesterHistory,
    parts::BridgeParts,
};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Number of recent settled batches that the attester signs. It caches all these signatures, so
/// requests cannot make it repeat work.
const SIGNED_BATCHES: u64 = 256;
/// Seconds that a message of the bridge may take to arrive. The standard coordinator enforces a much
/// shorter deadline, but a faulty one could drop the message and keep its deposit locked.
const MAX_ARRIVAL_TIME: u64 = 7 * 86_400;

type Outcome<T> = Result<T, Unattested>;

/// Audits the chain and serves `ande_getAttestation`.
#[derive(Debug)]
pub struct Attester {
    node: BridgeParts,
    key: ValidatorKey,
    client: L1Client,
    forced_fault: watch::Receiver<Option<String>>,
    data: DataCheck,
    /// The lock also limits the work of all requests to one signature at a time.
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    /// The gate's `arrivedHash` when it was last found equal to the bridge's `sentHash`.
    deposits: B256,
    /// The newest record that was found on this chain.
    record: Option<(u64, B256)>,
    signed: BTreeMap<u64, Attestation>,
}

fn unavailable(error: impl std::error::Error) -> Unattested {
    Unattested::Unavailable(format!("the attester cannot check the batch: {}", with_causes(&error)))
}

impl Attester {
    /// Creates an attester. Through `forced_fault` the chain reports a block with wrong forced transactions.
    #[must_use]
    pub fn new(
        node: BridgeParts,
        key: ValidatorKey,
        client: &L1Client,
        forced_fault: watch::Receiver<Option<String>>,
    ) -> Self {
        let (client, data) = (client.by_majority(), DataCheck::default());
        Self { node, key, client, forced_fault, data, progress: Mutex::default() }
    }

    /// Audits the chain and its posted data continuously, so that a forgery raises the alarm without
    /// a request.
    pub async fn run(self: Arc<Self>, posted: PostedData, stop: CancellationToken) {
        let (mut was_member, mut reported) = (None, None);
        let work = async {
            loop {
                tokio::time::sleep(CHECK_INTERVAL).await;
                self.report_membership(&mut was_member);
                let failure = self.audit().await.err();
                if let Some(Unattested::Unavailable(reason)) = &failure
                    && failure != reported
                {
                    warn!(reason, "cannot attest the newest settled batch");
                }
                reported = failure;
            }
        };
        stop.run_until_cancelled(join(work, self.data.run(&self.node, posted))).await;
    }

    async fn audit(&self) -> Outcome<()> {
        let newest = newest_settled_batch(&self.node.store).await.map_err(unavailable)?;
        self.attest(newest.unwrap_or(0)).await?;
        let Some(bridge) = self.node.l1.borrow().bridge.as_ref().map(|it| it.address) else {
            return Ok(());
        };
        let mut progress = self.progress.lock().await;
        self.check_deposits(&mut progress, bridge, self.node.evm.head().number).await.map(drop)
    }

    fn report_membership(&self, was_member: &mut Option<bool>) {
        let (attester, l1) = (self.key.address(), self.node.l1.borrow());
        let Some(bridge) = &l1.bridge else { return };
        let is_member = bridge.committee().is_some_and(|(_, it)| it.keys.contains(&attester));
        self.node.metrics.attester_outside_committee.set_flag(!is_member);
        if was_member.replace(is_member) != Some(is_member) {
            match is_member {
                true => info!(%attester, "this attester is in the bridge's committee"),
                false => warn!(
                    %attester,
                    "attester.key is not in the bridge's committee, so its signatures do not count"
                ),
            }
        }
    }

    async fn attest(&self, index: u64) -> Outcome<Option<Attestation>> {
        let mut progress = self.progress.lock().await;
        let fault = self.forced_fault.borrow().clone();
        if let Some(finding) = fault {
            return Err(self.forged(&finding));
        }
        self.check_alarm()?;
        let Some(bridge) = self.node.l1.borrow().bridge.clone() else { return Ok(None) };
        let Some(verifier) = bridge.guard.as_ref().map(|guard| guard.verifier) else {
            let reason = "the bridge has no verifier and needs no attestations";
            return Err(Unattested::Rejected(reason.into()));
        };
        if bridge.error.is_some() {
            return Err(Unattested::Unavailable("the attester cannot read the bridge".into()));
        }
        if let Some(known) = progress.signed.get(&index).filter(|it| it.verifier == verifier) {
            return Ok(Some(*known));
        }
        let newest = newest_settled_batch(&self.node.store).await.map_err(unavailable)?;
        let Some(newest) = newest.filter(|newest| index <= *newest) else { return Ok(None) };
        let batch = self.node.store.batch_summary(index).await.map_err(unavailable)?;
        let Some(batch) = batch.filter(|it| {
            newest - index < SIGNED_BATCHES && it.header.start_height <= it.header.end_height
        }) else {
            return Err(Unattested::Rejected(format!(
                "batch {index} is too old or has no blocks; request batch {newest}"
            )));
        };
        let (header, head) = (batch.header, self.node.evm.head().number);
        if batch.state != BatchState::Finalized
            || head < header.end_height.0
            || !self.check_deposits(&mut progress, bridge.address, head).await?
            || !self.check_record(&mut progress, &bridge, head).await?
        {
            return Ok(None);
        }
        self.check_arrival(bridge.address, head).await?;
        let Some(last) = self.block(header.end_height).await? else {
            return Err(Unattested::Rejected(format!("the blocks of batch {index} are pruned")));
        };
        // The block is from an ended era, and is dropped once the node has restarted.
        if last.header.era < self.node.store.era_of(header.end_height) {
            return Ok(None);
        }
        let claim = own_claim(&header, &last, self.node.store.escaped_up_to(header.end_height))
            .map_err(|finding| self.forged(&finding))?;
        let Some(claim) = claim else {
            let reason = format!("batch {index} has not executed all of an escape batch");
            return Err(Unattested::Rejected(reason));
        };
        if !self.data.covers(index)? {
            return Ok(None);
        }
        AttesterHistory(&self.node.store)
            .note_signed(header.end_height)
            .await
            .map_err(unavailable)?;
        self.check_alarm()?;
        let digest = claim.digest(self.client.chain_id(), verifier);
        let signature = self.key.sign_digest(digest).map_err(unavailable)?;
        let attestation = Attestation { claim, verifier, attester: self.key.address(), signature };
        progress.signed.retain(|index, _| index + SIGNED_BATCHES > newest);
        progress.signed.insert(index, attestation);
        Ok(Some(attestation))
    }

    fn check_alarm(&self) -> Outcome<()> {
        match self.node.alarm.first_finding() {
            Some(finding) => Err(Unattested::Rejected(format!("{ATTESTER_ALARM}: {finding}"))),
            None => Ok(()),
        }
    }

    fn forged(&self, finding: &str) -> Unattested {
        if self.node.alarm.first_finding().is_none() {
            self.node.alarm.raise(finding);
        }
        Unattested::Rejected(format!("{ATTESTER_ALARM}: {finding}"))
    }

    /// Compares the messages that arrived up to block `head` with those that the bridge itself
    /// sent. Both sides are hash chains, so this covers all earlier blocks. Returns `false` if the
    /// comparison is not possible yet.
    async fn check_deposits(
        &self,
        progress: &mut Progress,
        bridge: Address,
        head: u64,
    ) -> Outcome<bool> {
        let arrived = self.call_gate(head, AndeGate::arrivedHashCall {}).await?;
        if arrived == progress.deposits {
            return Ok(true);
        }
        // The reader stores its final L1 block before that block's queue entries. So every honest
        // message in these blocks was sent by then, and a lagging endpoint causes no false alarm.
        let consumed = self.block(Height(head)).await?.map(|it| it.header.forced_up_to);
        let known = self.node.store.forced_end().await.map_err(unavailable)?.up_to;
        let cursor = self.node.store.l1_cursor().await.map_err(unavailable)?;
        let Some(cursor) = cursor.filter(|_| consumed.is_some_and(|it| it <= known)) else {
            return Ok(false);
        };
        let count = self.call_gate(head, AndeGate::arrivedCall {}).await?;
        let (call, at) = (AndeBridge::sentHashCall { count }, BlockId::hash(cursor.hash));
        if self.client.call(bridge, &call, at).await.map_err(unavailable)? != arrived {
            return Err(self.forged(&format!(
                "forged deposits up to block {head}: they are not the first {count} messages that \
                 the bridge sent"
            )));
        }
        progress.deposits = arrived;
        Ok(true)
    }

    /// Rejects requests while a message is overdue. If it never arrives, the bridge can be ended, and
    /// the depositor is paid back.
    async fn check_arrival(&self, bridge: Address, head: u64) -> Outcome<()> {
        let arrived = self.call_gate(head, AndeGate::arrivedCall {}).await?;
        let (call, now) = (AndeBridge::sentCall {}, self.node.l1.borrow().latest_time);
        let sent = self.client.call(bridge, &call, BlockId::latest()).await.map_err(unavailable)?;
        let waited = AttesterHistory(&self.node.store).wait_for_messages(sent, arrived, now).await;
        if waited.map_err(unavailable)? > MAX_ARRIVAL_TIME {
            return Err(Unattested::Rejected(format!(
                "the bridge's message {arrived} has not arrived on the rollup within 7 days"
            )));
        }
        Ok(())
    }

    /// Checks that this chain continues the history that the bridge has recorded, which an attester
    /// with a new data directory cannot know otherwise. Returns `false` while the chain is behind.
    async fn check_record(
        &self,
        progress: &mut Progress,
        bridge: &BridgeView,
        head: u64,
    ) -> Outcome<bool> {
        let Some(&AndeBridge::Record { height, root, era, .. }) = bridge.records.first() else {
            return Ok(true);
        };
        if progress.record == Some((height, root)) {
            return Ok(true);
        }
        if head < height || self.node.era.0 < era {
            return Ok(false);
        }
        let (call, at) = (AndeBridge::exitStateCall {}, BlockId::latest());
        let own = self.node.root_in(height, head).await.map_err(unavailable)?;
        let exit = self.client.call(bridge.address, &call, at).await.map_err(unavailable)?;
        let block = self.block(Height(exit.height)).await?;
        let executed = block.map(|it| Payload::of_block(&it).decode_header());
        let executed = executed.transpose().map_err(unavailable)?;
        if own != root || executed.is_some_and(|it| it.state_root != exit.stateRoot) {
            return Err(self.forged(&format!(
                "the bridge's records up to block {height} belong to another history"
            )));
        }
        progress.record = Some((height, root));
        Ok(true)
    }

    async fn block(&self, height: Height) -> Outcome<Option<Block>> {
        Ok(self.node.store.commit_at(height).await.map_err(unavailable)?.map(|commit| commit.block))
    }

    async fn call_gate<C: SolCall<Return: Send> + Send + 'static>(
        &self,
        at: u64,
        call: C,
    ) -> Outcome<C::Return> {
        self.node.call_gate(at, call).await.map_err(unavailable)?.map_err(unavailable)
    }
}

impl AttestationSource for Attester {
    fn attestation(&self, batch_index: u64) -> BoxFuture<'_, Outcome<Option<Attestation>>> {
        Box::pin(async move {
            let newest = newest_settled_batch(&self.node.store).await.map_err(unavailable)?;
            if newest.is_some_and(|newest| batch_index <= newest) {
                self.data.wait_for(batch_index).await;
            }
            self.attest(batch_index).await
        })
    }
}

/// Returns the claim for a batch that ends with this node's block `last`, or else the finding.
/// Returns `None` while the blocks have not executed all `escaped` forced transactions, which escape
/// batches consumed.
fn own_claim(batch: &BatchHeader, last: &Block, escaped: u64) -> Result<Option<RootClaim>, String> {
    let (index, height) = (batch.batch_index, last.height());
    let own = RootRecord::new(batch, last).filter(|it| it.claim.state_root == batch.state_root);
    let own = own.ok_or_else(|| {
        format!("forged batch: batch {index} does not end with this node's block {height}")
    })?;
    // The coordinator believes the header, so a quorum could clear the queue without executing it.
    let consumed = last.header.forced_up_to;
    if batch.forced_up_to > consumed.max(escaped) {
        return Err(format!(
            "forged batch: batch {index} consumes {} forced transactions, its blocks only {consumed}",
            batch.forced_up_to
        ));
    }
    Ok((consumed >= escaped).then_some(own.claim))
}

#[cfg(test)]
mod tests;
