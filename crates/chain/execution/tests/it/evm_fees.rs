//! The fee rules F1 to F6, F11 and F13 in block execution, against honest and hostile proposers.

use std::time::Duration;

use alloy_consensus::TxEip1559;
use alloy_primitives::{Address, B256, Bytes, U256, address, aliases::U96, bytes, keccak256};
use alloy_sol_types::SolCall as _;
use ande_contracts::AndeGate;
use ande_execution::{
    BridgeLink, EvmGenesis, Executor as _, FeeReport, ForcedInput, Payload, PayloadStatus,
};
use ande_primitives::fees::{
    AndeFees, ClosingCall, ClosingSpace, FUND, MAX_REFUNDS, Pricing, Refund, Report,
};
use serde_json::{Value, json};

use crate::{
    common::{FEE_RECIPIENT, GWEI, Node, tx, wallet, wallet_of, with_header},
    engine_api_common::{COUNTER, genesis_with_forks},
};

const POSTER: Address = Address::repeat_byte(0x90);
const MIN_FEE: u128 = GWEI / 100;

/// A chain with a bridge and the fund. `config` adds keys to its configuration.
pub fn genesis(config: &Value) -> Value {
    let forks = genesis_with_forks(&[("prague", 0), ("osaka", 0)]);
    let mut genesis: Value = serde_json::from_str(&forks).unwrap();
    let link = BridgeLink { l1_chain_id: 1, bridge: COUNTER };
    for (address, account) in link.accounts(ande_contracts::rollup::gate_accounts()) {
        genesis["alloc"][address.to_string()] = json!(account);
    }
    genesis["alloc"][FUND.to_string()] =
        json!({ "balance": "0x0", "nonce": "0x1", "code": AndeFees::DEPLOYED_BYTECODE });
    genesis["config"].as_object_mut().unwrap().extend(config.as_object().unwrap().clone());
    genesis
}

pub fn node_of(genesis: &Value) -> Node {
    Node::with(EvmGenesis::from_json(&genesis.to_string()).unwrap())
}

fn node(mut entry: Value) -> Node {
    entry["time"] = 0.into();
    node_of(&genesis(&json!({ "fees": [entry] })))
}

pub fn paying(sender: u64, nonce: u64, tip: u128) -> Bytes {
    let to = Address::repeat_byte(3).into();
    wallet(sender).raw(TxEip1559 {
        to,
        gas_limit: 21_000,
        max_priority_fee_per_gas: tip,
        ..tx(nonce)
    })
}

/// A report of 32 L1 blocks that makes the price 1 gwei.
pub fn report(first: u64, refunds: &[(Address, u128)]) -> FeeReport {
    let refund = |&(to, amount): &(Address, u128)| Refund { to, amount: U96::from(amount) };
    let report = Report {
        firstBlock: first,
        nextBlock: first + 32,
        batchCost: U96::from(15_000_000 * GWEI),
        refunds: refunds.iter().map(refund).collect(),
        ..Report::default()
    };
    FeeReport { report, payee: Address::ZERO, pay_to: Address::ZERO }
}

pub fn deposit(number: u64, to: Address, amount: u128) -> ForcedInput {
    let (amount, payload) = (U256::from(amount), Bytes::new());
    let message = AndeGate::Message { number, from: COUNTER, to, amount, payload };
    ForcedInput::Message(AndeGate::deliverCall { message }.abi_encode().into())
}

async fn build(
    node: &Node,
    forced: &[ForcedInput],
    pooled: Vec<Bytes>,
    report: Option<FeeReport>,
) -> Payload {
    let attributes = node.attributes().await;
    let built = node.executor.propose_within(
        Duration::MAX.into(),
        attributes,
        forced.into(),
        pooled.into(),
        report,
    );
    built.await.unwrap()
}

async fn pricing(node: &Node) -> Pricing {
    let timestamp = node.attributes().await.timestamp_ms / 1_000;
    node.reader().next_fees(timestamp).unwrap().unwrap().pricing
}

