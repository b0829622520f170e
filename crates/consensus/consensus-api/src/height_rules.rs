//! Checks that need no execution: whether an engine can run a height, and whether a block header
//! fits that height. They are pure functions, so the engine and the chain apply the same rules.

use ande_primitives::{Header, QuorumFraction, Round};

use crate::StartHeight;

/// Why an engine cannot run a height. The chain's stored data is wrong.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StartError {
    /// The height is not the one after its parent.
    #[error("height {height} does not follow its parent at {parent}")]
    Gap {
        /// Height to start.
        height: u64,
        /// Height of the parent.
        parent: u64,
    },
    /// The validator set belongs to another epoch.
    #[error("height {height} is not in epoch {epoch} of its validator set")]
    Epoch {
        /// Height to start.
        height: u64,
        /// Epoch of the set.
        epoch: u64,
    },
    /// The validator set requires a larger quorum than the engine uses.
    #[error(
        "the engine decides with more than {}/{} of the weight, but the validator set requires {}/{}",
        .engine.num, .engine.den, .set.num, .set.den
    )]
    Quorum {
        /// The engine's quorum.
        engine: QuorumFraction,
        /// The validator set's quorum.
        set: QuorumFraction,
    },
    /// The skip count of round 0 is not the schedule's.
    #[error("the skip base is {got}, but the schedule gives {expected}")]
    SkipBase {
        /// The skip count that was given.
        got: u32,
        /// The skip count according to the schedule.
        expected: u32,
    },
}

/// The round in which a block was built, according to the message that carries it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BuiltIn {
    /// Exactly this round, for a new proposal.
    Round(Round),
    /// This round or an earlier one, for a re-proposal or a decided block.
    UpTo(Round),
}

/// A header that is invalid for its height, regardless of execution.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field} is {got}, expected {expected}")]
pub struct HeaderError {
    /// The field that is wrong.
    pub field: &'static str,
    /// The value in the header.
    pub got: String,
    /// The required value.
    pub expected: String,
}

impl StartHeight {
    /// Checks that an engine with this quorum can run the height.
    ///
    /// # Errors
    /// The first rule that is broken.
    pub fn check(&self, engine: QuorumFraction) -> Result<(), StartError> {
        let Self { height, parent, set, skip_base } = self;
        if *height != parent.height.next() {
            return Err(StartError::Gap { height: height.0, parent: parent.height.0 });
        }
        if !set.contains(*height) {
            return Err(StartError::Epoch { height: height.0, epoch: set.epoch.0 });
        }
        let asked = u32::from(set.quorum.num) * u32::from(engine.den);
        if asked > u32::from(engine.num) * u32::from(set.quorum.den) {
            return Err(StartError::Quorum { engine, set: set.quorum });
        }
        let expected = Self::after(*parent, set.clone()).skip_base;
        if *skip_base != expected {
            return Err(StartError::SkipBase { got: skip_base.0, expected: expected.0 });
        }
        Ok(())
    }

    /// Checks a block header's chain id, position in the chain, proposer and timestamp.
    ///
    /// # Errors
    /// The first invalid field. The error is permanent, because the check uses no local state.
    pub fn check_header(
        &self,
        l2_chain_id: u64,
        header: &Header,
        built: BuiltIn,
    ) -> Result<(), HeaderError> {
        require("chain id", header.l2_chain_id, l2_chain_id)?;
        require("height", header.height, self.height)?;
        require("era", header.era, self.set.era)?;
        require("epoch", header.epoch, self.set.epoch)?;
        require("parent hash", header.parent_hash, self.parent.hash)?;
        match built {
            BuiltIn::Round(round) => require("skip", header.skip, self.skip_of(round))?,
            BuiltIn::UpTo(round) => {
                let skips = self.skip_base..=self.skip_of(round);
                if !skips.contains(&header.skip) {
                    let expected = format!("{} to {}", skips.start(), skips.end());
                    return Err(HeaderError::new("skip", header.skip, expected));
                }
            }
        }
        let builder = self.set.proposer_address(self.height, header.skip);
        require("proposer", header.proposer, builder)?;
        let earliest = self.parent.timestamp_ms;
        if header.timestamp_ms < earliest {
            let expected = format!("at least {earliest}");
            return Err(HeaderError::new("timestamp", header.timestamp_ms, expected));
        }
        Ok(())
    }
}

impl HeaderError {
    fn new(field: &'static str, got: impl ToString, expected: impl ToString) -> Self {
        Self { field, got: got.to_string(), expected: expected.to_string() }
    }
}

