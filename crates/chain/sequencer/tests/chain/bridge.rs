//! Block rules B1 to B5 against users and proposers, and who gets the tips.

use std::sync::Arc;

use alloy::{consensus::Header, sol_types::SolCall as _};
use alloy_primitives::{Address, B256, Bytes, TxKind, U256, bytes};
use ande_consensus_api::{Application as _, Verdict};
use ande_contracts::AndeGate;
use ande_execution::{
    COURIER,
    ForcedInput::{Message, Skipped, Transaction},
    GATE, Payload,
};
use ande_primitives::{
    Block,
    ForcedOutcome::{Included, Malformed, Refused},
    Round,
    forks::Fork,
};
use ande_sequencer::Replay;
use tempfile::TempDir;

use crate::{
    fixture::{
        Admit as _, BRIDGE, GWEI, L2_CHAIN, Node, TIPS, candidate, certify, courier, key, wallet,
    },
    forced::{built, final_on, now, outcomes, queue_of, reason, verdict_on},
};

const NEWCOMER: Address = Address::repeat_byte(0x77);

async fn node(fork: Fork) -> (Node, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    (Node::bridged(dir.path(), |evm| Arc::new(evm)).await.with_fork(fork), dir)
}

/// Ether, or without any the most data.
fn message(number: u64, amount: u64) -> Bytes {
    let payload = vec![0xff; if amount == 0 { 8_192 } else { 0 }].into();
    let message = AndeGate::Message {
        number,
        from: NEWCOMER,
        to: NEWCOMER,
        amount: U256::from(amount),
        payload,
    };
    AndeGate::deliverCall { message }.abi_encode().into()
}

fn header(block: &Block) -> Header {
    Payload::of_block(block).decode_header().unwrap()
}

