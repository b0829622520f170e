//! Brings a local cluster up: anvil as settlement chain, the contracts, registered validators, one
//! node process each, and HAProxy in front where it is installed. The test kit and the benchmarks
//! use the same cluster.
//!
//! | Where | What |
//! |---|---|
//! | `cluster` | the running processes: start, health, what people and scripts are told |
//! | `command` | `ande devnet`: a cluster until Ctrl-C, with a live view |
//! | `testnet`, `machines` | the files of `ande init testnet` and `ande init cluster` |
//! | `node`, `anvil`, `haproxy`, `process` | each kind of process |
//! | `node_config`, `genesis`, `keys`, `ports`, `deployment` | what is in the directory of a cluster |
//! | `contracts`, `bridge`, `account` | the settlement chain: contracts, validators, transactions |
//! | `rpc`, `transaction`, `load`, `observe`, `wait` | a client of the nodes |

mod account;
mod anvil;
mod bridge;
mod cluster;
mod command;
mod contracts;
mod deployment;
mod genesis;
mod haproxy;
mod interrupts;
mod keys;
mod load;
mod machines;
mod node;
mod node_config;
mod observe;
mod ports;
mod process;
mod rpc;
mod testnet;
mod tools;
mod transaction;
mod wait;

pub use account::{Account, wait_for_receipt};
pub use ande_forks::Fork;
pub use ande_node::config::Mode;
pub use anvil::{Anvil, BANK_KEY, L1_CHAIN_ID, L1_FINAL_AFTER};
pub use bridge::{BridgeContracts, with_gate};
pub use cluster::{Cluster, ClusterConfig};
pub use command::{Options, Voice, operate, parse_duration};
pub use contracts::{Contracts, DeployPlan, deploy, fund, has_configured, register, wei};
pub use deployment::{Deployment, Registered};
pub use genesis::{
    CREATE2_FACTORY, CREATE2_FACTORY_CODE, Executor, FUNDED_ACCOUNTS, L2_CHAIN_ID, account_key,
    genesis_file, write_genesis,
};
pub use interrupts::Interrupts;
pub use keys::{NODE_KEY_FILE, NodeKeys, VALIDATOR_KEY_FILE};
pub use load::{Acknowledged, LOAD_SENDERS, Load, LoadCounts, LoadPlan, LoadReport};
pub use machines::{Machine, MachinesOptions, init_machines};
pub use node::Node;
pub use node_config::NodeSettings;
pub use observe::Observation;
pub use ports::{NodePorts, Ports, is_loopback};
pub use process::{Launch, OnOrphan, Process};
pub use rpc::{BlockTag, EthBlock, Hex, Rpc, RpcError};
pub use testnet::{
    ENV_FILE, L1_BLOCK_TIME_SECS, Owner, Testnet, TestnetContracts, TestnetOptions,
    TestnetValidator, init_testnet, launch_testnet,
};
pub use tools::{
    browser_binary, cli_binary, foundry_binary, in_path, node_binary, repository_root,
};
pub use transaction::{SignedTransaction, Wallet, sign};
pub use wait::wait_until;
