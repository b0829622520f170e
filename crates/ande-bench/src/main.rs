//! `ande-bench`: measures the throughput of one node and of a cluster, with anvil and other peers
//! measured in the same run.
//!
//! | Where | What |
//! |---|---|
//! | `options`, `command` | the command line, and which measurement it asks for |
//! | `contracts` | the default benchmark: gas per second on published contracts, and reads |
//! | `compare`, `serial`, `soak`, `overload`, `states`, `followers`, `failover`, `fees`, `data`, `blob_space`, `sets`, `signers`, `virtual_time` | the other measurements |
//! | `target` | what is measured: nodes or anvil |
//! | `drive` | sends transactions and watches until they are in blocks |
//! | `signed`, `token` | transactions, signed before the clock starts |
//! | `validators` | keys and set of a chain without contracts |
//! | `large_state` | many accounts and slots |
//! | `recovery_rate`, `request_rate` | what this machine can do at all |
//! | `process`, `disk`, `steps`, `report` | CPU time and memory, disk space, times of blocks, tables |

mod blob_space;
mod command;
mod compare;
mod contracts;
mod data;
mod disk;
mod drive;
mod failover;
mod fees;
mod followers;
mod growth;
mod http;
mod large_state;
mod options;
mod overload;
mod process;
mod recovery_rate;
mod report;
mod request_rate;
mod serial;
mod sets;
mod signed;
mod signers;
mod soak;
mod states;
mod steps;
mod target;
mod token;
mod validators;
mod virtual_time;

/// That of packaged nodes, whose code `virtual_time` and `data` run in this process.
#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    command::main()
}
