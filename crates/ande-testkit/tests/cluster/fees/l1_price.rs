//! Holds anvil's base fee, which otherwise falls with every block.

use std::time::Duration;

use alloy::primitives::U128;
use ande_devnet::Rpc;
use ande_testkit::TestCluster;
use eyre::Result;
use serde_json::{Value, json};
use tokio::sync::watch;

/// A tenth of L1's block time.
const INTERVAL: Duration = Duration::from_millis(100);

/// Sets the base fee of every next L1 block until it is dropped.
pub(super) struct L1Price(watch::Sender<u128>);

impl L1Price {
    pub(super) fn hold(cluster: &TestCluster, wei: u128) -> Result<Self> {
        let anvil = Rpc::new(cluster.cluster().l1_url(), Duration::from_secs(5))?;
        let (sender, price) = watch::channel(wei);
        tokio::spawn(async move {
            while price.has_changed().is_ok() {
                let wei = json!([U128::from(*price.borrow())]);
                // A test may have stopped anvil.
                let _ = anvil.call::<Value>("anvil_setNextBlockBaseFeePerGas", wei).await;
                tokio::time::sleep(INTERVAL).await;
            }
        });
        Ok(Self(sender))
    }

    pub(super) fn set(&self, wei: u128) {
        self.0.send_replace(wei);
    }
}
