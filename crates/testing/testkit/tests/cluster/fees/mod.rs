//! Chains with fees, judged by balances on L1 and on the rollup. `docs/spec/fees.md` has the rules.

mod accounts;
mod cheating;
mod free_gas;
pub(crate) mod fund;
mod income;
mod l1_price;
mod posting_keys;
mod refunds;
pub(crate) mod switch;
pub(crate) mod users;
mod wallets;

use std::time::Duration;

use ande_testkit::{Plan, TestCluster};
use eyre::Result;
use serde_json::{Value, json};

use self::users::{STORAGE, Tip};
use crate::devnet::BUSY;

const GWEI: u128 = 1_000_000_000;

/// Returns an entry of `config.fees` with these members and with frequent reports. All prices,
/// targets and `batchGas` have their defaults unless `entry` sets them.
pub(crate) fn entry(time: u64, mut entry: Value) -> Value {
    for (key, value) in [("time", time), ("reportBlocks", 4), ("notice", 1)] {
        if entry[key].is_null() {
            entry[key] = value.into();
        }
    }
    entry
}

/// Returns a cluster with fees from block 1 on.
///
/// The first epoch is longer than the test, and the takeover timeout is long enough that no second
/// validator posts a delayed batch. Validators therefore spend ether only on their own batches.
fn plan(fees: Value) -> Plan {
    Plan {
        bridge: true,
        fees: Some(json!([entry(0, fees)])),
        heartbeat: Duration::from_millis(500),
        windows_per_epoch: 1_000,
        takeover: Duration::from_secs(60),
        ..Plan::default()
    }
}

/// Starts a cluster whose nodes post where it is cheaper, and pays for its first batch.
///
/// The other tests post calldata, because anvil and each node need seconds for their first blob.
async fn start_with_blobs(plan: Plan) -> Result<TestCluster> {
    let mut cluster = TestCluster::launch(Plan { max_calldata_bytes: None, ..plan }).await?;
    cluster
        .observed(async |cluster| {
            cluster.wait_height(0, 2, BUSY).await?;
            users::send(&users::client(cluster, 0)?, STORAGE, Tip::Suggested).await?;
            accounts::next_batch(cluster, 0).await?;
            cluster.wait_frozen(2, BUSY).await
        })
        .await?;
    Ok(cluster)
}

/// Converts wei to whole gwei for printing.
const fn gwei(wei: i128) -> i128 {
    wei / GWEI as i128
}
