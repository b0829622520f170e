//! Execution clients that know nothing of the bridge take its blocks, and build them.

use std::time::Duration;

use alloy_consensus::TxEip1559;
use alloy_primitives::{B256, U256};
use alloy_sol_types::SolCall as _;
use ande_contracts::AndeGate;
use ande_execution::{
    BlockBuilder, BridgeLink, EvmGenesis, ExecutionClient, ExecutionClientConfig, Executor as _,
    ForcedInput, GATE,
};
use serde_json::{Value, json};

use crate::{
    common::{Node, tx, wallet},
    engine_api_common::{COUNTER, ethereumjs::EthereumJs, ethrex::Ethrex, genesis_with_forks},
    engine_api_forks::joined,
};

const BLOCKS: u64 = 6;

fn genesis() -> String {
    let mut genesis: Value = serde_json::from_str(&genesis_with_forks(&[("prague", 6)])).unwrap();
    let link = BridgeLink { l1_chain_id: 1, bridge: COUNTER };
    for (address, account) in link.accounts(ande_contracts::rollup::gate_accounts()) {
        genesis["alloc"][address.to_string()] = json!(account);
    }
    genesis.to_string()
}

/// Each block has a deposit, data that its recipient refuses, and a withdrawal.
async fn takes_the_blocks(mut config: ExecutionClientConfig) {
    config.builder = BlockBuilder::Eth { fill: Duration::ZERO };
    let client = || ExecutionClient::new(config.clone()).unwrap();
    let node = Node::with(EvmGenesis::from_json(&genesis()).unwrap());
    let executor = joined(&node, client(), Vec::new());
    let mut root = B256::ZERO;
    for block in 0..BLOCKS {
        let messages = [0, 1].map(|data| {
            let (amount, payload) = (U256::from(1 - data), vec![7; 8_192 * data as usize].into());
            let message = AndeGate::Message {
                number: 2 * block + data,
                from: GATE,
                to: COUNTER,
                amount,
                payload,
            };
            ForcedInput::Message(AndeGate::deliverCall { message }.abi_encode().into())
        });
        let input = AndeGate::withdrawCall { to: GATE }.abi_encode().into();
        let withdrawal = wallet(0).raw(TxEip1559 {
            to: GATE.into(),
            value: U256::ONE,
            input,
            gas_limit: 300_000,
            ..tx(block)
        });
        let payload =
            executor.propose_forced(node.attributes().await, messages.into(), vec![withdrawal]);
        let payload = payload.await.unwrap();
        assert_eq!(payload.decode_header().unwrap().mix_hash, root);
        executor.commit(payload.hash()).await.unwrap();
        assert_eq!(node.outcomes().iter().filter(|(success, _)| *success).count(), 3);
        root = node.reader().ask_gate(block + 1, &AndeGate::rootCall {}).unwrap();
    }
    assert_eq!(client().head().await.unwrap().hash, executor.head().await.hash);
    let built = executor.client_block(&node.attributes().await, &[]).await.unwrap().unwrap();
    assert_eq!(built.decode_header().unwrap().mix_hash, root);
    println!("{BLOCKS} blocks with messages both ways: VALID with equal hashes");
}

#[tokio::test(flavor = "multi_thread")]
async fn ethrex_takes_blocks_of_the_bridge() {
    let server = Ethrex::start(&genesis()).await;
    takes_the_blocks(server.config()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ethereumjs_takes_blocks_of_the_bridge() {
    let server = EthereumJs::start(&genesis()).await;
    takes_the_blocks(server.config()).await;
}
