//! Holds anvil's base fee, which otherwise falls with every block.

use std::time::Duration;

use alloy::primitives::U128;
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_testkit::TestCluster;
use eyre::Result;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::accounts::l1_client;
use crate::devnet::BUSY;

/// A tenth of L1's block time.
const INTERVAL: Duration = Duration::from_millis(100);

/// Sets the base fee of every next L1 block until it is dropped.
pub(super) struct L1Price {
    anvil: Rpc,
    wei: watch::Sender<u128>,
}

impl L1Price {
    pub(super) async fn hold(cluster: &TestCluster, wei: u128) -> Result<Self> {
        let held = Self { anvil: l1_client(cluster)?, wei: watch::Sender::new(wei) };
        let (anvil, price) = (held.anvil.clone(), held.wei.subscribe());
        tokio::spawn(async move {
            while price.has_changed().is_ok() {
                let wei = json!([U128::from(*price.borrow())]);
                // A test may have stopped anvil.
                let _ = anvil.call::<Value>("anvil_setNextBlockBaseFeePerGas", wei).await;
                tokio::time::sleep(INTERVAL).await;
            }
        });
        held.set(wei).await?;
        Ok(held)
    }

    /// Returns once a block has this base fee, so that estimates from the fee history are enough.
    pub(super) async fn set(&self, wei: u128) -> Result<()> {
        self.wei.send_replace(wei);
        wait_until("an L1 block has the base fee", BUSY, async || {
            let request = json!(["0x1", "latest", []]);
            let history: Value = self.anvil.call("eth_feeHistory", request).await?;
            Ok((history["baseFeePerGas"][0] == json!(U128::from(wei))).then_some(()))
        })
        .await
    }
}
