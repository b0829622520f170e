//! Reads a running EVM without changing it. A read through the journal would warm the account or
//! slot, and so change the gas of the traced transaction.

use alloy_primitives::{Address, U256};
use revm::{
    Database as _,
    bytecode::OpCode,
    context_interface::{ContextTr, JournalTr as _},
    inspector::JournalExt,
    interpreter::{InstructionResult, Interpreter, STACK_LIMIT, interpreter_types::Jumps as _},
    state::AccountInfo,
};

/// An instruction that is about to run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Step {
    pub(super) opcode: u8,
    stack_len: usize,
}

impl Step {
    pub(super) fn capture(interp: &Interpreter) -> Self {
        Self { opcode: interp.bytecode.opcode(), stack_len: interp.stack.len() }
    }

    /// Returns geth's name of the opcode.
    pub(super) fn name(self) -> String {
        match OpCode::new(self.opcode) {
            Some(known) => known.as_str().to_owned(),
            None => format!("opcode {:#x} not defined", self.opcode),
        }
    }

    /// Returns geth's text for a frame that failed with `result`, after this was its last step.
    pub(super) fn error(self, result: InstructionResult) -> String {
        use InstructionResult as R;
        let text = match result {
            R::OpcodeNotFound | R::NotActivated | R::InvalidFEOpcode => {
                return format!("invalid opcode: {}", self.name());
            }
            R::StackUnderflow | R::StackOverflow => return self.stack_error(),
            R::Revert => "execution reverted",
            R::OutOfGas | R::MemoryOOG | R::MemoryLimitOOG | R::PrecompileOOG => "out of gas",
            R::InvalidOperandOOG => "gas uint64 overflow",
            R::ReentrancySentryOOG => "out of gas: not enough gas for reentrancy sentry",
            R::InvalidJump => "invalid jump destination",
            R::OutOfOffset => "return data out of bounds",
            R::StateChangeDuringStaticCall | R::CallNotAllowedInsideStatic => "write protection",
            R::OutOfFunds | R::OverflowPayment => "insufficient balance for transfer",
            R::CallTooDeep => "max call depth exceeded",
            R::CreateCollision => "contract address collision",
            R::CreateContractSizeLimit => "max code size exceeded",
            R::CreateContractStartingWithEF => "invalid code: must not begin with 0xef",
            R::CreateInitCodeSizeLimit => "max initcode size exceeded",
            R::NonceOverflow => "nonce uint64 overflow",
            R::PrecompileError => "precompiled failed",
            other => return format!("{other:?}"),
        };
        text.to_owned()
    }

    fn stack_error(self) -> String {
        let (inputs, outputs) =
            OpCode::new(self.opcode).map_or((0, 0), |known| known.input_output());
        let (len, inputs, outputs) = (self.stack_len, usize::from(inputs), usize::from(outputs));
        if len < inputs {
            format!("stack underflow ({len} <=> {inputs})")
        } else {
            format!("stack limit reached {len} ({})", STACK_LIMIT + inputs - outputs)
        }
    }
}

/// Returns the stack item at `depth` as an address.
pub(super) fn address(interp: &Interpreter, depth: usize) -> Option<Address> {
    interp.stack.peek(depth).ok().map(|word| Address::from_word(word.into()))
}

// The functions below ignore database errors: the instruction reads the same value next, and fails.

pub(super) fn account(
    context: &mut impl ContextTr<Journal: JournalExt>,
    address: Address,
) -> AccountInfo {
    match context.journal_ref().evm_state().get(&address) {
        Some(loaded) => loaded.info.clone(),
        None => context.db_mut().basic(address).ok().flatten().unwrap_or_default(),
    }
}

pub(super) fn code_size(
    context: &mut impl ContextTr<Journal: JournalExt>,
    address: Address,
) -> usize {
    let info = account(context, address);
    let code = info.code.or_else(|| context.db_mut().code_by_hash(info.code_hash).ok());
    code.map_or(0, |code| code.original_byte_slice().len())
}

/// Returns the present value of a slot of the running contract.
pub(super) fn storage(
    context: &mut impl ContextTr<Journal: JournalExt>,
    address: Address,
    slot: U256,
) -> U256 {
    let loaded = context.journal_ref().evm_state().get(&address);
    match loaded.map(|account| (account.storage.get(&slot), account.is_created())) {
        Some((Some(slot), _)) => slot.present_value,
        Some((None, true)) => U256::ZERO,
        _ => context.db_mut().storage(address, slot).unwrap_or_default(),
    }
}
