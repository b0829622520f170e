//! Reads the dump formats of geth, reth and anvil. `docs/spec/formats.md` describes them.
//!
//! A dump is a sequence of JSON values. Each value is an account, an object with the state root or
//! a map of accounts, or an array with rows of a reth table.

use std::{io::BufRead, path::Path};

use alloy_primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256};
use ande_execution::state::Account;

use super::{DumpError, json::Json, record::Record, slots::Slots};

/// The start of the code of a delegated account (EIP-7702).
pub(super) const DELEGATION: [u8; 3] = [0xef, 0x01, 0x00];

/// Passes every record of a dump to `sink`, with its line. Rejects a dump that states another root
/// than `root`. Temporary files go into `scratch`.
pub(super) fn read_dump(
    input: impl BufRead,
    root: B256,
    scratch: &Path,
    sink: impl FnMut(u64, Record) -> Result<(), DumpError>,
) -> Result<(), DumpError> {
    let mut json = Json::new(input)?;
    let mut reader = Reader { root, slots: Slots::new(scratch), sink };
    while let Some(first) = json.peek()? {
        match first {
            b'{' => reader.top_object(&mut json)?,
            b'[' => json.array(|json| reader.reth_row(json))?,
            _ => {
                return Err(json.error(
                    "this is no JSON object or array. Keep log output out of the dump, and pipe a \
                     compressed dump through its decompressor",
                ));
            }
        }
    }
    Ok(())
}

/// The members of an account, except for its storage.
#[derive(Default)]
struct Members {
    address: Option<Address>,
    key: Option<B256>,
    nonce: Option<u64>,
    balance: Option<U256>,
    code: Option<Bytes>,
    code_hash: Option<B256>,
    root: Option<B256>,
    /// The value of a row of reth's `HashedStorages`.
    value: Option<U256>,
    has_storage: bool,
}

struct Reader<S> {
    root: B256,
    slots: Slots,
    sink: S,
}

impl<S: FnMut(u64, Record) -> Result<(), DumpError>> Reader<S> {
    fn top_object<R: BufRead>(&mut self, json: &mut Json<R>) -> Result<(), DumpError> {
        let (line, mut members) = (json.line(), Members::default());
        json.object(|json, name| match name {
            "accounts" => {
                self.check_root(line, members.root)?;
                json.object(|json, name| self.named_account(json, name))
            }
            // The response of `debug_dumpBlock` or `debug_accountRange`.
            "result" => self.top_object(json),
            _ => self.member(json, name, &mut members),
        })?;
        let Members { address, key, nonce, balance, has_storage, .. } = members;
        if address.is_some() || key.is_some() || nonce.is_some() || balance.is_some() || has_storage
        {
            return self.account(line, members);
        }
        self.check_root(line, members.root)
    }

    fn check_root(&self, line: u64, stated: Option<B256>) -> Result<(), DumpError> {
        let Some(stated) = stated.filter(|stated| *stated != self.root) else { return Ok(()) };
        let problem = format!(
            "the dump is of the state {stated}, but the old chain's block has {}: dump the state \
             of that block, or name the block that was dumped",
            self.root
        );
        Err(DumpError::at(line, problem))
    }

    fn named_account<R: BufRead>(
        &mut self,
        json: &mut Json<R>,
        name: &str,
    ) -> Result<(), DumpError> {
        let (line, mut members) = (json.line(), Members::default());
        // geth writes `pre(KEY)` for an unknown address, and repeats the key in the account.
        if !name.starts_with("pre(") {
            let address =
                name.parse().map_err(|_| json.error("an account's name is no address"))?;
            members.address = Some(address);
        }
        json.object(|json, name| self.member(json, name, &mut members))?;
        self.account(line, members)
    }

    /// Reads `[KEY, VALUE]` of the table `HashedAccounts`, `HashedStorages` or `Bytecodes`.
    fn reth_row<R: BufRead>(&mut self, json: &mut Json<R>) -> Result<(), DumpError> {
        json.expect(b'[')?;
        let (line, mut members) = (json.line(), Members::default());
        let key = json.parse("the key of a row", "a hash of 32 bytes", hash)?;
        json.expect(b',')?;
        json.object(|json, name| self.member(json, name, &mut members))?;
        json.expect(b']')?;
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
            _ => Err(json.error("this is no row of HashedAccounts, HashedStorages or Bytecodes")),
        }
    }

    fn member<R: BufRead>(
        &mut self,
        json: &mut Json<R>,
        name: &str,
        members: &mut Members,
    ) -> Result<(), DumpError> {
        const HASH: &str = "a hash of 32 bytes";
        const NUMBER: &str = "a whole number below 2^256";
        if json.null()? {
            return Ok(());
        }
        match name {
            "address" | "delegated_address" => {
                let address: Address = json.parse(name, "an address", |it| it.parse().ok())?;
                match name {
                    "address" => members.address = Some(address),
                    _ => members.code = Some([&DELEGATION[..], &address[..]].concat().into()),
                }
            }
            "key" => members.key = Some(json.parse(name, HASH, hash)?),
            "root" => members.root = Some(json.parse(name, HASH, hash)?),
            "codeHash" | "bytecode_hash" => members.code_hash = Some(json.parse(name, HASH, hash)?),
            "balance" => members.balance = Some(json.parse(name, NUMBER, number)?),
            "value" => members.value = Some(json.parse(name, NUMBER, number)?),
            "nonce" => {
                let nonce = |text: &str| number(text)?.try_into().ok();
                members.nonce = Some(json.parse(name, "a whole number below 2^64", nonce)?);
            }
            "code" | "bytecode" => {
                members.code = Some(json.parse(name, "hexadecimal", |it| it.parse().ok())?);
            }
            // revm pads the code that it has analysed.
            "original_len" => {
                let length = json.parse(name, "a length", |text| text.parse().ok())?;
                members.code.iter_mut().for_each(|code| code.0.truncate(length));
            }
            "LegacyAnalyzed" | "Eip7702" => {
                json.object(|json, name| self.member(json, name, members))?;
            }
            "storage" => {
                members.has_storage = true;
                json.object(|json, key| self.slots.read(json, key))?;
            }
            _ => json.skip()?,
        }
        Ok(())
    }

    fn account(&mut self, line: u64, members: Members) -> Result<(), DumpError> {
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

fn hash(text: &str) -> Option<B256> {
    text.parse().ok()
}

/// Parses a decimal number, or a hexadecimal one with `0x`.
fn number(text: &str) -> Option<U256> {
    let (digits, radix) = text.strip_prefix("0x").map_or((text, 10), |digits| (digits, 16));
    U256::from_str_radix(digits, radix).ok().filter(|_| !text.is_empty())
}
