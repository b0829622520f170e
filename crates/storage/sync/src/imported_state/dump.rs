//! Turns the accounts and rows in dumps of geth, reth and anvil into records.
//! `docs/spec/formats.md` describes the formats.

use std::path::Path;

use alloy_primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256};
use ande_execution::state::Account;

use super::{
    DumpError,
    record::{MAX_CODE_BYTES, Record},
    slots::Slots,
};

/// The start of the code of a delegated account (EIP-7702).
pub(super) const DELEGATION: [u8; 3] = [0xef, 0x01, 0x00];
/// Maximum length of a member's value: the longest code in hexadecimal.
pub(super) const MAX_VALUE_BYTES: usize = 2 + 2 * MAX_CODE_BYTES;

/// The members of an account, except for its storage.
#[derive(Default)]
pub(super) struct Members {
    address: Option<Address>,
    key: Option<B256>,
    nonce: Option<u64>,
    balance: Option<U256>,
    code: Option<Bytes>,
    code_hash: Option<B256>,
    root: Option<B256>,
    /// The value of a row of reth's `HashedStorages`.
    value: Option<U256>,
    pub(super) has_storage: bool,
}

/// The description of a member's type, and the function that parses and stores its value.
type Setter = (&'static str, fn(&mut Members, &str) -> Option<()>);

impl Members {
    /// Starts the account that has this name in a map of accounts.
    pub(super) fn named(name: &str) -> Result<Self, &'static str> {
        // geth writes `pre(KEY)` for an unknown address, and repeats the key in the account.
        let address = (!name.starts_with("pre(")).then(|| name.parse()).transpose();
        let address = address.map_err(|_| "an account's name is no address")?;
        Ok(Self { address, ..Self::default() })
    }

    /// Returns `None` for a member that the import does not use.
    pub(super) fn setter(name: &str) -> Option<Setter> {
        const HASH: &str = "a hash of 32 bytes";
        const NUMBER: &str = "a whole number below 2^256";
        let setter: Setter = match name {
            "address" => ("an address", |to, text| put(&mut to.address, text.parse().ok()?)),
            "delegated_address" => ("an address", |to, text| {
                let address: Address = text.parse().ok()?;
                put(&mut to.code, [&DELEGATION[..], &address[..]].concat().into())
            }),
            "key" => (HASH, |to, text| put(&mut to.key, text.parse().ok()?)),
            "root" => (HASH, |to, text| put(&mut to.root, text.parse().ok()?)),
            "codeHash" | "bytecode_hash" => {
                (HASH, |to, text| put(&mut to.code_hash, text.parse().ok()?))
            }
            "balance" => (NUMBER, |to, text| put(&mut to.balance, number(text)?)),
            "value" => (NUMBER, |to, text| put(&mut to.value, number(text)?)),
            "nonce" => ("a whole number below 2^64", |to, text| {
                put(&mut to.nonce, number(text)?.try_into().ok()?)
            }),
            "code" | "bytecode" => {
                ("hexadecimal", |to, text| put(&mut to.code, text.parse().ok()?))
            }
            // revm pads the code that it has analysed.
            "original_len" => ("a length", |to, text| {
                let length = text.parse().ok()?;
                to.code.iter_mut().for_each(|code| code.0.truncate(length));
                Some(())
            }),
            _ => return None,
        };
        Some(setter)
    }

    pub(super) fn set(
        &mut self,
        name: &str,
        (kind, set): Setter,
        text: &str,
    ) -> Result<(), String> {
        if text.len() > MAX_VALUE_BYTES {
            return Err(format!("a value is longer than {MAX_VALUE_BYTES} bytes"));
        }
        set(self, text).ok_or_else(|| format!("{name} is not {kind}"))
    }
}

fn put<T>(member: &mut Option<T>, value: T) -> Option<()> {
    *member = Some(value);
    Some(())
}

/// Receives each record with its line.
type Sink<'a> = &'a mut dyn FnMut(u64, Record) -> Result<(), DumpError>;

pub(super) struct Reader<'a> {
    root: B256,
    /// The storage of the account that is being read.
    pub(super) slots: Slots,
    sink: Sink<'a>,
}

