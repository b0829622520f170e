//! `ande-bench`: measures the throughput of one node and of a cluster, with anvil and other peers
//! measured in the same run.
//!
//! | Where | What |
//! |---|---|
//! | `options`, `command` | the command line, and which measurement it asks for |
//! | `contracts` | the default benchmark: gas per second on published contracts, and reads |
//! | `compare`, `soak`, `overload`, `slow_senders`, `states`, `failover`, `data`, `sets` | the other measurements |
//! | `wan` | the latency of validators that are far apart |
//! | `worst_cases` | the cost of the worst request for every RPC method |
//! | `target` | what is measured: nodes or anvil |
//! | `drive`, `pacing` | sends transactions and watches until they are in blocks |
//! | `signed`, `token` | transactions, signed before the clock starts |
//! | `validators` | keys and set of a chain without contracts |
//! | `large_state` | many accounts and slots |
//! | `process`, `disk`, `steps`, `report` | CPU time and memory, disk space, times of blocks, tables |

#![allow(clippy::disallowed_methods, reason = "this crate is not shipped")]

mod command;
mod compare;
mod contracts;
mod data;
mod disk;
mod drive;
mod failover;
mod growth;
mod http;
mod large_state;
mod options;
mod overload;
mod pacing;
mod process;
mod report;
mod sets;
mod signed;
mod slow_senders;
mod soak;
mod states;
mod steps;
mod target;
mod token;
mod validators;
mod wan;
mod worst_cases;

/// The allocator of packaged nodes, because `data` and the execution bound run in this process.
#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    command::main()
}
