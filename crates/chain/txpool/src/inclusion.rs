//! The rules of inclusion lists that proposers and voters must apply alike: which transactions a block
//! owes, and when it may omit them. See IL2 to IL4 in `docs/spec/inclusion-lists.md`.

use std::{sync::Arc, time::Duration};

use alloy_eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA;
use alloy_primitives::Address;
use ande_primitives::{fees::ClosingSpace, forks::Fork};

use crate::{Account, BlockRoom, Pool, PooledTransaction};

/// The size of the largest eligible transaction, unless blocks are very small.
const MAX_ELIGIBLE_BYTES: usize = 32 << 10;

/// An amount of block space.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Space {
    /// Gas.
    pub gas: u64,
    /// Bytes of RLP-encoded transactions.
    pub bytes: usize,
}

/// The terms on which one block owes a listed transaction a place.
#[derive(Clone, Copy, Debug)]
pub struct InclusionRules {
    base_fee: u128,
    floor: u128,
    fork: Fork,
    largest: Space,
    quota: Space,
}

impl InclusionRules {
    /// Derives the rules from the block's space for transactions, its prices and its fork.
    ///
    /// The quota and one more eligible transaction together stay within a budget that every block has
    /// space for. Its gas is that of the largest single transaction, which every round has time for.
    #[must_use]
    pub fn new(room: BlockRoom, base_fee: u128, floor: u128, fork: Fork) -> Self {
        let report = ClosingSpace::WITH_REPORT.gas - ClosingSpace::PLAIN.gas;
        let gas = room.gas.saturating_sub(report).min(MAX_TX_GAS_LIMIT_OSAKA);
        let bytes = room.bytes / 2;
        let largest = Space { gas: gas / 3, bytes: (bytes / 3).min(MAX_ELIGIBLE_BYTES) };
        let quota = Space { gas: gas - largest.gas, bytes: bytes - largest.bytes };
        Self { base_fee, floor, fork, largest, quota }
    }

    /// Returns the space from which on a block owes nothing more (IL3).
    #[must_use]
    pub const fn quota(&self) -> Space {
        self.quota
    }

    /// Returns the effective tip of an eligible transaction (IL2). `sender` is its sender's account
    /// after the parent block.
    #[must_use]
    pub fn eligible_tip(&self, tx: &PooledTransaction, sender: Account) -> Option<u128> {
        // Other transactions of the block could empty a delegated account.
        let can_run = !sender.is_delegated
            && tx.nonce() == sender.nonce
            && tx.cost() <= sender.balance
            && tx.check_fork(self.fork).is_ok();
        let is_small = tx.gas_limit() <= self.largest.gas
            && tx.size() <= self.largest.bytes
            && tx.authorizations == 0;
        tx.effective_tip(self.base_fee).filter(|tip| can_run && is_small && *tip >= self.floor)
    }

    /// Returns the highest tip that a block may omit, or `None` if it stays below the quota (IL4).
    /// `block` has the tip and the used space of each transaction, with `u128::MAX` as the tip of
    /// forced ones.
    #[must_use]
    pub fn excused_tip(&self, block: impl IntoIterator<Item = (u128, Space)>) -> Option<u128> {
        let (mut used, mut lowest) = (Space::default(), u128::MAX);
        block.into_iter().find_map(|(tip, space)| {
            used = Space { gas: used.gas + space.gas, bytes: used.bytes + space.bytes };
            lowest = lowest.min(tip);
            (used.gas >= self.quota.gas || used.bytes >= self.quota.bytes).then_some(lowest)
        })
    }
}

impl Pool {
    /// Reads an account at the head of the chain.
    #[must_use]
    pub fn account(&self, address: Address) -> Option<Account> {
        self.accounts.account(address).ok().flatten()
    }

    /// Whether any sender's next transaction arrived by the given time.
    #[must_use]
    pub fn has_waited(&self, arrived_by: Duration) -> bool {
        let mut heads = self.by_sender.values().filter_map(|queue| queue.run().next());
        heads.any(|entry| entry.since <= arrived_by)
    }

