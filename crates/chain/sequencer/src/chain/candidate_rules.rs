//! Rules that a proposed block must satisfy before it is executed. Pure: the caller supplies the clock.

use std::time::Duration;

use ande_consensus_api::{BuiltIn, Candidate, StartHeight, Verdict};
use ande_primitives::{EARLIEST_AHEAD_FACTOR, ForcedPosition, MAX_FORCED_PER_BATCH};

/// Checks what a candidate's header and parts say on `start`, except which forced transactions it
/// consumes; `Err` is the verdict to give.
pub fn check_candidate(
    l2_chain_id: u64,
    start: &StartHeight,
    forced: ForcedPosition,
    candidate: &Candidate,
) -> Result<(), Verdict> {
    let header = &candidate.block.header;
    start
        .check_header(l2_chain_id, header, BuiltIn::UpTo(candidate.round))
        .map_err(|error| Verdict::Invalid(error.to_string()))?;
    // `validate_forced` checks the consumed transactions against the queue.
    let consumed = header.forced_up_to.checked_sub(forced.up_to);
    let moves = match consumed {
        Some(0) => header.forced_acc == forced.acc,
        Some(count) => count <= MAX_FORCED_PER_BATCH,
        None => false,
    };
    if !moves {
        return Err(Verdict::Invalid(format!(
            "forced position is {}, expected {} and at most {MAX_FORCED_PER_BATCH} more",
            header.forced_up_to, forced.up_to
        )));
    }
    if let Err(error) = candidate.block.check() {
        return Err(Verdict::Invalid(error.to_string()));
    }
    Ok(())
}

/// How far a timestamp may be from the local clock where a vote is asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockTolerance {
    /// Blocks of the future would make the next ones wait.
    pub ahead: Duration,
    /// A proposer whose clock is behind would freeze the time of the chain. More than the other way:
    /// a block is older when it arrives.
    pub behind: Duration,
}

