//! Delegated accounts (EIP-7702), by geth's rules.
//!
//! Anybody's transaction can spend what a delegated account owns, and an authorization uses up a nonce of its
//! account. Either makes all waiting transactions of that account worthless at no cost, so by
//! default it may have one.

use alloy_consensus::Transaction;
use alloy_eips::eip7702::SignedAuthorization;
use alloy_primitives::{Address, U256};
use ande_ecdsa::Signed;

use crate::{Account, Pool, PoolError, PooledTransaction, SigningChain};

/// An implementation of signature recovery.
pub(crate) type RecoverAll = fn(&[Signed]) -> Vec<Option<Address>>;

/// Who signed the authorizations of a transaction. Those that the EVM skips in any state have nobody.
pub(crate) fn authorities(
    tx: &impl Transaction,
    chain: SigningChain,
    recover: RecoverAll,
) -> Result<Box<[Address]>, PoolError> {
    let Some(list) = tx.authorization_list() else { return Ok(Box::default()) };
    let signed = |it: &SignedAuthorization| {
        let signature = it.signature().ok()?;
        let is_for_here = it.chain_id.is_zero() || it.chain_id == U256::from(chain.id);
        is_for_here.then(|| Signed { digest: it.signature_hash(), signature })
    };
    let signed: Vec<Signed> = list.iter().filter_map(signed).collect();
    let mut authorities: Vec<Address> = recover(&signed).into_iter().flatten().collect();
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