fn changed(mut block: Block, change: impl FnOnce(&mut Header)) -> Block {
    let mut header = Header { transactions_root: block.transactions.root(), ..header(&block) };
    change(&mut header);
    block.header.execution_hash = header.hash_slow();
    Block { execution: alloy_rlp::encode(&header).into(), ..block }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_bridge_messages_become_deposit_transactions() {
    let ((a, _a), (b, _b)) = (node(Fork::Osaka).await, node(Fork::Osaka).await);
    let (own, authorization) = (courier().tip(0, 1), wallet(1).delegate(&courier(), L2_CHAIN));
    for raw in [&own, &authorization] {
        let refusal = a.pool.admit(raw.clone()).await.unwrap_err().to_string();
        assert!(refusal.contains("may sign only deposit transactions"), "{refusal}");
    }
    let (forged, first, second) = (message(0, 1_000), message(0, 7), message(1, 2));
    let queued = [
        (NEWCOMER, &own),
        (NEWCOMER, &authorization),
        (NEWCOMER, &forged),
        (BRIDGE, &first),
        (BRIDGE, &second),
    ];
    let entries = queue_of(queued, now());
    final_on(&a, &entries).await;
    final_on(&b, &entries).await;
    let (start, block) = a.build(Round(0)).await;
    assert_eq!(outcomes(&block), [Refused, Refused, Malformed, Included, Included]);
    assert_eq!(verdict_on(&b, &start, block.clone()).await, Verdict::Valid);
    b.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
    assert_eq!(b.account(NEWCOMER).1, U256::from(9));
    let burnt = U256::from(header(&block).gas_used * header(&block).base_fee_per_gas.unwrap());
    assert_eq!(b.account(COURIER), (2, a.account(COURIER).1 - burnt), "I4");
    // Its sender is remembered now.
    assert!(a.pool.admit(block.transactions[0].clone()).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deposit_transaction_has_the_gas_to_send_rejected_ether_back() {
    let (node, _dir) = node(Fork::Osaka).await;
    // The gate itself accepts no ether.
    let (to, amount) = (ande_execution::GATE, U256::from(7));
    let message = AndeGate::Message { number: 0, from: NEWCOMER, to, amount, ..<_>::default() };
    let raw = Bytes::from(AndeGate::deliverCall { message }.abi_encode());
    final_on(&node, &queue_of([(BRIDGE, &raw)], now())).await;
    assert_eq!(outcomes(&node.decide().await.block), [Included]);
    let evm = node.evm.as_ref().unwrap();
    assert_eq!(evm.ask_gate(1, &AndeGate::sentCall {}).unwrap(), 1);
    assert_eq!(evm.ask_gate(1, &AndeGate::undeliveredCall {}).unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn proposers_cannot_leave_out_double_reorder_or_alter_a_message() {
    let ((a, _a), (b, _b)) = (node(Fork::Osaka).await, node(Fork::Osaka).await);
    let raws = [message(0, 7), message(1, 2)];
    let entries = queue_of(raws.iter().map(|raw| (BRIDGE, raw)), now());
    final_on(&b, &entries).await;
    let [first, second] = raws.map(Message);
    for inputs in [
        vec![Skipped(Malformed), second.clone()],
        vec![second.clone()],
        vec![first.clone(), first.clone()],
        vec![second.clone(), first.clone()],
        vec![Message(message(0, 8))],
    ] {
        let (start, block) = built(&a, inputs.len(), &entries, inputs.clone()).await;
        assert!(reason(verdict_on(&b, &start, block).await).0, "{inputs:?}");
    }
    let (start, block) = built(&a, 2, &entries, vec![first, second]).await;
    assert_eq!(verdict_on(&b, &start, block).await, Verdict::Valid);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attester_imports_no_block_that_censors_or_invents_a_forced_transaction() {
    let ((quorum, _a), (follower, _b)) = (node(Fork::Osaka).await, node(Fork::Osaka).await);
    let raw = wallet(1).tip(0, 1);
    // The entry is overdue, which must not stop the import of a block that leaves it queued.
    let entries = queue_of([(NEWCOMER, &raw)], now() - 7_200);
    for (inputs, is_honest) in [
        (vec![], true),
        (vec![Transaction(raw.clone())], true),
        (vec![Skipped(Malformed)], false),
        (vec![Message(message(0, 7))], false),
    ] {
        let (start, block) = built(&quorum, inputs.len(), &entries, inputs.clone()).await;
        let block = candidate(block, Round(0));
        assert_eq!(follower.chain.adopt(&start, &block).await, Verdict::Valid);
        let dir = tempfile::tempdir().unwrap();
        let attester = Node::attester(dir.path()).await.with_fork(Fork::Osaka);
        if !inputs.is_empty() {
            assert!(reason(attester.chain.adopt(&start, &block).await).1.contains("not final"));
        }
        final_on(&attester, &entries).await;
        for _attempt in 0..2 {
            let verdict = attester.chain.adopt(&start, &block).await;
            assert_eq!(verdict == Verdict::Valid, is_honest, "{inputs:?}: {verdict:?}");
        }
        assert_eq!(attester.chain.forced_fault().borrow().is_none(), is_honest);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn other_uses_of_the_bridge_system_account_invalidate_even_a_certified_block() {
    let ((a, _a), (b, _b)) = (node(Fork::Osaka).await, node(Fork::Osaka).await);
    let (start, genuine) = built(&a, 0, &[], vec![Message(message(0, 7))]).await;
    for (raw, forced, words) in [
        (genuine.transactions[0].clone(), 0, "is not a valid deposit transaction"),
        (courier().tip(0, 1), 0, "is not a valid deposit transaction"),
        (courier().tip(0, 1), 1, "is not a valid deposit transaction"),
        (wallet(1).delegate(&courier(), L2_CHAIN), 0, "authorization of the bridge system account"),
    ] {
        let block = Block { transactions: vec![raw].into(), ..genuine.clone() };
        let block =
            changed(block, |header| header.extra_data = vec![Included as u8; forced].into());
        assert!(reason(verdict_on(&b, &start, block.clone()).await).0);
        let replayed =
            Replay::from_genesis(&*b.executor).append(&b.store, &certify(block, Round(0))).await;
        let refusal = replayed.unwrap_err().to_string();
        assert!(refusal.contains(words), "{refusal}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_block_after_a_withdrawal_has_the_root_as_its_mix_hash_and_no_other() {
    let (a, _a) = node(Fork::Osaka).await;
    let input = AndeGate::withdrawCall { to: NEWCOMER }.abi_encode().into();
    let raw = wallet(1).raw(|tx| {
        (tx.to, tx.value, tx.input, tx.gas_limit) = (GATE.into(), U256::ONE, input, 200_000)
    });
    a.pool.admit(raw).await.unwrap();
    assert_eq!(header(&a.decide().await.block).mix_hash, B256::ZERO);
    let root = a.evm.as_ref().unwrap().ask_gate(1, &AndeGate::rootCall {}).unwrap();
    let (start, block) = a.build(Round(0)).await;
    assert_eq!(header(&block).mix_hash, root);
    for wrong in [B256::ZERO, !root] {
        let block = changed(block.clone(), |header| header.mix_hash = wrong);
        assert!(reason(verdict_on(&a, &start, block).await).1.contains("mix_hash"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn thirty_two_messages_of_full_size_arrive_as_blocks_have_room() {
    let (a, _a) = node(Fork::Osaka).await;
    let raws: Vec<Bytes> = (0..32).map(|number| message(number, 0)).collect();
    final_on(&a, &queue_of(raws.iter().map(|raw| (BRIDGE, raw)), now())).await;
    for count in [15, 15, 2] {
        assert_eq!(outcomes(&a.decide().await.block), vec![Included; count]);
    }
    assert_eq!(a.evm.unwrap().ask_gate(3, &AndeGate::arrivedCall {}).unwrap(), 32);
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_burn_their_gas_do_not_raise_the_base_fee() {
    let (a, _a) = node(Fork::Osaka).await;
    // Its code is INVALID.
    let creation = bytes!("60fe5f5360015ff3");
    let raw =
        wallet(1).raw(|tx| (tx.to, tx.input, tx.gas_limit) = (TxKind::Create, creation, 100_000));
    a.pool.admit(raw).await.unwrap();
    a.decide().await;
    let burn = |number| {
        let (to, payload) = (wallet(1).address().create(0), bytes!("01"));
        let message = AndeGate::Message { number, from: NEWCOMER, to, amount: U256::ZERO, payload };
        Bytes::from(AndeGate::deliverCall { message }.abi_encode())
    };
    let raws: Vec<Bytes> = (0..32).map(burn).collect();
    final_on(&a, &queue_of(raws.iter().map(|raw| (BRIDGE, raw)), now())).await;
    let first = header(&a.decide().await.block);
    assert!(first.gas_used > first.gas_limit / 3, "they burn only {}", first.gas_used);
    assert!(header(&a.decide().await.block).base_fee_per_gas <= first.base_fee_per_gas);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_gate_the_bridge_accounts_are_ordinary_accounts() {
    let dir = tempfile::tempdir().unwrap();
    let a = Node::evm_with_sets(dir.path()).await;
    let funds = wallet(1).raw(|tx| (tx.to, tx.value) = (COURIER.into(), U256::from(GWEI * GWEI)));
    let raws = [message(0, 7), funds, courier().tip(0, 1)];
    final_on(&a, &queue_of(raws.iter().map(|raw| (BRIDGE, raw)), now())).await;
    assert_eq!(outcomes(&a.decide().await.block), [Malformed, Included, Included], "I9");
}

#[tokio::test(flavor = "multi_thread")]
async fn tips_go_to_the_fee_recipient_from_prague_on() {
    for (fork, recipient) in [(Fork::Cancun, key().address()), (Fork::Prague, TIPS)] {
        let ((a, _a), (b, _b)) = (node(fork).await, node(fork).await);
        let (start, empty) = b.build(Round(0)).await;
        let verdict =
            verdict_on(&b, &start, changed(empty, |header| header.beneficiary = NEWCOMER)).await;
        assert_eq!(verdict == Verdict::Valid, fork == Fork::Prague, "{verdict:?}");
        a.pool.admit(wallet(1).tip(0, 1)).await.unwrap();
        Replay::from_genesis(&*b.executor).append(&b.store, &a.decide().await).await.unwrap();
        assert!(!b.account(recipient).1.is_zero(), "{fork}");
    }
}
