//! `[consensus]`: consensus timeouts and the fee recipient.

use std::time::Duration;

use alloy_primitives::Address;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::{Checker, whole_millis};

/// Default proposal and vote timeouts for one operator's own nodes. These nodes are close to each
/// other, and a late node is not penalized.
const NEAR_TIMEOUTS_MS: (u64, u64) = (1_000, 200);

/// `[consensus]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawConsensus {
    /// Time that validators wait for a proposal in round 0, in milliseconds. The default is twice
    /// the block time, and at least 500. Outside mode `contract` the default is 1000, unless the
    /// node has an execution client. Validators do not wait this long for a proposer that went
    /// offline before its block was due. A proposer stops adding transactions after a fifth of this
    /// time.
    pub propose_timeout_ms: Option<u64>,
    /// Time that validators wait for votes in round 0, in milliseconds. The default is half the
    /// block time, between 100 and 1000. Outside mode `contract` the default is 200, unless the
    /// node has an execution client.
    pub vote_timeout_ms: Option<u64>,
    /// Address that receives the priority fees of this validator's blocks on L2, and its share of
    /// the forced transaction fees on L1. Use an account that you control on both chains. By
    /// default, and always before the Prague fork, the validator's signer address receives them.
    /// On a chain with `config.fees`, the fee fund keeps the tip floor, and this address receives the
    /// rest of each priority fee. Refunds for posting go to the signer address.
    pub fee_recipient: Option<String>,
}

/// The consensus timeouts of round 0.
#[derive(Clone, Copy, Debug)]
pub struct ConsensusTimeouts {
    /// The timeout for a proposal.
    pub propose: Duration,
    /// The timeout for votes.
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

    /// Validates the timeouts. `is_near` means that one operator runs all nodes and that no
    /// execution client has to validate blocks in time.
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
