//! `[pool]`: limits of the mempool.

use ande_primitives::MAX_TRANSACTION_BYTES;
use ande_txpool::PoolLimits;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::{Checker, whole_millis};

/// The mempool may use `1 / POOL_SHARE` of the machine's memory.
const POOL_SHARE: u64 = 2;

/// `[pool]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawPool {
    /// Maximum number of transactions in the mempool.
    pub max_transactions: usize,
    /// Maximum total size of the transactions in the mempool, in bytes.
    pub max_bytes: usize,
    /// Maximum number of pending (executable) transactions per sender.
    pub max_per_sender: usize,
    /// Maximum number of queued transactions per sender, which wait behind a nonce gap. With 0 the
    /// mempool rejects such transactions.
    pub max_queued_per_sender: usize,
    /// Number of transactions per sender that are protected from eviction. A full mempool first
    /// evicts the transactions of any sender beyond this number, regardless of their fees. The
    /// value must not exceed `max_per_sender`.
    pub guaranteed_per_sender: usize,
    /// Maximum number of transactions of a sender that has an EIP-7702 delegation or a pending
    /// authorization, like reth's `--txpool.max-inflight-delegated-slot-limit`. With 2 or more, such
    /// an account can send an approval and a swap together. One call to the account can invalidate
    /// all of them at no cost. Set the same value on all nodes.
    pub max_per_delegated_sender: usize,
    /// Maximum gas limit of a transaction from a client or peer, in every fork. Nothing can
    /// interrupt a running transaction, so raise it only if you trust all senders. From Osaka on
    /// the protocol allows 16777216 at most. Blocks and forced transactions are exempt.
    pub max_transaction_gas: u64,
    /// Maximum number of EIP-7702 authorizations in a transaction from a client or peer. Each costs
    /// a signature recovery. Blocks and forced transactions are exempt.
    pub max_authorizations: usize,
    /// Minimum priority fee that the mempool accepts, in wei per gas. On a chain with
    /// `config.fees`, the higher of this value and the tip floor applies, so leave it at 0 there.
    #[serde(deserialize_with = "ande_util::amount::in_wei")]
    pub min_tip: u64,
    /// Minimum increase of both the fee cap and the priority fee for replacing a transaction, in
    /// percent.
    pub price_bump_percent: u8,
    /// Mempool usage at which the node starts to reject transactions with a nonce gap, in percent
    /// of `max_transactions` or `max_bytes`.
    pub gapped_until_percent: u8,
    /// Maximum time that a non-executable transaction stays in the mempool, in milliseconds. The
    /// time starts again when the node restarts.
    pub lifetime_ms: u64,
}

impl Default for RawPool {
    fn default() -> Self {
        let limits = PoolLimits::default();
        Self {
            max_transactions: limits.max_transactions,
            max_bytes: limits.max_bytes,
            max_per_sender: limits.max_per_sender,
            max_queued_per_sender: limits.max_queued_per_sender,
            guaranteed_per_sender: limits.guaranteed_per_sender,
            max_per_delegated_sender: limits.max_per_delegated_sender,
            max_transaction_gas: limits.max_transaction_gas,
            max_authorizations: limits.max_authorizations,
            min_tip: 0,
            price_bump_percent: limits.price_bump_percent,
            gapped_until_percent: limits.gapped_until_percent,
            lifetime_ms: whole_millis(limits.lifetime),
        }
    }
}

