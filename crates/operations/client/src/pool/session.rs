//! An account that calls a pool.

use alloy::{
    primitives::{Address, U256},
    rpc::types::TransactionReceipt,
    sol_types::SolCall,
};
use eyre::Result;

use super::contract::Pool;
use crate::{send::Call, validator::Owner};

/// An account that calls a pool.
#[derive(Debug)]
pub struct Session {
    pub(super) account: Address,
    /// The pool's state before the calls.
    pub pool: Pool,
    /// The pool as its validator's owner, which the validator checks and the proof of consent refer
    /// to. Its sender is `account`.
    pub owner: Owner,
}

/// An amount of a token, in its smallest unit.
#[derive(Debug)]
pub struct Payment {
    /// The token on L1.
    pub token: Address,
    /// In the token's smallest unit.
    pub amount: U256,
}

impl Session {
    /// Reads and verifies the pool at `address`, for calls by `account`.
    pub async fn open(account: Owner, address: Address) -> Result<Self> {
        let pool = Pool::read(&account.deployment, address).await?;
        Ok(Self { account: account.address, pool, owner: Owner { address, ..account } })
    }

    /// Passes a call of the pool to the sender.
    pub async fn send(&self, call: &impl SolCall) -> Result<Option<TransactionReceipt>> {
        send(&self.owner, Call::new(self.pool.address(), call)).await
    }

    /// Returns the stake token, followed by the other `tokens`.
    pub(super) fn with_stake_token(&self, tokens: &[Address]) -> Vec<Address> {
        let others = tokens.iter().copied().filter(|token| *token != self.pool.token);
        [self.pool.token].into_iter().chain(others).collect()
    }
}

/// Passes a call of any L1 contract to the owner's sender.
pub(super) async fn send(owner: &Owner, call: Call) -> Result<Option<TransactionReceipt>> {
    owner.sender.send(&owner.deployment.url, call).await
}
