//! A wrong sender in a node's caches does not make it reject a valid block.

use alloy_primitives::{Bytes, keccak256};
use ande_consensus_api::{Application as _, StartHeight, Verdict};
use ande_execution::SenderSource as _;
use ande_primitives::{Block, Round};
use ande_sequencer::Replay;
use ande_txpool::UnrecoveredTransaction;
use tempfile::TempDir;

use crate::{
    fixture::{Admit as _, L2_CHAIN, Node, candidate, certify, wallet},
    forced::{final_on, now, outcomes, queue, verdict_on},
};

/// Runs the calling test in a child process: a mismatch switches the SIMD code off for the whole process.
fn in_own_process(test: impl Future<Output = ()>) {
    const IS_CHILD: &str = "ANDE_TEST_IN_OWN_PROCESS";
    if std::env::var_os(IS_CHILD).is_some() {
        return tokio::runtime::Runtime::new().unwrap().block_on(test);
    }
    let mut child = std::process::Command::new(std::env::current_exe().unwrap());
    child.args(["--exact", std::thread::current().name().unwrap()]).env(IS_CHILD, "1");
    let output = String::from_utf8(child.output().unwrap().stdout).unwrap();
    assert!(output.contains(" 1 passed"), "{output}");
}

/// A block with one transaction of wallet 1, built by a healthy node.
async fn block_with(raw: &Bytes) -> (StartHeight, Block) {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    node.pool.admit(raw.clone()).await.unwrap();
    node.build(Round(0)).await
}

/// A node whose mempool attributes the transaction to wallet 2, as a faulty recovery would.
async fn misled_about(raw: &Bytes) -> (Node, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let decoded = UnrecoveredTransaction::decode(raw.clone(), keccak256(raw), L2_CHAIN).unwrap();
    let wrong = decoded.by_sender(Some(wallet(2).address())).unwrap();
    (Node::with_pooled(dir.path(), wrong).await, dir)
}

fn assert_corrected(node: &Node, raw: &Bytes) {
    assert_eq!(node.senders.senders(&[keccak256(raw)]), [Some(wallet(1).address())]);
    assert_eq!(node.pool.content(Some(wallet(2).address())).len(), 0);
    assert!(!ande_ecdsa::Hint::is_supported(), "the SIMD code is switched off");
}

#[test]
fn a_proposed_block_is_valid_with_the_senders_of_libsecp256k1() {
    in_own_process(async {
        let raw = wallet(1).tip(0, 1);
        let ((start, block), (node, _dir)) = (block_with(&raw).await, misled_about(&raw).await);
        assert_eq!(verdict_on(&node, &start, block).await, Verdict::Valid);
        assert_corrected(&node, &raw);
    });
}

#[test]
fn a_certified_block_is_adopted_and_committed_with_the_senders_of_libsecp256k1() {
    in_own_process(async {
        let raw = wallet(1).tip(0, 1);
        let (start, block) = block_with(&raw).await;
        let (node, _dir) = misled_about(&raw).await;
        assert_eq!(
            node.chain.adopt(&start, &candidate(block.clone(), Round(0))).await,
            Verdict::Valid
        );

        let (node, _dir) = misled_about(&raw).await;
        node.chain.commit(certify(block, Round(0))).await.unwrap();
        assert_corrected(&node, &raw);
        assert_eq!([1, 2].map(|who| node.account(wallet(who).address()).0), [1, 0]);
    });
}

/// The transaction is not in the block, because its real sender cannot pay. The wrong sender could.
#[test]
fn the_sender_of_a_skipped_forced_transaction_is_rechecked_too() {
    in_own_process(async {
        let (raw, dir) = (wallet(200).tip(0, 1), tempfile::tempdir().unwrap());
        let (healthy, (node, _dir)) =
            (Node::evm_with_sets(dir.path()).await, misled_about(&raw).await);
        // Offering the mempool's content for a block puts the wrong sender where the executor looks.
        let pooled = node.pool.best_for(node.pool.room_within(usize::MAX), |_| true);
        assert_eq!(node.pool.offer(pooled.iter())[..], *std::slice::from_ref(&raw));
        let entries = queue(&[raw], now());
        final_on(&healthy, &entries).await;
        final_on(&node, &entries).await;
        let (start, block) = healthy.build(Round(0)).await;
        assert_eq!(outcomes(&block), [ande_primitives::ForcedOutcome::InsufficientFunds]);
        assert_eq!(verdict_on(&node, &start, block).await, Verdict::Valid);
    });
}

/// The random sample of `ande-ecdsa` finds the fault first in one run out of eight.
#[test]
fn a_replay_survives_a_fault_of_the_simd_code() {
    in_own_process(async {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let healthy = Node::evm_with_sets(dirs[0].path()).await;
        for sender in 0..ande_ecdsa::LANES as u8 {
            healthy.pool.admit(wallet(sender).tip(0, 1)).await.unwrap();
        }
        let (commit, node) = (healthy.decide().await, Node::evm_with_sets(dirs[1].path()).await);
        // The known-answer test must run before the fault appears.
        let _ = ande_ecdsa::backend();
        ande_failpoint::arm("simd-ecdsa", "corrupt");
        Replay::from_genesis(&*node.executor).append(&node.store, &commit).await.unwrap();
        assert!(!ande_ecdsa::Hint::is_supported(), "the SIMD code is switched off");
    });
}

/// Otherwise any proposer could switch off the SIMD code of all nodes.
#[test]
fn an_invalid_block_stays_invalid_and_reports_no_mismatch() {
    in_own_process(async {
        let had_simd = ande_ecdsa::Hint::is_supported();
        let (start, mut block) = block_with(&wallet(1).tip(0, 1)).await;
        let mut header = ande_execution::Payload::of_block(&block).decode_header().unwrap();
        header.gas_used += 1;
        let payload = ande_execution::Payload::new(&header, block.transactions.clone());
        (block.header.execution_hash, block.execution) = (payload.hash(), payload.header);
        let dir = tempfile::tempdir().unwrap();
        let verdict = verdict_on(&Node::evm_with_sets(dir.path()).await, &start, block).await;
        assert!(matches!(verdict, Verdict::Invalid(_)), "{verdict:?}");
        assert_eq!(ande_ecdsa::Hint::is_supported(), had_simd);
    });
}
