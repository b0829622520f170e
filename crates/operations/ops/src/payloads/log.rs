//! The log of payloads on the rollup, as one node shows it.

use std::time::Duration;

use alloy::{
    contract::{Error as CallError, Result as CallResult},
    network::EthereumWallet,
    primitives::{Address, Bytes, U256},
    providers::{DynProvider, Provider as _, ProviderBuilder},
    signers::local::PrivateKeySigner,
    transports::TransportErrorKind,
};
use ande_contracts::PayloadLog::{self, PayloadLogErrors, PayloadLogInstance};
use serde::Deserialize;
use tokio::sync::Mutex;
use url::Url;

use crate::payloads::{Payload, parts};

/// Time between looks for the new contract, and how many there are.
const LOOK: Duration = Duration::from_millis(200);
const LOOKS: usize = 50;
const OTHER_PARENT: &str = "parent digest mismatch";

/// Why a payload is not taken. The texts are those that clients know.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    /// Another node leads.
    #[error("not the current sequencer")]
    NotSequencer,
    /// Another height is next.
    #[error("invalid height: expected {expected}, got {got}")]
    InvalidHeight {
        /// The next one.
        expected: u64,
        /// That of the payload.
        got: u64,
    },
    /// The payload cannot follow the latest one.
    #[error("payload validation failed: {0}")]
    Invalid(String),
    /// The node gives no answer, or refuses the transaction.
    #[error(transparent)]
    Node(#[from] CallError),
}

/// What a node says of itself.
#[derive(Debug, Deserialize)]
pub(crate) struct Status {
    pub(crate) ready: bool,
    pub(crate) node: Node,
    pub(crate) leader: Leader,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Node {
    pub(crate) node_id: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Leader {
    pub(crate) is_leader: bool,
    /// Grows with every change of the leader, in all modes.
    pub(crate) term_id: Option<u64>,
}

/// The payloads of one key.
#[derive(Debug)]
pub struct Log {
    contract: PayloadLogInstance<DynProvider>,
    writer: Address,
    committing: Mutex<()>,
}

impl Log {
    /// Finds the log of a key, or creates it with the key's first transaction: so all adapters find the
    /// same one, and there is never a second.
    ///
    /// # Errors
    /// When the node does not answer, or the key has no funds or began with something else.
    pub async fn open(node: Url, key: PrivateKeySigner) -> CallResult<Self> {
        let writer = key.address();
        let wallet = EthereumWallet::from(key);
        let http = ande_net::http_client::for_rpc(&node).map_err(TransportErrorKind::custom)?;
        let client = ande_l1::rpc_client(http, node);
        let provider = ProviderBuilder::new().wallet(wallet).connect_client(client).erased();
        let address = writer.create(0);
        if provider.get_code_at(address).await?.is_empty() {
            create(&provider, address).await?;
        }
        let contract = PayloadLog::new(address, provider);
        let log = Self { contract, writer, committing: Mutex::default() };
        log.next_height().await?;
        Ok(log)
    }

    /// Where the contract is.
    #[must_use]
    pub const fn address(&self) -> Address {
        *self.contract.address()
    }

    pub(crate) async fn status(&self) -> CallResult<Status> {
        Ok(self.contract.provider().client().request_noparams("ande_status").await?)
    }

    /// Height of the next payload; 0 while there is none.
    pub(crate) async fn next_height(&self) -> CallResult<u64> {
        self.contract.nextHeight().call().await
    }

    /// The certified payload of a height, as JSON.
    pub(crate) async fn payload(&self, height: u64) -> CallResult<Option<Bytes>> {
        let block: u64 = self.contract.blockOf(height).call().await?.saturating_to();
        if block == 0 {
            return Ok(None);
        }
        let committed = self.contract.Committed_filter().from_block(block).to_block(block);
        let found = committed.topic1(U256::from(height)).query().await?;
        let Some((event, _)) = found.into_iter().next() else { return Ok(None) };
        parts::load(self.contract.provider(), event.payload).await.map(Some)
    }

    /// Height of the last payload that was committed, if it is certified.
    pub(crate) async fn certified(&self) -> CallResult<Option<u64>> {
        let (done, known) = self.transactions().await?;
        Ok(if known > done { None } else { self.next_height().await?.checked_sub(1) })
    }

    /// Appends a payload: done when the node has the transaction.
    ///
    /// # Errors
    /// [`Refusal`]
    pub async fn commit(&self, payload: &Payload) -> Result<(), Refusal> {
        let invalid = |why: String| Err(Refusal::Invalid(why));
        let json = Bytes::from(serde_json::to_vec(payload).unwrap_or_default());
        // A second transaction with the nonce of the first could replace it.
        let _turn = self.committing.lock().await;
        if !self.status().await?.leader.is_leader {
            return Err(Refusal::NotSequencer);
        }
        let Some(parent) = payload.parent() else { return invalid(OTHER_PARENT.into()) };
        let (mut nonce, known) = self.transactions().await?;
        let commit =
            |entry| self.contract.commit(payload.height(), parent, payload.digest(), entry);
        let is_large = json.len() > parts::PART_BYTES;
        // The estimate validates height and parent, before any part is paid for.
        let mut call = commit(if is_large { Bytes::new() } else { json.clone() });
        let mut gas = call.estimate_gas().await.map_err(refused)?;
        if known > nonce {
            return invalid(format!("height {} waits for its certificate", payload.height()));
        }
        if is_large {
            call = commit(
                parts::store(self.contract.provider(), self.writer, &mut nonce, &json).await?,
            );
            gas = call.estimate_gas().await.map_err(refused)?;
        }
        Ok(call.nonce(nonce).gas(gas).send().await.map(drop)?)
    }

    /// Transactions of the writer in blocks, and with those that wait. These are asked for first, so that
    /// one that gets into a block meanwhile is not taken for one that waits.
    async fn transactions(&self) -> CallResult<(u64, u64)> {
        let provider = self.contract.provider();
        let known = provider.get_transaction_count(self.writer).pending().await?;
        Ok((provider.get_transaction_count(self.writer).await?, known))
    }
}

/// Other adapters may do the same at this moment: what counts is that the contract is there.
async fn create(provider: &DynProvider, address: Address) -> CallResult<()> {
    let sent = PayloadLog::deploy_builder(provider).nonce(0).send().await.map(drop);
    for _ in 0..LOOKS {
        if !provider.get_code_at(address).await?.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(LOOK).await;
    }
    sent?;
    Err(TransportErrorKind::custom_str("the contract's transaction is in no block yet").into())
}

fn refused(error: CallError) -> Refusal {
    match error.as_decoded_interface_error() {
        Some(PayloadLogErrors::InvalidHeight(it)) => {
            Refusal::InvalidHeight { expected: it.expected, got: it.got }
        }
        Some(PayloadLogErrors::WrongParent(_)) => Refusal::Invalid(OTHER_PARENT.into()),
        _ => Refusal::Node(error),
    }
}
