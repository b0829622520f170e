//! The removal of a validator, and the dates that the validator commands print.

use std::time::{Duration, SystemTime};

use ande_l1::test_support::TestValidator;
use serde_json::{Value, json};

use crate::{
    owner::{Chain, documented},
    safe::Safe,
    validator::key_file,
};

#[tokio::test(flavor = "multi_thread")]
async fn a_safe_replaces_a_validator_as_the_page_describes() {
    let chain = Chain::start().await;
    chain.launch().await;
    let safe = Safe::deploy(&chain.l1).await;
    let (from, successor) = (*safe.contract.address(), chain.key.key.address());
    chain.give_to_timelock(from, alloy::primitives::Address::ZERO).await;
    chain.l1.give_tokens(successor, 1_000).await;
    let [request, execute, show, approve] = documented::<4>("replace-a-validator.md").map(|line| {
        let line = line.replace("$SAFE", &from.to_string()).replace("$ID", "2");
        line.replace("$SUCCESSOR", &successor.to_string())
    });
    let as_safe = format!("--from {from} --safe-batch other.json");
    chain.rejects(&format!("remove-validator 2 {as_safe}"), "name a newcomer's owner account");
    let unknown = format!("remove-validator 9 --successor {successor} {as_safe}");
    chain.rejects(&unknown, "validator 9 cannot be removed");
    chain.expect(&format!("cancel-removal {as_safe}"), "done", 0);

    let planned: Value = serde_json::from_str(&chain.text(&format!("{request} --json"))).unwrap();
    let replacement = format!("request the replacement of validator 2 by {successor}");
    assert_eq!(planned["changes"][1], replacement);
    safe.execute(chain.file("replace.json").to_str().unwrap()).await;
    chain.wait().await;
    chain.text(&execute.replace("$OPERATION", planned["operation"].as_str().unwrap()));
    assert!(chain.text(&request).contains("already done"));
    let shown = chain.text(&show);
    assert!(shown.contains("is ready with the first batch after 20"), "{shown}");
    let cancel = chain.expect(&format!("cancel-removal {as_safe}"), "waiting", 1);
    assert_eq!(cancel["changes"], json!(["cancel the removal of a validator"]));

    let register = format!(
        "validator register --network network.json --key owner.key --stake 1000 --endpoint \
         http://127.0.0.1:1 --node-id 0x{}",
        "07".repeat(32)
    );
    let (ok, _, err) = chain.run(&register);
    assert!(!ok && err.contains("the removal of validator 2 is not ready"), "{err}");
    let keys = [1, 2].map(|number| key_file(chain.dir.path(), &TestValidator::new(number, "")));
    chain.text(&format!("validator confirm-presence --network network.json --key {}", keys[1]));
    assert!(chain.text(&show).contains("has confirmed its presence"));
    for key in &keys {
        chain.text(&approve.replace("--keystore owner.json", &format!("--key {key}")));
    }
    assert!(chain.text("validator list --network network.json").contains("The removal is ready"));

    // Epoch 2 begins 40 blocks of 250 ms from now, by the clock of L1, which is two days ahead.
    let said = chain.text(&register);
    let date = said.split("it joins with epoch 2, expected at ").nth(1).expect(&said).trim();
    let wait = humantime::parse_rfc3339(date).unwrap().duration_since(SystemTime::now()).unwrap();
    let error = wait.abs_diff(Duration::from_secs(48 * 3_600 + 10));
    assert!(error < Duration::from_secs(60), "{said}");
    let list = chain.text("validator list --network network.json");
    assert!(list.contains("validator 2 is out of the validator set from epoch 2, expected at 20"));
    let (ok, _, err) =
        chain.run(&format!("validator claim --network network.json --key {}", keys[1]));
    assert!(!ok && err.contains("can claim its stake after the unbonding delay, expected at 20"));
    let (_, _, exit) = chain.run("validator exit --network network.json --key owner.key --dry-run");
    assert!(
        exit.contains("if this is sent now, the validator is out of the validator set"),
        "{exit}"
    );
}
