//! Runs a message without changing anything.

use alloy_consensus::Header;
use alloy_evm::{
    Evm as _, EvmEnv,
    call::{CallError as AllowanceError, caller_gas_allowance},
    overrides::{apply_block_overrides, apply_state_overrides},
    rpc::TryIntoTxEnv as _,
};
use alloy_primitives::{B256, Bytes, U256};
use ande_util::clock::now_ms;
use revm::{
    context::TxEnv,
    context_interface::result::{EVMError, ExecutionResult},
    primitives::BLOCK_HASH_HISTORY,
};

use super::{
    BlockOverrides, CallError, CallRequest, EvmReader, ReadError,
    block::next_header,
    chain::{Chain, Tip},
    database::DatabaseError,
    geth_errors,
    overlay::{Overlay, prepare_block},
    precompiles::PrecompileOverrides,
};
use crate::{Attributes, Cancellation};

/// A message that is ready to run.
pub(crate) struct Message {
    pub(crate) database: Overlay,
    pub(crate) env: EvmEnv,
    pub(crate) tx: TxEnv,
    pub(crate) precompiles: PrecompileOverrides,
    /// The gas limit was not in the request.
    pub(crate) any_gas: bool,
    /// Most gas that it could have as a transaction (EIP-7825).
    pub(crate) transaction_gas: u64,
    pub(crate) cancellation: Cancellation,
}

impl EvmReader {
    /// Runs a message and returns its output.
    ///
    /// # Errors
    /// It reverted, failed, cannot run, or the state cannot be read.
    pub fn call(&self, request: CallRequest) -> Result<Bytes, CallError> {
        let mut message = Message::new(self, request)?;
        message.limit_to_allowance()?;
        let supplied = message.tx.gas_limit;
        let result = message.run(message.tx.clone()).map_err(|error| match error {
            CallError::Invalid(text) => {
                CallError::Invalid(format!("err: {text} (supplied gas {supplied})"))
            }
            error => error,
        })?;
        geth_errors::output(result)
    }
}

impl Message {
    /// Loads the state, applies the overrides and fills in what the request leaves open.
    pub(crate) fn new(reader: &EvmReader, request: CallRequest) -> Result<Self, CallError> {
        let (chain, cancellation) = (&*reader.chain, reader.cancellation.clone());
        let (header, database) = if request.pending {
            let Tip { header, database, .. } = chain.at_head()?;
            (pending_header(chain, &header, chain.message_root(&database)?), database)
        } else {
            let state = chain.state(request.at)?;
            ((*chain.header(request.at)?).clone(), chain.database(state))
        };
        let chain_id = chain.genesis.chain_id();
        if let Some(have) = request.tx.chain_id
            && have != chain_id
        {
            return Err(CallError::Invalid(format!(
                "chainId does not match node's (have={have}, want={chain_id})"
            )));
        }
        let block_overrides = request.block_overrides.map(of_one_call).transpose()?;
        let time = block_overrides.as_ref().and_then(|overrides| overrides.time);
        let mut env = chain.spec(time.unwrap_or(header.timestamp)).env(&header);
        let mut database = Overlay::new(database);
        if request.pending {
            prepare_block(chain, &header, &mut database)?;
        }
        if let Some(overrides) = block_overrides {
            // Blocks between the state's and the overridden number do not exist: as in geth their hashes are zero.
            let missing = header.number + u64::from(!request.pending);
            let number: u64 = overrides.number.unwrap_or_default().saturating_to();
            let reach = number.saturating_sub(BLOCK_HASH_HISTORY).max(missing)..number;
            database
                .cache
                .block_hashes
                .extend(reach.map(|number| (U256::from(number), B256::ZERO)));
            apply_block_overrides(overrides, &mut database, &mut env.block_env);
        }
        let overrides = request.state_overrides.unwrap_or_default();
        let precompiles = PrecompileOverrides::new(&overrides, &env).map_err(CallError::Invalid)?;
        apply_state_overrides(overrides, &mut database)
            .map_err(|error| CallError::Invalid(error.to_string()))?;
        let any_gas = request.tx.gas.is_none();
        let has_blob_fee = request.tx.max_fee_per_blob_gas.is_some();
        let mut tx = request
            .tx
            .try_into_tx_env(&env)
            .map_err(|error| CallError::Invalid(error.to_string()))?;
        if !has_blob_fee {
            waive_blob_fee(&mut tx, &mut env);
        }
        let cap = if request.gas_cap == 0 { header.gas_limit } else { request.gas_cap };
        tx.gas_limit = if any_gas { cap } else { tx.gas_limit.min(cap) };

        // A question is no transaction: it has no nonce, may come from a contract, and may use
        // more gas than a block has.
        env.cfg_env.disable_nonce_check = true;
        env.cfg_env.disable_eip3607 = true;
        env.cfg_env.disable_block_gas_limit = true;
        let transaction_gas = env.cfg_env.tx_gas_limit_cap.replace(u64::MAX).unwrap_or(u64::MAX);
        if tx.gas_price == 0 {
            // As in geth: who offers no price is not asked for the base fee and does not see it.
            env.block_env.basefee = 0;
        }
        Ok(Self { database, env, tx, precompiles, any_gas, transaction_gas, cancellation })
    }

