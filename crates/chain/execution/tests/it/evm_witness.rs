//! ethrex executes our blocks statelessly, from their witnesses alone.

use std::{
    io::Write as _,
    process::{Command, Output, Stdio},
    sync::Arc,
};

use alloy_consensus::{Block, BlockBody, TxEip1559, TxEnvelope};
use alloy_eips::Decodable2718 as _;
use alloy_primitives::{Address, Bytes, U256};
use ande_execution::{
    EmbeddedExecutor, EvmConfig, EvmGenesis, NoSenders, Payload, Witness, state::StateOptions,
};
use serde_json::{Value, json};

use crate::{
    common::{Node, tx, wallet},
    engine_api_common::{ethrex::program, genesis_with_forks, workload::Workload},
};

/// Clears the slot that its input names, and reads the hash of the third last block.
const CLEARER: Address = Address::repeat_byte(0xc1);
const SLOTS: u64 = 40;

fn genesis() -> String {
    let mut genesis: Value = serde_json::from_str(&genesis_with_forks(&[("prague", 0)])).unwrap();
    let word = |number: u64| format!("{number:#066x}");
    let storage: serde_json::Map<_, _> =
        (0..SLOTS).map(|slot| (word(slot), json!(word(1)))).collect();
    genesis["alloc"][CLEARER.to_string()] =
        json!({ "balance": "0x0", "code": "0x5f5f3555600343034000", "storage": storage });
    genesis.to_string()
}

/// A node that keeps only the newest tries in memory, so that it rebuilds the others.
fn node() -> Node {
    let dir = Arc::new(tempfile::tempdir().unwrap());
    let config = EvmConfig {
        genesis: EvmGenesis::from_json(&genesis()).unwrap(),
        dir: dir.path().to_owned(),
        state: StateOptions { recent: 2, queue: 1, ..StateOptions::default() },
    };
    Node { dir, executor: EmbeddedExecutor::open(config, Arc::new(NoSenders)).unwrap() }
}

fn witness(node: &Node, block: &Payload) -> Witness {
    node.reader().witness(&block.decode_header().unwrap(), &block.transactions).unwrap()
}

fn execute(blocks: &[(&Payload, Witness)]) -> Output {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(genesis().as_bytes()).unwrap();
    let mut lines = tempfile::NamedTempFile::new().unwrap();
    for (block, witness) in blocks {
        let decode = |raw: &Bytes| TxEnvelope::decode_2718_exact(raw).unwrap();
        let transactions = block.transactions.iter().map(decode).collect();
        let body =
            BlockBody { transactions, ommers: Vec::new(), withdrawals: Some(<_>::default()) };
        let rlp = Bytes::from(alloy_rlp::encode(Block::new(block.decode_header().unwrap(), body)));
        writeln!(lines, "{}", json!({ "block": rlp, "witness": witness })).unwrap();
    }
    let input = Stdio::from(lines.reopen().unwrap());
    Command::new(program()).arg("stateless").arg(file.path()).stdin(input).output().unwrap()
}

fn assert_executed(node: &Node, blocks: &[Payload]) {
    let output = execute(&blocks.iter().map(|it| (it, witness(node, it))).collect::<Vec<_>>());
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(String::from_utf8_lossy(&output.stdout).lines().count(), blocks.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn witnesses_suffice_for_every_kind_of_transaction() {
    let (node, mut workload, mut blocks) = (node(), Workload::new(77), Vec::new());
    for _ in 0..12 {
        let block = node.build(workload.block(40)).await;
        node.commit(&block).await;
        blocks.push(block);
    }
    assert_executed(&node, &blocks);
}

#[tokio::test(flavor = "multi_thread")]
async fn witnesses_suffice_for_blocks_that_delete_storage() {
    let (node, mut blocks) = (node(), Vec::new());
    let clear = |slot: u64| {
        let input = U256::from(slot).to_be_bytes_vec().into();
        wallet(1).raw(TxEip1559 { to: CLEARER.into(), input, gas_limit: 100_000, ..tx(slot) })
    };
    for pair in 0..SLOTS / 2 {
        blocks.push(node.grow(vec![clear(2 * pair), clear(2 * pair + 1)]).await);
    }
    assert_executed(&node, &blocks);

    // Two of the last four slots remain after this block, and ethrex needs every node for it.
    let block = &blocks[blocks.len() - 2];
    let mut incomplete = witness(&node, block);
    assert_eq!(incomplete.headers.len(), 3);
    incomplete.state.retain(|rlp| rlp.len() > 40);
    assert!(!execute(&[(block, incomplete)]).status.success());
}
