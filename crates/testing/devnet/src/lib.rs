//! Runs local ANDE networks, and generates the files of testnets and clusters.
//!
//! A [`Cluster`] is a complete network of real processes on one machine: [`Anvil`] as the
//! settlement chain (L1), the contracts with registered validators, one `ande-node` process per
//! [`Node`], and HAProxy in front if it is installed. A chain with a bridge also has attesters, which
//! are nodes too. A [`ClusterConfig`] describes the network;
//! modes other than `contract` can run without an L1. `ande devnet` ([`operate`]), the cluster
//! tests and the benchmarks all use this type.
//!
//! The crate also provides:
//!
//! - [`init_testnet`] and [`launch_testnet`], which generate the files of the Docker testnet and
//!   deploy its contracts.
//! - [`Wallet`] and [`Load`]: a transaction signer and a load generator.
//!
//! # Invariants
//!
//! - A cluster's directory holds its keys, genesis, L1 state and [`Deployment`]. A restart with the
//!   same directory continues the chain, and options that contradict the deployment are rejected.
//! - A lock file prevents two clusters from running in one directory.
//! - Each child [`Process`] has its own process group and log file, and ends with its parent.
//! - Generating files again keeps the existing keys and genesis.
//! - [`BANK_KEY`] and the keys from [`ande_deploy::genesis::account_key`] are public. Never use them for real funds.
//!
//! # Modules
//!
//! | Module | Purpose |
//! |---|---|
//! | `cluster` | startup, health checks, `devnet.json` and the printed summary |
//! | `command` | `ande devnet`: options, node restarts and the live view |
//! | `testnet` | the files of `ande init testnet` |
//! | `node`, `anvil`, `haproxy`, `process`, `tools` | child processes and their binaries |
//! | `files`, `names`, `ports`, `portal`, `deployment` | contents of a cluster's directory |
//! | `local_contracts`, `staking`, `account` | the calls of `ande-deploy`, and other L1 transactions |
//! | `transaction`, `load`, `observe` | clients of the nodes |

mod account;
mod anvil;
mod cluster;
mod command;
mod deployment;
mod files;
mod haproxy;
mod load;
mod local_contracts;
mod names;
mod node;
mod observe;
mod portal;
mod ports;
mod process;
pub mod production;
mod staking;
mod testnet;
mod tools;
mod transaction;

pub use account::{Account, wait_for_receipt};
pub use ande_config::Mode;
pub use ande_preflight::REACHABLE_GAS_LIMIT;
pub use ande_primitives::forks::Fork;
pub use anvil::{Anvil, BANK_KEY, L1_CHAIN_ID, L1_FINAL_AFTER};
pub use cluster::{Cluster, ClusterConfig};
pub use command::{Options, Voice, operate};
pub use deployment::{Deployment, Registered};
pub use load::{Acknowledged, LOAD_SENDERS, Load, LoadCounts, LoadPlan, LoadReport};
pub use local_contracts::BridgeContracts;
pub use node::Node;
pub use observe::Observation;
pub use portal::PORTAL_MISSING;
pub use ports::Ports;
pub use process::{Launch, OnOrphan, Process};
pub use staking::{fund, register};
pub use testnet::{
    ENV_FILE, L1_BLOCK_TIME_SECS, Owner, Testnet, TestnetAttester, TestnetContracts,
    TestnetOptions, TestnetValidator, init_testnet, launch_testnet, testnet_portal,
};
pub use tools::{
    browser_binary, cli_binary, foundry_binary, in_path, node_binary, repository_root,
    signer_binary,
};
pub use transaction::{SignedTransaction, Wallet, sign};
