//! Deposits, and the rest of the bridge's L2 side in block execution: rules B1 to B4 of
//! `docs/spec/bridge.md`.
//!
//! A deposit, like every message from L1, arrives through the forced queue. [`DepositSigner`] wraps
//! it in a deposit transaction from the bridge system account ([`COURIER`]) to the `AndeGate`
//! contract ([`GATE`]). For withdrawals, each header's `mixHash` carries the root of the outgoing
//! messages in the parent state.

use std::collections::BTreeMap;

use alloy_consensus::{
    SignableTransaction as _, Transaction as _, TxEip1559, TxEnvelope, transaction::Recovered,
};
use alloy_eips::eip2718::Encodable2718 as _;
use alloy_genesis::GenesisAccount;
use alloy_primitives::{Address, B256, Bytes, U256, address, keccak256};
use alloy_rpc_types_eth::TransactionRequest;
use alloy_sol_types::SolCall;
pub use ande_primitives::GATE;
use k256::ecdsa::SigningKey;
use revm::DatabaseRef;

use super::{
    CallError, CallRequest, EvmReader, ReadError,
    chain::{Chain, Tip},
    database::DatabaseError,
    senders::RecoveredTx,
    spec::next_base_fee,
};
use crate::{ExecutionError, state::BlockChanges};

/// The bridge system account, which sends all deposit transactions. Its private key is public, so
/// block validation rejects any other use of the account.
pub const COURIER: Address = address!("0xC1C04F8fa6ce8AebAD98ec1091Df5548997b168A");
/// The gas limit of a deposit transaction.
pub const COURIER_GAS: u64 = 1_000_000;
/// Maximum size of a deposit transaction in a block, excluding its input.
pub const COURIER_BYTES: usize = 160;
/// Minimum block gas limit of a chain with a bridge, so that deposits leave block space for other
/// transactions.
pub(super) const MIN_GAS_LIMIT: u64 = 4 * COURIER_GAS;
/// The genesis balance of the gate and of the bridge system account, in wei: 10^9 ether each.
const RESERVE: u128 = 10u128.pow(27);
const ROOT_SLOT: U256 = U256::ONE;

/// The bridge's L1 side, as stored in slot 0 of the gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BridgeLink {
    /// The chain id of L1.
    pub l1_chain_id: u64,
    /// The address of `AndeBridge` on L1.
    pub bridge: Address,
}

impl BridgeLink {
    /// Completes the genesis accounts of the rollup's `contracts`, among which is the gate, with the
    /// link, the reserve and the bridge system account.
    #[must_use]
    pub fn accounts(
        self,
        mut contracts: BTreeMap<Address, GenesisAccount>,
    ) -> BTreeMap<Address, GenesisAccount> {
        let slot = [&self.l1_chain_id.to_be_bytes(), self.bridge.as_slice()].concat();
        let gate = contracts.entry(GATE).or_default();
        gate.balance = U256::from(RESERVE);
        gate.storage.get_or_insert_default().insert(B256::ZERO, B256::left_padding_from(&slot));
        contracts.insert(COURIER, GenesisAccount::default().with_balance(U256::from(RESERVE)));
        contracts
    }

    /// Reads the link from a genesis that has both accounts. Fails if the bridge system account is
    /// set up wrongly.
    pub(super) fn from_alloc(
        alloc: &BTreeMap<Address, GenesisAccount>,
    ) -> Result<Option<Self>, &'static str> {
        let gate = alloc.get(&GATE).filter(|gate| gate.code.is_some());
        let slot = gate.and_then(|gate| gate.storage.as_ref()?.get(&B256::ZERO));
        let (Some(slot), Some(system_account)) = (slot, alloc.get(&COURIER)) else {
            return Ok(None);
        };
        if system_account.balance < U256::from(RESERVE)
            || system_account.code.as_ref().is_some_and(|it| !it.is_empty())
        {
            return Err("the bridge system account needs 10^9 ether and no code");
        }
        let l1_chain_id = U256::from_be_slice(&slot[4..12]).to();
        Ok(Some(Self { l1_chain_id, bridge: Address::from_word(*slot) }))
    }
}

/// Creates and validates the deposit transactions of one block, and signs its closing call.
#[derive(Clone, Copy, Debug)]
pub(super) struct DepositSigner {
    chain_id: u64,
    base_fee: u64,
    nonce: u64,
}

impl DepositSigner {
    /// Signs the next deposit transaction. Every node gets the same bytes (rule B1).
    pub(super) fn sign(&mut self, input: Bytes) -> Result<RecoveredTx, ExecutionError> {
        self.sign_call(GATE, COURIER_GAS, input)
    }

