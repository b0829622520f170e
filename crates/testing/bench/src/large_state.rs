//! Fills the data directory of a stopped node with accounts and slots, as if blocks had made them.

use std::{fs, path::Path};

use alloy_consensus::{EMPTY_ROOT_HASH, Header as ExecutionHeader};
use alloy_primitives::{Address, B256, Bloom, Bytes, U256, keccak256};
use alloy_rlp::Encodable as _;
use ande_config::{ExecutorConfig, Overrides};
use ande_execution::{
    EvmGenesis,
    state::{Account, AccountChange, BlockChanges, BlockMeta, StateOptions, StateStore},
};
use ande_primitives::{Block, Certificate, Commit, Header, Skip};
use ande_store::{ChainIdentity, Store};
use eyre::{ContextCompat as _, Result, bail};

/// Accounts or slots that one block makes.
const PER_BLOCK: usize = 50_000;
/// Slots of each contract.
const PER_CONTRACT: u64 = 1_000_000;
/// Stores the time in the slot that the call data names.
const CODE: [u8; 5] = [0x42, 0x5f, 0x35, 0x55, 0x00];
/// Version in front of the receipts of a block, and no receipts.
const RECORD: (u8, u8) = (1, 0xc0);

/// How much a chain has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Size {
    pub(crate) accounts: u64,
    pub(crate) slots: u64,
    /// Blocks at least; those beyond what the state needs are empty.
    pub(crate) blocks: u64,
}

/// A contract, and the slots of it that are set to 1.
#[derive(Debug)]
pub(crate) struct Contract {
    pub(crate) address: Address,
    pub(crate) code: Bytes,
    pub(crate) slots: Vec<U256>,
}

/// An account of the state.
pub(crate) fn account(index: u64) -> Address {
    Address::from_word(keccak256(index.to_be_bytes()))
}

/// The contract that has a slot, and its number there.
pub(crate) fn slot(index: u64) -> (Address, U256) {
    let contract =
        keccak256(["contract".as_bytes(), &(index / PER_CONTRACT).to_be_bytes()].concat());
    (Address::from_word(contract), U256::from(index))
}

/// Numbers in the order that the state has for their keys. A block whose accounts stand side by side there
/// is made many times as fast.
fn in_order<T: Copy>(numbers: impl IntoIterator<Item = T>, key: impl Fn(T) -> B256) -> Vec<T> {
    let mut numbers = Vec::from_iter(numbers);
    numbers.sort_by_cached_key(|number| key(*number));
    numbers
}

/// Adds accounts and slots to the chain of a node that is stopped, and the slots of a further contract.
///
/// # Errors
/// The node has no block yet, or its data cannot be written.
pub(crate) async fn fill(config_file: &Path, size: Size, contract: Option<Contract>) -> Result<()> {
    let config = ande_config::load(config_file, &Overrides::default())?;
    let ExecutorConfig::Evm { genesis, .. } = &config.chain.executor else { bail!("no EVM") };
    let genesis = EvmGenesis::from_json(&fs::read_to_string(genesis)?)?;
    let identity = ChainIdentity {
        l1_chain_id: config.l1.chain_id,
        consensus: config.l1.consensus,
        coordinator: config.l1.coordinator,
        l2_chain_id: config.chain.l2_chain_id,
        genesis_hash: genesis.hash(),
    };
    let store = Store::open(&config.data_dir, identity).await?;
    let state = StateStore::open(&config.data_dir.join("state"), StateOptions::default())?;
    let mut parent = store.tip().await?.wrap_err("no block yet")?.block;
    let held = Account { balance: U256::from(1), ..Account::default() };
    let change = AccountChange { account: Some(held), ..AccountChange::default() };
    for numbers in in_order(0..size.accounts, |it| keccak256(account(it))).chunks(PER_BLOCK) {
        let accounts = numbers.iter().map(|it| (account(*it), change.clone())).collect();
        let changes = BlockChanges { accounts, ..BlockChanges::default() };
        parent = add(&store, &state, &parent, changes).await?;
    }
    let synthetic = (0..size.slots).step_by(PER_CONTRACT as usize).map(|first| Contract {
        address: slot(first).0,
        code: Bytes::from_static(&CODE),
        slots: (first..(first + PER_CONTRACT).min(size.slots)).map(|it| slot(it).1).collect(),
    });
    for Contract { address, code, slots } in synthetic.chain(contract) {
        let held = Account { nonce: 1, code_hash: keccak256(&code), ..Account::default() };
        for slots in in_order(slots, |it| keccak256(B256::from(it))).chunks(PER_BLOCK) {
            let slots = slots.iter().map(|it| (*it, U256::from(1))).collect();
            let change = AccountChange { account: Some(held), slots, ..AccountChange::default() };
            let accounts = [(address, change)].into_iter().collect();
            let codes = [(held.code_hash, code.clone())].into();
            parent = add(&store, &state, &parent, BlockChanges { accounts, codes }).await?;
        }
    }
    while parent.height().0 < size.blocks {
        parent = add(&store, &state, &parent, BlockChanges::default()).await?;
    }
    state.flush()?;
    store.close().await;
    Ok(())
}

/// A block without transactions that changes the state all the same.
async fn add(
    store: &Store,
    state: &StateStore,
    parent: &Block,
    changes: BlockChanges,
) -> Result<Block> {
    let prepared = state.prepare(changes)?;
    let before = <ExecutionHeader as alloy_rlp::Decodable>::decode(&mut &parent.execution[..])?;
    let timestamp_ms = parent.header.timestamp_ms + 1;
    let execution = ExecutionHeader {
        parent_hash: parent.header.execution_hash,
        number: before.number + 1,
        timestamp: timestamp_ms / 1_000,
        state_root: prepared.root(),
        transactions_root: EMPTY_ROOT_HASH,
        receipts_root: EMPTY_ROOT_HASH,
        logs_bloom: Bloom::ZERO,
        gas_used: 0,
        parent_beacon_block_root: Some(parent.header.hash()),
        extra_data: Bytes::new(),
        ..before
    };
    let (hash, mut list) = (execution.hash_slow(), Vec::new());
    execution.encode(&mut list);
    let encoded = Bytes::from(list.clone());
    list.push(RECORD.1);
    let mut record = vec![RECORD.0];
    alloy_rlp::Header { list: true, payload_length: list.len() }.encode(&mut record);
    record.extend(list);
    let meta = BlockMeta {
        number: execution.number,
        hash,
        state_root: execution.state_root,
        timestamp: execution.timestamp,
    };
    state.apply(meta, prepared, record.into())?;
    let header = Header {
        height: parent.header.height.next(),
        skip: Skip(0),
        parent_hash: parent.header.hash(),
        timestamp_ms,
        execution_hash: hash,
        ..parent.header
    };
    let block = Block { header, execution: encoded, transactions: Vec::new().into() };
    let certificate = Certificate::without_votes(&block.header);
    store.commit(&Commit { block: block.clone(), certificate }).await?;
    Ok(block)
}
