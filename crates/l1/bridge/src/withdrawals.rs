//! Reads the gate's outgoing messages from receipts, and stores them before the receipts are pruned.

use alloy::sol_types::SolEvent as _;
use alloy_primitives::U256;
use ande_contracts::AndeGate::{self, Message, SentBack};
use ande_execution::{CallError, EvmReader, GATE, ReadError};
use ande_l1::{find_withdrawal, store_return, store_withdrawal, stored_withdrawal};
use ande_store::Store;

use crate::error::BridgeError;

/// Returns a message to L1, or `None` if the node has never had its receipt.
///
/// # Errors
/// A database cannot be read.
pub async fn read_withdrawal(
    store: &Store,
    evm: &EvmReader,
    number: u64,
) -> Result<Option<Message>, BridgeError> {
    if let Some(message) = stored_withdrawal(store, number).await? {
        return Ok(Some(message));
    }
    let sent = block_of(evm, number)?.map_or(Ok(None), |block| read(evm, block, number))?;
    Ok(sent.map(|(message, _)| message))
}

/// Returns the block that sent a message, or `None` if the message has not been sent.
fn block_of(evm: &EvmReader, number: u64) -> Result<Option<u64>, CallError> {
    let head = evm.head().number;
    if number >= evm.ask_gate(head, &AndeGate::sentCall {})? {
        return Ok(None);
    }
    evm.ask_gate(head, &AndeGate::sentInCall(U256::from(number))).map(Some)
}

/// Returns a message of a block, or `None` if the node lacks that block's receipts. A message that
/// returns a rejected deposit comes with the event that says so.
fn read(
    evm: &EvmReader,
    block: u64,
    number: u64,
) -> Result<Option<(Message, Option<SentBack>)>, CallError> {
    let receipts = match evm.receipts(block) {
        Err(ReadError::NoRecord { .. }) => None,
        receipts => receipts?,
    };
    let logs = receipts.iter().flat_map(|all| &all.receipts).flat_map(|one| &one.receipt.logs);
    let logs = logs.filter(|log| log.address == GATE).map(|log| &log.data);
    let mut returns = logs.clone().filter_map(|log| SentBack::decode_log_data(log).ok());
    let returned = returns.find(|event| event.withdrawal == number);
    Ok(find_withdrawal(logs, number).map(|message| (message, returned)))
}

/// Stores the messages from number `next` on that were sent before block `below`. Returns the
/// number of the first message that was sent later.
pub(crate) async fn store_before(
    store: &Store,
    evm: &EvmReader,
    mut next: u64,
    below: u64,
) -> Result<u64, BridgeError> {
    loop {
        let evm = evm.clone();
        let found = tokio::task::spawn_blocking(move || {
            let block = block_of(&evm, next)?.filter(|block| *block < below);
            block.map(|block| read(&evm, block, next)).transpose()
        });
        let found = found.await.map_err(|_| BridgeError::Task("reading a withdrawal"))?;
        match found? {
            None => return Ok(next),
            Some(Some((message, returned))) => {
                store_withdrawal(store, &message).await?;
                if let Some(event) = returned {
                    store_return(store, &event).await?;
                }
            }
            // The node began with state sync after this message.
            Some(None) => {}
        }
        next += 1;
    }
}
