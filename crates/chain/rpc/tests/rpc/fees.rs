//! Suggestions, `ande_getFees` and metrics on a chain with fees (rules F12 and F14).

use std::time::Duration;

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::Encodable2718 as _,
    signers::SignerSync as _,
};
use alloy_primitives::{Address, Bytes, U256, aliases::U96};
use ande_execution::{BridgeLink, FeeReport};
use ande_primitives::{
    Height, Skip,
    fees::{AndeFees, FUND, Refund, Report},
};
use ande_rpc::{FeeStatus, Fees, Finances, Poster, RpcLimits};
use ande_util::{clock::now_ms, telemetry::sample};
use serde_json::{Value, json};

use crate::{
    fixture::{CHAIN, L1, LOOP, Node, genesis_file, key, log, set, wallet},
    schema,
};

const GWEI: u128 = 1_000_000_000;
/// 1.2 times the default `minFee`.
const SUGGESTED: u128 = 12_000_000;

fn now() -> u64 {
    now_ms() / 1_000
}

/// Starts a chain with this `config.fees`, on a node whose default tip is 5 gwei.
async fn start(fees: Value, has_fund: bool) -> Node {
    let mut file = genesis_file();
    let config = &mut file["config"];
    (config["pragueTime"], config["osakaTime"], config["fees"]) = (json!(0), json!(0), fees);
    let link = BridgeLink { l1_chain_id: L1, bridge: Address::repeat_byte(0xb0) };
    for (address, account) in link.accounts(ande_contracts::rollup::gate_accounts()) {
        file["alloc"][address.to_string()] = json!(account);
    }
    if has_fund {
        let fund = json!({ "balance": "0x0", "code": AndeFees::DEPLOYED_BYTECODE });
        file["alloc"][FUND.to_string()] = fund;
    }
    Node::start_chain(RpcLimits { default_tip: 5_000_000_000, ..RpcLimits::default() }, &file).await
}

async fn amount(node: &Node, method: &str) -> u128 {
    serde_json::from_value::<U256>(node.call(method, json!([])).await.unwrap()).unwrap().to()
}

async fn tip(node: &Node) -> u128 {
    amount(node, "eth_maxPriorityFeePerGas").await
}

/// Returns the lowest and the highest reward of each block.
async fn rewards(node: &Node) -> Vec<[u128; 2]> {
    let history = node.call("eth_feeHistory", json!([99, "latest", [0, 100]])).await.unwrap();
    let rows: Vec<[U256; 2]> = serde_json::from_value(history["reward"].clone()).unwrap();
    rows.into_iter().map(|row| row.map(|tip| tip.to())).collect()
}

/// Returns the result of `ande_getFees`, after comparing it with the OpenRPC document.
async fn fees(node: &Node) -> Fees {
    let fees = node.call("ande_getFees", json!([])).await.unwrap();
    let schema = json!({ "$ref": "#/components/schemas/Fees" });
    schema::check(&ande_rpc::openrpc(), &schema, &fees).unwrap();
    serde_json::from_value(fees).unwrap()
}

