//! geth's `erc7562Tracer`: what each call accessed, so that a bundler can check the validation
//! rules of ERC-7562. Comments name the rule that needs a field.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, Bytes, U8, U256};
use revm::{
    bytecode::opcode as op, context_interface::ContextTr, inspector::JournalExt,
    interpreter::Interpreter,
};
use serde::{Deserialize, Serialize};

use super::peek::{self, Step};

/// Maximum number of zero bytes beyond the memory that a recorded preimage may have, as in geth.
pub(super) const MAX_PADDING: usize = 1 << 20;

/// With all `PUSH`, `DUP` and `SWAP` instructions, the opcodes that are not counted by default.
const IGNORED: [u8; 16] = [
    op::POP,
    op::ADD,
    op::SUB,
    op::MUL,
    op::DIV,
    op::EQ,
    op::LT,
    op::GT,
    op::SLT,
    op::SGT,
    op::SHL,
    op::SHR,
    op::AND,
    op::OR,
    op::NOT,
    op::ISZERO,
];

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Erc7562Config {
    ignored_opcodes: Option<Vec<U8>>,
    pub(super) with_log: bool,
}

/// What one frame accessed.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Accesses {
    accessed_slots: Slots,
    ext_code_access_info: Vec<Address>,
    used_opcodes: BTreeMap<U8, u64>,
    contract_size: BTreeMap<Address, ContractSize>,
    pub(super) out_of_gas: bool,
    /// Everything that the transaction hashed. Only the root has it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    keccak: BTreeSet<Bytes>,
}

#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Slots {
    /// The value at the frame's first read, unless the frame wrote the slot before.
    reads: BTreeMap<B256, [B256; 1]>,
    writes: BTreeMap<B256, u64>,
    transient_reads: BTreeMap<B256, u64>,
    transient_writes: BTreeMap<B256, u64>,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ContractSize {
    contract_size: usize,
    opcode: u8,
}

/// Watches the instructions of all frames.
#[derive(Debug)]
pub(super) struct OpcodeWatcher {
    ignored: BTreeSet<u8>,
    /// The previous opcode, and the top of the stack before it as an address.
    previous: Option<(u8, Option<Address>)>,
    preimages: BTreeSet<Bytes>,
}

impl From<&Erc7562Config> for OpcodeWatcher {
    fn from(config: &Erc7562Config) -> Self {
        let ignored = match &config.ignored_opcodes {
            Some(opcodes) => opcodes.iter().map(U8::to).collect(),
            None => (op::PUSH0..=op::SWAP16).chain(IGNORED).collect(),
        };
        Self { ignored, previous: None, preimages: BTreeSet::new() }
    }
}

impl OpcodeWatcher {
    pub(super) fn finish(self, root: &mut Accesses) {
        root.keccak = self.preimages;
    }

    pub(super) fn step(
        &mut self,
        frame: &mut Accesses,
        interp: &Interpreter,
        context: &mut impl ContextTr<Journal: JournalExt>,
    ) {
        let opcode = Step::capture(interp).opcode;
        let previous = self.previous.replace((opcode, peek::address(interp, 0)));
        match previous.filter(|_| !matches!(opcode, op::RETURN | op::REVERT)) {
            // OP-051: checking whether an address has code is allowed.
            Some((op::EXTCODESIZE, _)) if opcode == op::ISZERO => {}
            Some((before, address)) if reads_code(before) => {
                frame.ext_code_access_info.extend(address);
            }
            // OP-012: `GAS` is allowed directly before a call.
            Some((op::GAS, _)) if !is_call(opcode) => {
                count(&mut frame.used_opcodes, U8::from(op::GAS))
            }
            _ => {}
        }
        // OP-041: an address without code must not be accessed.
        if (reads_code(opcode) || is_call(opcode))
            && let Some(address) = peek::address(interp, usize::from(is_call(opcode)))
        {
            frame.contract_size.entry(address).or_insert_with(|| ContractSize {
                contract_size: peek::code_size(context, address),
                opcode,
            });
        }
        if opcode != op::GAS && !self.ignored.contains(&opcode) {
            count(&mut frame.used_opcodes, U8::from(opcode));
        }
        let Ok(top) = interp.stack.peek(0) else { return };
        let (slots, slot) = (&mut frame.accessed_slots, B256::from(top));
        match opcode {
            op::SLOAD if !slots.writes.contains_key(&slot) => {
                let contract = interp.input.target_address;
                let value = || [peek::storage(context, contract, top).into()];
                slots.reads.entry(slot).or_insert_with(value);
            }
            op::SSTORE => count(&mut slots.writes, slot),
            op::TLOAD => count(&mut slots.transient_reads, slot),
            op::TSTORE => count(&mut slots.transient_writes, slot),
            op::KECCAK256 => self.preimages.extend(preimage(interp, top)),
            _ => {}
        }
    }
}

/// Returns what `KECCAK256` is about to hash. The memory has not been expanded yet.
fn preimage(interp: &Interpreter, offset: U256) -> Option<Bytes> {
    let len: usize = interp.stack.peek(1).ok()?.try_into().ok()?;
    if len == 0 {
        return Some(Bytes::new());
    }
    let (offset, memory) = (usize::try_from(offset).ok()?, interp.memory.context_memory());
    if offset.checked_add(len)? > memory.len() + MAX_PADDING {
        return None;
    }
    let mut bytes = memory[offset.min(memory.len())..(offset + len).min(memory.len())].to_vec();
    bytes.resize(len, 0);
    Some(bytes.into())
}

fn count<K: Ord>(counts: &mut BTreeMap<K, u64>, key: K) {
    *counts.entry(key).or_default() += 1;
}

const fn reads_code(opcode: u8) -> bool {
    matches!(opcode, op::EXTCODESIZE | op::EXTCODECOPY | op::EXTCODEHASH)
}

const fn is_call(opcode: u8) -> bool {
    matches!(opcode, op::CALL | op::CALLCODE | op::DELEGATECALL | op::STATICCALL)
}
