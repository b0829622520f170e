//! Execution witnesses: everything that a stateless client needs to execute one block.

use std::{cell::RefCell, collections::BTreeMap};

use alloy_consensus::Header;
use alloy_evm::block::BlockExecutor as _;
use alloy_primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256};
use revm::{DatabaseRef, bytecode::Bytecode, state::AccountInfo};
use serde::Serialize;

use super::{
    CallError, EvmReader, ReadError,
    block::block_executor,
    block_state::BlockState,
    chain::read_error,
    database::{DatabaseError, StateDatabase},
    geth_errors::not_repeatable,
    senders::recover,
};
use crate::state::{AccessedKeys, StateView};

/// The witness of a block, in the format of the draft for `debug_executionWitness`.
#[derive(Clone, Debug, Serialize)]
pub struct Witness {
    /// The RLP of the parent state's trie nodes that the block reads or changes.
    pub state: Vec<Bytes>,
    /// The code that the block reads.
    pub codes: Vec<Bytes>,
    /// The RLP of the headers from the oldest one whose hash the block reads to the parent.
    pub headers: Vec<Bytes>,
}

impl EvmReader {
    /// Executes a block again and returns its witness.
    ///
    /// # Errors
    /// The block is the genesis, or the state before it cannot be read or proven.
    pub fn witness(&self, header: &Header, transactions: &[Bytes]) -> Result<Witness, CallError> {
        let Some(parent) = header.number.checked_sub(1) else {
            return Err(CallError::Invalid("genesis has no witness".into()));
        };
        let failed = |error: &dyn std::fmt::Display| ReadError::State(error.to_string());
        let recorder = Recorder {
            state: self.chain.database(self.chain.state(parent)?),
            reads: RefCell::new(Reads { oldest_header: parent, ..Reads::default() }),
        };
        // A client that checks the withdrawal root in the header needs this slot.
        self.chain.message_root(&recorder)?;
        let mut state = BlockState::new(&recorder, std::iter::empty());
        let spec = self.chain.spec(header.timestamp);
        let mut executor = block_executor(&mut state, spec, header, transactions.len());
        executor.apply_pre_execution_changes().map_err(|error| failed(&error))?;
        for raw in transactions.iter() {
            self.cancellation.check(ReadError::Cancelled)?;
            let tx = recover(raw).map_err(|reason| not_repeatable(&keccak256(raw), &reason))?;
            executor.execute_transaction(&tx).map_err(|it| not_repeatable(&keccak256(raw), &it))?;
        }
        executor.finish().map_err(|error| failed(&error))?;
        let changes = state.changes();

        let Reads { keys, codes, oldest_header } = recorder.reads.take();
        let nodes = self.chain.store.witness(&self.cancellation, parent, &keys, &changes);
        let header = |number| Ok(alloy_rlp::encode(&*self.chain.header(number)?).into());
        Ok(Witness {
            state: nodes.map_err(|error| read_error(parent, error))?,
            codes: codes.into_values().collect(),
            headers: (oldest_header..=parent).map(header).collect::<Result<_, ReadError>>()?,
        })
    }
}

#[derive(Debug, Default)]
struct Reads {
    keys: AccessedKeys,
    codes: BTreeMap<B256, Bytes>,
    oldest_header: u64,
}

/// A state that records what is read from it.
#[derive(Debug)]
struct Recorder {
    state: StateDatabase<StateView>,
    reads: RefCell<Reads>,
}

impl DatabaseRef for Recorder {
    type Error = DatabaseError;

    fn basic_ref(&self, address: Address) -> Result<Option<AccountInfo>, DatabaseError> {
        self.reads.borrow_mut().keys.add_account(address);
        self.state.basic_ref(address)
    }

    fn code_by_hash_ref(&self, hash: B256) -> Result<Bytecode, DatabaseError> {
        let code = self.state.code_by_hash_ref(hash)?;
        if hash != KECCAK256_EMPTY {
            self.reads.borrow_mut().codes.insert(hash, code.original_bytes());
        }
        Ok(code)
    }

    fn storage_ref(&self, address: Address, slot: U256) -> Result<U256, DatabaseError> {
        self.reads.borrow_mut().keys.add_slot(address, slot.into());
        self.state.storage_ref(address, slot)
    }

    fn block_hash_ref(&self, number: u64) -> Result<B256, DatabaseError> {
        let oldest = &mut self.reads.borrow_mut().oldest_header;
        *oldest = number.min(*oldest);
        self.state.block_hash_ref(number)
    }
}
