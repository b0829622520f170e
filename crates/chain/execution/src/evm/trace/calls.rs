//! geth's `callTracer`: the tree of calls. `erc7562Tracer` and `flatCallTracer` build on it.

use alloy_primitives::{Address, B256, Bytes, Log, U64, U256};
use revm::{
    Inspector,
    bytecode::opcode::{RETURN, SELFDESTRUCT},
    context::TxEnv,
    context_interface::{ContextTr, JournalTr as _, result::ExecutionResult},
    inspector::JournalExt,
    interpreter::{
        CallInputs, CallOutcome, CallScheme, CreateInputs, CreateOutcome, CreateScheme,
        InstructionResult, Interpreter, InterpreterResult,
    },
};
use serde::{Deserialize, Serialize};

use super::{
    erc7562::{Accesses, OpcodeWatcher},
    peek::{self, Step},
};
use crate::evm::geth_errors;

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct CallConfig {
    pub(super) only_top_call: bool,
    pub(super) with_log: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum CallType {
    #[default]
    Call,
    CallCode,
    DelegateCall,
    StaticCall,
    Create,
    Create2,
    SelfDestruct,
}

#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct CallFrame {
    pub(super) from: Address,
    pub(super) gas: U64,
    pub(super) gas_used: U64,
    /// `None` for a creation that failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) to: Option<Address>,
    pub(super) input: Bytes,
    #[serde(skip_serializing_if = "<[u8]>::is_empty")]
    pub(super) output: Bytes,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    revert_reason: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) calls: Vec<Self>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    logs: Vec<CallLog>,
    /// `None` for a static call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) value: Option<U256>,
    #[serde(rename = "type")]
    pub(super) kind: CallType,
    #[serde(flatten)]
    accesses: Option<Box<Accesses>>,
    #[serde(skip)]
    pub(super) is_precompile: bool,
}

#[derive(Clone, Debug, Serialize)]
struct CallLog {
    address: Address,
    topics: Vec<B256>,
    data: Bytes,
    /// The index in the block, as in receipts.
    index: U64,
    /// The number of the frame's calls before the log.
    position: U64,
}

/// Records the tree of calls.
#[derive(Debug)]
pub(super) struct CallRecorder {
    config: CallConfig,
    first_log: usize,
    /// The frames that have not ended, from the root on.
    open: Vec<CallFrame>,
    root: Option<CallFrame>,
    last_step: Step,
    /// The frame of the last `SELFDESTRUCT`, which counts if the instruction succeeds.
    destruction: Option<CallFrame>,
    opcodes: Option<OpcodeWatcher>,
}

impl CallRecorder {
    pub(super) fn new(
        config: CallConfig,
        first_log: usize,
        opcodes: Option<OpcodeWatcher>,
    ) -> Self {
        let (open, last_step) = (Vec::new(), Step::default());
        Self { config, first_log, open, root: None, last_step, destruction: None, opcodes }
    }

    /// Returns the root frame, whose gas is that of the whole transaction.
    pub(super) fn finish(self, tx: &TxEnv, result: &ExecutionResult) -> CallFrame {
        let mut root = self.root.unwrap_or_default();
        (root.gas, root.gas_used) = (U64::from(tx.gas_limit), U64::from(result.tx_gas_used()));
        if let (Some(opcodes), Some(accesses)) = (self.opcodes, &mut root.accesses) {
            opcodes.finish(accesses);
        }
        drop_failed_logs(&mut root);
        root
    }

    fn enter(&mut self, frame: CallFrame) {
        let accesses = self.opcodes.as_ref().map(|_| Box::default());
        self.open.push(CallFrame { accesses, ..frame });
    }

    fn exit(&mut self, end: &InterpreterResult) {
        if end.is_ok()
            && self.last_step.opcode == SELFDESTRUCT
            && let Some(destruction) = self.destruction.take()
        {
            self.enter(destruction);
            self.close();
        }
        let is_root = self.open.len() == 1;
        let Some(frame) = self.open.last_mut() else { return };
        let left = if end.result.is_ok_or_revert() { end.gas.remaining() } else { 0 };
        frame.gas_used = frame.gas.saturating_sub(U64::from(left));
        if end.is_ok() || end.result == InstructionResult::Revert {
            frame.output = end.output.clone();
        }
        if !end.is_ok() {
            let is_creation = matches!(frame.kind, CallType::Create | CallType::Create2);
            let cannot_store_code = is_creation
                && end.result == InstructionResult::OutOfGas
                && self.last_step.opcode == RETURN;
            let error = match cannot_store_code {
                true => "contract creation code storage out of gas".to_owned(),
                false => self.last_step.error(end.result),
            };
            if let Some(accesses) = &mut frame.accesses {
                // geth never sets the flag of the root.
                accesses.out_of_gas = !is_root && error.contains("out of gas");
            }
            frame.error = Some(error);
            frame.revert_reason =
                geth_errors::revert_reason(&frame.output).filter(|text| !text.is_empty());
            frame.to = frame.to.filter(|_| !is_creation);
        }
        self.close();
    }

