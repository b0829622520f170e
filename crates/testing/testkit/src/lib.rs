//! Test harness for clusters of real processes: fault injection, invariant checks and measurements.
//!
//! A [`TestCluster`] is the local network of `ande-devnet` (anvil as L1, the contracts and the
//! nodes) in a temporary directory and on free ports. A test describes it with a [`Plan`]. Whatever
//! faults the test injects, [`TestCluster::check_invariants`] must pass afterwards. Tests wait for
//! a state with a deadline, never for a fixed time.
//!
//! | Modules | Purpose |
//! |---|---|
//! | `plan`, `cluster`, `attesters` | Configure the cluster; start, kill and freeze its processes; read their logs |
//! | `settlement`, `progress`, `traffic` | Call the L1 contracts, wait for heights, send transactions |
//! | `invariants`, `certificate_check`, `consensus_block` | Check agreement and certificates after a fault |
//! | `height_watch` | Measure the longest time without a block |
//! | `execution_client`, `monitoring`, `browser`, `programs`, `wrong_clock` | Run other software beside the cluster |

#![allow(clippy::disallowed_methods, reason = "this crate is not shipped")]

mod attesters;
mod browser;
mod certificate_check;
mod cluster;
mod consensus_block;
mod execution_client;
mod height_watch;
mod invariants;
mod monitoring;
mod plan;
mod programs;
mod progress;
mod settlement;
mod traffic;
mod wrong_clock;

pub use browser::Browser;
pub use certificate_check::CertificateCheck;
pub use cluster::TestCluster;
pub use consensus_block::{ChainApi, ConsensusBlock};
pub use execution_client::ExecutionClient;
pub use height_watch::{Gaps, HeightWatch};
pub use invariants::PostedBatch;
pub use monitoring::Monitoring;
pub use plan::Plan;
pub use programs::{cast, forge, json_in, run_program, run_program_within};
pub use progress::wait_rising;
pub use wrong_clock::WrongClock;
