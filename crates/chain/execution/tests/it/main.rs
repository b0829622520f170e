//! Properties of execution, one file per subject.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

mod common;
mod engine_api_bridge;
mod engine_api_builder;
mod engine_api_common;
mod engine_api_differential;
mod engine_api_executor;
mod engine_api_fees;
mod engine_api_forks;
mod evm_anvil;
mod evm_blocks;
mod evm_fees;
mod evm_forks;
mod evm_genesis;
mod evm_reads;
mod evm_restart;
mod evm_slow;
mod evm_tracers;
mod evm_witness;
mod none;
// Part of it is for the crash tests.
#[allow(dead_code)]
mod state_common;
mod state_damage;
mod state_store;
mod state_sync;
