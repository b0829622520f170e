//! The transactions that the signer signs: on L1 two calls that only the validator's own keys can
//! make, and on the rollup payments to the account that `signer.toml` names. All count against a
//! daily fee limit, without which a node could pay the key's ether to a block builder as a tip.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy_primitives::U256;
use alloy_sol_types::{SolCall as _, SolInterface as _, sol};
use ande_primitives::fees::{AndeFees, FUND};
use ande_signing::remote_signer::L1Transaction;

use crate::config::{Config, DAILY_FEE_LIMIT_GWEI};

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

/// Returns the reason why the signer never signs a transaction, whatever its fees.
fn check_purpose(config: &Config, transaction: &L1Transaction) -> Result<(), &'static str> {
    let L1Transaction { chain_id, to, value, input, .. } = transaction;
    let is_presence = Presence::PresenceCalls::abi_decode_validate(input).is_ok()
        && value.is_zero()
        && config.l1.is_some_and(|l1| (l1.chain_id, l1.consensus) == (*chain_id, *to));
    if is_presence {
        return Ok(());
    }
    if *chain_id != config.l2_chain_id {
        return Err(
            "on L1 the signer signs only unjail and confirmPresence, without ether, for the \
                    contract in signer.toml",
        );
    }
    let is_payout = config.payout.is_some_and(|payout| {
        let withdrawal = AndeFees::withdrawCall { to: payout }.abi_encode();
        (*to == payout && input.is_empty())
            || (*to == FUND && value.is_zero() && input[..] == withdrawal)
    });
    is_payout.ok_or(
        "on the rollup the signer pays only one account: set payout in signer.toml to the \
         recipient, and restart the signer",
    )
}

/// The highest fee that was signed for each chain and nonce in the last day, and when it was signed.
/// Only one transaction of a nonce can be mined.
#[derive(Debug, Default)]
pub(crate) struct SignedFees(BTreeMap<(u64, u64), (U256, Instant)>);

impl SignedFees {
    /// Counts a transaction against the limit, or returns the reason why it must not be signed.
    pub(crate) fn admit(
        &mut self,
        config: &Config,
        transaction: &L1Transaction,
        now: Instant,
    ) -> Result<(), String> {
        check_purpose(config, transaction)?;
        let L1Transaction { chain_id, nonce, max_fee, gas, .. } = transaction;
        let slot = (*chain_id, *nonce);
        let limit = config.l1.map_or(DAILY_FEE_LIMIT_GWEI, |l1| l1.daily_fee_limit_gwei);
        self.0.retain(|_, (_, signed)| now - *signed < DAY);
        let earlier = self.0.get(&slot).map_or(U256::ZERO, |(fee, _)| *fee);
        let fee = max_fee.saturating_mul(U256::from(*gas)).max(earlier);
        let others = self.0.iter().filter(|(other, _)| **other != slot);
        let total = others.clone().fold(fee, |sum, (_, (fee, _))| sum.saturating_add(*fee));
        if total > U256::from(limit) * U256::from(WEI_PER_GWEI) {
            return Err(format!(
                "the fees of one day would exceed l1.daily_fee_limit_gwei = {limit} in signer.toml"
            ));
        }
        if others.count() >= MAX_NONCES {
            return Err(format!("the signer has signed {MAX_NONCES} transactions within a day"));
        }
        self.0.insert(slot, (fee, now));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Address;

    use super::*;
    use crate::config::L1;

    #[test]
    fn fees_are_limited_per_day_and_a_replacement_counts_once() {
        let l1 =
            L1 { chain_id: 1, consensus: Address::repeat_byte(1), daily_fee_limit_gwei: 1_000 };
        let config =
            Config { l1: Some(l1), ..toml::from_str("nodes = []\nl2_chain_id = 7").unwrap() };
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
            fees.admit(&config, &transaction, now).is_ok()
        };
        assert!(admits(0, 500, start) && admits(0, 600, start) && admits(0, 1, start));
        assert!(!admits(1, 401, start), "the cheaper replacement does not free the limit");
        assert!(admits(1, 400, start));
        assert!(!admits(2, 1, start + DAY / 2));
        assert!(admits(2, 1_000, start + DAY));
    }
}
