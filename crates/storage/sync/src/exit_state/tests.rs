//! A pruning node with a real state database, and a stand-in for the bridge on anvil.

use std::{path::Path, sync::Arc, time::Duration};

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::eip2718::Encodable2718 as _,
    signers::{SignerSync as _, local::PrivateKeySigner},
    sol_types::SolCall,
};
use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use ande_bridge::ExitRetention;
use ande_config::{ExecutorConfig, Genesis, NodeConfig, usable};
use ande_contracts::{AndeBridge, AndeGate};
use ande_execution::{Attributes, BridgeLink, EvmReader, GATE};
use ande_l1::{
    L1Client, LimitedBridge,
    test_support::{Anvil, L1_CHAIN_ID},
};
use ande_membership::{
    chain_identity,
    test_support::{certified, chain, keys},
};
use ande_primitives::{Block, Header, Height};
use ande_sequencer::SenderCache;
use ande_store::Store;
use serde_json::{Value, json};

use super::{ExitState, ExitStateError};
use crate::execution::{self, Execution};

const BRIDGE: Address = Address::repeat_byte(0xb0);
/// Returns the storage slot that the first word of the calldata names, and a zero word. The code ends
/// with unreachable `PUSH4`s of the selectors of `verifier()` and `successor()`, so it is a bridge
/// that can end or move.
const STAND_IN: &str = "0x5f35545f5260405ff3632b7ac3f3636ff968c3";
/// Reverts on every call, and has no capabilities, because it has only `successor()`.
const WITHOUT_EXIT: &str = "0x5f5ffd636ff968c3";
const KEPT_BLOCKS: u64 = 2;

fn holder() -> PrivateKeySigner {
    PrivateKeySigner::from_bytes(&B256::repeat_byte(7)).unwrap()
}

fn configure(dir: &Path, anvil: &Anvil) -> NodeConfig {
    let link = BridgeLink { l1_chain_id: L1_CHAIN_ID, bridge: BRIDGE };
    let mut genesis = json!({
        "config": {
            "chainId": 6174, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0,
            "eip158Block": 0, "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0,
            "istanbulBlock": 0, "berlinBlock": 0, "londonBlock": 0, "mergeNetsplitBlock": 0,
            "terminalTotalDifficulty": 0, "shanghaiTime": 0, "cancunTime": 0
        },
        "gasLimit": "0x1c9c380", "difficulty": "0x0", "baseFeePerGas": "0x1",
        "alloc": { holder().address().to_string(): { "balance": "0xffffffffffff" } }
    });
    for (address, account) in link.accounts(ande_contracts::rollup::gate_accounts()) {
        genesis["alloc"][address.to_string()] = json!(account);
    }
    std::fs::write(dir.join("genesis.json"), genesis.to_string()).unwrap();
    let mut config = NodeConfig::check(usable(), dir, None).unwrap();
    config.l1.rpc_urls = vec![anvil.url()];
    let ExecutorConfig::Evm { kept, .. } = &mut config.chain.executor else { panic!("no EVM") };
    (kept.history_blocks, kept.receipt_blocks, kept.recent) = (KEPT_BLOCKS, Some(KEPT_BLOCKS), 1);
    config
}

/// Gives the bridge this code and the response to one function, in a final L1 block.
async fn set_bridge(anvil: &Anvil, code: &str, selector: [u8; 4], response: u64) {
    let client = L1Client::new(&[anvil.url()], L1_CHAIN_ID, Duration::from_secs(30)).unwrap();
    let slot = B256::right_padding_from(&selector);
    for (method, params) in [
        ("anvil_setCode", json!([BRIDGE, code])),
        ("anvil_setStorageAt", json!([BRIDGE, slot, B256::from(U256::from(response))])),
        ("anvil_mine", json!([4])),
    ] {
        let _: Value = client.request(method, params).await.unwrap();
    }
}

async fn set_exit_height(anvil: &Anvil, height: u64) {
    set_bridge(anvil, STAND_IN, AndeBridge::exitStateCall::SELECTOR, height).await;
}

struct Node {
    store: Store,
    execution: Execution,
    evm: EvmReader,
    retention: ExitRetention,
}

impl Node {
    async fn start(config: &NodeConfig) -> Self {
        let genesis = Genesis::read(config).unwrap();
        let identity = chain_identity(config, genesis.payload().hash());
        let store = Store::open(&config.data_dir, identity).await.unwrap();
        let senders = Arc::new(SenderCache::new());
        let execution = execution::open(genesis, None, config, &store, senders).await.unwrap();
        let evm = execution.reader().unwrap();
        let retention = ExitRetention::new(config, store.clone(), evm.clone());
        Self { store, execution, evm, retention }
    }

    /// Adds settled blocks up to `last`. Block `n` withdraws `n` wei in message `n - 1`.
    async fn grow(&self, last: u64) {
        let (executor, template) = (&self.execution.executor, chain(1).remove(0).block.header);
        for number in self.store.latest().0 + 1..=last {
            let tx = TxEip1559 {
                chain_id: 6174,
                nonce: number - 1,
                gas_limit: 1_000_000,
                max_fee_per_gas: 10,
                to: GATE.into(),
                value: U256::from(number),
                input: AndeGate::withdrawCall { to: holder().address() }.abi_encode().into(),
                ..TxEip1559::default()
            };
            let signature = holder().sign_hash_sync(&tx.signature_hash()).unwrap();
            let raw = Bytes::from(TxEnvelope::from(tx.into_signed(signature)).encoded_2718());
            let parent = self.store.tip().await.unwrap().map(|tip| tip.block.hash());
            let attributes = Attributes {
                number,
                timestamp_ms: 1_000 * number,
                fee_recipient: template.proposer,
                parent_execution_hash: executor.head().await.hash,
                parent_consensus_hash: parent.unwrap_or(executor.genesis().hash()),
            };
            let payload = executor.propose(attributes, vec![raw]).await.unwrap();
            let header = Header {
                height: Height(number),
                parent_hash: attributes.parent_consensus_hash,
                timestamp_ms: attributes.timestamp_ms,
                execution_hash: payload.hash(),
                ..template
            };
            executor.commit(payload.hash()).await.unwrap();
            let block =
                Block { header, execution: payload.header, transactions: payload.transactions };
            self.store.commit(&certified(block, &keys())).await.unwrap();
        }
        self.store.set_settled(Height(last), Height(last)).await.unwrap();
        self.execution.flush().await;
    }

