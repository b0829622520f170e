//! Generates and signs the transactions of a load. The same users always send the same sequence.

use std::sync::Arc;

use alloy::{
    consensus::{TxEip1559, crypto::secp256k1::sign_message},
    signers::local::PrivateKeySigner,
    sol_types::{SolCall as _, SolValue as _},
};
use alloy_primitives::{
    Address, B256, Bytes, KECCAK256_EMPTY, U256,
    aliases::{U24, U160},
    eip191_hash_message, keccak256,
};
use ande_bound::Call;
use ande_deploy::genesis::L2_CHAIN_ID;
use eyre::Result;
use rayon::prelude::*;

use super::{
    addresses::Contracts,
    artifacts as abi,
    artifacts::Collection,
    load::{BUNDLE, Role},
    signed::Signed,
};
use crate::{
    large_state,
    signed::{Sender, TIP_WEI},
};

/// The fee cap covers the base fee after a hundred full blocks.
const FEE_CAP_WEI: u128 = 1_000_000 * TIP_WEI;
/// Gas limits, with the margin that a wallet adds to its estimate.
const TRANSFER_GAS: u64 = 65_000;
const SWAP_GAS: u64 = 180_000;
const MINT_GAS: u64 = 190_000;
const VERIFICATION_GAS: u64 = 80_000;
const PRE_VERIFICATION_GAS: u64 = 25_000;
const BUNDLE_GAS: u64 = BUNDLE as u64 * (PRE_VERIFICATION_GAS + VERIFICATION_GAS + TRANSFER_GAS);

/// A sender of a load.
#[derive(Clone, Debug)]
pub(super) struct User {
    /// The key, and the nonce in the genesis.
    pub(super) sender: Sender,
    pub(super) role: Role,
    /// The smart accounts that this user bundles for, with their owners' keys. No other bundler
    /// serves them, so their operations stay in order.
    pub(super) smart_accounts: Vec<(Address, PrivateKeySigner)>,
}

/// An endless sequence of transactions, which the users send in turn.
#[derive(Clone, Debug)]
pub(crate) struct Traffic {
    contracts: Contracts,
    users: Vec<User>,
    /// If set, this many accounts of the large state hold the token, and receive the transfers that
    /// otherwise go to users.
    holders: Option<u64>,
    /// The position of the next transaction in the sequence.
    next: usize,
}

impl Traffic {
    pub(super) const fn new(contracts: Contracts, users: Vec<User>) -> Self {
        Self { contracts, users, holders: None, next: 0 }
    }

    pub(super) fn with_holders(self, holders: Option<u64>) -> Self {
        Self { holders, ..self }
    }

    /// Returns the addresses of the senders.
    pub(super) fn senders(&self) -> impl ExactSizeIterator<Item = Address> {
        self.users.iter().map(|user| user.sender.key.address())
    }

    /// Returns the next `count` transactions without signing or consuming them.
    pub(super) fn peek(&self, count: usize) -> Result<Vec<Call>> {
        (self.next..self.next + count).into_par_iter().map(|index| self.call(index)).collect()
    }

    /// Signs the next `count` transactions on all cores.
    pub(crate) fn sign(&mut self, count: usize) -> Result<Signed> {
        let positions = self.next..self.next + count;
        self.next += count;
        let sign = |index| {
            let Call { nonce, to, input, gas_limit, .. } = self.call(index)?;
            let transaction = TxEip1559 {
                chain_id: L2_CHAIN_ID,
                nonce,
                gas_limit,
                max_fee_per_gas: FEE_CAP_WEI,
                max_priority_fee_per_gas: TIP_WEI,
                to: to.into(),
                input,
                ..TxEip1559::default()
            };
            ande_devnet::sign(&self.user(index).sender.key, transaction)
        };
        let logs = positions.clone().map(|index| self.user(index).role.logs()).sum();
        let transactions = Arc::new(positions.into_par_iter().map(sign).collect::<Result<_>>()?);
        Ok(Signed { transactions, logs })
    }

    fn user(&self, index: usize) -> &User {
        &self.users[index % self.users.len()]
    }

