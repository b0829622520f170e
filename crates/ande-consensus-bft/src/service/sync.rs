//! Value sync: serves decided blocks to peers that catch up, and validates those that peers serve.

use std::ops::RangeInclusive;

use alloy_primitives::Address;
use ande_consensus_api::{AppError, BuiltIn, Candidate, StartHeight, Verdict};
use ande_primitives::{Canonical as _, Commit, Height, Round};
use bytes::Bytes;
use malachitebft_core_types::{Round as EngineRound, Validity};
use malachitebft_engine::host::{ProposedValue, SyncedValueOutcome};
use malachitebft_sync::RawDecidedValue;
use ractor::RpcReplyPort;
use tracing::{error, warn};

use super::{Service, shared::Shared, state::Report, streamed::decode_whole};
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
        let Some(running) = self.state.open(height) else {
            let _ = reply.send(SyncedValueOutcome::LocalTransientError);
            return;
        };
        let start = running.start.clone();
        let (shared, report) = (self.shared.clone(), self.report.clone());
        self.spawn(async move {
            let outcome = validate_synced(&shared, &start, round, proposer, &bytes).await;
            let outcome = outcome.unwrap_or_else(|fatal| {
                let _ = report.send(Report::Failed(fatal.into()));
                SyncedValueOutcome::LocalTransientError
            });
            let _ = reply.send(outcome);
        });
    }
}

fn decided_value(commit: Commit) -> RawDecidedValue<Ctx> {
    RawDecidedValue::new(commit.block.to_canonical().into(), to_engine(commit.certificate))
}

async fn validate_synced(
    shared: &Shared,
    start: &StartHeight,
    round: Round,
    proposer: Address,
    bytes: &[u8],
) -> Result<SyncedValueOutcome<Ctx>, AppError> {
    let height = start.height;
    let chain = shared.config.l2_chain_id;
    let Ok(block) = decode_whole(bytes) else {
        return Ok(SyncedValueOutcome::PeerFault);
    };
    // The certificate is valid, so a block with an invalid header is not the certified block.
    if let Err(error) = start.check_header(chain, &block.header, BuiltIn::UpTo(round)) {
        warn!(height = height.0, %error, "a peer sent an invalid block during catch-up");
        return Ok(SyncedValueOutcome::PeerFault);
    }
    let hash = block.hash();
    let candidate = Candidate { block, round, valid_round: None, proposer };
    let validity = match shared.app.adopt(start, &candidate).await {
        Verdict::Valid => Validity::Valid,
        Verdict::Invalid(reason) => {
            error!(
                height = height.0, %hash, reason,
                "a block received during catch-up is invalid on this node; if it matches its certificate, \
                 this node disagrees with the quorum"
            );
            Validity::Invalid
        }
        Verdict::Unknown(reason) => {
            warn!(height = height.0, %hash, reason, "cannot validate a block received during catch-up yet");
            return Ok(SyncedValueOutcome::LocalTransientError);
        }
        // Malachite would wait until a restart, so the node exits instead.
        Verdict::Damaged(reason) => {
            return Err(AppError::Fatal(format!("block {height} cannot be executed: {reason}")));
        }
    };
    Ok(SyncedValueOutcome::Verdict(ProposedValue {
        height: height.into(),
        round: EngineRound::new(round.0),
        valid_round: EngineRound::Nil,
        proposer: context::Address(proposer),
        value: BlockHash(hash),
        validity,
    }))
}
