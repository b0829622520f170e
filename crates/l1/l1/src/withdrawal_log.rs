//! The rollup's messages to L1, stored apart from their receipts. A withdrawal can stay unclaimed
//! for any length of time, and its claim needs the message, which the gate's storage lacks.
//! Nor does that storage say which withdrawal returned a rejected deposit.

use alloy::{
    primitives::LogData,
    sol_types::{SolEvent as _, SolValue as _},
};
use ande_contracts::AndeGate::{Message, Sent, SentBack};
use ande_store::{Store, StoreError};

fn key(number: u64) -> String {
    format!("withdrawal/{number}")
}

fn return_key(deposit: u64) -> String {
    format!("returned/{deposit}")
}

/// Finds a message among the logs of the gate.
pub fn find_withdrawal<'a>(
    logs: impl Iterator<Item = &'a LogData>,
    number: u64,
) -> Option<Message> {
    let mut events = logs.filter_map(|log| Sent::decode_log_data(log).ok());
    let Sent { from, to, amount, payload, .. } = events.find(|event| event.number == number)?;
    Some(Message { number, from, to, amount, payload })
}

/// Stores a message of a settled block.
///
/// # Errors
/// The database cannot be written.
pub async fn store_withdrawal(store: &Store, message: &Message) -> Result<(), StoreError> {
    store.put_meta(&key(message.number), &message.abi_encode()).await
}

/// Returns a message that [`store_withdrawal`] has stored.
///
/// # Errors
/// The database cannot be read.
pub async fn stored_withdrawal(store: &Store, number: u64) -> Result<Option<Message>, StoreError> {
    Ok(store.meta(&key(number)).await?.and_then(|bytes| Message::abi_decode(&bytes).ok()))
}

/// Stores which withdrawal of a settled block returned a deposit.
///
/// # Errors
/// The database cannot be written.
pub async fn store_return(store: &Store, event: &SentBack) -> Result<(), StoreError> {
    store.put_meta(&return_key(event.number), &event.withdrawal.to_be_bytes()).await
}

/// Returns the number of the withdrawal that [`store_return`] has stored for a deposit.
///
/// # Errors
/// The database cannot be read.
pub async fn stored_return(store: &Store, deposit: u64) -> Result<Option<u64>, StoreError> {
    let bytes = store.meta(&return_key(deposit)).await?;
    Ok(bytes.and_then(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes))
}
