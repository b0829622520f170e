//! Proposals, from the owner's command to their veto or execution.

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, Bytes},
};
use ande_client::{owner::date, proposal::Part};
use ande_contracts::AndeAdmin;
use serde_json::{Value, json};

use super::{Bridged, DAY, Page, URL, address};
use crate::safe::Safe;

const NEW: [u8; 5] = [21, 22, 23, 24, 25];

#[tokio::test(flavor = "multi_thread")]
async fn a_timelock_repeats_a_vetoed_proposal_and_the_validators_pass_it_after_14_days() {
    let (it, page) = (Bridged::start().await, Page::read());
    let chain = &it.chain;
    chain.give_to_timelock(chain.key.key.address(), Address::ZERO).await;
    let line = page.replace_attesters(&NEW);
    let propose = async |id: u64| {
        let scheduled = it.json(&line);
        let pending = chain.owner("show")["pending"][0]["changes"].clone();
        let words = "propose: replace the attesters with a committee of 3 of 5";
        assert!(pending[0].as_str().unwrap().starts_with(words), "{pending}");
        chain.wait().await;
        let execute = format!("execute {} --key any.key", scheduled["operation"].as_str().unwrap());
        assert_eq!(chain.expect(&execute, "done", 1)["proposal"], id);
        assert!(chain.text(&line).contains(&format!("already proposal {id}")));
    };
    it.rejects(&page.replace_attesters(&[21, 22]), "must be from 2 to 2");
    it.rejects(&page.replace_attesters(&[21, 22, 21]), "two seats");
    assert_eq!(chain.text(&page.show), "No proposal is open.\n");

    propose(1).await;
    it.rejects(&page.veto(1, 11).replace("11.key", "any.key"), "has no vote");
    assert!(chain.text(&page.veto(1, 11)).contains("The attesters oppose"));
    assert!(chain.text(&page.veto(1, 12)).contains("have vetoed the proposal"));
    it.rejects(&page.execute(1), "no proposal is open");

    propose(2).await;
    it.rejects(&page.approve(1, 1), "the open proposal is 2, not 1");
    assert!(chain.text(&format!("{} --dry-run", page.approve(2, 1))).starts_with("cast send"));
    assert_eq!(it.proposal()["validators"]["approvals"], 0);
    let said = chain.text(&page.approve(2, 1));
    assert!(said.contains("approvals 1000 of 1334 (334 more needed)"), "{said}");
    assert!(said.contains(&format!("{} at \"{URL}\"", address(25))), "{said}");
    assert_eq!(it.json(&page.approve(2, 1))["steps"], json!([]));
    it.rejects(&page.execute(2), "lacks an approval");
    let proposal = it.json(&page.approve(2, 2))["proposal"].take();
    assert_eq!(proposal["due_at"], proposal["due_if_unopposed_at"]);
    chain.pass(13 * DAY).await;
    it.rejects(&page.execute(2), &date(proposal["due_at"].as_u64().unwrap()));
    chain.pass(DAY).await;
    assert!(chain.text(&page.execute(2)).contains("Proposal 2 is executed"));
    assert_eq!(it.members().await, NEW.map(address));
    it.rejects(&line, "already the attester committee");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_safe_proposes_and_a_safe_or_a_key_withdraws() {
    let (it, page) = (Bridged::start().await, Page::read());
    let safe = Safe::deploy(&it.chain.l1).await;
    let from = *safe.contract.address();
    it.chain.hand_over(from).await;
    let sign = async |line: &str, file: &str| {
        it.chain
            .text(&line.replace("--key owner.key", &format!("--from {from} --safe-batch {file}")));
        safe.execute(it.chain.file(file).to_str().unwrap()).await;
    };
    sign(&page.replace_attesters(&NEW), "propose.json").await;
    assert_eq!(it.proposal()["id"], 1);
    it.chain.rejects("withdraw-proposal 2 --dry-run", "the open proposal is 1, not 2");
    sign("owner withdraw-proposal 1 --network network.json --key owner.key", "withdraw.json").await;
    assert_eq!(it.proposal(), Value::Null);

    sign(&page.replace_attesters(&NEW), "again.json").await;
    it.chain.hand_over(it.chain.key.key.address()).await;
    it.chain.expect("withdraw-proposal 2 --key owner.key", "done", 1);
    assert_eq!(it.proposal(), Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_upgrade_to_the_code_of_this_release_is_recognized() {
    let (it, page) = (Bridged::start().await, Page::read());
    let (chain, bank) = (&it.chain, it.chain.l1.bank());
    let admin = AndeAdmin::new(*it.administered.admin.address(), &bank);
    let (mut copies, mut calls) = (Vec::new(), Vec::new());
    for part in Part::BRIDGE {
        let copy =
            RawCallBuilder::new_raw_deploy(&bank, part.code().initcode()).deploy().await.unwrap();
        calls.push(it.administered.upgrade(part, copy).unwrap());
        copies.push(copy);
    }
    let wrong_code = it.administered.upgrade(Part::Bridge, copies[2]).unwrap();
    let wrong_target = AndeAdmin::Call { target: chain.l1.token, ..calls[0].clone() };
    let longer = Bytes::from([&calls[0].data[..], &[1]].concat());
    let more_data = AndeAdmin::Call { data: longer, ..calls[0].clone() };
    let mixed = [&calls[..], &[wrong_code, wrong_target, more_data]].concat();
    admin.propose(mixed).send().await.unwrap().get_receipt().await.unwrap();
    let shown = it.proposal();
    let marks: Vec<_> =
        shown["calls"].as_array().unwrap().iter().map(|it| &it["recognized"]).collect();
    assert_eq!(json!(marks), json!([true, true, true, true, false, false, false]), "{shown}");
    assert_eq!(chain.text(&page.show).matches("!!! NOT RECOGNIZED").count(), 3);
    it.rejects(&page.approve(1, 11), "does not recognize");
    chain.text(&format!("{} --accept-unrecognized", page.approve(1, 11)));

    admin.propose(calls).send().await.unwrap().get_receipt().await.unwrap();
    for key in [1, 2, 11, 12] {
        chain.text(&page.approve(2, key));
    }
    let proposal = it.proposal();
    assert_eq!(proposal["due_at"], proposal["due_if_both_approve_at"]);
    chain.pass(2 * DAY).await;
    assert_eq!(it.json(&page.execute(2))["calls"], proposal["calls"]);
    assert_eq!(it.proposal(), Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_validators_replace_an_attester_contract_whose_code_is_broken() {
    let (it, page) = (Bridged::start().await, Page::read());
    let (chain, bank) = (&it.chain, it.chain.l1.bank());
    let admin = AndeAdmin::new(*it.administered.admin.address(), &bank);
    let code = RawCallBuilder::new_raw_deploy(&bank, Part::Attesters.code().initcode());
    let (broken, sound) = (chain.l1.coordinator, code.deploy().await.unwrap());
    for (id, code) in [(1, broken), (2, sound)] {
        let calls = vec![it.administered.upgrade(Part::Attesters, code).unwrap()];
        admin.propose(calls).send().await.unwrap().get_receipt().await.unwrap();
        assert_eq!(it.proposal()["attesters"].is_null(), code == sound);
        for key in [1, 2] {
            chain.text(&format!("{} --accept-unrecognized", page.approve(id, key)));
        }
        chain.pass(14 * DAY).await;
        chain.text(&page.execute(id));
    }
    assert_eq!(it.members().await, [11, 12, 13].map(address));
}
