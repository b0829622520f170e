//! `ande recover` on anvil, with the commands of the page.

use ande_client::owner::date;
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator};
use ande_l1::test_support::TestValidator;
use serde_json::{Value, json};

use crate::owner::{Chain, documented};

const DAY: u64 = 86_400;

/// Runs a step that the contract rejects, and returns the outcome.
#[track_caller]
fn blocked(chain: &Chain, line: &str, reason: &str) -> Value {
    let (ok, out, err) = chain.run(&format!("{line} --json"));
    assert!(!ok && out.contains(reason), "{line}: {out}{err}");
    let outcome: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(outcome["steps"], json!([]));
    outcome
}

/// Checks that an outcome gives its time as a date, and moves L1's clock there.
async fn wait_for(chain: &Chain, outcome: &Value) {
    let time = outcome["possible_at"].as_u64().unwrap();
    assert!(outcome.to_string().contains(&date(time)), "{outcome}");
    chain.l1.rpc("evm_setNextBlockTimestamp", (time,)).await;
    chain.l1.mine(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_escape_is_announced_and_then_takes_in_the_forced_transaction() {
    let chain = Chain::start().await;
    chain.launch().await;
    let [preview, escape, ..] = documented::<6>("halt-and-relaunch.md");
    let coordinator = AndeSequencerCoordinator::new(chain.l1.coordinator, chain.l1.bank());
    blocked(&chain, &preview, "no forced transaction is pending");
    chain.l1.force(&[1, 2, 3]).await;
    wait_for(&chain, &blocked(&chain, &escape, "an escape is possible from")).await;
    assert!(chain.run(&escape.replace("--yes", "")).2.contains("pass --yes"));

    let (ok, out, err) = chain.run(&preview);
    assert!(ok && out.starts_with("cast send") && err.contains("only announces"), "{out}{err}");
    assert!(chain.text(&escape).contains("only announces"));
    wait_for(&chain, &blocked(&chain, &escape, "an escape is possible from")).await;
    assert_eq!(coordinator.forcedState().call().await.unwrap().head, 0);
    let said = chain.text(&escape);
    assert!(said.contains("puts 1 of the forced") && said.contains("after block 0"), "{said}");
    assert_eq!(coordinator.forcedState().call().await.unwrap().head, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relaunch_names_its_date_and_the_validator_that_it_unseats() {
    let chain = Chain::start().await;
    chain.launch().await;
    let [_, _, preview_halt, halt, preview, relaunch] = documented("halt-and-relaunch.md");
    let consensus = AndeConsensus::new(chain.l1.consensus, chain.l1.bank());
    blocked(&chain, &preview, "the chain is not halted");
    wait_for(&chain, &blocked(&chain, &preview_halt, "a halt is possible from")).await;
    assert!(chain.text(&halt).contains("reorgs out every block after block 0"));
    assert!(!consensus.launched().call().await.unwrap());
    blocked(&chain, &halt, "already halted");

    let present = chain.l1.provider(&TestValidator::new(1, "").key);
    let present = AndeConsensus::new(chain.l1.consensus, present);
    present.confirmPresence(1).send().await.unwrap().get_receipt().await.unwrap();
    chain.pass(13 * DAY).await;
    wait_for(&chain, &blocked(&chain, &relaunch, "unseats the absent")).await;
    blocked(&chain, &relaunch, "needs 2 validators, but only 1");

    let newcomer = TestValidator::new(3, "http://127.0.0.1:1");
    let allow = consensus.setAllowed(newcomer.key.address(), true);
    allow.send().await.unwrap().get_receipt().await.unwrap();
    chain.l1.register(&newcomer).await;
    let planned: Value = serde_json::from_str(&chain.text(&format!("{preview} --json"))).unwrap();
    assert_eq!(planned["unseated"], json!([2]));
    assert!(!consensus.launched().call().await.unwrap());
    assert!(chain.text(&relaunch).contains("Validator 2 loses its seat"));
    assert!(consensus.launched().call().await.unwrap());
}
