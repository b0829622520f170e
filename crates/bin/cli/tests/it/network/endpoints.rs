//! `apply` and `verify` behind endpoints that behave as providers and default nodes do.

use alloy::primitives::U128;
use ande_client::amount::wei;
use ande_l1::test_support::{Liar, Lie, unreliable};
use serde_json::{Value, json};

use super::{L1, STEPS, Team, assert_contains};

#[tokio::test(flavor = "multi_thread")]
async fn a_launch_survives_an_unreliable_endpoint_and_is_verified_without_an_index() {
    let (team, l1) = (Team::ready(), L1::start().await);
    l1.set_balance(team.deployer, wei(100)).await;
    let apply = |url: &str| team.command(&["apply", "--l1-rpc", url]);
    let output = unreliable::run(&l1.anvil.url(), &["network", "apply"], apply);
    let notes = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{notes}");
    assert_eq!(l1.nonce(team.deployer).await, STEPS);

    let journal: Vec<Value> = serde_json::from_str(&team.read("transactions.json")).unwrap();
    assert_eq!(team.network()["l1_deployment_block"], journal[0]["block"]);
    let head = l1.rpc("eth_blockNumber", json!([])).await;
    let head = u64::from_str_radix(&head.as_str().unwrap()[2..], 16).unwrap();
    assert!(head >= journal.last().unwrap()["block"].as_u64().unwrap() + 2, "{notes}");

    l1.rpc("anvil_mine", json!([20])).await;
    let old_geth = Liar::start(l1.anvil.url()).await;
    old_geth.tell(Lie::Unindexed);
    team.json(&["verify", "--l1-rpc", old_geth.url().as_str()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejection_for_the_fee_cap_does_not_raise_later_offers() {
    let (team, l1) = (Team::ready(), L1::start().await);
    l1.set_balance(team.deployer, wei(1_000)).await;
    let geth = Liar::start(l1.anvil.url()).await;
    geth.tell(Lie::FeeCap);
    let apply = async |gwei: u128| {
        l1.rpc("anvil_setNextBlockBaseFeePerGas", json!([U128::from(gwei * 10u128.pow(9))])).await;
        l1.rpc("evm_mine", json!([])).await;
        team.run(&["apply", "--l1-rpc", geth.url().as_str()])
    };
    let rejected = apply(2_000).await;
    assert_contains(&rejected.err, &["may cost more than 1 ether", "--rpc.txfeecap"]);
    assert_eq!((rejected.code, l1.nonce(team.deployer).await), (1, 0));
    // Twice this base fee would exceed the cap for the largest transactions, but once does not.
    let applied = apply(150).await;
    assert_eq!(applied.code, 0, "{applied:?}");
}
