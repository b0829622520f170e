//! Value sync: serves decided blocks to peers that catch up, and validates those that peers serve.

use std::ops::RangeInclusive;

use alloy_primitives::{Address, B256};
use ande_consensus_api::{AppError, BuiltIn, Candidate, StartHeight, Verdict};
use ande_primitives::{Canonical as _, Commit, Height, Round};
use bytes::Bytes;
use malachitebft_core_types::{Round as EngineRound, Validity};
use malachitebft_engine::host::{ProposedValue, SyncedValueOutcome};
use malachitebft_sync::RawDecidedValue;
use ractor::RpcReplyPort;
use tracing::{error, warn};

use super::{Service, overtaken::SyncReply, shared::Shared, state::Report, streamed::decode_whole};
use crate::{
    certificate::to_engine,
    context::{self, BlockHash, Ctx},
};

/// Maximum size of the blocks in one response, which always holds at least one block. Five
/// concurrent responses must arrive within the request timeout, even at 5 Mbit/s. Blocks of 16
/// blobs need twice that bandwidth.
const MAX_RESPONSE_BYTES: usize = 1 << 20;

impl Service {
    pub(super) fn on_oldest(&mut self, reply: RpcReplyPort<context::Height>) {
        let shared = self.shared.clone();
        self.spawn(async move {
            match shared.app.oldest_commit().await {
                Ok(oldest) => {
                    let _ = reply.send(oldest.into());
                }
                // Without a reply Malachite keeps its previous value. A guess that is too high
                // would stop it from ever offering the blocks below.
                Err(error) => warn!(%error, "cannot determine the oldest stored block"),
            }
        });
    }

    pub(super) fn on_commits(
        &mut self,
        range: RangeInclusive<context::Height>,
        reply: RpcReplyPort<Vec<RawDecidedValue<Ctx>>>,
    ) {
        let shared = self.shared.clone();
        self.spawn(async move {
            let (first, last) = range.into_inner();
            let commits = shared.app.commits(first.into()..=last.into(), MAX_RESPONSE_BYTES).await;
            let values = match commits {
                Ok(commits) => {
                    let with_votes = |commit: &Commit| commit.certificate.has_votes();
                    commits.into_iter().take_while(with_votes).map(decided_value).collect()
                }
                Err(error) => {
                    warn!(%error, "cannot read stored blocks for a peer that is catching up");
                    Vec::new()
                }
            };
            let _ = reply.send(values);
        });
    }

    /// Handles a synced block whose certificate Malachite has verified.
    pub(super) fn on_synced(
        &mut self,
        height: Height,
        round: Round,
        proposer: Address,
        bytes: Bytes,
        reply: RpcReplyPort<SyncedValueOutcome<Ctx>>,
    ) {
        let start = self.state.open(height).map(|running| running.start.clone());
        let (shared, report) = (self.shared.clone(), self.report.clone());
        self.spawn(async move {
            let Ok(block) = decode_whole(&bytes) else {
                let _ = reply.send(SyncedValueOutcome::PeerFault);
                return;
            };
            let hash = block.hash();
            let value = |validity| proposed_value(height, round, proposer, hash, validity);
            let candidate = Candidate { block, round, valid_round: None, proposer };
            let verdict = match &start {
                Some(start) => validate_synced(&shared, start, &candidate).await,
                None => Some(Verdict::Unknown("its height is not running".into())),
            };
            let outcome = match verdict {
                None => SyncedValueOutcome::PeerFault,
                Some(Verdict::Valid) => SyncedValueOutcome::Verdict(value(Validity::Valid)),
                Some(Verdict::Invalid(reason)) => {
                    error!(
                        height = height.0, %hash, reason,
                        "a block received during catch-up is invalid on this node; if it matches its certificate, \
                         this node disagrees with the quorum"
                    );
                    SyncedValueOutcome::Verdict(value(Validity::Invalid))
                }
                Some(Verdict::Unknown(reason)) => {
                    // A block that was not validated is never reported as valid.
                    let reply = SyncReply { value: value(Validity::Invalid), port: reply };
                    let _ = report.send(Report::Unvalidated { reply, reason });
                    return;
                }
                // Malachite would wait until a restart, so the node exits instead.
                Some(Verdict::Damaged(reason)) => {
                    let fatal = AppError::Fatal(format!("block {height} cannot be executed: {reason}"));
                    let _ = report.send(Report::Failed(fatal.into()));
                    SyncedValueOutcome::LocalTransientError
                }
            };
            let _ = reply.send(outcome);
        });
    }

    /// Has Malachite fetch a synced block again, unless its height has been decided meanwhile.
    pub(super) fn on_unvalidated(&mut self, reply: SyncReply, reason: &str) {
        let height = Height::from(reply.value.height);
        if height < self.state.lowest() {
            self.state.overtaken.dismiss(reply);
            return;
        }
        let hash = reply.value.value.0;
        warn!(height = height.0, %hash, reason, "cannot validate a block received during catch-up yet");
        let _ = reply.port.send(SyncedValueOutcome::LocalTransientError);
    }
}

fn decided_value(commit: Commit) -> RawDecidedValue<Ctx> {
    RawDecidedValue::new(commit.block.to_canonical().into(), to_engine(commit.certificate))
}

/// Returns the application's verdict, or `None` if the peer did not send the certified block.
async fn validate_synced(
    shared: &Shared,
    start: &StartHeight,
    candidate: &Candidate,
) -> Option<Verdict> {
    let (chain, header) = (shared.config.l2_chain_id, &candidate.block.header);
    // The certificate is valid, so a block with an invalid header is not the certified block.
    if let Err(error) = start.check_header(chain, header, BuiltIn::UpTo(candidate.round)) {
        warn!(height = start.height.0, %error, "a peer sent an invalid block during catch-up");
        return None;
    }
    Some(shared.app.adopt(start, candidate).await)
}

pub(super) fn proposed_value(
    height: Height,
    round: Round,
    proposer: Address,
    hash: B256,
    validity: Validity,
) -> ProposedValue<Ctx> {
    ProposedValue {
        height: height.into(),
        round: EngineRound::new(round.0),
        valid_round: EngineRound::Nil,
        proposer: crate::validator_address::Address(proposer),
        value: BlockHash(hash),
        validity,
    }
}