    /// Moves the innermost open frame into its parent.
    fn close(&mut self) {
        let Some(frame) = self.open.pop() else { return };
        match self.open.last_mut() {
            Some(_) if self.config.only_top_call => {}
            Some(parent) => parent.calls.push(frame),
            None => self.root = Some(frame),
        }
    }
}

/// Removes the logs of failed frames and of all frames below them.
fn drop_failed_logs(root: &mut CallFrame) {
    let mut frames = vec![(root, false)];
    while let Some((frame, parent_failed)) = frames.pop() {
        let failed = parent_failed || frame.error.is_some();
        if failed {
            frame.logs.clear();
        }
        frames.extend(frame.calls.iter_mut().map(|call| (call, failed)));
    }
}

impl<CTX: ContextTr<Journal: JournalExt>> Inspector<CTX> for CallRecorder {
    fn step(&mut self, interp: &mut Interpreter, context: &mut CTX) {
        self.last_step = Step::capture(interp);
        if self.last_step.opcode == SELFDESTRUCT {
            let from = interp.input.target_address;
            self.destruction = Some(CallFrame {
                kind: CallType::SelfDestruct,
                from,
                to: peek::address(interp, 0),
                value: Some(peek::account(context, from).balance),
                ..CallFrame::default()
            });
        }
        let accesses = self.open.last_mut().and_then(|frame| frame.accesses.as_deref_mut());
        if let (Some(opcodes), Some(accesses)) = (&mut self.opcodes, accesses) {
            opcodes.step(accesses, interp, context);
        }
    }

    fn log(&mut self, context: &mut CTX, log: Log) {
        let Some(frame) = self.open.last_mut().filter(|_| self.config.with_log) else { return };
        // The journal has this log already, and none of reverted frames.
        let index = self.first_log + context.journal().logs().len().saturating_sub(1);
        let (topics, data) = log.data.split();
        let (index, position) = (U64::from(index), U64::from(frame.calls.len()));
        frame.logs.push(CallLog { address: log.address, topics, data, index, position });
    }

    fn call(&mut self, context: &mut CTX, inputs: &mut CallInputs) -> Option<CallOutcome> {
        let (kind, from) = match inputs.scheme {
            CallScheme::Call => (CallType::Call, inputs.caller),
            CallScheme::StaticCall => (CallType::StaticCall, inputs.caller),
            CallScheme::CallCode => (CallType::CallCode, inputs.target_address),
            CallScheme::DelegateCall => (CallType::DelegateCall, inputs.target_address),
        };
        let to = inputs.bytecode_address;
        self.enter(CallFrame {
            kind,
            from,
            to: Some(to),
            gas: U64::from(inputs.gas_limit),
            input: inputs.input.bytes(context),
            value: (kind != CallType::StaticCall).then(|| inputs.value.get()),
            is_precompile: context.journal_ref().precompile_addresses().contains(&to),
            ..CallFrame::default()
        });
        None
    }

    fn call_end(&mut self, _: &mut CTX, _: &CallInputs, outcome: &mut CallOutcome) {
        self.exit(&outcome.result);
    }

    fn create(&mut self, _: &mut CTX, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        let is_salted = matches!(inputs.scheme(), CreateScheme::Create2 { .. });
        self.enter(CallFrame {
            kind: if is_salted { CallType::Create2 } else { CallType::Create },
            from: inputs.caller(),
            gas: U64::from(inputs.gas_limit()),
            input: inputs.init_code().clone(),
            value: Some(inputs.value()),
            ..CallFrame::default()
        });
        None
    }

    fn create_end(&mut self, _: &mut CTX, _: &CreateInputs, outcome: &mut CreateOutcome) {
        if let Some(frame) = self.open.last_mut() {
            frame.to = outcome.address;
        }
        self.exit(&outcome.result);
    }
}
