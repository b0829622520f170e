//! The transactions that users send to a chain with fees.

use std::ops::Range;

use alloy::{
    consensus::TxEip1559,
    primitives::{Address, B256, TxKind, U128, U256, hex},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use ande_client::{
    rpc::{Rpc, RpcError},
    wait::wait_until,
};
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use ande_devnet::{SignedTransaction, sign};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, bail, ensure};
use futures::future::try_join_all;
use rand::Rng as _;
use serde_json::json;

use super::GWEI;
use crate::{devnet::BUSY, forced::consumed};

/// The funded accounts that send the loads. The cluster hands out the low ones.
pub(super) const SENDERS: Range<usize> = 300..316;
/// The account that asks for the floor, and the one that sends forced transactions.
const PROBE: usize = 316;
const FORCER: usize = 317;
/// The rollup's base fee begins at 1 gwei, and these loads are too small to raise it.
const MAX_BASE_FEE: u128 = 2 * GWEI;

/// The kind of work that a transaction does.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    /// Sends a wei to a new account.
    Transfer,
    /// Carries this many random bytes.
    Data(usize),
    /// Creates a contract that fills this many new slots.
    Slots(u16),
}

/// The smallest loads that pay for a batch with the default `batchGas`.
pub(super) const TRANSFERS: &[Action] = &[Action::Transfer; 715];
pub(super) const CALLDATA: &[Action] = &[Action::Data(100_000); 4];
pub(super) const STORAGE: &[Action] = &[Action::Slots(676)];

/// How a user chooses the tip.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Tip {
    Suggested,
    Lowest,
}

impl Tip {
    pub(super) async fn quote(self, rpc: &Rpc) -> Result<u128> {
        match self {
            Self::Suggested => {
                Ok(rpc.call::<U128>("eth_maxPriorityFeePerGas", json!([])).await?.to())
            }
            Self::Lowest => floor(rpc).await,
        }
    }
}

/// A funded account that counts its nonces.
pub(crate) struct User {
    key: PrivateKeySigner,
    nonce: u64,
}

impl User {
    pub(crate) async fn new(rpc: &Rpc, account: usize) -> Result<Self> {
        let key = account_key(account)?;
        Ok(Self { nonce: rpc.next_nonce(key.address()).await?, key })
    }

    /// Signs a transaction with the next nonce and exactly this effective tip.
    pub(super) fn sign(&self, action: Action, tip: u128) -> Result<SignedTransaction> {
        let random = |bytes: usize| {
            let mut data = vec![0; bytes];
            rand::rng().fill_bytes(&mut data);
            data
        };
        let somebody = TxKind::Call(Address::from_slice(&random(20)));
        let (to, input, gas_limit) = match action {
            Action::Transfer => (somebody, Vec::new(), 21_000),
            Action::Data(bytes) => (somebody, random(bytes), 21_000 + 40 * bytes as u64),
            // for (n = slots; n != 0; --n) sstore(n, n)
            Action::Slots(slots) => (
                TxKind::Create,
                hex::decode(format!("61{slots:04x}5b808055600190038060035700"))?,
                60_000 + 22_200 * u64::from(slots),
            ),
        };
        let transaction = TxEip1559 {
            chain_id: L2_CHAIN_ID,
            nonce: self.nonce,
            gas_limit,
            max_fee_per_gas: MAX_BASE_FEE + tip,
            max_priority_fee_per_gas: tip,
            to,
            value: U256::ONE,
            input: input.into(),
            ..Default::default()
        };
        sign(&self.key, transaction)
    }

    /// Sends transactions and returns the receipt of the last one. The user asks for a new tip
    /// whenever the floor has passed the old one.
    pub(crate) async fn send(
        &mut self,
        rpc: &Rpc,
        actions: impl IntoIterator<Item = Action>,
        choice: Tip,
    ) -> Result<TransactionReceipt> {
        let (mut tip, mut last) = (choice.quote(rpc).await?, B256::ZERO);
        for action in actions {
            last = wait_until("a node accepts the transaction", BUSY, async || {
                match rpc.send_raw(&self.sign(action, tip)?.raw).await {
                    Ok(hash) => return Ok(Some(hash)),
                    Err(error) if named_floor(&error).is_some() => tip = choice.quote(rpc).await?,
                    Err(error) => return Err(error.into()),
                }
                Ok(None)
            })
            .await?;
            self.nonce += 1;
        }
        receipt(rpc, last).await
    }
}

/// Returns a client that outwaits a busy machine, because these users do not repeat a request.
pub(super) fn client(cluster: &TestCluster, node: usize) -> Result<Rpc> {
    Rpc::new(cluster.node(node)?.rpc_url(), BUSY)
}

/// Waits for the receipt of a transaction, which must succeed.
pub(super) async fn receipt(rpc: &Rpc, hash: B256) -> Result<TransactionReceipt> {
    let receipt = async || Ok(rpc.call("eth_getTransactionReceipt", json!([hash])).await?);
    let receipt: TransactionReceipt = wait_until("the receipt is there", BUSY, receipt).await?;
    ensure!(receipt.status(), "{receipt:?}");
    Ok(receipt)
}

/// Returns the floor that a rejection names.
pub(super) fn named_floor(error: &RpcError) -> Option<u128> {
    let message = error.to_string();
    let (number, rest) = message.split_once("minimum needed ")?.1.split_once(';')?;
    number.parse().ok().filter(|_| rest.contains("fee floor"))
}

/// Returns the lowest tip that a node accepts, which it names when it rejects a tip of zero.
pub(crate) async fn floor(rpc: &Rpc) -> Result<u128> {
    let free = User::new(rpc, PROBE).await?.sign(Action::Transfer, 0)?;
    match rpc.send_raw(&free.raw).await {
        Ok(_) => bail!("{} accepts a transaction without a tip", rpc.url()),
        Err(error) => named_floor(&error).wrap_err_with(|| format!("no floor in: {error}")),
    }
}

/// Spreads a load over the [`SENDERS`], and returns the receipt of each sender's last transaction.
pub(crate) async fn send(rpc: &Rpc, load: &[Action], tip: Tip) -> Result<Vec<TransactionReceipt>> {
    let shares = load.chunks(load.len().div_ceil(SENDERS.len()));
    try_join_all(SENDERS.zip(shares).map(async |(account, share)| {
        User::new(rpc, account).await?.send(rpc, share.iter().copied(), tip).await
    }))
    .await
}

/// Queues transactions without a tip on L1, and waits until they have run.
pub(super) async fn force(cluster: &TestCluster, actions: &[Action]) -> Result<()> {
    let (rpc, coordinator) = (client(cluster, 0)?, cluster.coordinator()?);
    let (mut user, mut hashes) = (User::new(&rpc, FORCER).await?, Vec::new());
    let queue = coordinator.forcedState().call().await?;
    // The queue's fee rises with its length, but slowly.
    let fee = queue.fee * U256::from(actions.len() + 1);
    for action in actions {
        let signed = user.sign(*action, 0)?;
        drop(coordinator.enqueueForced(signed.raw).value(fee).gas(500_000).send().await?);
        hashes.push(signed.hash);
        user.nonce += 1;
    }
    consumed(cluster, 0, queue.tail + actions.len() as u64 - 1).await?;
    for hash in hashes {
        receipt(&rpc, hash).await?;
    }
    Ok(())
}
