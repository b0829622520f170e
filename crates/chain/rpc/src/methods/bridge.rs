//! The bridge: messages to the rollup and from it, and the roots that L1 records.

use std::sync::Arc;

use alloy::sol_types::SolCall as _;
use alloy_primitives::{Address, Bytes, U64, U256};
use ande_contracts::{AndeBridge, AndeGate};
use ande_execution::EvmReader;
use ande_l1::{
    Attestation, L1View, RootRecord, find_withdrawal, newest_settled_batch, stored_withdrawal,
};
use ande_store::{Store, StoreError};

use super::{
    ande::MAX_STORED,
    args::Args,
    forced,
    returned_deposit::{failed_on_arrival, logs_of_gate, returned_as},
};
use crate::{
    RpcError,
    context::Context,
    views::{DepositView, MessageProof, MessageState, MessageView},
};

/// Entries of the queue that are read at once.
const PAGE: usize = 32;

fn bridge(context: &Context) -> Option<Address> {
    Some(context.services.evm.as_ref()?.bridge()?.bridge)
}

pub(crate) async fn get_deposit(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<DepositView>, RpcError> {
    // The forced queue has no transaction hashes, and resolving one would let any client spend
    // the L1 request quota on which the node depends.
    let number = args.index(0).map_err(|error| {
        RpcError::InvalidParams(format!(
            "{error}; to look up an L1 transaction hash, run `ande bridge status --deposit HASH`"
        ))
    })?;
    if number < context.services.store.forced_start().await?.deposits {
        return Err(forced::not_kept(&format!("deposit {number}")));
    }
    let Some((entry, message)) = find_entry(&context, number).await? else { return Ok(None) };
    let arrived = forced::entry(&context, entry).await?.filter(|it| it.block_number.is_some());
    let block_number = arrived.as_ref().and_then(|it| it.block_number);
    let (waiting, latest) = (AndeGate::waitingCall { number }, context.heads().latest.0);
    let waits = context.read(move |evm| Ok(!evm.ask_gate(latest, &waiting)?.is_zero())).await?;
    let AndeGate::Message { from, to, amount, payload, .. } = message.clone();
    let returned = match block_number.filter(|_| !waits && !amount.is_zero()) {
        Some(block) => returned_as(&context, number, block.0, latest).await?,
        None => None,
    };
    // A call of the admin has no sender, and does not wait after a failure.
    let has_failed = match block_number.filter(|_| from.is_zero()) {
        Some(block) => failed_on_arrival(&context, number, block.0).await?,
        None => false,
    };
    Ok(Some(DepositView {
        message: MessageView { number, from, to, amount, payload },
        entry,
        block_number,
        delivered: arrived.is_some() && !waits && !has_failed && returned.is_none(),
        returned_as: returned.map(U64::from),
        tx_hash: arrived.map(|it| it.tx_hash),
        retry: waits.then(|| AndeGate::retryCall { message }.abi_encode().into()),
    }))
}

/// A message is at least as many entries after an earlier one as their numbers differ.
async fn find_entry(
    context: &Context,
    number: u64,
) -> Result<Option<(u64, AndeGate::Message)>, RpcError> {
    let Some(bridge) = bridge(context) else { return Ok(None) };
    let mut from = number;
    while from < MAX_STORED {
        let page = context.services.store.forced(from, PAGE).await?;
        let Some(last) = page.last() else { break };
        from = last.index + 1;
        for entry in page.iter().filter(|entry| entry.sender == bridge) {
            let Ok(call) = AndeGate::deliverCall::abi_decode(&entry.raw) else { continue };
            if call.message.number == number {
                return Ok(Some((entry.index, call.message)));
            }
            from = from.max(entry.index + number.saturating_sub(call.message.number));
        }
    }
    Ok(None)
}

pub(crate) async fn get_message_proof(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<MessageProof>, RpcError> {
    let number = args.index(0)?;
    if bridge(&context).is_none() {
        return Ok(None);
    }
    let l1 = context.services.l1.borrow().clone();
    let records = l1.bridge.clone().unwrap_or_default().records;
    let stored = stored_withdrawal(&context.services.store, number).await?;
    let found = context.read_heavy(move |evm| prove(evm, number, stored, &records)).await?;
    let Some(mut proof) = found else { return Ok(None) };
    match (proof.ready_at, l1.tip) {
        (Some(time), _) if time <= l1.latest_time => proof.state = MessageState::Ready,
        (Some(_), _) => proof.state = MessageState::Recorded,
        (None, Some(tip)) if tip.end_height.0 > proof.block_number => {
            proof.state = MessageState::Posted;
            proof.record = recordable(&context.services.store, &l1, proof.block_number).await?;
        }
        (None, _) => {}
    }
    Ok(Some(proof))
}

/// The `record` call for a batch that ends after block `after` and that needs no `attest` call first.
async fn recordable(store: &Store, l1: &L1View, after: u64) -> Result<Option<Bytes>, StoreError> {
    let Some(bridge) = l1.open_bridge() else { return Ok(None) };
    let index = match &bridge.guard {
        None => l1.last_accepted_batch(store).await?,
        // Only the verifier knows whether it has its evidence.
        Some(guard) if guard.committee.is_none() => newest_settled_batch(store).await?,
        Some(guard) => match guard.attested {
            Some(hash) => store.batch_by_content_hash(hash).await?.map(|it| it.header.batch_index),
            None => None,
        },
    };
    let Some(index) = index.filter(|it| *it > bridge.last_recorded()) else { return Ok(None) };
    Ok(RootRecord::load(store, index).await?.filter(|it| it.height > after).map(|it| it.record))
}

pub(crate) async fn get_bridge_record(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<RootRecord>, RpcError> {
    let (index, store) = (args.number(0)?, &context.services.store);
    Ok(match index {
        _ if bridge(&context).is_none() => None,
        Some(index) if index < MAX_STORED => RootRecord::load(store, index).await?,
        Some(_) => None,
        None => RootRecord::newest_settled(store).await?,
    })
}

pub(crate) async fn get_attestation(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Attestation>, RpcError> {
    let index = args.index(0)?;
    let Some(attester) = &context.services.attester else {
        let reason = "this node does not attest: it has no attester.key, or its chain has no L1";
        return Err(RpcError::NotServed(reason.into()));
    };
    Ok(attester.attestation(index).await?)
}

/// Reads a message from the receipts of its block.
fn sent_in(evm: &EvmReader, block: u64, number: u64) -> Result<AndeGate::Message, RpcError> {
    let logs = logs_of_gate(evm.stored_receipts(block)?.iter())?;
    find_withdrawal(logs.iter().map(|log| &log.data), number)
        .ok_or(RpcError::Internal("the block has no such message"))
}

/// The message, proven against the oldest of `records` that has it and is of this chain. `stored` is
/// the copy of the message that outlives its receipt.
fn prove(
    evm: &EvmReader,
    number: u64,
    stored: Option<AndeGate::Message>,
    records: &[AndeBridge::Record],
) -> Result<Option<MessageProof>, RpcError> {
    let head = evm.head().number;
    if number >= evm.ask_gate(head, &AndeGate::sentCall {})? {
        return Ok(None);
    }
    let block_number = evm.ask_gate(head, &AndeGate::sentInCall(U256::from(number)))?;
    let AndeGate::Message { from, to, amount, payload, .. } =
        stored.map_or_else(|| sent_in(evm, block_number, number), Ok)?;
    let mut found = MessageProof {
        message: MessageView { number, from, to, amount, payload: payload.clone() },
        block_number,
        state: MessageState::Sent,
        ready_at: None,
        record: None,
        claim: None,
    };
    for record in records.iter().rev().filter(|record| record.height > block_number) {
        let height = record.height;
        if evm.ask_gate(head, &AndeGate::rootInCall { height })? == record.root {
            let claim = AndeBridge::claimCall {
                message: AndeBridge::Message { number, from, to, amount, payload },
                batchIndex: record.batchIndex.to(),
                proof: evm.ask_gate(head, &AndeGate::proveCall { number, height })?,
            };
            (found.ready_at, found.claim) = (Some(record.readyAt), Some(claim.abi_encode().into()));
            break;
        }
    }
    Ok(Some(found))
}