    /// Returns the signer as it is after this many deposit transactions.
    pub(super) const fn after(self, deposits: u64) -> Self {
        Self { nonce: self.nonce + deposits, ..self }
    }

    /// Signs the next transaction of the bridge system account.
    pub(super) fn sign_call(
        &mut self,
        to: Address,
        gas_limit: u64,
        input: Bytes,
    ) -> Result<RecoveredTx, ExecutionError> {
        let tx = TxEip1559 {
            chain_id: self.chain_id,
            nonce: self.nonce,
            gas_limit,
            max_fee_per_gas: self.base_fee.into(),
            to: to.into(),
            input,
            ..TxEip1559::default()
        };
        self.nonce += 1;
        let signature = SigningKey::from_slice(keccak256("ANDE courier").as_slice())
            .and_then(|key| key.sign_prehash_recoverable(tx.signature_hash().as_slice()))
            .map_err(|error| ExecutionError::Unavailable(error.to_string()))?;
        let tx = TxEnvelope::from(tx.into_signed(signature.into()));
        let (hash, raw) = (*tx.tx_hash(), tx.encoded_2718().into());
        Ok(RecoveredTx { hash, raw, tx: Recovered::new_unchecked(tx, COURIER) })
    }

    /// Checks rules B2 and B4 as far as possible without the forced queue. The first `forced`
    /// transactions of `all` are the block's forced transactions. `all` lacks the closing call.
    pub(super) fn check(
        mut self,
        all: &[&RecoveredTx],
        forced: usize,
        changes: &BlockChanges,
        has_closing_call: bool,
    ) -> Result<(), String> {
        for (index, own) in all.iter().enumerate().filter(|(_, it)| it.tx.signer() == COURIER) {
            let expected = self.sign(own.tx.input().clone());
            if index >= forced || !expected.is_ok_and(|expected| expected.hash == own.hash) {
                return Err(format!(
                    "transaction {} of the bridge system account is not a valid deposit \
                     transaction",
                    own.hash
                ));
            }
        }
        let nonce = self.nonce + u64::from(has_closing_call);
        match changes.accounts.get(&COURIER).and_then(|change| change.account) {
            Some(after) if after.nonce != nonce => {
                Err("the block has an authorization of the bridge system account, or skips a \
                     deposit"
                    .into())
            }
            _ => Ok(()),
        }
    }
}

impl Chain {
    /// Returns the `mixHash` of the block that follows `state` (rule B3).
    pub(super) fn message_root(
        &self,
        state: &impl DatabaseRef<Error = DatabaseError>,
    ) -> Result<B256, ReadError> {
        match self.genesis.bridge() {
            Some(_) => Ok(state.storage_ref(GATE, ROOT_SLOT).map_err(unreadable)?.into()),
            None => Ok(B256::ZERO),
        }
    }

    /// Returns the deposit signer for the block after `tip`, or `None` if the chain has no bridge.
    pub(super) fn deposit_signer(&self, tip: &Tip) -> Result<Option<DepositSigner>, ReadError> {
        let deposit_signer = |_| {
            let nonce =
                tip.database.basic_ref(COURIER).map_err(unreadable)?.map_or(0, |it| it.nonce);
            Ok(DepositSigner {
                chain_id: self.genesis.chain_id(),
                base_fee: next_base_fee(&tip.header),
                nonce,
            })
        };
        self.genesis.bridge().map(deposit_signer).transpose()
    }
}

pub(super) fn unreadable(error: DatabaseError) -> ReadError {
    ReadError::State(error.to_string())
}

impl EvmReader {
    /// The bridge that the genesis names.
    #[must_use]
    pub fn bridge(&self) -> Option<BridgeLink> {
        self.chain.genesis.bridge()
    }

    /// `mixHash` of the block after the head.
    pub(crate) fn message_root(&self) -> Result<B256, ReadError> {
        self.chain.message_root(&self.chain.at_head()?.database)
    }

    /// Calls a view function of the gate on the state after block `at`.
    ///
    /// # Errors
    /// The call reverts, or the state cannot be read.
    pub fn ask_gate<C: SolCall>(&self, at: u64, call: &C) -> Result<C::Return, CallError> {
        self.ask(GATE, at, call)
    }

    /// Calls a view function of a contract on the state after block `at`.
    ///
    /// # Errors
    /// The call reverts, or the state cannot be read.
    pub fn ask<C: SolCall>(&self, to: Address, at: u64, call: &C) -> Result<C::Return, CallError> {
        let tx = TransactionRequest::default().to(to).input(call.abi_encode().into());
        let answer = self.call(CallRequest { tx, at, ..CallRequest::default() })?;
        C::abi_decode_returns(&answer).map_err(|error| CallError::Invalid(error.to_string()))
    }
}