impl<'a> Reader<'a> {
    /// The reader rejects a dump that states another root than `root`. Temporary files go into
    /// `scratch`.
    pub(super) fn new(root: B256, scratch: &Path, sink: Sink<'a>) -> Self {
        Self { root, slots: Slots::new(scratch), sink }
    }

    /// Handles an outermost object, which is an account or may state the root.
    pub(super) fn top_object(&mut self, line: u64, members: Members) -> Result<(), DumpError> {
        let Members { address, key, nonce, balance, has_storage, .. } = members;
        if address.is_some() || key.is_some() || nonce.is_some() || balance.is_some() || has_storage
        {
            return self.account(line, members);
        }
        self.check_root(line, &members)
    }

    pub(super) fn check_root(&self, line: u64, top: &Members) -> Result<(), DumpError> {
        let Some(stated) = top.root.filter(|stated| *stated != self.root) else { return Ok(()) };
        let problem = format!(
            "the dump is of the state {stated}, but the old chain's block has {}: dump the state \
             of that block, or name the block that was dumped",
            self.root
        );
        Err(DumpError::at(line, problem))
    }

    /// Handles a row of the table `HashedAccounts`, `HashedStorages` or `Bytecodes`.
    pub(super) fn reth_row(
        &mut self,
        line: u64,
        key: B256,
        members: Members,
    ) -> Result<(), DumpError> {
        match members {
            Members { balance: Some(_), .. } => {
                self.account(line, Members { key: Some(key), ..members })
            }
            Members { key: Some(_), value: Some(U256::ZERO), has_storage: false, .. } => Ok(()),
            Members { key: Some(slot), value: Some(value), has_storage: false, .. } => {
                (self.sink)(line, Record::Slot(key, slot, value))
            }
            Members { code: Some(code), has_storage: false, .. } => {
                (self.sink)(line, Record::code(code))
            }
            _ => Err(DumpError::at(
                line,
                "this is no row of HashedAccounts, HashedStorages or Bytecodes",
            )),
        }
    }

    pub(super) fn account(&mut self, line: u64, members: Members) -> Result<(), DumpError> {
        let wrong = |problem| DumpError::at(line, problem);
        let key = match (members.address.map(keccak256), members.key) {
            (Some(hashed), Some(key)) if hashed != key => {
                return Err(wrong("the account's key is not the hash of its address"));
            }
            (Some(key), _) | (None, Some(key)) => key,
            (None, None) => return Err(wrong("the account has neither an address nor a key")),
        };
        let mut code_hash = members.code_hash.unwrap_or(KECCAK256_EMPTY);
        if let Some(code) = members.code.filter(|code| !code.is_empty()) {
            code_hash = keccak256(&code);
            if members.code_hash.is_some_and(|stated| stated != code_hash) {
                return Err(wrong("the account's code does not match its codeHash"));
            }
            (self.sink)(line, Record::Code(code_hash, code))?;
        }
        let (nonce, balance) = (members.nonce.unwrap_or(0), members.balance.unwrap_or_default());
        let account = Account { nonce, balance, code_hash };
        if account.has_code() {
            (self.sink)(line, Record::CodeUse(code_hash))?;
        }
        // Only `geth snapshot dump` has storage without addresses. It writes the trie's own keys
        // and values.
        let is_hashed = members.address.is_none();
        self.slots.drain(|line, slot, value| {
            let (slot, value) = match is_hashed {
                true => (slot, alloy_rlp::decode_exact(value).ok()),
                false => (keccak256(slot), U256::try_from_be_slice(value)),
            };
            match value {
                Some(U256::ZERO) => Ok(()),
                Some(value) => (self.sink)(line, Record::Slot(key, slot, value)),
                None if is_hashed => Err(DumpError::at(
                    line,
                    "the account has no address, and its storage values are not RLP: use `geth \
                     snapshot dump` instead of `geth dump --incompletes`",
                )),
                None => Err(DumpError::at(line, "a storage value is longer than 32 bytes")),
            }
        })?;
        (self.sink)(line, Record::Account(key, account, members.root))
    }
}

/// Parses a decimal number, or a hexadecimal one with `0x`.
fn number(text: &str) -> Option<U256> {
    let (digits, radix) = text.strip_prefix("0x").map_or((text, 10), |digits| (digits, 16));
    U256::from_str_radix(digits, radix).ok().filter(|_| !text.is_empty())
}
