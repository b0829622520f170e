//! Replays the traces of `model/parameters.qnt` on `AndeForks` in anvil, and on the code with which
//! a node reads, stores and applies that contract's schedule.

use std::{collections::BTreeMap, path::Path, time::Duration};

use alloy::{
    primitives::{Address, B256, Bytes, U256},
    providers::{DynProvider, Provider as _},
    sol_types::SolCall,
};
use ande_config::{NodeConfig, usable};
use ande_contracts::AndeForks::{
    self, Setting, announceParametersCall, cancelCall, lockInCall, signalCall,
};
use ande_execution::{EvmGenesis, state::StateOptions};
use ande_l1::{
    Finality, L1Config, L1Reader,
    test_support::{Plan, TestL1, TestValidator},
};
use ande_membership::test_support::identity;
use ande_primitives::{ValidatorKey, forks::Parameter};
use ande_store::Store;
use serde::Deserialize;
use serde_json::{Value, json};

use super::traces;
use crate::{Forks, forks::tests::GENESIS};

/// The model's quorum is two of its three nodes. The contract's is three of four validators, so a
/// fourth validator signals before each lock-in.
const VALIDATORS: u8 = 4;

#[derive(Deserialize)]
#[serde(tag = "tag", content = "value")]
enum Event {
    Create { notice: u64 },
    Announce { key: String, value: u128, time: u64 },
    Cancel,
    Signal(u8),
    LockIn,
    BeginEra,
    Mine,
    Finalize,
    Reorg { last: usize },
    Read { nodes: Vec<u8>, block: usize, changes: Vec<Change> },
    ToggleL1,
    Stop,
    Start { node: u8 },
    Accept { node: u8, block: Block },
    Reject { node: u8, time: u64 },
}

#[derive(Deserialize)]
struct Change {
    time: u64,
}

#[derive(Deserialize)]
struct Block {
    time: u64,
    /// The value of each parameter, or 0 for the value of the launch.
    rules: BTreeMap<String, u128>,
}

/// The contracts, with one L1 block for each of the model's.
struct L1 {
    test: TestL1,
    rpc: DynProvider,
    owner: Address,
    forks: Address,
    /// The real timestamp of the model's time 0.
    origin: u64,
    /// The timestamp and anvil's snapshot of each block.
    blocks: Vec<(u64, U256)>,
}

impl L1 {
    async fn start(notice: u64) -> Self {
        let plan = Plan { rotation: 4, windows: 4, min_validators: VALIDATORS.into() };
        let test = TestL1::start(plan).await;
        for id in 1..=VALIDATORS {
            test.register(&TestValidator::new(id, &format!("http://node-{id}:9000"))).await;
        }
        let rpc = test.bank();
        let forks = *AndeForks::deploy(&rpc, test.consensus, notice).await.unwrap().address();
        test.automine(false).await;
        let owner = rpc.get_accounts().await.unwrap()[0];
        let origin = test.client().latest_block().await.unwrap().timestamp;
        let mut l1 = Self { test, rpc, owner, forks, origin, blocks: Vec::new() };
        l1.mine(origin + 1).await;
        l1
    }

    async fn request(&self, method: &'static str, params: Value) -> Value {
        self.rpc.raw_request(method.into(), params).await.unwrap()
    }

    fn time(&self) -> u64 {
        self.blocks.last().unwrap().0
    }

    async fn mine(&mut self, time: u64) {
        self.request("evm_mine", json!([time])).await;
        self.snapshot(time).await;
    }

    async fn snapshot(&mut self, time: u64) {
        let id = self.request("evm_snapshot", json!([])).await;
        self.blocks.push((time, serde_json::from_value(id).unwrap()));
    }

    /// Drops the blocks after `last`. Anvil uses a snapshot up.
    async fn reorg(&mut self, last: usize) {
        let (time, id) = self.blocks.split_off(last)[0];
        assert_eq!(self.request("evm_revert", json!([id])).await, true);
        self.snapshot(time).await;
    }

    /// Mines a block with these calls and its parent's timestamp. Returns whether all succeeded.
    async fn execute(&mut self, calls: &[Vec<u8>]) -> bool {
        let mut hashes = Vec::new();
        for input in calls {
            let input = Bytes::copy_from_slice(input);
            let call =
                json!({ "from": self.owner, "to": self.forks, "input": input, "gas": "0xf4240" });
            hashes.push(self.request("eth_sendTransaction", json!([call])).await);
        }
        self.mine(self.time()).await;
        let mut succeeded = true;
        for hash in hashes {
            succeeded &=
                self.request("eth_getTransactionReceipt", json!([hash])).await["status"] == "0x1";
        }
        succeeded
    }
}

