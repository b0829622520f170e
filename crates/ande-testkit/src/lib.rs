//! Clusters of real processes for tests: faults, checks of what must always hold, measurements.
//!
//! A [`TestCluster`] is the local cluster of `ande-devnet` in a temporary directory on free ports.
//! Whatever a test does to it, [`TestCluster::check_invariants`] must pass afterwards.
//!
//! | Where | What |
//! |---|---|
//! | `plan`, `cluster` | what cluster a test wants, and its processes: start, kill, freeze, logs |
//! | `settlement`, `progress`, `traffic` | its contracts, its heights, transactions for it |
//! | `invariants`, `certificate_check`, `consensus_block` | what must hold after every fault |
//! | `height_watch` | gaps without blocks |
//! | `execution_client`, `monitoring`, `browser`, `programs`, `wrong_clock` | what stands beside a cluster |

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
pub use programs::{cast, forge, json_in, run_program};
pub use progress::wait_rising;
pub use wrong_clock::WrongClock;
