//! Tools of the tests that ask execution clients: a real client, and blocks full of everything.

pub mod ethereumjs;
pub mod ethrex;
pub mod evolve;
pub mod fake;
pub mod fork_workload;
pub mod programs;
pub mod workload;

use alloy_primitives::Address;
use ande_execution::system_contracts;

use crate::common::{genesis_json_with, wallet};

/// A genesis with ether for the wallets of the workload, a contract with storage, and what
/// external clients ask for on top.
pub fn genesis_json() -> String {
    genesis_with_forks(&[])
}

/// The same with the names and times of forks.
pub fn genesis_with_forks(forks: &[(&str, u64)]) -> String {
    let mut alloc: Vec<String> = (0..workload::SENDERS)
        .map(|number| {
            format!(r#""{}": {{"balance": "0x3635c9adc5dea00000"}}"#, wallet(number).address)
        })
        .collect();
    alloc.extend(system_contracts().map(|(address, code)| {
        format!(r#""{address}": {{"balance": "0x0", "nonce": "0x1", "code": "{code}"}}"#)
    }));
    // SLOAD(0) + 1 -> SSTORE(0): counts its calls from 41.
    alloc.push(format!(
        r#""{COUNTER}": {{"balance": "0x7", "nonce": "0x1", "code": "0x5f546001015f5500",
            "storage": {{"0x0000000000000000000000000000000000000000000000000000000000000000":
                "0x0000000000000000000000000000000000000000000000000000000000000029"}}}}"#
    ));
    let blobs = r#"{"target": 3, "max": 6, "baseFeeUpdateFraction": 3338477}"#;
    let (mut times, mut schedule) = (String::new(), format!(r#""cancun": {blobs}"#));
    for (fork, time) in forks {
        times += &format!(r#", "{fork}Time": {time}"#);
        schedule += &format!(r#", "{fork}": {blobs}"#);
    }
    let nobody = Address::ZERO;
    let more =
        format!(r#"{times}, "depositContractAddress": "{nobody}", "blobSchedule": {{{schedule}}}"#);
    genesis_json_with(&alloc.join(","), &more)
}

/// The contract of the genesis.
pub const COUNTER: Address = Address::repeat_byte(0xc0);