    async fn advance(&mut self) -> u64 {
        self.retention.advance(self.store.latest()).await.unwrap().0
    }

    fn oldest(&self) -> (u64, u64) {
        let kept = self.evm.retention().unwrap();
        (kept.oldest_state, kept.oldest_receipts)
    }

    async fn stop(self) {
        self.store.close().await;
    }
}

/// Returns the state root that a proof of the holder's account leads to.
fn proven_root(evm: &EvmReader, height: u64) -> B256 {
    keccak256(&evm.proof(height, holder().address(), &[]).unwrap().account_proof[0])
}

#[tokio::test]
async fn a_pruning_node_keeps_the_exit_state_across_restarts_without_l1() {
    let (dir, mut anvil) = (tempfile::tempdir().unwrap(), Anvil::start().await);
    let config = configure(dir.path(), &anvil);
    let opened = async |height| ExitState::open(&config, Height(height), |_| ()).await;
    assert!(matches!(opened(5).await, Err(ExitStateError::Empty(_))));

    // The bridge cannot be read yet.
    let mut node = Node::start(&config).await;
    node.grow(5).await;
    let root = node.evm.head().state_root;
    assert_eq!(node.advance().await, 0);
    node.grow(10).await;
    assert_eq!(node.oldest(), (0, 1), "the genesis has no receipts");
    node.stop().await;

    set_exit_height(&anvil, 5).await;
    let mut node = Node::start(&config).await;
    assert_eq!(node.advance().await, 5);
    node.grow(15).await;
    assert_eq!(node.oldest(), (5, 5));
    assert!(matches!(opened(5).await, Err(ExitStateError::Sync(_))), "the node is running");
    node.stop().await;

    anvil.stop().await;
    let mut node = Node::start(&config).await;
    node.grow(20).await;
    assert_eq!(node.advance().await, 5);
    node.grow(25).await;
    assert_eq!((node.oldest(), proven_root(&node.evm, 5)), ((5, 5), root));
    let later_root = proven_root(&node.evm, 9);
    node.stop().await;

    // The second height is after the first copy's head, and the third reuses the second copy.
    for (height, root) in [(5, root), (9, later_root), (5, root)] {
        let state = opened(height).await.unwrap();
        assert_eq!((state.evm().head().number, proven_root(state.evm(), height)), (height, root));
        for number in 0..height {
            let message = state.withdrawal(number).await.unwrap().unwrap();
            assert_eq!(
                (message.from, message.amount),
                (holder().address(), U256::from(number + 1))
            );
        }
        assert_eq!(state.withdrawal(height).await.unwrap(), None);
        state.close().await;
    }
    assert!(matches!(opened(4).await, Err(ExitStateError::Pruned(5))));
}

#[tokio::test]
async fn pruning_follows_the_exit_state_and_ignores_a_bridge_without_one() {
    let (dir, anvil) = (tempfile::tempdir().unwrap(), Anvil::start().await);
    let config = configure(dir.path(), &anvil);
    let node = Node::start(&config).await;
    node.grow(10).await;
    node.stop().await;
    let kept = async || {
        let mut node = Node::start(&config).await;
        let kept = node.advance().await;
        node.stop().await;
        kept
    };
    // A record may be ahead of a node that is catching up.
    for (exit, expected) in [(0, 0), (3, 3), (99, 10)] {
        set_exit_height(&anvil, exit).await;
        assert_eq!(kept().await, expected);
    }
    for code in [STAND_IN, WITHOUT_EXIT] {
        set_bridge(&anvil, STAND_IN, LimitedBridge::hasMovedCall::SELECTOR, 0).await;
        set_exit_height(&anvil, 3).await;
        assert_eq!(kept().await, 3);
        set_bridge(&anvil, code, LimitedBridge::hasMovedCall::SELECTOR, 1).await;
        assert_eq!(kept().await, 10);
    }
    let ahead = ExitState::open(&config, Height(11), |_| ()).await;
    assert!(matches!(ahead, Err(ExitStateError::Behind(Height(10)))));
}

#[tokio::test]
async fn withdrawals_outlive_their_receipts_on_a_bridge_without_an_exit() {
    let (dir, anvil) = (tempfile::tempdir().unwrap(), Anvil::start().await);
    set_bridge(&anvil, WITHOUT_EXIT, LimitedBridge::hasMovedCall::SELECTOR, 0).await;
    let mut node = Node::start(&configure(dir.path(), &anvil)).await;
    node.grow(5).await;
    assert_eq!(node.advance().await, 5);
    node.grow(10).await;
    assert_eq!(node.oldest().1, 5);
    for number in 0..4 {
        let stored = ande_l1::stored_withdrawal(&node.store, number).await.unwrap();
        assert_eq!(stored.map(|message| message.amount), Some(U256::from(number + 1)));
    }
    node.stop().await;
}
