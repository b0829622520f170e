//! A validator that tries to profit from the fund.

use std::time::Duration;

use alloy::{primitives::U256, rpc::types::TransactionReceipt};
use ande_client::wait::wait_until;
use ande_deploy::genesis::account_key;
use ande_primitives::fees::AndeFees;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::json;

use super::{
    GWEI,
    accounts::{change, l1_client, l1_head, next_batch, signers},
    fund, gwei,
    l1_price::L1Price,
    plan, start_with_blobs,
    users::{self, Action, CALLDATA, SENDERS, STORAGE, Tip},
};
use crate::devnet::BUSY;

/// The validator with a third of the stake.
const CHEAT: usize = 0;
/// Pays for a batch, and has enough data that a blob is the cheaper place for it.
const MIXED: &[Action] = &[Action::Data(20_000), Action::Slots(640)];

/// The result of one batch for the cheat, in wei.
#[derive(Debug)]
struct Outcome {
    /// Whether the cheat proposed every block of the load, and posted the batch.
    is_own: bool,
    /// The wei that the senders paid, without the base fee. That is burnt, and falls to 7 wei anyway.
    paid: i128,
    tips: i128,
    /// The refund with its bounty, less the cost of posting.
    posting: i128,
    surplus: i128,
}

#[tokio::test]
async fn a_validator_loses_by_filling_its_blocks_and_by_inflating_its_cost() -> Result<()> {
    let plan = Plan {
        stakes: vec![1_500, 1_000, 1_000, 1_000],
        heartbeat: Duration::from_millis(200),
        rotation: 15,
        ..plan(json!({}))
    };
    start_with_blobs(plan)
        .await?
        .observed(async |cluster| {
            let _price = L1Price::hold(cluster, 30 * GWEI).await?;
            fund::wait_priced_at(&users::client(cluster, CHEAT)?, 30 * GWEI).await?;
            for (name, load) in [("state", STORAGE), ("data", CALLDATA)] {
                let Outcome { paid, tips, posting, surplus, .. } = own_batch(cluster, load).await?;
                let gain = tips + posting + surplus / 3 - paid;
                let [paid, tips, posting, third, gain] =
                    [paid, tips, posting, surplus / 3, gain].map(gwei);
                cluster.say(&format!(
                    "own {name}: paid {paid} gwei, got tips {tips}, bounty {posting}, a third of \
                     the surplus {third}; gain {gain}"
                ));
                ensure!(tips > 0 && posting > 0, "an honest poster earns tips and a bounty");
                ensure!(gain < 0, "filling its blocks with {name} pays");
            }
            // The tip comes last, because the other nodes would copy it from L1's fee history.
            for (key, value) in
                [("ANDE_BATCHER__DATA", "calldata"), ("ANDE_L1__MIN_TIP_WEI", "10000000000")]
            {
                cluster.stop(CHEAT).await?;
                cluster.processes().start_node_with(CHEAT, &[(key.into(), value.into())])?;
                cluster.wait_in_sync(BUSY).await?;
                let posting = own_batch(cluster, MIXED).await?.posting;
                cluster.say(&format!("{key}={value}: refund less cost is {} gwei", gwei(posting)));
                ensure!(posting < 0, "posting with {key}={value} pays");
            }
            Ok(())
        })
        .await
}

/// Sends a load in the cheat's window. A busy machine may miss the window, and then uses the next.
async fn own_batch(cluster: &TestCluster, load: &[Action]) -> Result<Outcome> {
    wait_until("the cheat proposes and posts a load", 2 * BUSY, async || {
        wait_for_window(cluster).await?;
        Ok(Some(batch(cluster, load).await?).filter(|outcome| outcome.is_own))
    })
    .await
}

async fn wait_for_window(cluster: &TestCluster) -> Result<()> {
    let (rpc, cheat) = (users::client(cluster, CHEAT)?, cluster.node(CHEAT)?.address());
    let rotation = u64::from(cluster.cluster().deployment().rotation);
    let mut first = (rpc.height().await? / rotation + 1) * rotation;
    while cluster.proposer_at(first, 0).await? != cheat {
        first += rotation;
    }
    cluster.wait_height(CHEAT, first - 1, BUSY).await
}

async fn batch(cluster: &TestCluster, load: &[Action]) -> Result<Outcome> {
    let (rpc, l1) = (users::client(cluster, CHEAT)?, l1_client(cluster)?);
    let cheat = signers(cluster)[CHEAT];
    let books = async || -> Result<(i128, i128)> {
        let refunds = fund::ask(&rpc, AndeFees::accountsCall { account: cheat }).await?.refunds;
        Ok((refunds.try_into()?, fund::ask(&rpc, AndeFees::surplusCall {}).await?))
    };
    let (index, l1_before) = (cluster.cluster().tip().await?.batchIndex, l1_head(cluster).await?);
    let (before, (refunds_before, surplus_before)) = (rpc.height().await?, books().await?);

    let receipts = users::send(&rpc, load, Tip::Suggested).await?;
    next_batch(cluster, index).await?;
    let l1_after = l1_head(cluster).await?;
    fund::wait_reported(&rpc, l1_after).await?;

    let (after, (refunds, surplus)) = (rpc.height().await?, books().await?);
    let cost = -change(&l1, &[cheat], l1_before..l1_after).await?;
    let senders = SENDERS.map(|it| Ok(account_key(it)?.address())).collect::<Result<Vec<_>>>()?;
    let (mut is_own, mut paid) = (cost > 0, -change(&rpc, &senders, before..after).await?);
    for receipt in &receipts {
        let height = receipt.block_number.wrap_err("a receipt has no block")?;
        let block = cluster.chain(CHEAT)?.block(height).await?.wrap_err("no block")?;
        is_own &= block.header.proposer == cheat;
        paid -= burnt(cluster, receipt).await?;
    }
    Ok(Outcome {
        is_own,
        paid,
        tips: change(&rpc, &[cheat], before..after).await?,
        posting: refunds - refunds_before - cost,
        surplus: surplus - surplus_before,
    })
}

async fn burnt(cluster: &TestCluster, receipt: &TransactionReceipt) -> Result<i128> {
    let request = json!([receipt.block_hash, false]);
    let block: serde_json::Value =
        users::client(cluster, CHEAT)?.call("eth_getBlockByHash", request).await?;
    let base_fee: U256 = serde_json::from_value(block["baseFeePerGas"].clone())?;
    Ok((base_fee * U256::from(receipt.gas_used)).to())
}
