//! geth's `prestateTracer`: the accounts that a transaction accessed, or how it changed them.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256};
use revm::{
    DatabaseRef,
    bytecode::Bytecode,
    context_interface::transaction::AuthorizationTr as _,
    state::{Account, AccountInfo, EvmState},
};
use serde::{Deserialize, Serialize};

use super::transaction::Transaction;

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[allow(clippy::struct_excessive_bools, reason = "these are geth's options")]
pub(super) struct PrestateConfig {
    diff_mode: bool,
    disable_code: bool,
    disable_storage: bool,
    include_empty: bool,
}

impl PrestateConfig {
    pub(super) fn checked(self) -> Result<Self, String> {
        if self.diff_mode && self.include_empty {
            return Err("cannot use diffMode with includeEmpty".into());
        }
        Ok(self)
    }
}

type Accounts = BTreeMap<Address, AccountState>;

#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Prestate {
    Accessed(Accounts),
    Diff { post: Accounts, pre: Accounts },
}

/// An account. After the transaction, it has only the fields that changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct AccountState {
    #[serde(skip_serializing_if = "Option::is_none")]
    balance: Option<U256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<Bytes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    code_hash: Option<B256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    nonce: Option<u64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    storage: BTreeMap<B256, B256>,
}

/// Compares `state`, which the transaction has not changed, with the accounts that it `loaded`.
pub(super) fn prestate<D: DatabaseRef>(
    config: PrestateConfig,
    state: &D,
    one: &Transaction,
    loaded: &EvmState,
) -> Result<Prestate, D::Error> {
    let (mut pre, mut post) = (Accounts::new(), Accounts::new());
    for address in accessed(state, one, loaded)? {
        let info = state.basic_ref(address)?.unwrap_or_default();
        let mut before = AccountState {
            balance: Some(info.balance),
            code: code(config, state, &info)?.filter(|code| !code.is_empty()),
            code_hash: Some(info.code_hash).filter(|hash| *hash != KECCAK256_EMPTY),
            nonce: Some(info.nonce).filter(|nonce| *nonce > 0),
            storage: BTreeMap::new(),
        };
        let account = loaded.get(&address);
        let slots = account.iter().filter(|_| !config.disable_storage).flat_map(|it| &it.storage);
        before.storage =
            slots.map(|(slot, value)| ((*slot).into(), value.original_value.into())).collect();
        // A deleted account keeps all of `pre`, and has no `post`.
        if config.diff_mode && !account.is_some_and(Account::is_selfdestructed) {
            let Some(account) = account else { continue };
            let Some(after) = changes(config, state, &info, account, &mut before)? else {
                continue;
            };
            post.insert(address, after);
        }
        if config.include_empty || !info.is_empty() {
            pre.insert(address, before);
        }
    }
    Ok(if config.diff_mode { Prestate::Diff { post, pre } } else { Prestate::Accessed(pre) })
}

/// Returns the loaded accounts, and those that geth lists even if the EVM does not load them.
fn accessed<D: DatabaseRef>(
    state: &D,
    one: &Transaction,
    loaded: &EvmState,
) -> Result<BTreeSet<Address>, D::Error> {
    let mut addresses: BTreeSet<_> = loaded.keys().copied().collect();
    addresses.insert(one.env.block_env.beneficiary);
    addresses.extend(one.tx.authorization_list.iter().filter_map(|signed| signed.authority()));
    if let Some(to) = one.tx.kind.to()
        && let Some(info) = state.basic_ref(*to)?
    {
        addresses.extend(bytecode(state, &info)?.eip7702_address());
    }
    Ok(addresses)
}

/// Returns the changed fields of an account, or `None` if it is unchanged. Leaves only the changed,
/// non-zero slots in `before`.
fn changes<D: DatabaseRef>(
    config: PrestateConfig,
    state: &D,
    old: &AccountInfo,
    account: &Account,
    before: &mut AccountState,
) -> Result<Option<AccountState>, D::Error> {
    let new = &account.info;
    let has_new_code = new.code_hash != old.code_hash;
    let mut after = AccountState {
        balance: Some(new.balance).filter(|balance| *balance != old.balance),
        code: if has_new_code { code(config, state, new)? } else { None },
        code_hash: has_new_code.then_some(new.code_hash),
        nonce: Some(new.nonce).filter(|nonce| *nonce != old.nonce),
        storage: BTreeMap::new(),
    };
    let mut has_new_slots = false;
    before.storage.retain(|slot, old| {
        let new = account.storage.get(&(*slot).into()).map_or(*old, |it| it.present_value.into());
        has_new_slots |= new != *old;
        if new != *old && !new.is_zero() {
            after.storage.insert(*slot, new);
        }
        new != *old && !old.is_zero()
    });
    Ok((has_new_slots || after != AccountState::default()).then_some(after))
}

fn code<D: DatabaseRef>(
    config: PrestateConfig,
    state: &D,
    info: &AccountInfo,
) -> Result<Option<Bytes>, D::Error> {
    if config.disable_code {
        return Ok(None);
    }
    Ok(Some(bytecode(state, info)?.original_bytes()))
}

fn bytecode<D: DatabaseRef>(state: &D, info: &AccountInfo) -> Result<Bytecode, D::Error> {
    info.code.clone().map_or_else(|| state.code_by_hash_ref(info.code_hash), Ok)
}
