//! The L1 transactions that the signer signs: two calls that only the validator's own keys can
//! make, within a daily fee limit. Without the limit a node could pay the key's ether to a block
//! builder as a tip.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy_primitives::U256;
use alloy_sol_types::{SolInterface as _, sol};
use ande_signing::L1Transaction;

use crate::config::L1;

const DAY: Duration = Duration::from_secs(86_400);
const WEI_PER_GWEI: u64 = 1_000_000_000;
/// Maximum number of nonces that the signer signs for in a day.
const MAX_NONCES: usize = 256;

sol! {
    interface Presence {
        function unjail(uint32 id);
        function confirmPresence(uint32 id);
    }
}

/// The highest fee that was signed for each nonce in the last day, and when it was signed. Only one
/// transaction of a nonce can be mined.
#[derive(Debug, Default)]
pub(crate) struct SignedFees(BTreeMap<u64, (U256, Instant)>);

impl SignedFees {
    /// Counts a transaction against the limit, or returns the reason why it must not be signed.
    pub(crate) fn admit(
        &mut self,
        l1: Option<L1>,
        transaction: &L1Transaction,
        now: Instant,
    ) -> Result<(), String> {
        let L1Transaction { chain_id, nonce, max_fee, gas, to, value, input, .. } = transaction;
        let is_call =
            Presence::PresenceCalls::abi_decode_validate(input).is_ok() && value.is_zero();
        let Some(l1) = l1.filter(|l1| is_call && (l1.chain_id, l1.consensus) == (*chain_id, *to))
        else {
            return Err(
                "the signer signs only unjail and confirmPresence, without ether, for the \
                        contract in signer.toml"
                    .into(),
            );
        };
        self.0.retain(|_, (_, signed)| now - *signed < DAY);
        let earlier = self.0.get(nonce).map_or(U256::ZERO, |(fee, _)| *fee);
        let fee = max_fee.saturating_mul(U256::from(*gas)).max(earlier);
        let others = self.0.iter().filter(|(other, _)| *other != nonce);
        let total = others.clone().fold(fee, |sum, (_, (fee, _))| sum.saturating_add(*fee));
        if total > U256::from(l1.daily_fee_limit_gwei) * U256::from(WEI_PER_GWEI) {
            return Err(format!(
                "the fees of one day would exceed l1.daily_fee_limit_gwei = {} in signer.toml",
                l1.daily_fee_limit_gwei
            ));
        }
        if others.count() >= MAX_NONCES {
            return Err(format!("the signer has signed {MAX_NONCES} transactions within a day"));
        }
        self.0.insert(*nonce, (fee, now));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Address;
    use alloy_sol_types::SolCall as _;

    use super::*;

    #[test]
    fn fees_are_limited_per_day_and_a_replacement_counts_once() {
        let l1 =
            L1 { chain_id: 1, consensus: Address::repeat_byte(1), daily_fee_limit_gwei: 1_000 };
        let (mut fees, start) = (SignedFees::default(), Instant::now());
        let mut admits = |nonce, gas, now| {
            let transaction = L1Transaction {
                chain_id: 1,
                nonce,
                tip: U256::ZERO,
                max_fee: U256::from(WEI_PER_GWEI),
                gas,
                to: l1.consensus,
                value: U256::ZERO,
                input: Presence::unjailCall { id: 1 }.abi_encode().into(),
            };
            fees.admit(Some(l1), &transaction, now).is_ok()
        };
        assert!(admits(0, 500, start) && admits(0, 600, start) && admits(0, 1, start));
        assert!(!admits(1, 401, start), "the cheaper replacement does not free the limit");
        assert!(admits(1, 400, start));
        assert!(!admits(2, 1, start + DAY / 2));
        assert!(admits(2, 1_000, start + DAY));
    }
}
