//! Keeps a command from reading a state that is older than a receipt which it has seen.
//!
//! A provider spreads requests over many nodes, and some of them lag. Such a node answers for
//! `latest` from an old block without saying so, but rejects a block number that it lacks. So after
//! a receipt, reads name their block by number, and are repeated until a node has it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
    time::Duration,
};

use alloy::primitives::{Address, U64};
use serde_json::{Value, json};
use tokio::time::Instant;
use url::Url;

use crate::{Answer, L1Client, L1Error, Params, unless_refused};

/// No node of a provider is expected to lag by more than this many blocks.
const MAX_LAG_BLOCKS: u64 = 16;
/// Maximum time for which a read waits for a node that has its block.
const MAX_WAIT: Duration = Duration::from_secs(60);
const MIN_RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);
/// The methods that read state at a block.
const STATE_READS: [&str; 7] = [
    "eth_call",
    "eth_estimateGas",
    "eth_getBalance",
    "eth_getCode",
    "eth_getStorageAt",
    "eth_getTransactionCount",
    "eth_simulateV1",
];

/// The blocks and transactions that a command has seen at an endpoint.
#[derive(Debug, Default)]
struct Seen {
    /// The head when the command started.
    start: Option<u64>,
    /// The sender and the nonce of each transaction that the command has completed.
    own: BTreeSet<(Address, u64)>,
    /// The highest block of a receipt that a lagging node may still lack.
    receipt: Option<u64>,
}

impl L1Client {
    /// Reads or changes what was seen. A command makes several clients for one endpoint, and each
    /// must know of the transactions that another has sent. A node's client keeps nothing.
    fn seen<T>(&self, access: impl FnOnce(&mut Seen) -> T) -> T {
        static SEEN: Mutex<BTreeMap<Url, Seen>> = Mutex::new(BTreeMap::new());
        let Some(command) = &self.shared().command else { return access(&mut Seen::default()) };
        let mut seen = SEEN.lock().unwrap_or_else(PoisonError::into_inner);
        access(seen.entry(command.url.clone()).or_default())
    }

    /// Notes the head at the start of a command, unless the command has already done so.
    ///
    /// # Errors
    /// See [`request`](Self::request).
    pub async fn note_start(&self) -> Result<(), L1Error> {
        if self.seen(|seen| seen.start).is_none() {
            let head = self.latest_number().await?;
            self.seen(|seen| seen.start = Some(head));
        }
        Ok(())
    }

    /// Returns an account's first nonce that lacked these confirmations when the command started.
    /// An endpoint that is no archive node may have dropped that state during a long wait.
    pub(crate) async fn nonce_at_start(
        &self,
        account: Address,
        confirmations: u64,
    ) -> Result<Option<u64>, L1Error> {
        let Some(head) = self.seen(|seen| seen.start) else { return Ok(None) };
        let params = json!([account, U64::from((head + 1).saturating_sub(confirmations))]);
        let nonce = self.send_until_known::<U64>("eth_getTransactionCount", &params).await;
        Ok(unless_refused(nonce)?.map(|nonce| nonce.to()))
    }

    pub(crate) fn note_own(&self, sender: Address, nonce: u64) {
        self.seen(|seen| seen.own.insert((sender, nonce)));
    }

    pub(crate) fn is_own(&self, sender: Address, nonce: u64) -> bool {
        self.seen(|seen| seen.own.contains(&(sender, nonce)))
    }

    /// Makes a command's later reads see the state of this block, or a newer one.
    pub(crate) fn saw_receipt_in(&self, block: u64) {
        self.seen(|seen| seen.receipt = seen.receipt.max(Some(block)));
    }

    pub(crate) fn receipt_block(&self) -> Option<u64> {
        self.seen(|seen| seen.receipt)
    }

    /// Replaces `latest` in the parameters of a state read with the number of a block that has all
    /// receipts seen. Returns `None` if the request needs no change.
    pub(crate) async fn pinned(
        &self,
        method: &str,
        params: &impl Params,
    ) -> Result<Option<Value>, L1Error> {
        let receipt_block = self.receipt_block().filter(|_| STATE_READS.contains(&method));
        let Some(receipt_block) = receipt_block else { return Ok(None) };
        let mut params = json!(params);
        let mut list = params.as_array_mut().into_iter().flatten();
        let Some(tag) = list.find(|param| **param == "latest") else { return Ok(None) };
        let head = self.send::<_, U64>("eth_blockNumber", &()).await?.saturating_to::<u64>();
        if head > receipt_block.saturating_add(MAX_LAG_BLOCKS) {
            self.seen(|seen| seen.receipt.take_if(|block| *block == receipt_block));
        }
        *tag = json!(U64::from(head.max(receipt_block)));
        Ok(Some(params))
    }

    /// Sends a request for a block that exists, and repeats it while the node lacks that block.
    pub(crate) async fn send_until_known<R: Answer>(
        &self,
        method: &'static str,
        params: &Value,
    ) -> Result<R, L1Error> {
        let started = Instant::now();
        loop {
            match self.send(method, params).await {
                Err(error) if lacks_block(&error) && started.elapsed() < MAX_WAIT => {}
                response => return response,
            }
            if started.elapsed() >= MAX_RETRY_DELAY {
                self.report("waiting for the endpoint, which lags behind its own receipts");
            }
            tokio::time::sleep(started.elapsed().clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY)).await;
        }
    }
}

/// Whether an error says that the node does not have the requested block yet.
fn lacks_block(error: &L1Error) -> bool {
    let L1Error::Rpc { message, .. } = error else { return false };
    let text = message.to_ascii_lowercase();
    let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
    has(&["block", "header"]) && has(&["not found", "not be found", "unknown", "outofrange"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_block_is_waited_for() {
        for (message, expected) in [
            ("header not found", true),
            ("block not found: 0x12", true),
            ("Unknown block", true),
            ("BlockOutOfRangeError: block height is 4 but requested was 5", true),
            ("exceeds block gas limit", false),
            ("method not found", false),
        ] {
            let error = L1Error::Rpc { method: "", code: -32_000, message: message.to_owned() };
            assert_eq!(lacks_block(&error), expected, "{message}");
        }
    }
}
