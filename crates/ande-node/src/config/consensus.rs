//! `[consensus]`: how long the engine waits, and who gets the tips.

use std::time::Duration;

use alloy_primitives::Address;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::{Checker, whole_millis};

/// Waits for a proposal and for votes among the nodes of one operator, which are near each other; and
/// nobody is blamed for being late.
const NEAR_TIMEOUTS_MS: (u64, u64) = (1_000, 200);

/// `[consensus]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawConsensus {
    /// Wait for a proposal in round 0, milliseconds; twice the block time, at least 500, when absent.
    /// Without a settlement contract and an execution client it is 1000 then. Nobody waits so long for
    /// a proposer that was gone before the block was due. A proposer begins no further transaction after a fifth of it.
    pub propose_timeout_ms: Option<u64>,
    /// Wait for votes in round 0, milliseconds; half the block time, 100 to 1000, when absent, or 200
    /// without a settlement contract and an execution client.
    pub vote_timeout_ms: Option<u64>,
    /// Address that gets the tips of this validator's blocks, and on the settlement chain its share of the
    /// fees of forced transactions: an account that you control on both chains. The signer when absent,
    /// and before Prague.
    pub fee_recipient: Option<String>,
}

/// How long the engine waits in round 0.
#[derive(Clone, Copy, Debug)]
pub struct ConsensusTimeouts {
    /// For a proposal.
    pub propose: Duration,
    /// For votes.
    pub vote: Duration,
}

impl Checker {
    pub(super) fn fee_recipient(&mut self, raw: &RawConsensus) -> Option<Address> {
        let text = raw.fee_recipient.as_ref()?;
        let address = text.parse().ok().filter(|address: &Address| !address.is_zero());
        if address.is_none() {
            self.problem(format!(
                "consensus.fee_recipient = \"{text}\" is not the address of an account"
            ));
        }
        address
    }

    /// `is_near`: the nodes are of one operator, and no execution client has to judge blocks in time.
    pub(super) fn consensus(
        &mut self,
        raw: &RawConsensus,
        block_time: Duration,
        is_near: bool,
    ) -> ConsensusTimeouts {
        let block_time_ms = whole_millis(block_time);
        let (propose_ms, vote_ms) = if is_near {
            NEAR_TIMEOUTS_MS
        } else {
            (block_time_ms.saturating_mul(2).max(500), (block_time_ms / 2).clamp(100, 1_000))
        };
        let propose_ms = raw.propose_timeout_ms.unwrap_or(propose_ms);
        let vote_ms = raw.vote_timeout_ms.unwrap_or(vote_ms);
        ConsensusTimeouts {
            propose: self.millis("consensus.propose_timeout_ms", propose_ms, 50, 120_000),
            vote: self.millis("consensus.vote_timeout_ms", vote_ms, 20, 60_000),
        }
    }
}
