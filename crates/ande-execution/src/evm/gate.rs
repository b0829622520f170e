//! The rollup's end of the bridge in blocks: rules B1 to B4 of `docs/spec/bridge.md`.

use std::collections::BTreeMap;

use alloy_consensus::{
    SignableTransaction as _, Transaction as _, TxEip1559, TxEnvelope, transaction::Recovered,
};
use alloy_eips::eip2718::Encodable2718 as _;
use alloy_genesis::GenesisAccount;
use alloy_primitives::{Address, B256, Bytes, U256, address, keccak256};
use alloy_rpc_types_eth::TransactionRequest;
use alloy_sol_types::SolCall;
use k256::ecdsa::SigningKey;
use revm::DatabaseRef;

use super::{
    CallError, CallRequest, EvmReader, ReadError,
    chain::{Chain, Tip},
    database::DatabaseError,
    senders::Candidate,
    spec::next_base_fee,
};
use crate::{ExecutionError, state::BlockChanges};

/// Where the genesis of a chain with a bridge has `AndeGate`.
pub const GATE: Address = address!("0x000000000000000000000000000000000000a4de");
/// The account that brings messages to the gate. Everybody knows its key.
pub const COURIER: Address = address!("0xC1C04F8fa6ce8AebAD98ec1091Df5548997b168A");
/// Gas limit of its transactions.
pub const COURIER_GAS: u64 = 1_000_000;
/// Most bytes that its transaction takes of a block beside the input.
pub const COURIER_BYTES: usize = 160;
/// Lowest gas limit of blocks with which messages leave room for others.
pub(super) const MIN_GAS_LIMIT: u64 = 4 * COURIER_GAS;
/// Wei of the gate, and of the courier: 10^9 ether.
const RESERVE: u128 = 10u128.pow(27);
const ROOT_SLOT: U256 = U256::ONE;

/// The other end of the bridge, as slot 0 of the gate names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BridgeLink {
    /// Chain id of the settlement chain.
    pub l1_chain_id: u64,
    /// `AndeBridge` there.
    pub bridge: Address,
}

impl BridgeLink {
    /// The accounts that a genesis needs for it. `code` is that of `AndeGate`.
    #[must_use]
    pub fn accounts(self, code: Bytes) -> [(Address, GenesisAccount); 2] {
        let slot = [&self.l1_chain_id.to_be_bytes(), self.bridge.as_slice()].concat();
        let storage = BTreeMap::from([(B256::ZERO, B256::left_padding_from(&slot))]);
        let courier = GenesisAccount::default().with_balance(U256::from(RESERVE));
        let gate = courier.clone().with_nonce(Some(1)).with_code(Some(code));
        [(GATE, gate.with_storage(Some(storage))), (COURIER, courier)]
    }

    /// What a genesis with both accounts says; `Err` is what is wrong with the courier's.
    pub(super) fn of(
        alloc: &BTreeMap<Address, GenesisAccount>,
    ) -> Result<Option<Self>, &'static str> {
        let gate = alloc.get(&GATE).filter(|gate| gate.code.is_some());
        let slot = gate.and_then(|gate| gate.storage.as_ref()?.get(&B256::ZERO));
        let (Some(slot), Some(courier)) = (slot, alloc.get(&COURIER)) else { return Ok(None) };
        if courier.balance < U256::from(RESERVE)
            || courier.code.as_ref().is_some_and(|it| !it.is_empty())
        {
            return Err("the courier of the bridge needs 10^9 ether and no code");
        }
        let l1_chain_id = U256::from_be_slice(&slot[4..12]).to();
        Ok(Some(Self { l1_chain_id, bridge: Address::from_word(*slot) }))
    }
}

/// The courier in one block.
#[derive(Clone, Copy, Debug)]
pub(super) struct Courier {
    chain_id: u64,
    base_fee: u64,
    nonce: u64,
}

impl Courier {
    /// B1: its next transaction, the same bytes on every node.
    pub(super) fn sign(&mut self, input: Bytes) -> Result<Candidate, ExecutionError> {
        let tx = TxEip1559 {
            chain_id: self.chain_id,
            nonce: self.nonce,
            gas_limit: COURIER_GAS,
            max_fee_per_gas: self.base_fee.into(),
            to: GATE.into(),
            input,
            ..TxEip1559::default()
        };
        self.nonce += 1;
        let signature = SigningKey::from_slice(keccak256("ANDE courier").as_slice())
            .and_then(|key| key.sign_prehash_recoverable(tx.signature_hash().as_slice()))
            .map_err(|error| ExecutionError::Unavailable(error.to_string()))?;
        let tx = TxEnvelope::from(tx.into_signed(signature.into()));
        let (hash, raw) = (*tx.tx_hash(), tx.encoded_2718().into());
        Ok(Candidate { hash, raw, tx: Recovered::new_unchecked(tx, COURIER) })
    }

    /// B2 and B4, as far as a block shows them without the queue. It begins with `forced` forced transactions.
    pub(super) fn check(
        mut self,
        all: &[&Candidate],
        forced: usize,
        changes: &BlockChanges,
    ) -> Result<(), String> {
        for (index, own) in all.iter().enumerate().filter(|(_, it)| it.tx.signer() == COURIER) {
            let expected = self.sign(own.tx.input().clone());
            if index >= forced || !expected.is_ok_and(|expected| expected.hash == own.hash) {
                return Err(format!(
                    "transaction {} of the courier is no message of the bridge",
                    own.hash
                ));
            }
        }
        match changes.accounts.get(&COURIER).and_then(|change| change.account) {
            Some(after) if after.nonce != self.nonce => {
                Err("the block has an authorization of the courier, or skips a message".into())
            }
            _ => Ok(()),
        }
    }
}

impl Chain {
    /// B3: `mixHash` of the block after this state.
    pub(super) fn message_root(
        &self,
        state: &impl DatabaseRef<Error = DatabaseError>,
    ) -> Result<B256, ReadError> {
        match self.genesis.bridge() {
            Some(_) => Ok(state.storage_ref(GATE, ROOT_SLOT).map_err(unreadable)?.into()),
            None => Ok(B256::ZERO),
        }
    }

    /// The courier of the block after `tip`, where the chain has a bridge.
    pub(super) fn courier(&self, tip: &Tip) -> Result<Option<Courier>, ReadError> {
        let courier = |_| {
            let nonce =
                tip.database.basic_ref(COURIER).map_err(unreadable)?.map_or(0, |it| it.nonce);
            Ok(Courier {
                chain_id: self.genesis.chain_id(),
                base_fee: next_base_fee(&tip.header),
                nonce,
            })
        };
        self.genesis.bridge().map(courier).transpose()
    }
}

fn unreadable(error: DatabaseError) -> ReadError {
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

    /// What a view of the gate answers after block `at`.
    ///
    /// # Errors
    /// It reverts, or that state cannot be read.
    pub fn ask_gate<C: SolCall>(&self, at: u64, call: &C) -> Result<C::Return, CallError> {
        let tx = TransactionRequest::default().to(GATE).input(call.abi_encode().into());
        let answer = self.call(CallRequest { tx, at, ..CallRequest::default() })?;
        C::abi_decode_returns(&answer).map_err(|error| CallError::Invalid(error.to_string()))
    }
}
