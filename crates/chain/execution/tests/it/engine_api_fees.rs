//! Execution clients that know nothing of fees accept the blocks across the switch, and across
//! changes of the gas limit.

use std::time::Duration;

use alloy_primitives::Address;
use ande_execution::{ExecutionClient, Executor as _, FeeReport};
use ande_primitives::fees::FUND;
use serde_json::{Value, json};

use crate::{
    common::GWEI,
    engine_api_common::{ethereumjs::EthereumJs, ethrex::Ethrex},
    engine_api_forks::joined,
    evm_fees::{deposit, genesis, node_of, paying, report},
};

/// Blocks are two seconds apart, so fees begin with block 3.
fn switching() -> Value {
    let gas_limits = [(4, 30_050_000), (12, 20_000_000)]
        .map(|(time, it)| json!({ "time": time, "gasLimit": it }));
    genesis(&json!({ "fees": [{ "time": 6, "notice": 0 }], "gasLimits": gas_limits }))
}

async fn accepts_the_blocks(client: impl Fn() -> ExecutionClient) {
    let node = node_of(&switching());
    let executor = joined(&node, client(), Vec::new());
    let (poster, mut gas_limits) = (Address::repeat_byte(0x90), Vec::new());
    for number in 1..=7 {
        let report = (number > 3).then(|| FeeReport {
            payee: poster,
            pay_to: poster,
            ..report(32 * number, &[(poster, GWEI)])
        });
        let (forced, pooled) =
            (vec![deposit(number - 1, FUND, 5)], vec![paying(0, number - 1, 2 * GWEI)]);
        // The executor fails unless the client finds the block valid.
        let block = executor.propose_within(
            Duration::MAX.into(),
            node.attributes().await,
            forced,
            pooled.into(),
            report,
        );
        let block = block.await.unwrap_or_else(|error| panic!("block {number}: {error}"));
        executor.commit(block.hash()).await.unwrap();
        assert_eq!(block.closing_call().is_some(), number >= 3);
        assert_eq!(
            node.outcomes().iter().filter(|(success, _)| *success).count(),
            2 + usize::from(number >= 3)
        );
        gas_limits.push(block.decode_header().unwrap().gas_limit);
    }
    assert_eq!(client().head().await.unwrap().hash, executor.head().await.hash);
    assert_eq!(
        gas_limits,
        [30_000_000, 30_029_295, 30_050_000, 30_050_000, 30_050_000, 30_020_656, 29_991_340]
    );
    println!(
        "2 blocks before fees and 5 with them: VALID with equal hashes, gas limits {gas_limits:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn ethrex_accepts_blocks_across_the_switch_to_fees() {
    let server = Ethrex::start(&switching().to_string()).await;
    accepts_the_blocks(|| server.client()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ethereumjs_accepts_blocks_across_the_switch_to_fees() {
    let server = EthereumJs::start_vm(&switching().to_string()).await;
    accepts_the_blocks(|| server.client()).await;
}