impl Checker {
    /// Validates the mempool limits. The caller replaces the block gas limit with that of the
    /// genesis.
    pub(super) fn pool(&mut self, raw: &RawPool) -> PoolLimits {
        let max_transactions =
            self.count("pool.max_transactions", raw.max_transactions, 1, 10_000_000);
        let max_bytes = self.count("pool.max_bytes", raw.max_bytes, MAX_TRANSACTION_BYTES, 1 << 34);
        let memory =
            PoolLimits { max_transactions, max_bytes, ..PoolLimits::default() }.memory() as u64;
        self.memory("pool.max_bytes and pool.max_transactions", memory, POOL_SHARE);
        let max_per_sender = self.count("pool.max_per_sender", raw.max_per_sender, 1, 1_000_000);
        self.not_above(
            ("pool.max_per_sender", raw.max_per_sender as u64),
            ("pool.max_transactions", raw.max_transactions as u64),
            "the limit per sender would exceed the limit of the whole mempool",
        );
        self.not_above(
            ("pool.max_queued_per_sender", raw.max_queued_per_sender as u64),
            ("pool.max_transactions", raw.max_transactions as u64),
            "the limit per sender would exceed the limit of the whole mempool",
        );
        self.not_above(
            ("pool.guaranteed_per_sender", raw.guaranteed_per_sender as u64),
            ("pool.max_per_sender", raw.max_per_sender as u64),
            "the guarantee would exceed the limit per sender",
        );
        if raw.price_bump_percent == 0 {
            self.problem(
                "pool.price_bump_percent = 0 lets anyone make every node validate and gossip \
                 replacement transactions at no cost; 10 is usual"
                    .into(),
            );
        }
        self.within("pool.price_bump_percent", raw.price_bump_percent.into(), 0, 100);
        self.within("pool.gapped_until_percent", raw.gapped_until_percent.into(), 1, 100);
        self.within("pool.max_transaction_gas", raw.max_transaction_gas, 21_000, 100_000_000_000);
        PoolLimits {
            max_transactions,
            max_bytes,
            max_per_sender,
            max_queued_per_sender: raw.max_queued_per_sender,
            guaranteed_per_sender: raw.guaranteed_per_sender,
            max_per_delegated_sender: self.count(
                "pool.max_per_delegated_sender",
                raw.max_per_delegated_sender,
                1,
                64,
            ),
            max_transaction_gas: raw.max_transaction_gas,
            max_authorizations: self.count(
                "pool.max_authorizations",
                raw.max_authorizations,
                0,
                5_000,
            ),
            min_tip: raw.min_tip.into(),
            price_bump_percent: raw.price_bump_percent,
            gapped_until_percent: raw.gapped_until_percent,
            lifetime: self.millis("pool.lifetime_ms", raw.lifetime_ms, 1_000, 2_592_000_000),
            block_gas_limit: PoolLimits::default().block_gas_limit,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::checker::{ConfigProblems, checked};

    fn check(text: &str, memory: Option<u64>) -> Result<PoolLimits, ConfigProblems> {
        checked(memory, |checker| checker.pool(&toml::from_str(text).unwrap()))
    }

    #[test]
    fn nothing_said_means_the_pools_own_limits() {
        assert_eq!(check("", Some(8 << 30)), Ok(PoolLimits::default()));
    }

    #[test]
    fn every_limit_has_its_key() {
        let text = "max_transactions = 100\nmax_bytes = 200000\nmax_per_sender = 30\n\
                    max_queued_per_sender = 0\nguaranteed_per_sender = 4\nmin_tip = 7\n\
                    max_transaction_gas = 50000000\nmax_authorizations = 5\n\
                    max_per_delegated_sender = 3\n\
                    price_bump_percent = 12\ngapped_until_percent = 50\nlifetime_ms = 60000";
        let expected = PoolLimits {
            max_transactions: 100,
            max_bytes: 200_000,
            max_per_sender: 30,
            max_queued_per_sender: 0,
            guaranteed_per_sender: 4,
            max_per_delegated_sender: 3,
            max_transaction_gas: 50_000_000,
            max_authorizations: 5,
            min_tip: 7,
            price_bump_percent: 12,
            gapped_until_percent: 50,
            lifetime: Duration::from_secs(60),
            block_gas_limit: PoolLimits::default().block_gas_limit,
        };
        assert_eq!(check(text, None), Ok(expected));
    }

    #[test]
    fn senseless_limits_are_refused_with_advice() {
        for (text, words) in [
            ("max_transactions = 0", "pool.max_transactions = 0 is outside 1 to 10000000"),
            ("max_bytes = 0", "pool.max_bytes = 0 is outside 131072 to"),
            ("max_per_sender = 0", "pool.max_per_sender = 0 is outside 1 to"),
            ("max_transactions = 63", "lower pool.max_per_sender or raise pool.max_transactions"),
            ("max_queued_per_sender = 20001", "pool.max_queued_per_sender = 20001 is above"),
            ("guaranteed_per_sender = 65", "the guarantee would exceed the limit per sender"),
            ("price_bump_percent = 0", "10 is usual"),
            ("price_bump_percent = 101", "is outside 0 to 100"),
            ("gapped_until_percent = 0", "pool.gapped_until_percent = 0 is outside 1 to 100"),
            ("lifetime_ms = 999", "pool.lifetime_ms = 999 is outside 1000 to"),
        ] {
            let problems = check(text, None).unwrap_err().to_string();
            assert!(problems.contains(words), "{text}: {problems}");
        }
    }

    #[test]
    fn a_pool_that_memory_cannot_hold_is_refused() {
        let large = "max_bytes = 8589934592";
        assert!(check(large, None).is_ok());
        assert!(check(large, Some(32 << 30)).is_ok());
        let problems = check(large, Some(16 << 30)).unwrap_err().to_string();
        assert!(problems.contains("of this machine's memory"), "{problems}");
        let many = "max_transactions = 10000000";
        assert!(check(many, Some(16 << 30)).is_err());
    }
}
