//! The execution bound of the benchmarks: bare revm on one core, with the whole state in memory.
//!
//! A [`MemoryChain`] only executes. It decodes no transactions, recovers no senders, computes no
//! state root and stores nothing, so a node that executes sequentially with revm cannot be faster.
//! The benchmark also deploys its contracts here, and exports the result as a genesis allocation.
//!
//! This crate is separate from `ande-bench` because revm is generic: the crate that instantiates
//! the interpreter decides how well it is optimised, and `ande-bench` is built at a low level.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy_genesis::GenesisAccount;
use alloy_primitives::{Address, B256, Bytes, TxKind, U256};
use eyre::{Result, bail};
use revm::{
    Context, ExecuteCommitEvm as _, MainBuilder as _, MainContext as _, MainnetEvm,
    context::{CfgEnv, TxEnv, result::ExecutionResult},
    database::InMemoryDB,
    handler::MainnetContext,
    primitives::{eip7825::TX_GAS_LIMIT_CAP, hardfork::SpecId},
};

/// The gas price of every transaction, in wei. It is not zero, so that senders pay as on a chain.
const GAS_PRICE: u128 = 1;

/// A transaction whose sender is already known.
#[derive(Clone, Debug)]
pub struct Call {
    /// The sender.
    pub from: Address,
    /// The sender's nonce.
    pub nonce: u64,
    /// The contract that is called.
    pub to: Address,
    /// The calldata.
    pub input: Bytes,
    /// The gas limit.
    pub gas_limit: u64,
}

/// The result of [`MemoryChain::execute`].
#[derive(Clone, Copy, Debug)]
pub struct Execution {
    /// The gas that the transactions used, after refunds.
    pub gas: u64,
    /// The number of logs that they emitted.
    pub logs: usize,
    /// The wall time of the execution.
    pub elapsed: Duration,
}

/// A state in memory, on which transactions run under the rules of Osaka.
#[derive(Clone, Debug)]
pub struct MemoryChain {
    chain_id: u64,
    state: InMemoryDB,
}

impl MemoryChain {
    /// Creates an empty state.
    #[must_use]
    pub fn new(chain_id: u64) -> Self {
        Self { chain_id, state: InMemoryDB::default() }
    }

    /// Sets the balance of an account, in wei.
    pub fn set_balance(&mut self, address: Address, balance: U256) {
        let info = self.state.cache.accounts.get(&address).map(|it| it.info.clone());
        self.state.insert_account_info(address, info.unwrap_or_default().with_balance(balance));
    }

    /// Sets a storage slot of a contract.
    pub fn set_slot(&mut self, contract: Address, slot: U256, value: U256) {
        self.state.cache.accounts.entry(contract).or_default().storage.insert(slot, value);
    }

    /// Returns the next nonce of an account.
    #[must_use]
    pub fn nonce(&self, address: Address) -> u64 {
        self.state.cache.accounts.get(&address).map_or(0, |account| account.info.nonce)
    }

    /// Executes one transaction with the sender's next nonce, and returns its output.
    ///
    /// # Errors
    /// The transaction is invalid, reverts or runs out of gas.
    pub fn transact(
        &mut self,
        from: Address,
        kind: TxKind,
        value: U256,
        data: Bytes,
    ) -> Result<Bytes> {
        let (nonce, gas_limit) = (self.nonce(from), TX_GAS_LIMIT_CAP);
        let transaction = TxEnv { nonce, kind, value, data, gas_limit, ..self.sent_by(from) };
        match self.evm().transact_commit(transaction)? {
            ExecutionResult::Success { output, .. } => Ok(output.into_data()),
            failure => bail!("a transaction of {from} to {kind:?} failed: {failure:?}"),
        }
    }

    /// Executes the calls in order, and measures the time of the execution alone.
    ///
    /// # Errors
    /// A call is invalid, reverts or runs out of gas.
    pub fn execute(&mut self, calls: &[Call]) -> Result<Execution> {
        let transaction = |call: &Call| TxEnv {
            nonce: call.nonce,
            kind: call.to.into(),
            data: call.input.clone(),
            gas_limit: call.gas_limit,
            ..self.sent_by(call.from)
        };
        let transactions: Vec<TxEnv> = calls.iter().map(transaction).collect();
        let mut evm = self.evm();
        let (mut gas, mut logs, start) = (0, 0, Instant::now());
        for (index, transaction) in transactions.into_iter().enumerate() {
            let result = evm.transact_commit(transaction)?;
            if !result.is_success() {
                bail!("transaction {index} failed: {result:?}");
            }
            gas += result.tx_gas_used();
            logs += result.logs().len();
        }
        Ok(Execution { gas, logs, elapsed: start.elapsed() })
    }

    /// Returns all accounts that are not empty, as the `alloc` of a genesis.
    #[must_use]
    pub fn allocation(&self) -> BTreeMap<Address, GenesisAccount> {
        let accounts = self.state.cache.accounts.iter().filter(|(_, it)| !it.info.is_empty());
        accounts
            .map(|(address, account)| {
                let code = self.state.cache.contracts.get(&account.info.code_hash);
                let slots = account.storage.iter().filter(|(_, value)| !value.is_zero());
                let storage: BTreeMap<B256, B256> =
                    slots.map(|(slot, value)| ((*slot).into(), (*value).into())).collect();
                let account = GenesisAccount {
                    nonce: Some(account.info.nonce),
                    balance: account.info.balance,
                    code: code.map(|it| it.original_bytes()).filter(|code| !code.is_empty()),
                    storage: Some(storage).filter(|storage| !storage.is_empty()),
                    private_key: None,
                };
                (*address, account)
            })
            .collect()
    }

    fn sent_by(&self, caller: Address) -> TxEnv {
        TxEnv { caller, gas_price: GAS_PRICE, chain_id: Some(self.chain_id), ..TxEnv::default() }
    }

    fn evm(&mut self) -> MainnetEvm<MainnetContext<&mut InMemoryDB>> {
        Context::mainnet()
            .with_cfg(CfgEnv::new_with_spec(SpecId::OSAKA).with_chain_id(self.chain_id))
            .with_db(&mut self.state)
            .build_mainnet()
    }
}