/// Waits for the section, which the status omits while the state database is slow.
async fn fee_status(node: &Node) -> FeeStatus {
    let read = async {
        loop {
            let fees = node.call("ande_status", json!([])).await.unwrap()["fees"].take();
            if let Some(fees) = serde_json::from_value(fees).unwrap() {
                return fees;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(60), read).await.unwrap()
}

async fn metric(node: &Node, name: &str) -> f64 {
    sample(&node.ops("/metrics").await.text().await.unwrap(), name).unwrap()
}

/// Adds a block that two endless loops fill, each with this tip.
async fn fill(node: &mut Node, nonce: u64, tip: u128) {
    let looping = |sender| -> Bytes {
        let tx = TxEip1559 {
            chain_id: CHAIN,
            nonce,
            gas_limit: 14_000_000,
            max_fee_per_gas: 100 * GWEI,
            max_priority_fee_per_gas: tip,
            to: LOOP.into(),
            ..TxEip1559::default()
        };
        let signature = wallet(sender).sign_hash_sync(&tx.signature_hash()).unwrap();
        TxEnvelope::from(tx.into_signed(signature)).encoded_2718().into()
    };
    node.block(vec![looping(12), looping(13)]).await;
}

/// A report that raises the price to 1,000 gwei, and refunds one ether to validator 1.
fn expensive_report() -> FeeReport {
    let report = Report {
        firstBlock: 32,
        nextBlock: 64,
        baseFee: U96::from(30 * GWEI),
        blobFee: U96::from(7),
        batchCost: U96::from(15_000_000 * 1_000 * GWEI),
        refunds: vec![Refund { to: key(1).address(), amount: U96::from(GWEI * GWEI) }],
        ..Report::default()
    };
    FeeReport { report, payee: Address::ZERO, pay_to: Address::ZERO }
}

#[tokio::test]
async fn neither_the_default_tip_nor_blocks_with_free_space_lift_the_suggestion() {
    let mut node = start(json!([{ "time": 0 }]), true).await;
    assert_eq!(tip(&node).await, SUGGESTED);
    for nonce in 0..3 {
        node.block(vec![log(11, nonce, 1)]).await;
    }
    assert_eq!(tip(&node).await, SUGGESTED);
    assert_eq!(rewards(&node).await, [[SUGGESTED; 2]; 4]);
    assert!(amount(&node, "eth_gasPrice").await >= amount(&node, "eth_baseFee").await + SUGGESTED);
    let request = json!([{ "from": wallet(11).address(), "to": Address::ZERO }]);
    let filled = node.call("eth_fillTransaction", request).await.unwrap();
    assert_eq!(filled["tx"]["maxPriorityFeePerGas"], json!(U256::from(SUGGESTED)));
}

#[tokio::test]
async fn full_blocks_lift_the_suggestion_and_their_closing_calls_are_no_samples() {
    let mut node = start(json!([{ "time": 0 }]), true).await;
    fill(&mut node, 0, 3 * GWEI).await;
    assert_eq!(tip(&node).await, 3 * GWEI);
    for _ in 0..4 {
        node.block(vec![]).await;
    }
    assert_eq!(tip(&node).await, SUGGESTED);
    assert_eq!(rewards(&node).await[..3], [[SUGGESTED; 2], [3 * GWEI; 2], [SUGGESTED; 2]]);
}

#[tokio::test]
async fn the_suggestion_falls_with_congestion_between_two_blocks() {
    let mut node = start(json!([{ "time": 0, "gasTarget": 1_000_000, "doubling": 4 }]), true).await;
    node.time = now() - 1;
    fill(&mut node, 0, 10_000_000).await;
    let congested = tip(&node).await;
    assert!(congested > SUGGESTED);
    let fallen = async {
        while tip(&node).await == congested {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), fallen).await.unwrap();
    assert!(tip(&node).await < congested);
}

#[tokio::test]
async fn an_entry_lifts_the_suggestion_within_its_notice() {
    let entry =
        |notice| json!([{ "time": now() + 600, "minFee": 10_000_000_000_u64, "notice": notice }]);
    assert_eq!(tip(&start(entry(60), true).await).await, 5 * GWEI);
    let node = start(entry(600), false).await;
    assert_eq!((tip(&node).await, rewards(&node).await), (12 * GWEI, vec![[12 * GWEI; 2]]));

    let fees = fees(&node).await;
    assert!(fees.fund_missing && fees.pricing.is_none() && fees.fund.is_none());
    assert_eq!(fees.scheduled[0].min_fee, Some(U256::from(10 * GWEI)));
    assert_eq!(metric(&node, "ande_fees_fund_missing").await, 1.0);
    let status = fee_status(&node).await;
    assert!(status.floor.is_none() && status.delays[0].what.contains("not deployed"));
}

#[tokio::test]
async fn a_report_shows_in_the_suggestion_without_a_cap_and_in_the_accounts() {
    let mut node = start(json!([{ "time": 0, "notice": 3_600 }]), true).await;
    let fee_recipient = Some(set(0).proposer_address(Height(2), Skip(0)));
    let fund_daily_loss = Some(U256::ONE);
    node.finances.send_replace(Finances { fee_recipient, poster: None, fund_daily_loss });
    assert_eq!(fees(&node).await.report.unwrap().age_seconds, None);
    node.block(vec![log(11, 0, 1)]).await;
    (node.time, node.report) = (now() - 100, Some(expensive_report()));
    node.block(vec![log(11, 1, 1)]).await;
    assert_eq!(tip(&node).await, 1_200 * GWEI);

    let Fees { pricing, report, fund, validators, .. } = fees(&node).await;
    let (pricing, report, fund) = (pricing.unwrap(), report.unwrap(), fund.unwrap());
    assert_eq!(pricing.floor, U256::from(GWEI / 100));
    assert_eq!(pricing.announced.unwrap().price, U256::from(1_000 * GWEI));
    assert!(pricing.transfer_cost > U256::from(21_000 * 1_200 * GWEI));
    assert_eq!((report.l1_base_fee, report.is_due), (U256::from(30 * GWEI), false));
    assert!(report.age_seconds >= Some(98));
    assert!(!fund.income.is_zero() && fund.surplus.is_negative());
    assert_eq!((fund.refunds, fund.runway_days), (U256::from(GWEI * GWEI), Some(0.0)));
    let own = &validators[0];
    assert_eq!((own.earned, own.owed), (Some(fund.refunds - fund.debt), Some(fund.debt)));
    assert!(own.tips > Some(U256::ZERO) && own.earned > Some(U256::ZERO));
    assert_eq!((validators[1].refunds, validators[1].tips), (Some(U256::ZERO), None));

    let status = fee_status(&node).await;
    assert_eq!((status.floor, status.fund_available), (Some(pricing.floor), Some(fund.available)));
    assert!(status.delays[0].what.contains("refunds wait"), "{status:?}");

    node.l1.send_modify(|l1| l1.final_block = 95);
    assert_eq!(metric(&node, "ande_fees_report_due").await, 1.0);
    assert_eq!(metric(&node, "ande_fees_floor_wei").await, 1e7);
    assert_eq!(metric(&node, "ande_fees_validator_refunds_wei").await, 1e18);
}

#[tokio::test]
async fn a_chain_without_fees_shows_the_posting_account() {
    let node = Node::start().await;
    assert!(metric(&node, "ande_l1_signer_runway_seconds").await.is_nan());
    let poster =
        Some(Poster { balance: U256::from(6), runway_days: Some(2.0), ..Poster::default() });
    node.finances.send_modify(|finances| finances.poster = poster.clone());
    let Fees { pricing, fund, validators, .. } = fees(&node).await;
    assert_eq!((pricing, fund), (None, None));
    assert_eq!(validators[0].poster, None, "the posting account is not public");
    let private = node.call_ops("ande_getFees", json!([])).await.unwrap();
    let validators = serde_json::from_value::<Fees>(private).unwrap().validators;
    assert_eq!((&validators[0].poster, &validators[1].poster), (&poster, &None));
    assert_eq!(node.call_ops("ande_status", json!([])).await.unwrap()["poster"], json!(poster));
    assert_eq!(metric(&node, "ande_l1_signer_balance_wei").await, 6.0);
    assert_eq!(metric(&node, "ande_l1_signer_runway_seconds").await, 172_800.0);
}