fn account(node: &Node, account: Address) -> AndeFees::accountsReturn {
    let reader = node.reader();
    reader.ask(FUND, reader.head().number, &AndeFees::accountsCall { account }).unwrap()
}

/// Both a voting validator and a node that imports a certified block must reject the block.
async fn assert_invalid(node: &Node, payload: &Payload, reason: &str) {
    let adopted = node.executor.adopt(&node.attributes().await, payload).await.unwrap();
    for status in [node.validate(payload).await, adopted] {
        assert!(
            matches!(&status, PayloadStatus::Invalid(it) if it.contains(reason)),
            "{reason}: {status:?}"
        );
    }
}

fn with_transactions(payload: &Payload, transactions: Vec<Bytes>) -> Payload {
    let changed = Payload { transactions: transactions.into(), ..payload.clone() };
    with_header(&changed, |header| header.transactions_root = changed.transactions.root())
}

/// Signs the closing call of a block again, after a change.
fn with_closing(payload: &Payload, nonce: u64, change: impl FnOnce(&mut ClosingCall)) -> Payload {
    let mut call = payload.closing_call().unwrap();
    change(&mut call);
    let closing = TxEip1559 {
        to: FUND.into(),
        gas_limit: ClosingSpace::from_settlement(call.settlement.as_ref()).gas,
        max_fee_per_gas: payload.decode_header().unwrap().base_fee_per_gas.unwrap().into(),
        max_priority_fee_per_gas: 0,
        input: call.encode(),
        ..tx(nonce)
    };
    let mut transactions = payload.transactions.to_vec();
    *transactions.last_mut().unwrap() = wallet_of(keccak256("ANDE courier")).raw(closing);
    with_transactions(payload, transactions)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_fund_keeps_the_floor_and_the_proposer_gets_the_rest() {
    let (proposer, validator) = (node(json!({})), node(json!({})));
    let opening = build(&proposer, &[], Vec::new(), Some(report(32, &[]))).await;
    proposer.commit(&opening).await;
    validator.follow(&opening).await;
    let before = proposer.balance(wallet(0).address);
    let pooled = vec![
        paying(0, 0, 3 * MIN_FEE),
        paying(1, 0, MIN_FEE),
        paying(2, 0, MIN_FEE - 1),
        paying(2, 1, GWEI),
    ];
    let block = build(&proposer, &[], pooled.clone(), None).await;
    assert_eq!((&block.transactions[..2], block.transactions.len()), (&pooled[..2], 3));
    validator.follow(&block).await;

    let header = block.decode_header().unwrap();
    assert_eq!(header.beneficiary, FUND);
    assert_eq!(validator.outcomes()[..2], [(true, 21_000); 2]);
    let paid = 21_000 * (u128::from(header.base_fee_per_gas.unwrap()) + 3 * MIN_FEE);
    assert_eq!(before - validator.balance(wallet(0).address), U256::from(paid), "J1");
    assert_eq!(validator.balance(FUND), U256::from(42_000 * MIN_FEE));
    assert_eq!(validator.balance(FEE_RECIPIENT), U256::from(42_000 * MIN_FEE));
    assert!(block.transactions[2].len() + 3 <= ClosingSpace::PLAIN.bytes);

    let empty = build(&validator, &[], Vec::new(), None).await;
    assert!(empty.transactions.is_empty(), "an empty block needs no closing call");
}

#[tokio::test(flavor = "multi_thread")]
async fn hostile_blocks_are_invalid() {
    let validator = node(json!({}));
    let cheaper = node(json!({ "minFee": MIN_FEE - 1 }));
    let short = build(&cheaper, &[], vec![paying(0, 0, MIN_FEE - 1)], None).await;
    assert_invalid(&validator, &short, "below the floor of 10000000 wei").await;
    let own_beneficiary = node_of(&genesis(&json!({}))).build(vec![paying(0, 0, GWEI)]).await;
    assert_invalid(&validator, &own_beneficiary, "beneficiary").await;

    let block = build(&node(json!({})), &[], vec![paying(0, 0, GWEI)], None).await;
    assert_eq!(with_closing(&block, 0, |_| ()), block);
    let [transfer, closing] = [0, 1].map(|index| block.transactions[index].clone());
    let missing = with_transactions(&block, vec![transfer.clone()]);
    assert_invalid(&validator, &missing, "does not end with a closing call").await;
    let needless = with_transactions(&block, vec![closing.clone()]);
    assert_invalid(&validator, &needless, "closing call does not follow").await;
    let second = with_closing(&block, 1, |_| ()).transactions[1].clone();
    let twice = with_transactions(&block, vec![transfer, closing, second]);
    assert_invalid(&validator, &twice, "below the floor").await;
    let changes: [fn(&mut ClosingCall); 4] = [
        |call| call.closing.kept -= 1,
        |call| call.closing.priced += 1,
        |call| call.closing.excess = 0,
        |call| call.closing.gas += 1,
    ];
    for change in changes {
        assert_invalid(
            &validator,
            &with_closing(&block, 0, change),
            "closing call does not follow",
        )
        .await;
    }
    validator.follow(&block).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_that_is_repeated_skipped_or_has_other_parameters_is_invalid() {
    let (proposer, validator) = (node(json!({})), node(json!({})));
    let first = build(&proposer, &[], Vec::new(), Some(report(64, &[(POSTER, 5)]))).await;
    proposer.commit(&first).await;
    validator.follow(&first).await;
    let repeated = build(&proposer, &[], Vec::new(), Some(report(64, &[(POSTER, 5)]))).await;
    assert!(repeated.transactions.is_empty(), "an honest proposer drops the report");

    let next = build(&proposer, &[], Vec::new(), Some(report(96, &[]))).await;
    type Change = fn(&mut ande_primitives::fees::Settlement);
    let changes: [(Change, &str); 6] = [
        (|it| it.report = report(64, &[(POSTER, 5)]).report, "begins at L1 block 64, not at 96"),
        (|it| it.report = report(128, &[]).report, "begins at L1 block 128, not at 96"),
        (|it| it.report.nextBlock = 0, "has no L1 blocks"),
        (|it| it.report.refunds = vec![Refund::default(); MAX_REFUNDS + 1], "too many refunds"),
        (|it| (it.reserve, it.surplusTo) = (0, POSTER), "closing call does not follow"),
        (|it| it.notice = 0, "closing call does not follow"),
    ];
    for (change, reason) in changes {
        let hostile = with_closing(&next, 1, |call| change(call.settlement.as_mut().unwrap()));
        assert_invalid(&validator, &hostile, reason).await;
    }
    validator.follow(&next).await;
    assert_eq!(account(&validator, POSTER).owed, 5, "each refund counts once");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reported_price_applies_after_the_notice_and_the_largest_report_fits() {
    let node = node(json!({ "notice": 4 }));
    let posters: Vec<_> =
        (0..MAX_REFUNDS as u8).map(|it| (Address::repeat_byte(0x10 + it), GWEI)).collect();
    let largest = FeeReport { payee: posters[0].0, pay_to: POSTER, ..report(32, &posters) };
    let block = build(&node, &[deposit(0, FUND, 63 * GWEI)], Vec::new(), Some(largest)).await;
    node.commit(&block).await;
    assert!(node.outcomes().iter().all(|(success, _)| *success));
    assert!(block.transactions[1].len() + 3 <= ClosingSpace::WITH_REPORT.bytes);
    let owed = [1, 63].map(|index| account(&node, posters[index].0)).map(|it| (it.earned, it.owed));
    assert_eq!(owed, [(GWEI, 0), (0, GWEI)], "the deposit pays refunds in order");
    assert_eq!(
        node.reader().ask_gate(1, &AndeGate::sentCall {}).unwrap(),
        1,
        "the payee's withdrawal"
    );

    let early = pricing(&node).await;
    assert_eq!((early.floor, early.suggested), (MIN_FEE, GWEI * 6 / 5));
    node.grow(Vec::new()).await;
    assert_eq!(pricing(&node).await.floor, GWEI);
    let cursor = node.reader().next_fees(9).unwrap().unwrap().fund.cursor;
    assert_eq!((cursor.next_block, cursor.height), (64, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_report_pays_no_surplus() {
    let node = node(json!({ "surplusTo": POSTER }));
    let mut late = report(32, &[]);
    late.report.batchCost = U96::ZERO;
    for (report, expected) in [(late, Address::ZERO), (report(32, &[]), POSTER)] {
        let call = build(&node, &[], Vec::new(), Some(report)).await.closing_call().unwrap();
        assert_eq!(call.settlement.unwrap().surplusTo, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn forced_transactions_need_no_tip_at_the_highest_floor_and_do_not_raise_it() {
    let params = json!({ "gasTarget": 100_000, "doubling": 1, "minFee": 1_000 });
    let [proposer, validator, restored] = [(); 3].map(|()| node(params.clone()));
    let grow = async |forced: Vec<ForcedInput>, pooled| {
        let (attributes, block) =
            (proposer.attributes().await, build(&proposer, &forced, pooled, None).await);
        let status = validator.executor.validate_forced(&attributes, forced, &block).await;
        assert_eq!(status, Ok(PayloadStatus::Valid));
        let outcomes = block.decode_header().unwrap().extra_data;
        let from_batch = ande_execution::Attributes { fee_recipient: FUND, ..attributes };
        let completed =
            restored.executor.complete(from_batch, outcomes, block.transactions.clone());
        assert_eq!(completed.await.unwrap(), block);
        for node in [&proposer, &validator, &restored] {
            node.commit(&block).await;
        }
        block
    };
    let free = |nonces: std::ops::Range<u64>| {
        nonces.map(|nonce| ForcedInput::Transaction(paying(1, nonce, 0))).collect()
    };
    assert_eq!(grow(free(0..32), Vec::new()).await.transactions.len(), 33);
    assert_eq!(pricing(&proposer).await.floor, 1_000, "6.7 seconds of forced gas add nothing");

    let block = grow(Vec::new(), (0..200).map(|nonce| paying(0, nonce, GWEI)).collect()).await;
    assert_eq!(block.closing_call().unwrap().closing.excess, 20_000, "the maximum");
    assert_eq!(pricing(&proposer).await.floor, 1_000 << 18);
    let mut forced: Vec<_> = free(32..33);
    forced.push(deposit(0, POSTER, 7));
    assert_eq!(grow(forced, vec![paying(2, 0, 1_000)]).await.transactions.len(), 3);
    assert_eq!(validator.balance(POSTER), U256::from(7));
}

#[tokio::test(flavor = "multi_thread")]
async fn logs_are_congestion_from_version_2_on_unless_they_are_forced() {
    // The init code emits one log of 128,000 bytes, with less than 1.2 million gas.
    let logs = |sender| {
        let input = bytes!("0x6201f4005fa0");
        wallet(sender).raw(TxEip1559 { gas_limit: 2_000_000, input, ..tx(0) })
    };
    for (entry, excess_ms) in [(json!({}), 100..120), (json!({ "version": 2 }), 2_001..2_002)] {
        let (proposer, validator) = (node(entry.clone()), node(entry));
        let forced = vec![ForcedInput::Transaction(logs(1))];
        let block = build(&proposer, &forced, vec![logs(0)], None).await;
        assert_eq!(block.transactions.len(), 3);
        let excess = block.closing_call().unwrap().closing.excess;
        assert!(excess_ms.contains(&excess), "{excess}");
        let status = validator.executor.adopt(&validator.attributes().await, &block).await;
        assert_eq!(status, Ok(PayloadStatus::Valid));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_start_afresh_when_fees_return_under_version_2() {
    for version in [1, 2] {
        let fees = json!([
            { "time": 0, "notice": 0 },
            { "time": 4, "enabled": false },
            { "time": 6, "notice": 0, "version": version },
        ]);
        let node = node_of(&genesis(&json!({ "fees": fees })));
        let brings = async |report| {
            let block = build(&node, &[], Vec::new(), Some(report)).await;
            node.commit(&block).await;
            block.closing_call().is_some()
        };
        let mut forged = report(32, &[]);
        forged.report.nextBlock = u64::MAX;
        assert!(brings(forged).await);
        node.grow(Vec::new()).await;
        node.commit(&node.build(vec![paying(0, 0, GWEI)]).await).await;
        assert_eq!(brings(report(640, &[])).await, version == 2);
        assert!(!brings(report(640, &[])).await, "a range is refunded once");
        assert_eq!(brings(report(672, &[])).await, version == 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_block_leaves_gas_for_its_closing_call() {
    let (proposer, validator) = (node(json!({})), node(json!({})));
    // Each runs out of its million gas.
    let burn = |nonce| {
        wallet(0).raw(TxEip1559 { gas_limit: 1_000_000, input: bytes!("0xfe"), ..tx(nonce) })
    };
    for (report, fitting) in [(Some(report(32, &[])), 22), (None, 29)] {
        let block = build(&proposer, &[], (0..40).map(burn).collect(), report).await;
        assert_eq!(block.transactions.len(), fitting + 1);
        assert_eq!(validator.validate(&block).await, PayloadStatus::Valid);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_fees_wait_for_the_funds_code_and_can_be_switched_off() {
    let mut genesis = genesis(&json!({ "fees": [{ "time": 0 }, { "time": 6, "enabled": false }] }));
    genesis["alloc"].as_object_mut().unwrap().remove(&FUND.to_string());
    // The code of the deterministic deployer (EIP-7997).
    let deployer = address!("0x4e59b44847b379578588920cA78FbF26c0B4956C");
    let code = format!(
        "0x7f{}e03601600081602082378035828234f58015156039578182fd5b8082525050506014600cf3",
        "ff".repeat(31)
    );
    genesis["alloc"][deployer.to_string()] =
        json!({ "balance": "0x0", "nonce": "0x1", "code": code });
    let node = node_of(&genesis);
    let input = [B256::ZERO.as_slice(), &AndeFees::BYTECODE].concat().into();
    let deployment = TxEip1559 {
        to: deployer.into(),
        gas_limit: 5_000_000,
        input,
        max_priority_fee_per_gas: 0,
        ..tx(0)
    };
    node.grow(vec![wallet(0).raw(deployment)]).await;

    let with_fees = node.build(vec![paying(0, 1, 0)]).await;
    assert_eq!(
        (with_fees.decode_header().unwrap().beneficiary, with_fees.transactions.len()),
        (FUND, 0)
    );
    node.commit(&with_fees).await;
    let without = node.grow(vec![paying(0, 1, 0)]).await;
    assert_eq!(without.decode_header().unwrap().beneficiary, FEE_RECIPIENT);
}

#[test]
fn a_genesis_names_what_its_fees_lack() {
    let error = |change: fn(&mut Value)| {
        let mut genesis = genesis(&json!({ "fees": [{ "time": 100 }] }));
        change(&mut genesis);
        EvmGenesis::from_json(&genesis.to_string()).unwrap_err().to_string()
    };
    assert!(error(|it| it["alloc"] = json!({})).contains("fees need a bridge"));
    assert!(
        error(|it| it["config"]["osakaTime"] = 101.into()).contains("osakaTime to 100 or earlier")
    );
    assert!(error(|it| it["gasLimit"] = "0x500000".into()).contains("config.gasLimits"));
    assert!(
        error(|it| it["config"]["fees"][0]["doubling"] = 0.into())
            .starts_with("fees: entry 1: doubling")
    );
}

#[test]
fn nodes_compare_entries_like_forks_and_other_clients_see_no_fork() {
    let of = |min_fee: u64| {
        let gas_limits = json!([{ "time": 50, "gasLimit": 60_000_000 }]);
        node_of(&genesis(
            &json!({ "fees": [{ "time": 100, "minFee": min_fee }], "gasLimits": gas_limits }),
        ))
        .reader()
    };
    let (one, other) = (of(1), of(2));
    assert_eq!(one.forks().first_difference(&other.forks()).unwrap().1, 100);
    assert_eq!(
        one.forks().first_difference(&node_of(&genesis(&json!({}))).reader().forks()).unwrap().1,
        50
    );
    assert_eq!((one.forks().first_unknown(), one.config().next), (None, None));
}