    /// Without a gas limit in the request, it is what the sender can pay for.
    pub(crate) fn limit_to_allowance(&mut self) -> Result<(), CallError> {
        if self.any_gas && self.tx.gas_price > 0 {
            let allowance = allowance(&mut self.database, &self.tx)?;
            self.tx.gas_limit = self.tx.gas_limit.min(allowance);
        }
        Ok(())
    }

    /// Runs a transaction on the state and forgets what it changed.
    pub(crate) fn run(&mut self, tx: TxEnv) -> Result<ExecutionResult, CallError> {
        self.try_run(tx.clone())
            .map_err(|error| geth_errors::evm_error(error, &tx, &self.env.block_env))
    }

    /// As [`run`](Self::run), with the EVM's own error.
    pub(crate) fn try_run(
        &mut self,
        tx: TxEnv,
    ) -> Result<ExecutionResult, EVMError<DatabaseError>> {
        let mut evm = self.precompiles.evm(&mut self.database, self.env.clone());
        Ok(evm.transact(tx)?.result)
    }
}

/// A transaction needs the funds for its highest price, not only for the one that it would pay.
pub(crate) fn offer_max_fee(tx: &mut TxEnv, max_fee: Option<u128>) {
    if let Some(max_fee) = max_fee {
        tx.gas_price = max_fee;
        tx.gas_priority_fee.get_or_insert(0);
    }
}

/// As in geth, a call with blob hashes that offers no blob fee pays none.
pub(crate) fn waive_blob_fee(tx: &mut TxEnv, env: &mut EvmEnv) {
    if !tx.blob_hashes.is_empty() {
        tx.max_fee_per_blob_gas = 0;
        if let Some(blob) = &mut env.block_env.blob_excess_gas_and_price {
            blob.blob_gasprice = 0;
        }
    }
}

/// Rejects the overrides that need a whole block, with geth's text.
fn of_one_call(
    overrides: BlockOverrides,
) -> Result<alloy_rpc_types_eth::BlockOverrides, CallError> {
    let name = match overrides {
        BlockOverrides { header, .. } if header.beacon_root.is_some() => "beaconRoot",
        BlockOverrides { withdrawals, .. } if !withdrawals.is_empty() => "withdrawals",
        BlockOverrides { header, .. } => return Ok(header),
    };
    Err(CallError::Invalid(format!(
        "block override \"{name}\" is not supported for this RPC method"
    )))
}

/// Gas that the sender can pay for after the value.
pub(crate) fn allowance(database: &mut Overlay, tx: &TxEnv) -> Result<u64, CallError> {
    caller_gas_allowance(database, tx).map_err(|error| match error {
        AllowanceError::Database(error) => ReadError::State(error.to_string()).into(),
        AllowanceError::InsufficientFunds(_) => {
            CallError::Invalid("insufficient funds for transfer".into())
        }
    })
}

/// The header that the next block has if it is built now by the last proposer. As in geth, it has a second of its own:
/// contracts do more when time has passed, and an estimate must cover that.
fn pending_header(chain: &Chain, head: &Header, message_root: B256) -> Header {
    let timestamp = (now_ms() / 1000).max(head.timestamp + 1);
    next_header(
        chain.spec(timestamp),
        head,
        message_root,
        &Attributes {
            number: head.number + 1,
            timestamp_ms: timestamp.saturating_mul(1000),
            fee_recipient: head.beneficiary,
            parent_execution_hash: head.hash_slow(),
            parent_consensus_hash: B256::ZERO,
        },
    )
}
