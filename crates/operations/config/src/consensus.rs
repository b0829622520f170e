//! `[consensus]`: consensus timeouts and the fee recipient.

use std::time::Duration;

use alloy_primitives::Address;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    Mode,
    checker::{Checker, whole_millis},
};

/// Default proposal and vote timeouts for one operator's own nodes. These nodes are close to each
/// other, and a late node is not penalized.
const NEAR_TIMEOUTS_MS: (u64, u64) = (1_000, 200);

/// The shortest propose timeout in which one validator builds a block with the slowest transaction,
/// and the others then execute it. In mode `contract` a lost round costs its proposer rewards.
pub const MIN_PROPOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// `[consensus]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawConsensus {
    /// Time that validators wait for a proposal in round 0, in milliseconds. The default is twice
    /// the block time, and at least 3000. Outside mode `contract` the default is 1000, unless the
    /// node has an execution client; mode `single` uses twice the block time if that is longer.
    /// Validators do not wait this long for a proposer that went offline before its block was due.
    /// A proposer stops adding transactions after a fifth of this time, or after the block time if
    /// that is shorter. A sole validator can use the whole block time.
    pub propose_timeout_ms: Option<u64>,
    /// Time that validators wait for votes in round 0, in milliseconds. The default is half the
    /// block time, between 100 and 1000. Outside mode `contract` the default is 200, unless the
    /// node has an execution client.
    pub vote_timeout_ms: Option<u64>,
    /// Address that receives the priority fees of this validator's blocks on L2, and its share of
    /// the forced transaction fees on L1. Use an account that you control on both chains. The
    /// default is the validator's owner, or the operator of its pool. The validator key receives
    /// them if that is a contract such as a Safe, on a chain without L1, and before the Prague fork.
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

/// Returns the default timeouts for proposals and for votes.
pub(super) fn default_timeouts_ms(
    block_time: Duration,
    mode: Mode,
    has_client: bool,
) -> (u64, u64) {
    let block_time_ms = whole_millis(block_time);
    let two_blocks_ms = block_time_ms.saturating_mul(2);
    if mode == Mode::Contract || has_client {
        let propose_ms = two_blocks_ms.max(whole_millis(MIN_PROPOSE_TIMEOUT));
        (propose_ms, (block_time_ms / 2).clamp(100, 1_000))
    } else if mode == Mode::Single {
        // No other node waits for the proposal, so the timeout only limits block building.
        (two_blocks_ms.max(NEAR_TIMEOUTS_MS.0), NEAR_TIMEOUTS_MS.1)
    } else {
        NEAR_TIMEOUTS_MS
    }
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

    /// Validates the timeouts. With `has_client`, an execution client has to validate blocks in time.
    pub(super) fn consensus(
        &mut self,
        raw: &RawConsensus,
        block_time: Duration,
        mode: Mode,
        has_client: bool,
    ) -> ConsensusTimeouts {
        let (propose_ms, vote_ms) = default_timeouts_ms(block_time, mode, has_client);
        let propose_ms = raw.propose_timeout_ms.unwrap_or(propose_ms);
        let vote_ms = raw.vote_timeout_ms.unwrap_or(vote_ms);
        ConsensusTimeouts {
            propose: self.millis("consensus.propose_timeout_ms", propose_ms, 50, 120_000),
            vote: self.millis("consensus.vote_timeout_ms", vote_ms, 20, 60_000),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::checked;

    #[test]
    fn the_default_propose_timeout_suits_slow_transactions_and_a_single_sequencer() {
        let propose_ms = |mode, block_ms| {
            let (raw, block_time) = (RawConsensus::default(), Duration::from_millis(block_ms));
            let timeouts = checked(None, |it| it.consensus(&raw, block_time, mode, false));
            timeouts.unwrap().propose.as_millis()
        };
        let modes = [Mode::Contract, Mode::Single, Mode::Raft];
        assert_eq!(modes.map(|mode| propose_ms(mode, 200)), [3_000, 1_000, 1_000]);
        assert_eq!(modes.map(|mode| propose_ms(mode, 2_000)), [4_000, 4_000, 1_000]);
    }
}
