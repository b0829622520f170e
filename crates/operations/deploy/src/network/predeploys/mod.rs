//! The contracts that applications expect on a new chain, such as Multicall3, Safe and WETH.
//!
//! The binary holds only their code hashes. [`read`] copies the code from L1 into genesis
//! accounts, and [`check`] compares the accounts of a genesis with the same hashes.

mod contract;
mod pins;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use alloy::{primitives::Address, providers::Provider};
use alloy_genesis::GenesisAccount;
use eyre::{Context as _, Result, ensure};

use self::{contract::Contract, pins::CONTRACTS};

/// Accounts in the format of a genesis file's `alloc`.
pub(crate) type Accounts = BTreeMap<Address, GenesisAccount>;

/// The contracts that one L1 supplies.
#[derive(Debug, Default)]
pub(crate) struct Predeploys {
    /// The accounts to add to the genesis.
    pub(crate) accounts: Accounts,
    /// Names of the contracts that this L1 lacks, and that the genesis therefore lacks too.
    pub(crate) missing: Vec<&'static str>,
}

/// The result of comparing a genesis with the pinned contracts.
#[derive(Debug, Default)]
pub(crate) struct Checked {
    /// Names of the contracts whose accounts are exactly as pinned.
    pub(crate) present: Vec<&'static str>,
    /// Names of the contracts that the genesis lacks.
    pub(crate) missing: Vec<&'static str>,
    /// One sentence for each contract whose account differs.
    pub(crate) problems: Vec<String>,
}

/// Reads the contracts from L1, and returns their accounts for the chain `l2_chain_id`.
///
/// # Errors
/// L1 does not respond, or has other code at the address of a contract.
pub(crate) async fn read(l1: &impl Provider, l2_chain_id: u64) -> Result<Predeploys> {
    let mut found = Predeploys::default();
    for contract in CONTRACTS {
        match read_one(l1, contract, l2_chain_id).await? {
            Some(account) => found.accounts.extend([(contract.address, account)]),
            None => found.missing.push(contract.name),
        }
    }
    Ok(found)
}

async fn read_one(
    l1: &impl Provider,
    contract: &Contract,
    l2_chain_id: u64,
) -> Result<Option<GenesisAccount>> {
    let Contract { name, address, l1_addresses, .. } = *contract;
    let code_at = async |address| {
        l1.get_code_at(address).await.wrap_err_with(|| format!("cannot read {name} from L1"))
    };
    if l1_addresses.is_empty() {
        let code = code_at(address).await?;
        let account = contract.account(&code, l2_chain_id);
        ensure!(
            account.is_some() || code.is_empty(),
            "the code at {address} on L1 is not {name}; check that the L1 endpoint serves the \
             intended chain, or use another endpoint"
        );
        return Ok(account);
    }
    // Each of these addresses belongs to one L1. On other chains it may hold any contract.
    for &address in l1_addresses {
        if let Some(account) = contract.account(&code_at(address).await?, l2_chain_id) {
            return Ok(Some(account));
        }
    }
    Ok(None)
}

/// Compares the accounts of a genesis with the pinned contracts. Ignores all other addresses.
pub(crate) fn check(accounts: &Accounts, l2_chain_id: u64) -> Checked {
    let mut checked = Checked::default();
    for contract in CONTRACTS {
        let Some(account) = accounts.get(&contract.address) else {
            checked.missing.push(contract.name);
            continue;
        };
        let code = account.code.clone().unwrap_or_default();
        if contract.account(&code, l2_chain_id).as_ref() == Some(account) {
            checked.present.push(contract.name);
        } else {
            let (name, address) = (contract.name, contract.address);
            checked.problems.push(format!(
                "the genesis account {address} differs from {name} in its code, storage, nonce or \
                 balance"
            ));
        }
    }
    checked
}
