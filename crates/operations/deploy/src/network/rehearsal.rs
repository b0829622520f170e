//! Executes the deployer's transactions in a local EVM. This yields their gas, and the exact code
//! that each contract must have on L1, with all immutable values.

use std::collections::BTreeMap;

use alloy::{
    primitives::{Address, Bytes},
    sol_types::SolCall,
};
use ande_contracts::{CREATE2_FACTORY, CREATE2_FACTORY_CODE, Reverted};
use ande_l1::max_transaction_gas;
use eyre::{Result, bail, ensure};
use revm::{
    Context, DatabaseCommit as _, ExecuteEvm as _, MainBuilder as _, MainContext as _,
    bytecode::Bytecode,
    context::{
        CfgEnv, TxEnv,
        result::{ExecutionResult, ResultAndState},
    },
    database::InMemoryDB,
    primitives::hardfork::SpecId,
    state::AccountInfo,
};

use super::spec::{Spec, Token};
use crate::step::Step;

/// An L1 that has only the deterministic deployer and the network's contracts.
pub(super) struct Rehearsal {
    db: InMemoryDB,
    chain_id: u64,
    is_amsterdam: bool,
    deployer: Address,
    /// The contracts that existed before the first step.
    given: Vec<Address>,
    nonce: u64,
}

impl Rehearsal {
    pub(super) fn new(spec: &Spec, is_amsterdam: bool) -> Result<Self> {
        let mut given = vec![(CREATE2_FACTORY, CREATE2_FACTORY_CODE.parse::<Bytes>()?)];
        if let Token::Existing(address) = spec.token {
            // The steps only require that the token has code.
            given.push((address, Bytes::from_static(&[0])));
        }
        let mut db = InMemoryDB::default();
        for (address, code) in &given {
            let account = AccountInfo::default().with_code(Bytecode::new_legacy(code.clone()));
            db.insert_account_info(*address, account);
        }
        let given = given.into_iter().map(|(address, _)| address).collect();
        let (chain_id, deployer) = (spec.l1_chain_id, spec.deployer);
        Ok(Self { db, chain_id, is_amsterdam, deployer, given, nonce: 0 })
    }

    /// Executes the next steps, and records their gas.
    ///
    /// # Errors
    /// A step would fail on L1.
    pub(super) fn run(&mut self, steps: &mut [Step]) -> Result<()> {
        for step in steps {
            let ResultAndState { result, state } = self.execute(step.to, step.input.clone())?;
            match &result {
                ExecutionResult::Success { .. } => step.gas = result.tx_gas_used(),
                ExecutionResult::Revert { output, .. } => {
                    bail!("cannot {}: {}", step.title, Reverted::decode(output.clone()))
                }
                ExecutionResult::Halt { reason, .. } => {
                    bail!("cannot {} ({reason:?}); shorten the lists in the file", step.title)
                }
            }
            for contract in &step.contracts {
                let is_there = state.get(&contract.address).is_some_and(|it| it.is_created());
                ensure!(
                    is_there,
                    "{} would not get the address {}",
                    contract.name,
                    contract.address
                );
            }
            self.db.commit(state);
            self.nonce += 1;
        }
        Ok(())
    }

    /// Calls a view function.
    pub(super) fn read<C: SolCall>(&mut self, to: Address, call: &C) -> Result<C::Return> {
        let result = self.execute(Some(to), call.abi_encode().into())?.result;
        Ok(C::abi_decode_returns(&result.into_output().unwrap_or_default())?)
    }

    /// Returns the code of every contract that the steps created.
    pub(super) fn code(&self) -> BTreeMap<Address, Bytes> {
        let cache = &self.db.cache;
        let created = cache.accounts.iter().filter(|(address, _)| !self.given.contains(address));
        let code = created.filter_map(|(address, account)| {
            Some((*address, cache.contracts.get(&account.info.code_hash)?.original_bytes()))
        });
        code.filter(|(_, code)| !code.is_empty()).collect()
    }

    fn execute(&mut self, to: Option<Address>, data: Bytes) -> Result<ResultAndState> {
        let rules = if self.is_amsterdam { SpecId::AMSTERDAM } else { SpecId::OSAKA };
        let transaction = TxEnv {
            caller: self.deployer,
            kind: to.into(),
            data,
            nonce: self.nonce,
            gas_limit: max_transaction_gas(self.is_amsterdam),
            chain_id: Some(self.chain_id),
            ..TxEnv::default()
        };
        let config = CfgEnv::new_with_spec(rules).with_chain_id(self.chain_id);
        let context = Context::mainnet().with_db(&mut self.db).with_cfg(config);
        Ok(context.build_mainnet().transact(transaction)?)
    }
}