/// Compares a candidate's timestamp with the local clock; `Err` is the verdict to give. The `earliest` time that its
/// parent leaves may be [further](EARLIEST_AHEAD_FACTOR) ahead.
pub fn check_time(
    candidate: &Candidate,
    now_ms: u64,
    earliest: u64,
    mut tolerance: ClockTolerance,
) -> Result<(), Verdict> {
    let timestamp = candidate.block.header.timestamp_ms;
    if earliest == timestamp {
        tolerance.ahead = tolerance.ahead.saturating_mul(EARLIEST_AHEAD_FACTOR);
    }
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let off = timestamp.abs_diff(now_ms);
    // A quorum has accepted the time of a block that is proposed again.
    let is_new = candidate.valid_round.is_none();
    let way = match timestamp > now_ms {
        true if off > millis(tolerance.ahead) && is_new => "ahead of",
        false if off > millis(tolerance.behind) && is_new => "behind",
        _ => return Ok(()),
    };
    Err(Verdict::Unknown(format!("timestamp {timestamp} ms is {off} ms {way} this node's clock")))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use alloy_primitives::{Address, B256, Bytes, keccak256};
    use ande_consensus_api::Parent;
    use ande_primitives::{
        Block, Committee, Epoch, EpochSet, Era, Header, Height, Member, QuorumFraction, Round,
        ScheduleMode, ScheduleRules, Skip,
    };

    use super::*;

    const CHAIN: u64 = 6174;
    const NOW: u64 = 1_000_000;

    fn start() -> StartHeight {
        let members = (1u8..=4)
            .map(|id| Member { signer: Address::repeat_byte(id), weight: 10, id: u32::from(id) })
            .collect();
        let set = EpochSet {
            era: Era(0),
            epoch: Epoch(0),
            set_id: 1,
            seed: B256::repeat_byte(7),
            rules: ScheduleRules::new(ScheduleMode::RoundRobin, 10, 6, 10).unwrap(),
            quorum: QuorumFraction::TWO_THIRDS,
            committee: Committee::new(members).unwrap(),
            l1_block: 1,
        };
        let parent = Parent {
            height: Height(4),
            hash: B256::repeat_byte(4),
            era: Era(0),
            skip: Skip(1),
            timestamp_ms: NOW - 200,
        };
        StartHeight::after(parent, Arc::new(set))
    }

    fn candidate(start: &StartHeight, round: Round) -> Candidate {
        let execution = Bytes::from_static(b"header");
        let skip = start.skip_of(round);
        let proposer = start.proposer(round);
        let header = Header {
            l2_chain_id: CHAIN,
            era: Era(0),
            epoch: Epoch(0),
            height: start.height,
            skip,
            parent_hash: start.parent.hash,
            proposer,
            timestamp_ms: NOW,
            forced_up_to: 0,
            forced_acc: B256::ZERO,
            execution_hash: keccak256(&execution),
        };
        let block = Block { header, execution, transactions: Vec::new().into() };
        Candidate { block, round, valid_round: None, proposer }
    }

    fn verdict(candidate: &Candidate) -> Result<(), Verdict> {
        check_candidate(CHAIN, &start(), ForcedPosition::default(), candidate)
    }

    #[test]
    fn the_scheduled_block_of_any_round_is_accepted() {
        for round in 0..9 {
            assert_eq!(verdict(&candidate(&start(), Round(round))), Ok(()));
        }
    }

    #[test]
    fn a_block_built_in_an_earlier_round_is_accepted_again() {
        let mut again = candidate(&start(), Round(1));
        again.round = Round(5);
        again.valid_round = Some(Round(1));
        assert_eq!(verdict(&again), Ok(()));
    }

    #[test]
    fn every_wrong_field_is_named() {
        type Change = fn(&mut Header);
        let changes: [(&str, Change); 9] = [
            ("chain id", |h| h.l2_chain_id += 1),
            ("height", |h| h.height = h.height.next()),
            ("era", |h| h.era = h.era.next()),
            ("epoch", |h| h.epoch = h.epoch.next()),
            ("parent hash", |h| h.parent_hash = B256::ZERO),
            ("skip", |h| h.skip = Skip(0)),
            ("proposer", |h| h.proposer = Address::ZERO),
            ("timestamp", |h| h.timestamp_ms = NOW - 201),
            ("forced position", |h| h.forced_acc = B256::repeat_byte(1)),
        ];
        for (what, change) in changes {
            let mut wrong = candidate(&start(), Round(0));
            change(&mut wrong.block.header);
            match verdict(&wrong) {
                Err(Verdict::Invalid(reason)) => {
                    assert!(reason.starts_with(what), "{what}: {reason}");
                }
                other => panic!("{what}: {other:?}"),
            }
        }
    }

    #[test]
    fn at_most_a_batch_full_of_forced_transactions_is_consumed() {
        for (up_to, accepted) in [(1, true), (32, true), (33, false), (u64::MAX, false)] {
            let mut block = candidate(&start(), Round(0));
            block.block.header.forced_up_to = up_to;
            block.block.header.forced_acc = B256::repeat_byte(1);
            assert_eq!(verdict(&block).is_ok(), accepted, "{up_to}");
        }
        let back = candidate(&start(), Round(0));
        let position = ForcedPosition { up_to: 1, acc: B256::ZERO };
        let verdict = check_candidate(CHAIN, &start(), position, &back);
        std::assert_matches!(verdict, Err(Verdict::Invalid(_)));
    }

    #[test]
    fn a_skip_beyond_the_round_is_invalid() {
        let mut early = candidate(&start(), Round(3));
        early.round = Round(2);
        assert!(matches!(verdict(&early), Err(Verdict::Invalid(_))));
    }

    #[test]
    fn nobody_votes_for_a_time_that_is_far_from_its_clock() {
        let tolerance =
            ClockTolerance { ahead: Duration::from_secs(5), behind: Duration::from_secs(15) };
        let mut candidate = candidate(&start(), Round(0));
        let mut at = |timestamp_ms, valid_round| {
            candidate.block.header.timestamp_ms = timestamp_ms;
            candidate.valid_round = valid_round;
            check_time(&candidate, NOW, 0, tolerance)
        };
        for good in [NOW, NOW + 5_000, NOW - 15_000] {
            assert_eq!(at(good, None), Ok(()));
        }
        for bad in [NOW + 5_001, NOW - 15_001] {
            assert!(matches!(at(bad, None), Err(Verdict::Unknown(_))), "{bad}");
        }
        for locked in [NOW + 5_001, NOW - 15_001] {
            assert_eq!(at(locked, Some(Round(0))), Ok(()), "a quorum prevoted for it");
        }
        candidate.valid_round = None;
        for (time, earliest, is_good) in [
            (NOW + 6_000, NOW + 6_000, true),
            (NOW + 6_001, NOW + 6_000, false),
            (NOW + 11_000, NOW + 11_000, false),
            (NOW - 16_000, NOW - 16_000, false),
        ] {
            candidate.block.header.timestamp_ms = time;
            assert_eq!(check_time(&candidate, NOW, earliest, tolerance).is_ok(), is_good);
        }
    }

    #[test]
    fn an_execution_header_that_is_not_the_named_one_is_invalid() {
        let mut other = candidate(&start(), Round(0));
        other.block.execution = Bytes::from_static(b"another");
        assert!(matches!(verdict(&other), Err(Verdict::Invalid(_))));
    }
}