    /// Returns the `wanted` transactions that are next for their senders and
    /// arrived by the given time, oldest first.
    #[must_use]
    pub fn waiting_next(
        &self,
        arrived_by: Duration,
        wanted: impl Fn(&PooledTransaction, Account) -> bool,
    ) -> Vec<Arc<PooledTransaction>> {
        let heads = self.by_sender.values().filter_map(|queue| {
            let entry = queue.run().next().filter(|entry| entry.since <= arrived_by)?;
            wanted(&entry.tx, queue.account()?).then_some(entry)
        });
        let mut heads = Vec::from_iter(heads);
        heads.sort_unstable_by_key(|entry| entry.arrival);
        heads.into_iter().map(|entry| Arc::clone(&entry.tx)).collect()
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{B256, Bytes, U256};

    use super::*;
    use crate::TransactionSummary;

    const ROOM: BlockRoom = BlockRoom { transactions: 10_000, bytes: 750_000, gas: 59_700_000 };
    const SENDER: Account = Account { nonce: 3, balance: U256::ONE, is_delegated: false };

    fn rules(room: BlockRoom) -> InclusionRules {
        InclusionRules::new(room, 10, 5, Fork::Osaka)
    }

    /// The largest transaction that is eligible, at the lowest price.
    fn at_the_limits() -> PooledTransaction {
        PooledTransaction {
            raw: Bytes::from(vec![2; MAX_ELIGIBLE_BYTES]),
            hash: B256::ZERO,
            summary: TransactionSummary {
                sender: Address::ZERO,
                nonce: 3,
                max_fee_per_gas: 15,
                max_priority_fee_per_gas: 9,
            },
            gas_limit: 5_592_405,
            intrinsic_gas: 21_000,
            floor_gas: 21_000,
            cost: U256::ONE,
            authorizations: 0,
            authorities: Box::default(),
            is_copy: false,
        }
    }

    #[test]
    fn one_step_beyond_any_limit_makes_a_transaction_ineligible() {
        assert_eq!(rules(ROOM).eligible_tip(&at_the_limits(), SENDER), Some(5));
        let changes: [fn(&mut PooledTransaction, &mut Account); 9] = [
            |tx, _| tx.summary.max_fee_per_gas -= 1,
            |tx, _| tx.gas_limit += 1,
            |tx, _| tx.floor_gas = tx.gas_limit + 1,
            |tx, _| tx.raw = vec![2; MAX_ELIGIBLE_BYTES + 1].into(),
            |tx, _| tx.authorizations = 1,
            |_, sender| sender.nonce -= 1,
            |_, sender| sender.nonce += 1,
            |_, sender| sender.balance = U256::ZERO,
            |_, sender| sender.is_delegated = true,
        ];
        for (index, change) in changes.into_iter().enumerate() {
            let (mut tx, mut sender) = (at_the_limits(), SENDER);
            change(&mut tx, &mut sender);
            assert_eq!(rules(ROOM).eligible_tip(&tx, sender), None, "change {index}");
        }
    }

    #[test]
    fn the_quotas_leave_space_for_a_report_and_one_more_transaction() {
        assert_eq!(rules(ROOM).quota(), Space { gas: 11_184_811, bytes: 342_232 });
        let small = rules(BlockRoom { bytes: 48_000, gas: 19_700_000, ..ROOM });
        assert_eq!(small.quota(), Space { gas: 8_000_000, bytes: 16_000 });
        assert_eq!(small.largest, Space { gas: 4_000_000, bytes: 8_000 });
    }

    #[test]
    fn a_block_may_omit_the_tips_that_do_not_beat_its_first_quota() {
        let (rules, Space { gas, bytes }) = (rules(ROOM), rules(ROOM).quota());
        let excused = |block: &[(u128, u64, usize)]| {
            rules.excused_tip(block.iter().map(|&(tip, gas, bytes)| (tip, Space { gas, bytes })))
        };
        assert_eq!(excused(&[(9, gas - 1, bytes - 1)]), None);
        assert_eq!(excused(&[(9, gas - 1, 0), (7, 1, 0), (6, gas, 0)]), Some(7));
        assert_eq!(excused(&[(9, 0, bytes - 1), (7, 0, 1)]), Some(7));
        assert_eq!(excused(&[(u128::MAX, gas, 0), (7, 1, 0)]), Some(u128::MAX));
        // A sender's second transaction stands behind its first, whatever it pays.
        assert_eq!(excused(&[(5, 1, 0), (99, gas, 0)]), Some(5));
    }
}
