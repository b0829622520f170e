//! `ande doctor`, `ande-node --check-config` and `ande init` find what a start would reject.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use alloy::{
    consensus::{TrieAccount, proofs::state_root_unhashed},
    primitives::{Address, B256, U256},
};
use ande_deploy::genesis::{Executor, write_genesis};
use ande_primitives::{Domain, ValidatorKey};
use ande_signing::{
    keys::{random_validator_key, read_validator_key},
    slashing_protection::GuardedSigner,
};
use ande_store::{ChainIdentity, Store};
use serde_json::json;
use tempfile::TempDir;

use crate::node::Listeners;

const INIT: &str = "init cluster --mode single --dir net --genesis moved/genesis.json \
                    http://127.0.0.1:8545";
const CONFIG: &str = "net/node-1/node.toml";

/// A single sequencer that continues an imported state, and has never run.
struct Node(TempDir, Listeners);

impl Node {
    fn new() -> Self {
        let node = Self(tempfile::tempdir().unwrap(), Listeners::free());
        let (dir, holder) = (node.0.path(), Address::repeat_byte(7));
        let account = TrieAccount { balance: U256::from(5), ..Default::default() };
        let root = state_root_unhashed([(holder, account)]);
        let dump = json!({ holder.to_string(): { "balance": "5" } });
        fs::write(dir.join("dump.json"), dump.to_string()).unwrap();
        write_genesis(dir, Executor::Evm, 424_242).unwrap();
        let import = "network import dump.json --genesis genesis.json --dir moved --state-root";
        node.ande(&format!("{import} {root}"), &[]).unwrap();
        node.ande(INIT, &[]).unwrap();
        node
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join("net/node-1").join(name)
    }

    /// Returns the output of a program, as an error if the program fails.
    fn run(&self, program: &Path, line: &str, env: &[(&str, &str)]) -> Result<String, String> {
        let mut command = Command::new(program);
        command.args(line.split(' ')).current_dir(&self.0).env("ANDE_RPC__LISTEN", &self.1.rpc);
        let output = command.envs(self.1.env()).envs(env.to_vec()).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    fn ande(&self, line: &str, env: &[(&str, &str)]) -> Result<String, String> {
        self.run(env!("CARGO_BIN_EXE_ande").as_ref(), line, env)
    }

    fn checks(&self, env: &[(&str, &str)]) -> [Result<String, String>; 2] {
        let node = ande_devnet::node_binary().unwrap();
        [
            self.ande(&format!("doctor --min-free 1 --config {CONFIG}"), env),
            self.run(&node, &format!("--check-config --config {CONFIG}"), env),
        ]
    }

    #[track_caller]
    fn assert_rejected(&self, env: &[(&str, &str)], words: &str) {
        for checked in self.checks(env) {
            assert!(checked.as_ref().is_err_and(|it| it.contains(words)), "{words}: {checked:?}");
        }
    }

    #[track_caller]
    fn assert_usable(&self, env: &[(&str, &str)]) {
        for checked in self.checks(env) {
            checked.unwrap();
        }
    }
}

#[test]
fn a_cut_state_file_is_found_until_the_node_has_a_state() {
    let node = Node::new();
    node.assert_usable(&[]);
    let cut = |file: PathBuf| {
        let whole = fs::read(&file).unwrap();
        fs::write(file, &whole[..whole.len() - 9]).unwrap();
    };
    cut(node.file("genesis.state"));
    node.assert_rejected(&[], "genesis.state is damaged");
    node.ande(INIT, &[]).unwrap();
    node.assert_usable(&[]);

    fs::remove_file(node.file("genesis.state")).unwrap();
    node.assert_rejected(&[], "genesis.state does not exist");
    cut(node.0.path().join("moved/genesis.state"));
    assert!(node.ande(INIT, &[]).unwrap_err().contains("moved/genesis.state is damaged"));
    fs::create_dir_all(node.file("data/state/keyspaces")).unwrap();
    node.assert_usable(&[]);
}

#[tokio::test]
async fn the_files_of_another_key_or_chain_are_found() {
    let node = Node::new();
    let (own, guard) = (
        read_validator_key(&node.file("validator.key")).unwrap(),
        node.file("validator.key.guard"),
    );
    let protect = |key: &ValidatorKey, chain_id| {
        let _ = fs::remove_file(&guard);
        GuardedSigner::open(key.clone(), Domain::new(0, Address::ZERO, chain_id), &guard).unwrap();
    };
    for (key, chain_id, words) in [
        (&random_validator_key(), 424_242, "belongs to validator key"),
        (&own, 7, "belongs to L2 chain id 7"),
    ] {
        protect(key, chain_id);
        node.assert_rejected(&[], words);
        assert!(node.ande(INIT, &[]).unwrap_err().contains(words));
    }
    protect(&own, 424_242);
    node.assert_usable(&[]);

    let other = ChainIdentity {
        l1_chain_id: 0,
        consensus: Address::ZERO,
        coordinator: Address::ZERO,
        l2_chain_id: 424_242,
        genesis_hash: B256::repeat_byte(1),
    };
    Store::open(&node.file("data"), other).await.unwrap().close().await;
    node.assert_rejected(&[], "holds the chain with");
}

#[test]
fn unusable_settings_are_found_and_no_key_is_printed() {
    let node = Node::new();
    node.assert_rejected(
        &[("ANDE_OPS__LISTEN", &node.1.rpc)],
        "rpc.listen and ops.listen both use",
    );
    node.assert_rejected(&[("ANDE_RPC__LISTEN", "192.0.2.1:8545")], "rpc.listen = 192.0.2.1:8545");
    node.assert_rejected(&[("ANDE_POOL__MIN_TIP", "0.01")], "such as \"0.01gwei\"");
    node.assert_rejected(&[("ANDE_NETWORK", &"ab".repeat(32))], "network is a key or a token");
    node.assert_usable(&[("ANDE_POOL__MIN_TIP", "0.01gwei")]);
}