fn signal(id: u8, digest: B256) -> Vec<u8> {
    let signature = ValidatorKey::from_bytes(&[id; 32]).unwrap().sign_digest(digest).unwrap();
    signalCall { signature: signature.as_bytes().to_vec().into() }.abi_encode()
}

#[tokio::test]
async fn nodes_follow_changes_of_parameters_as_the_model_does() {
    let steps = traces::steps("parameters");
    let (Event::Create { notice }, _) = steps[0] else { panic!("a trace begins with Create") };
    let mut l1 = L1::start(notice).await;
    let origin = l1.origin;
    let mut genesis: Value = serde_json::from_str(GENESIS).unwrap();
    genesis["config"]["forkContractAddress"] = json!(l1.forks);
    let genesis = EvmGenesis::from_json(&genesis.to_string()).unwrap();
    let mut config = NodeConfig::check(usable(), Path::new("/"), None).unwrap();
    let kept = StateOptions::default();

    let dir = tempfile::tempdir().unwrap();
    let mut stores = BTreeMap::new();
    for id in 1..VALIDATORS {
        let dir = dir.path().join(id.to_string());
        std::fs::create_dir(&dir).unwrap();
        stores.insert(id, Store::open(&dir, identity()).await.unwrap());
    }
    config.l1 = L1Config { timeout: Duration::from_mins(1), ..l1.test.config(Finality::Depth(0)) };
    let first = Forks::open(&genesis, &kept, &config, &stores[&1]).await.unwrap();
    // A restart finds an endpoint that is still at L1's first block, so it depends on the database.
    config.l1.finality = Finality::Depth(u64::MAX);

    let (mut nodes, mut readers) = (BTreeMap::new(), BTreeMap::new());
    for (event, place) in steps {
        match event {
            Event::Create { .. } => {
                l1.reorg(0).await;
                for (id, store) in &stores {
                    first.store(store).await.unwrap();
                    nodes.insert(*id, first.clone());
                }
            }
            Event::Announce { key, value, time } => {
                let key = Parameter::from_name(&key).unwrap().key();
                let settings = vec![Setting { key, value }];
                let call = announceParametersCall { settings, time: origin + time };
                assert!(l1.execute(&[call.abi_encode()]).await, "{place}");
            }
            Event::Cancel => assert!(l1.execute(&[cancelCall {}.abi_encode()]).await, "{place}"),
            Event::Signal(id) => {
                let Forks { contract, read, .. } = &nodes[&id];
                let statement = contract.unwrap().readiness(read.announced.as_ref().unwrap());
                let call = signal(id, statement.digest(&l1.test.domain()));
                assert!(l1.execute(&[call]).await, "{place}");
            }
            Event::LockIn => {
                let contract = AndeForks::new(l1.forks, &l1.rpc);
                let fourth = signal(VALIDATORS, contract.signalDigest().call().await.unwrap());
                assert!(l1.execute(&[fourth, lockInCall {}.abi_encode()]).await, "{place}");
            }
            Event::BeginEra => l1.mine(l1.time()).await,
            Event::Mine => l1.mine(l1.time() + 1).await,
            Event::Reorg { last } => l1.reorg(last).await,
            Event::Read { nodes: ids, block, changes } => {
                let depth = (l1.blocks.len() - 1 - block) as u64;
                let reader = readers.entry(depth).or_insert_with(|| {
                    let finality = Finality::Depth(depth);
                    L1Reader::connect(L1Config { finality, ..config.l1.clone() }).unwrap()
                });
                for id in ids {
                    let forks = nodes.get_mut(&id).unwrap();
                    assert!(forks.read_again(reader).await, "{place}");
                    forks.store(&stores[&id]).await.unwrap();
                    let times = changes.iter().map(|change| origin + change.time);
                    assert!(forks.parameters().times().eq(times), "{forks:?} at {place}");
                }
            }
            Event::Start { node } => {
                let forks = Forks::open(&genesis, &kept, &config, &stores[&node]).await.unwrap();
                nodes.insert(node, forks);
            }
            Event::Accept { node, block: Block { time, rules } } => {
                let forks = &nodes[&node];
                assert_eq!(forks.outlook(0, None, &[]).refusal(origin + time), None, "{place}");
                let values = forks.parameters().at(origin + time);
                for (name, value) in rules {
                    let real = values.get(Parameter::from_name(&name).unwrap());
                    assert_eq!(real.unwrap_or(0), value, "{name} at {place}");
                }
            }
            Event::Reject { node, time } => {
                let refusal = nodes[&node].outlook(0, None, &[]).refusal(origin + time);
                assert!(refusal.is_some(), "{place}");
            }
            Event::Finalize | Event::ToggleL1 | Event::Stop => {}
        }
    }
}
