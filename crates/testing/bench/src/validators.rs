//! A validator set for chains without contracts.

use alloy_primitives::{B256, keccak256};
use ande_primitives::{
    Committee, Epoch, EpochSet, Era, Member, QuorumFraction, ScheduleMode, ScheduleRules,
    ValidatorKey,
};
use eyre::Result;

/// Returns the keys, ascending by address, and the set of up to 256 validators of equal weight.
pub(crate) fn equal(count: usize) -> Result<(Vec<ValidatorKey>, EpochSet)> {
    let keys = (0..=u8::MAX).take(count).map(|seed| ValidatorKey::from_bytes(&keccak256([seed])));
    let mut keys = keys.collect::<Result<Vec<_>, _>>()?;
    keys.sort_by_key(ValidatorKey::address);
    let members =
        keys.iter().zip(1..).map(|(key, id)| Member { signer: key.address(), weight: 1, id });
    let set = EpochSet {
        era: Era(0),
        epoch: Epoch(0),
        set_id: 1,
        seed: B256::ZERO,
        rules: ScheduleRules::new(ScheduleMode::RoundRobin, 100, 100, 10)?,
        quorum: QuorumFraction::TWO_THIRDS,
        committee: Committee::new(members.collect())?,
        l1_block: 0,
    };
    Ok((keys, set))
}
