//! Suspends the heartbeat while the validator set changes.
//!
//! An epoch is a number of blocks, and a change takes up to three epochs. An idle chain therefore
//! makes a block every block time until a validator has joined, left or changed its key.
//!
//! Batches end by time, so the additional blocks add batches only for new epochs and for skip records.
//! Every such change needs a locked stake and an L1 transaction that the fee fund does not refund.
//! Jail costs a validator neither, and so it does not count. Neither does a change of weight.

use std::sync::Arc;

use ande_l1::{L1View, ValidatorInfo, ValidatorStatus};
use ande_primitives::{Committee, Epoch, EpochSet, Height};

use super::Chain;

impl Chain {
    /// Resolves once L1 shows that the validators or their keys will change after `height`.
    pub(super) async fn wait_for_set_change(&self, height: Height) {
        let mut l1 = self.parts.l1.clone();
        // Without contracts, a change names its first block and does not wait for epochs.
        while self.parts.membership.is_none() {
            let epochs = frozen_epochs(&l1.borrow_and_update(), height);
            let sets = self.stored_sets(epochs).await;
            let committees: Vec<_> = sets.iter().map(|set| &set.committee).collect();
            if is_changing(&committees, &l1.borrow().validators) {
                return;
            }
            if l1.changed().await.is_err() {
                break;
            }
        }
        std::future::pending().await
    }

    /// Stops at the first set that cannot be read. The start of a height reports a failing store.
    async fn stored_sets(&self, epochs: Vec<Epoch>) -> Vec<Arc<EpochSet>> {
        let mut sets = Vec::new();
        for epoch in epochs {
            let Ok(Some(set)) = self.parts.store.set(epoch).await else { break };
            sets.push(set);
        }
        sets
    }
}

/// Returns the epochs from that of `height` on whose sets are final. Returns none during an outage
/// of L1, when faster blocks would only use up these epochs, and while the node is far behind.
fn frozen_epochs(view: &L1View, height: Height) -> Vec<Epoch> {
    /// A batch freezes the set of the epoch after the next.
    const MAX_AHEAD: u64 = 2;
    let Some((config, last)) = view.config.zip(view.last_frozen_epoch) else { return Vec::new() };
    let first = config.rules.epoch_of(height).0;
    let is_usable = view.is_up() && last.0 <= first + MAX_AHEAD;
    (first..=last.0).filter(|_| is_usable).map(Epoch).collect()
}

/// Whether the first of `sets` has other voting keys than a later set or the registry.
///
/// The last final epoch always runs at the heartbeat. That leaves L1 a whole idle epoch to finalize
/// the next set.
fn is_changing(sets: &[&Committee], registry: &[ValidatorInfo]) -> bool {
    let [running, later @ ..] = sets else { return false };
    let keys = |set: &Committee| set.members().iter().map(|it| it.signer).collect::<Vec<_>>();
    let differs = |validator: &ValidatorInfo| {
        let member = running.members().iter().find(|member| member.id == validator.id);
        match (validator.status, member) {
            (ValidatorStatus::Active | ValidatorStatus::Jailed, Some(member)) => {
                member.signer != validator.signer
            }
            (status, None) => status == ValidatorStatus::Active,
            (_, Some(_)) => true,
        }
    };
    !later.is_empty()
        && (later.iter().any(|set| keys(set) != keys(running)) || registry.iter().any(differs))
}

#[cfg(test)]
mod tests {
    use ValidatorStatus::{Active, Exited, Exiting, Jailed, Tombstoned};
    use alloy_primitives::{Address, U256};
    use ande_primitives::{Member, NodeId};

    use super::*;

    fn set(ids: &[u8], weight: u64) -> Committee {
        let member =
            |id: &u8| Member { signer: Address::repeat_byte(*id), weight, id: (*id).into() };
        Committee::new(ids.iter().map(member).collect()).unwrap()
    }

    fn validator(id: u8, key: u8, status: ValidatorStatus) -> ValidatorInfo {
        ValidatorInfo {
            id: id.into(),
            owner: Address::ZERO,
            signer: Address::repeat_byte(key),
            node_id: NodeId([id; 32].into()),
            rpc_endpoint: String::new(),
            stake: U256::ZERO,
            weight: U256::from(7),
            status,
        }
    }

    #[test]
    fn only_a_change_of_the_voting_keys_suspends_the_heartbeat() {
        let running = set(&[1, 2], 1);
        for (what, changed, expected) in [
            ("a top-up", validator(2, 2, Active), false),
            ("jail", validator(2, 2, Jailed), false),
            ("a lost seat in the past", validator(3, 3, Jailed), false),
            ("an exit in the past", validator(3, 3, Exited), false),
            ("a registration", validator(3, 3, Active), true),
            ("an exit", validator(2, 2, Exiting), true),
            ("a slash", validator(2, 2, Tombstoned), true),
            ("a rotation", validator(2, 9, Active), true),
        ] {
            let registry = [validator(1, 1, Active), changed];
            assert_eq!(is_changing(&[&running, &set(&[1, 2], 7)], &registry), expected, "{what}");
            assert!(!is_changing(&[&running], &registry), "{what} in the last final epoch");
        }
    }

    #[test]
    fn a_frozen_change_counts_although_the_registry_has_undone_it() {
        let (running, registry) =
            (set(&[1], 1), [validator(1, 1, Active), validator(2, 2, Exiting)]);
        assert!(is_changing(&[&running, &running, &set(&[1, 2], 1)], &registry));
        assert!(!is_changing(&[&running, &running, &running], &registry));
    }
}