    /// Returns the transaction at a position of the sequence.
    fn call(&self, index: usize) -> Result<Call> {
        let (user, contracts) = (self.user(index), &self.contracts);
        let (from, round) = (user.sender.key.address(), (index / self.users.len()) as u64);
        let random = Random::new(from, round);
        let tokens = |pool: usize| {
            let [first, second] = contracts.pools[pool];
            if random.coin() { [first, second] } else { [second, first] }
        };
        let (amount, minimum, deadline) = (random.amount(), U256::from(1), U256::MAX);
        let (to, input, gas_limit) = match user.role {
            Role::Transfer => (contracts.token, self.transfer(random), TRANSFER_GAS),
            Role::SwapV2(pool) => {
                let swap = (amount, minimum, tokens(pool).to_vec(), from, deadline);
                let input = abi::swapExactTokensForTokensCall::new(swap).abi_encode();
                (contracts.v2_router, input, SWAP_GAS)
            }
            Role::SwapV3(pool) => {
                let [token_in, token_out] = tokens(pool);
                let swap = abi::SingleSwap {
                    tokenIn: token_in,
                    tokenOut: token_out,
                    fee: U24::from(abi::V3_FEE),
                    recipient: from,
                    deadline,
                    amountIn: amount,
                    minimumOut: minimum,
                    priceLimit: U160::ZERO,
                };
                (contracts.v3_router, abi::exactInputSingleCall { swap }.abi_encode(), SWAP_GAS)
            }
            Role::Mint => {
                (contracts.collection, Collection::mintCall { to: from }.abi_encode(), MINT_GAS)
            }
            Role::Bundle => {
                let accounts = user.smart_accounts.iter();
                let operations = accounts.map(|(it, owner)| self.operation(*it, owner, round));
                let bundle = (operations.collect::<Result<_>>()?, from);
                (contracts.entry_point, abi::handleOpsCall::new(bundle).abi_encode(), BUNDLE_GAS)
            }
        };
        Ok(Call { from, nonce: user.sender.nonce + round, to, input: input.into(), gas_limit })
    }

    /// Returns the calldata of a token transfer, to a new holder or to an existing account.
    fn transfer(&self, random: Random) -> Vec<u8> {
        let to = match self.holders {
            _ if random.coin() => random.address(),
            Some(holders) => large_state::account(random.number() % holders),
            None => self.user(random.number() as usize).token_holder(),
        };
        abi::transferCall { to, amount: random.amount() }.abi_encode()
    }

    /// Returns a signed user operation in which a smart account transfers tokens.
    fn operation(
        &self,
        account: Address,
        owner: &PrivateKeySigner,
        nonce: u64,
    ) -> Result<abi::UserOperation> {
        let pack = |high: u128, low: u128| B256::from(U256::from(high) << 128 | U256::from(low));
        let data = self.transfer(Random::new(account, nonce)).into();
        let execute = abi::executeCall { to: self.contracts.token, value: U256::ZERO, data };
        let mut operation = abi::UserOperation {
            sender: account,
            nonce: U256::from(nonce),
            initCode: Bytes::new(),
            callData: execute.abi_encode().into(),
            accountGasLimits: pack(VERIFICATION_GAS.into(), TRANSFER_GAS.into()),
            preVerificationGas: U256::from(PRE_VERIFICATION_GAS),
            gasFees: pack(TIP_WEI, FEE_CAP_WEI),
            paymasterAndData: Bytes::new(),
            signature: Bytes::new(),
        };
        // This is `EntryPoint.getUserOpHash`, for an operation without init code and paymaster.
        let fields = (
            operation.sender,
            operation.nonce,
            KECCAK256_EMPTY,
            keccak256(&operation.callData),
            operation.accountGasLimits,
            operation.preVerificationGas,
            operation.gasFees,
            KECCAK256_EMPTY,
        );
        let scoped = (keccak256(fields.abi_encode()), self.contracts.entry_point, L2_CHAIN_ID);
        let hash = eip191_hash_message(keccak256(scoped.abi_encode()));
        operation.signature = sign_message(owner.to_bytes(), hash)?.as_bytes().into();
        Ok(operation)
    }
}

impl User {
    /// Returns the account in which this user keeps tokens.
    fn token_holder(&self) -> Address {
        self.smart_accounts.first().map_or(self.sender.key.address(), |(account, _)| *account)
    }
}

/// The pseudorandom choices of one transaction or user operation.
#[derive(Clone, Copy)]
struct Random(B256);

impl Random {
    fn new(account: Address, round: u64) -> Self {
        Self(keccak256((account, round).abi_encode()))
    }

    fn coin(self) -> bool {
        self.0[0].is_multiple_of(2)
    }

    fn number(self) -> u64 {
        U256::from_be_bytes(self.0.0).wrapping_to()
    }

    fn address(self) -> Address {
        Address::from_word(self.0)
    }

    /// Returns between 1 and 1,000 tokens with 18 decimals.
    fn amount(self) -> U256 {
        U256::from(u128::from(self.number() % 1_000 + 1) * 10_u128.pow(18))
    }
}
