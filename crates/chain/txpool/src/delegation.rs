//! Delegated accounts (EIP-7702), by geth's rules.
//!
//! Any transaction can spend the balance of a delegated account, and an authorization consumes a
//! nonce of its account. Either invalidates all pending transactions of that account at no cost, so
//! by default the account may have only one.

use alloy_consensus::{Transaction, crypto::secp256k1::recover_signer};
use alloy_eips::eip7702::SignedAuthorization;
use alloy_primitives::{Address, U256};

use crate::{Account, Pool, PoolError, PooledTransaction, SigningChain};

/// Recovers the accounts that signed a transaction's authorizations. Omits the authorizations that
/// the EVM skips in any state: those for another chain, and those with an invalid signature.
pub(crate) fn authorities(
    tx: &impl Transaction,
    chain: SigningChain,
) -> Result<Box<[Address]>, PoolError> {
    let Some(list) = tx.authorization_list() else { return Ok(Box::default()) };
    let recover = |authorization: &SignedAuthorization| {
        if !authorization.chain_id.is_zero() && authorization.chain_id != U256::from(chain.id) {
            return None;
        }
        recover_signer(&authorization.signature().ok()?, authorization.signature_hash()).ok()
    };
    let mut authorities: Vec<Address> = list.iter().filter_map(recover).collect();
    authorities.sort_unstable();
    authorities.dedup();
    match chain.courier.filter(|account| authorities.contains(account)) {
        Some(account) => Err(PoolError::Courier(account)),
        None => Ok(authorities.into()),
    }
}

impl Pool {
    /// Checks a transaction against the delegations in the chain and in the pool.
    pub(crate) fn check_delegations(
        &self,
        tx: &PooledTransaction,
        account: Account,
    ) -> Result<(), PoolError> {
        let limit = self.limits.max_per_delegated_sender;
        if tx.nonce() > account.nonce
            && (account.is_delegated || self.authorities.contains_key(&tx.sender()))
        {
            let queue = self.by_sender.get(&tx.sender());
            let has = |nonce| queue.is_some_and(|queue| queue.get(nonce).is_some());
            let slots = account.nonce..account.nonce.saturating_add(limit as u64);
            if !slots.clone().take_while(|nonce| *nonce < tx.nonce()).all(has) {
                return Err(PoolError::DelegatedGap);
            }
            if !slots.contains(&tx.nonce()) && !has(tx.nonce()) {
                return Err(PoolError::DelegatedLimit);
            }
        }
        let is_busy = |account| self.by_sender.get(account).is_some_and(|queue| queue.len() > 1);
        if tx.authorities.iter().any(is_busy) { Err(PoolError::AuthorityReserved) } else { Ok(()) }
    }

    /// Notes the authorities of a transaction that comes into the pool.
    pub(crate) fn reserve_authorities(&mut self, tx: &PooledTransaction) {
        for authority in &tx.authorities {
            *self.authorities.entry(*authority).or_default() += 1;
        }
    }

    /// Forgets the authorities of a transaction that leaves.
    pub(crate) fn release_authorities(&mut self, tx: &PooledTransaction) {
        for authority in &tx.authorities {
            match self.authorities.get_mut(authority) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(self.authorities.remove(authority)),
            }
        }
    }
}