fn require<T: PartialEq + ToString>(
    field: &'static str,
    got: T,
    expected: T,
) -> Result<(), HeaderError> {
    if got == expected { Ok(()) } else { Err(HeaderError::new(field, got, expected)) }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use alloy_primitives::{Address, B256};
    use ande_primitives::{
        Committee, Epoch, EpochSet, Era, Height, Member, ScheduleMode, ScheduleRules, Skip,
    };

    use super::*;
    use crate::Parent;

    const CHAIN: u64 = 6174;

    /// Epoch 0 of four equal validators, ten heights per window.
    fn set() -> EpochSet {
        let members = (1..=4)
            .map(|id| Member { signer: Address::repeat_byte(id), weight: 10, id: id.into() })
            .collect();
        EpochSet {
            era: Era(0),
            epoch: Epoch(0),
            set_id: 1,
            seed: B256::repeat_byte(9),
            rules: ScheduleRules::new(ScheduleMode::RoundRobin, 10, 10, 10).unwrap(),
            quorum: QuorumFraction::TWO_THIRDS,
            committee: Committee::new(members).unwrap(),
            l1_block: 1,
        }
    }

    /// Height 12 on a parent with skip 2 in the same window.
    fn start() -> StartHeight {
        let parent = Parent {
            height: Height(11),
            hash: B256::repeat_byte(11),
            era: Era(0),
            skip: Skip(2),
            timestamp_ms: 1000,
        };
        StartHeight::after(parent, Arc::new(set()))
    }

    /// The header that a round of the height must bring.
    fn header(start: &StartHeight, round: Round) -> Header {
        Header {
            l2_chain_id: CHAIN,
            era: start.set.era,
            epoch: start.set.epoch,
            height: start.height,
            skip: start.skip_of(round),
            parent_hash: start.parent.hash,
            proposer: start.proposer(round),
            timestamp_ms: start.parent.timestamp_ms,
            forced_up_to: 0,
            forced_acc: B256::ZERO,
            execution_hash: B256::repeat_byte(1),
        }
    }

    #[test]
    fn headers_of_their_round_fit() {
        let start = start();
        for round in [Round(0), Round(1), Round(5)] {
            let header = header(&start, round);
            assert_eq!(start.check_header(CHAIN, &header, BuiltIn::Round(round)), Ok(()));
            assert_eq!(start.check_header(CHAIN, &header, BuiltIn::UpTo(Round(5))), Ok(()));
        }
    }

    #[test]
    fn headers_of_another_round_do_not() {
        let start = start();
        let header = header(&start, Round(1));
        for (built, expected) in [
            (BuiltIn::Round(Round(0)), "2"),
            (BuiltIn::Round(Round(2)), "4"),
            (BuiltIn::UpTo(Round(0)), "2 to 2"),
        ] {
            let error = HeaderError::new("skip", 3, expected);
            assert_eq!(start.check_header(CHAIN, &header, built), Err(error));
        }
    }

    #[test]
    fn every_field_is_checked() {
        let start = start();
        let refused = |field: &str, change: &dyn Fn(&mut Header)| {
            let mut header = header(&start, Round(0));
            change(&mut header);
            for built in [BuiltIn::Round(Round(0)), BuiltIn::UpTo(Round(0))] {
                let error = start.check_header(CHAIN, &header, built).unwrap_err();
                assert_eq!(error.field, field, "{error}");
            }
        };
        refused("chain id", &|h| h.l2_chain_id += 1);
        refused("era", &|h| h.era.0 += 1);
        refused("epoch", &|h| h.epoch.0 += 1);
        refused("height", &|h| h.height.0 += 1);
        refused("parent hash", &|h| h.parent_hash = B256::ZERO);
        refused("timestamp", &|h| h.timestamp_ms -= 1);
        refused("skip", &|h| h.skip = Skip(0));
        let other = start.proposer(Round(1));
        refused("proposer", &|h| h.proposer = other);
    }

    #[test]
    fn heights_that_cannot_run_are_refused() {
        const ENGINE: QuorumFraction = QuorumFraction::TWO_THIRDS;
        assert_eq!(start().check(ENGINE), Ok(()));
        let mut gap = start();
        gap.height = Height(13);
        assert!(matches!(gap.check(ENGINE), Err(StartError::Gap { .. })));
        let mut base = start();
        base.skip_base = Skip(0);
        assert_eq!(base.check(ENGINE), Err(StartError::SkipBase { got: 0, expected: 2 }));
        let mut quorum = set();
        for (fraction, refused) in [
            (QuorumFraction::MAJORITY, false),
            (QuorumFraction { num: 4, den: 6 }, false),
            (QuorumFraction { num: 3, den: 4 }, true),
        ] {
            quorum.quorum = fraction;
            let start = StartHeight { set: quorum.clone().into(), ..start() };
            let error = StartError::Quorum { engine: ENGINE, set: fraction };
            assert_eq!(start.check(ENGINE), if refused { Err(error) } else { Ok(()) });
        }
        let mut epoch = set();
        epoch.epoch.0 = 1;
        let epoch = StartHeight { set: epoch.into(), ..start() };
        assert!(matches!(epoch.check(ENGINE), Err(StartError::Epoch { .. })));
    }
}
