//! Wrong values are rejected together, with line and remedy, before anything is sent.

use std::fs;

use ande_client::amount::wei;
use serde_json::json;

use super::{
    ATTESTER, GUARDIAN, L1, MULTISIG, TREASURY, Team, assert_contains, assert_problems, validators,
};

#[tokio::test]
async fn wrong_values_are_reported_together_and_nothing_is_sent() {
    let l1 = L1::start().await;
    let team = Team::init();
    assert_contains(&team.run(&["init"]).err, &["network.toml exists"]);
    let unfilled = [
        ("id =", "chain.id must be a whole number from 1"),
        ("proposers", "owner.proposers must be a list of 1 to 16"),
        ("guardian", "owner.guardian must be an address"),
        ("owners", "validators.owners must be a list of 4 to 256"),
        ("attesters", "bridge.attesters must be a list of 1 to 32"),
    ];
    assert_problems(&team, &team.error("plan", &l1), &unfilled);

    let team = Team::ready();
    l1.set_balance(team.deployer, wei(10)).await;
    let (valid, [one, two, ..]) = (team.read("network.toml"), validators());
    let mistyped = "0x70997970c51812dc3A010C7d01b50e0d17dc79C8";
    let attesters = format!(
        "[\n{{ address = '{GUARDIAN}', url = 'a:1' }},\n{{ url = 'https://a/?key=1', address = '{one}' }}]"
    );
    for (key, value) in [
        ("chain.id", "31337"),
        ("chain.gas_limit", "1"),
        ("owner.timelock_hours", "24"),
        ("owner.executors", &json!([alloy::primitives::Address::ZERO]).to_string()),
        ("validators.owners", &json!([one, two, two, team.deployer, mistyped]).to_string()),
        ("validators.slash_sink", &json!(one).to_string()),
        (
            "stake_token.recipients",
            &format!("[{{ address = '{}', amount = 1 }}]", team.deployer.create(0)),
        ),
        ("validators.max", "4"),
        ("stake_token.per_validator", "999"),
        ("bridge.attesters", &attesters),
        ("bridge.threshold", "1"),
        (
            "bridge.token_caps",
            &format!(
                "[{{ address = '{two}', amount = '0.5', decimals = 0 }}, {{ address = '{two}', amount = 1 }}]"
            ),
        ),
        ("bridge.withdrawal_delay_seconds", "604801"),
        ("sponsor.delay_seconds", "59"),
        ("sponsor.max_fee_ether", "'0.00009'"),
        ("sponsor.daily_limit_ether", "'0.00008'"),
        ("bridge.deposit_cap_ether", "1_000_000_000_000_000_000"),
        ("fees.minFee", "0"),
        ("fees.maxL1Tip", "0.05"),
        ("fees.surplusTo", &json!(one).to_string()),
    ] {
        team.set(key, value);
    }
    let wrong = [
        ("id =", "chain.id must differ from l1.chain_id"),
        ("gas_limit", "chain.gas_limit must be a whole number from 20000000"),
        ("timelock_hours", "owner.timelock_hours must be a whole number from 48 to 336"),
        ("executors", "owner.executors[0] must not be the zero address"),
        ("owners", "validators.owners[2] repeats validators.owners[1]"),
        ("owners", "validators.owners[3] must not be the deployer"),
        ("owners", "validators.owners[4] is invalid: the address checksum"),
        ("slash_sink", "validators.slash_sink must be removed: slashed stake is always burnt"),
        ("recipients", "stake_token.recipients[0].address must not be one of the network's own"),
        ("token_caps", "bridge.token_caps[0].amount must be whole tokens above 0, with at most 0"),
        ("token_caps", "bridge.token_caps[1].address repeats an earlier entry"),
        ("max =", "validators.max must be a whole number from 5 to 256"),
        ("per_validator", "stake_token.per_validator must be at least validators.min_stake"),
        ("{ address", "bridge.attesters[0].address is also owner.guardian"),
        ("{ address", "bridge.attesters[0].url must be a URL"),
        ("{ url", "bridge.attesters[1].address is also validators.owners[0]"),
        ("{ url", "bridge.attesters[1].url becomes public"),
        ("threshold", "bridge.threshold must be a whole number from 2 to 2"),
        ("withdrawal_delay", "bridge.withdrawal_delay_seconds must be a whole number from 1 to"),
        ("delay_seconds", "sponsor.delay_seconds must be a whole number from 60 to 3600"),
        ("max_fee_ether", "sponsor.max_fee_ether must be at least 0.0001"),
        ("daily_limit_ether", "sponsor.daily_limit_ether must be from sponsor.max_fee_ether"),
        ("deposit_cap", "bridge.deposit_cap_ether is above 10^10: write whole ether"),
        ("minFee", "fees.minFee is invalid"),
        ("maxL1Tip", "fees.maxL1Tip must be whole wei, or an amount with its unit in quotes"),
        ("surplusTo", "fees.surplusTo is unknown"),
    ];
    assert_problems(&team, &team.error("apply", &l1), &wrong);

    // These values are wrong only on this L1.
    fs::write(team.path("network.toml"), &valid).unwrap();
    team.set("l1.chain_id", "1");
    let other_l1 = [("chain_id", "l1.chain_id differs from chain 31337")];
    assert_problems(&team, &team.error("apply", &l1), &other_l1);
    team.set("l1.chain_id", "31337");
    team.set("owner.proposers", &json!([one]).to_string());
    team.set("bridge.attesters", &format!("[{{ address = '{MULTISIG}', url = 'http://a:1' }}]"));
    team.set("chain.rotation_interval", "2");
    team.set("chain.windows_per_epoch", "2");
    team.edit(|file| file["stake_token"].as_table_mut().unwrap().clear());
    team.set("stake_token.address", &json!(ATTESTER).to_string());
    let cap = |token| format!("{{ address = '{token}', amount = 1 }}");
    team.set("bridge.token_caps", &format!("[{}, {}]", cap(TREASURY), cap(ATTESTER)));
    let unfit = [
        ("token_caps", "bridge.token_caps[0].address is not a contract on L1"),
        ("proposers", "owner.proposers[0] is not a contract on L1"),
        ("attesters", "bridge.attesters[0].address is a contract"),
        ("windows_per_epoch", "chain.windows_per_epoch is too low"),
        ("address", "stake_token.address is not a contract on L1"),
    ];
    assert_problems(&team, &team.error("apply", &l1), &unfit);
    // This code returns 6 for every call.
    l1.rpc("anvil_setCode", json!([ATTESTER, "0x60065f5260205ff3"])).await;
    assert_contains(&team.error("apply", &l1), &["has 6 decimals", "set decimals = 6"]);
    assert_eq!(l1.nonce(team.deployer).await, 0);

    let as_notepad_saves = format!("\u{feff}{}", valid.replace('\n', "\r\n"));
    fs::write(team.path("network.toml"), as_notepad_saves).unwrap();
    let plan = team.run(&["plan", "--l1-rpc", &l1.url()]);
    let shown = [
        "deploy AndeBridge (proxy)",
        "cost ",
        "Attesters: 1 of 1",
        "accepts 1000 ether",
        "`ande owner cap`",
    ];
    assert_contains(&format!("{}{}", plan.out, plan.err), &shown);

    fs::write(team.path("genesis.json"), "the team's own").unwrap();
    assert_contains(&team.error("apply", &l1), &["genesis.json is not from this deployment"]);
    fs::remove_file(team.path("genesis.json")).unwrap();
    l1.send(team.deployer, one, Vec::new()).await;
    assert_contains(&team.error("apply", &l1), &["transaction 1", "unused deployer"]);
    assert_eq!(l1.nonce(team.deployer).await, 1);
}
