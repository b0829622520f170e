//! Encodes state entries for the state file, and with their line in the dump for sorting.

use alloy_primitives::{B256, Bytes, U256, keccak256};
use ande_execution::state::{Account, StateEntry};

/// Maximum size of imported code. Some chains have raised the limit of EIP-170.
pub(super) const MAX_CODE_BYTES: usize = 1 << 20;
/// Maximum size of an encoded entry.
pub(super) const MAX_ENTRY_BYTES: usize = 1 + MAX_CODE_BYTES;

const CODE: u8 = 1;
const SLOT: u8 = 2;
const ACCOUNT: u8 = 3;

/// Appends an entry: one byte for its kind, and then its fields.
pub(super) fn encode(entry: &StateEntry, out: &mut Vec<u8>) {
    match entry {
        StateEntry::Code(code) => put(out, &[&[CODE], code]),
        StateEntry::Slot { owner, key, value } => {
            put(out, &[&[SLOT], &owner.0, &key.0, &value.to_be_bytes::<32>()]);
        }
        StateEntry::Account { key, account } => {
            put(out, &[&[ACCOUNT], &key.0]);
            put_account(out, account);
        }
    }
}

pub(super) fn decode(mut bytes: &[u8]) -> Option<StateEntry> {
    let rest = &mut bytes;
    let entry = match take(rest)? {
        [CODE] => return Some(StateEntry::Code(Bytes::copy_from_slice(rest))),
        [SLOT] => StateEntry::Slot {
            owner: take(rest)?.into(),
            key: take(rest)?.into(),
            value: U256::from_be_bytes::<32>(take(rest)?),
        },
        [ACCOUNT] => StateEntry::Account { key: take(rest)?.into(), account: take_account(rest)? },
        _ => return None,
    };
    rest.is_empty().then_some(entry)
}

fn put(out: &mut Vec<u8>, fields: &[&[u8]]) {
    for field in fields {
        out.extend_from_slice(field);
    }
}

fn put_account(out: &mut Vec<u8>, Account { nonce, balance, code_hash }: &Account) {
    put(out, &[&nonce.to_be_bytes(), &balance.to_be_bytes::<32>(), &code_hash.0]);
}

fn take_account(rest: &mut &[u8]) -> Option<Account> {
    Some(Account {
        nonce: u64::from_be_bytes(take(rest)?),
        balance: U256::from_be_bytes::<32>(take(rest)?),
        code_hash: take(rest)?.into(),
    })
}

/// Removes the first `N` bytes from `rest`.
fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (first, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(*first)
}

/// One fact of a dump.
#[derive(Debug)]
pub(super) enum Record {
    /// Code with its hash.
    Code(B256, Bytes),
    /// An account has the code with this hash. Sorts directly after that code, so that one pass
    /// finds both missing and unused code.
    CodeUse(B256),
    /// The key of an account, and key and value of one of its slots.
    Slot(B256, B256, U256),
    /// An account with its key, and the storage root if the dump states one.
    Account(B256, Account, Option<B256>),
}

impl Record {
    pub(super) fn code(code: Bytes) -> Self {
        Self::Code(keccak256(&code), code)
    }

    /// Appends the record and its line. The bytes sort in the order of a state file, and records
    /// with equal keys sort by line.
    pub(super) fn encode(&self, line: u64, out: &mut Vec<u8>) {
        let line = &line.to_be_bytes();
        match self {
            Self::Code(hash, code) => put(out, &[&[0], &hash.0, &[0], line, code]),
            Self::CodeUse(hash) => put(out, &[&[0], &hash.0, &[1], line]),
            Self::Slot(owner, key, value) => {
                put(out, &[&[1], &owner.0, &[0], &key.0, line, &value.to_be_bytes::<32>()]);
            }
            Self::Account(key, account, storage_root) => {
                put(out, &[&[1], &key.0, &[1], line]);
                put_account(out, account);
                out.extend(storage_root.iter().flat_map(|root| root.0));
            }
        }
    }

    /// Returns the line and the record.
    pub(super) fn decode(mut bytes: &[u8]) -> Option<(u64, Self)> {
        let rest = &mut bytes;
        let line = |rest: &mut &[u8]| take(rest).map(u64::from_be_bytes);
        let ([section], hash, [kind]) = (take(rest)?, B256::new(take(rest)?), take(rest)?);
        Some(match (section, kind) {
            (0, 0) => (line(rest)?, Self::Code(hash, Bytes::copy_from_slice(rest))),
            (0, _) => (line(rest)?, Self::CodeUse(hash)),
            (_, 0) => {
                let key = take(rest)?.into();
                (line(rest)?, Self::Slot(hash, key, U256::from_be_bytes::<32>(take(rest)?)))
            }
            _ => (line(rest)?, Self::Account(hash, take_account(rest)?, take(rest).map(B256::new))),
        })
    }
}
