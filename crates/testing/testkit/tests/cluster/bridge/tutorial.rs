//! The commands of the bridge tutorial, and their edge cases. `documented` runs them on its cluster.

use alloy::{
    eips::eip4788::BEACON_ROOTS_ADDRESS,
    primitives::{Address, U256, utils::parse_ether},
    providers::Provider as _,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::AndeToken;
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;

use super::{
    addresses, admin,
    documented::{Reader, blocks},
};
use crate::{devnet::BUSY, eras::send};

/// The withdrawal of `QuirkyToken`.
const OF_QUIRKY: u64 = 1;
/// The tutorial's shell function, for commands that run in a shell of their own.
const FUNCTION: &str = r#"bridge() { ande bridge "$@" --node $L2 --l1-rpc $L1; }"#;

/// Runs commands that may use the tutorial's function.
async fn shell(reader: &Reader, commands: &str) -> Result<String> {
    reader.run(&format!("{FUNCTION}\n{commands}")).await
}

/// Checks that a command prints these words, and no escape character.
pub(super) async fn says(reader: &Reader, command: &str, words: &str) -> Result<()> {
    let said = shell(reader, &format!("bridge {command} || echo exit code $?")).await?;
    ensure!(said.contains(words) && !said.contains('\x1b'), "{command}: {said:?}");
    Ok(())
}

async fn json(reader: &Reader, command: &str) -> Result<Value> {
    let said = shell(reader, &format!("bridge {command} --json 2>notes || cat notes")).await?;
    serde_json::from_str(&said).map_err(|_| eyre::eyre!("{command}: {said}"))
}

async fn l1_balance(cluster: &TestCluster, reader: &Reader, variable: &str) -> Result<U256> {
    let token = AndeToken::new(reader.variables[variable].parse()?, cluster.l1()?);
    Ok(token.balanceOf(reader.address).call().await?)
}

pub(super) async fn both_ways(cluster: &mut TestCluster, reader: &mut Reader) -> Result<()> {
    let [ether, tokens, dry_run] = blocks("docs/tutorials/bridge.md")?;
    let (l1, bridge) = (cluster.l1()?, addresses(cluster)?.bridge);
    ensure!(ether.starts_with(FUNCTION));
    let said = reader.run(&ether).await?;
    cluster.say(&said);
    for words in ["deposit 0: arrived in block", "withdrawal 0: claimed\n", "1 of 1 must sign"] {
        ensure!(said.contains(words), "{said}");
    }
    ensure!(l1.get_balance(bridge).await? == parse_ether("1.5")?);

    deposit_quirky_token(cluster, reader).await?;
    withdraw_without_attesters(cluster, reader).await?;

    let before = l1_balance(cluster, reader, "TOKEN").await?;
    let said = shell(reader, &tokens).await?;
    cluster.say(&said);
    ensure!(before - l1_balance(cluster, reader, "TOKEN").await? == wei(95), "{said}");
    let listed = json(reader, "tokens --token $TOKEN --account $ME").await?;
    for field in ["locked", "rollup_supply", "rollup_balance"] {
        ensure!(listed[0][field] == serde_json::to_value(wei(95))?, "{listed}");
    }

    says(reader, &format!("claim {OF_QUIRKY} --key my.key --wait"), "withdrawal 1: claimed\n")
        .await?;
    ensure!(l1_balance(cluster, reader, "QUIRKY").await? == U256::from(940_500_000));

    let printed = shell(reader, &dry_run).await?;
    let (deposit, withdrawal) = printed.trim().split_once('\n').wrap_err("not two commands")?;
    ensure!(withdrawal.contains("--gas-limit 1000000"), "{withdrawal}");
    reader.run(&format!("{deposit} --private-key $KEY\n{withdrawal} --private-key $KEY")).await?;
    ensure!(l1.get_balance(bridge).await? == parse_ether("2.5")?);
    deposit_to_a_rejecting_recipient(reader).await?;
    for number in [3, 4] {
        let claim = format!("claim {number} --key my.key --wait");
        says(reader, &claim, &format!("withdrawal {number}: claimed\n")).await?;
    }
    ensure!(l1.get_balance(bridge).await? == wei(2));
    rejections(reader).await?;
    deposits_respect_the_owner(cluster, reader).await
}

/// The gate sends the deposit back to the reader as withdrawal 4.
async fn deposit_to_a_rejecting_recipient(reader: &Reader) -> Result<()> {
    // That contract of the rollup rejects a call without data.
    let deposit = format!("deposit 0.1 --to {BEACON_ROOTS_ADDRESS} --key my.key --wait");
    says(reader, &deposit, "rejects ether").await?;
    says(reader, &format!("{deposit} --force"), "ande bridge claim 4\nexit code 3").await?;
    let returned = json(reader, "status --withdrawal 4").await?;
    ensure!(returned["message"]["to"] == serde_json::to_value(reader.address)?, "{returned}");
    Ok(())
}

/// Finishes a pair that exists only on L1, and deposits despite a leftover allowance.
async fn deposit_quirky_token(cluster: &TestCluster, reader: &mut Reader) -> Result<()> {
    std::fs::write(
        reader.dir.join("contracts/src/QuirkyToken.sol"),
        include_str!("QuirkyToken.sol"),
    )?;
    let on_l1 = "--rpc-url $L1 --private-key $KEY";
    let create = format!(
        "forge create contracts/src/QuirkyToken.sol:QuirkyToken {on_l1} --broadcast --json \
         2>notes | jq -r .deployedTo"
    );
    let token: Address = reader.run(&create).await?.trim().parse()?;
    reader.variables.insert("QUIRKY".into(), token.to_string());

    let deposit = "deposit 100 --token $QUIRKY --key my.key --wait";
    says(reader, deposit, "has no pair").await?;
    let planned = json(reader, "add-token $QUIRKY --dry-run").await?;
    let create_pair = planned["steps"][0]["cast"].as_str().wrap_err("no step")?;
    reader.run(&format!("{create_pair} --private-key $KEY")).await?;
    says(reader, deposit, "is not deployed; run `ande bridge add-token").await?;
    says(reader, "tokens", "not deployed").await?;
    let added = json(reader, "add-token $QUIRKY --key my.key").await?;
    ensure!(added["steps"].as_array().map(Vec::len) == Some(1), "{added}");
    let again = json(reader, "add-token $QUIRKY --key my.key").await?;
    ensure!(again["steps"] == serde_json::json!([]) && again["pair"] == added["pair"], "{again}");

    let spender: Address = serde_json::from_value(added["pair"]["token_bridge"].clone())?;
    reader
        .run(&format!("cast send $QUIRKY 'approve(address,uint256)' {spender} 1 {on_l1}"))
        .await?;
    let done = json(reader, deposit).await?;
    let hash = done["steps"][2]["transaction"].as_str().wrap_err("not three steps")?;
    says(reader, &format!("status --deposit {hash}"), "deposit 1: arrived").await?;
    let by_node = cluster.rpc(0)?.call::<Value>("ande_getDeposit", serde_json::json!([hash])).await;
    ensure!(format!("{by_node:?}").contains("ande bridge status --deposit"), "{by_node:?}");
    let token = AndeToken::new(token, cluster.l1()?);
    ensure!(token.allowance(reader.address, spender).call().await?.is_zero());
    ensure!(token.balanceOf(spender).call().await? == U256::from(100_000_000));
    says(reader, "tokens --account $ME", "900 \"Q").await
}

/// Starts the withdrawal [`OF_QUIRKY`], whose root nobody can record while the attester is down.
async fn withdraw_without_attesters(cluster: &mut TestCluster, reader: &Reader) -> Result<()> {
    cluster.stop_attester(0).await?;
    says(reader, "withdraw 40.5 --token $QUIRKY --key my.key", "withdrawal 1: sent").await?;
    let status = format!("status --withdrawal {OF_QUIRKY}");
    wait_until("the withdrawal is posted", BUSY, async || {
        Ok((json(reader, &status).await?["state"] == "posted").then_some(()))
    })
    .await?;
    says(reader, &status, "waits for attesters").await?;
    says(reader, &format!("claim {OF_QUIRKY} --key my.key"), "exit code 1").await?;
    record_at_own_cost(cluster, reader).await
}

/// Restarts the attester while the validators have no ether, so that only `claim` can record.
async fn record_at_own_cost(cluster: &mut TestCluster, reader: &Reader) -> Result<()> {
    let (l1, mut balances) = (cluster.l1()?, Vec::new());
    let set_balance = async |account: Address, wei: U256| {
        l1.client().request::<_, Value>("anvil_setBalance", (account, wei)).await
    };
    for node in 0..cluster.size() {
        let validator = cluster.node(node)?.address();
        balances.push((validator, l1.get_balance(validator).await?));
        set_balance(validator, U256::ZERO).await?;
    }
    cluster.restart_attester(0)?;
    let claim = format!("claim {OF_QUIRKY} --key my.key");
    let done = wait_until("the attester signs", BUSY, async || Ok(json(reader, &claim).await.ok()))
        .await?;
    cluster.say(&format!(
        "`claim` attested and recorded with {} and {} gas",
        done["steps"][0]["gas"], done["steps"][1]["gas"]
    ));
    ensure!(done["steps"].as_array().map(Vec::len) == Some(2), "{done}");
    for (validator, balance) in balances {
        set_balance(validator, balance).await?;
    }
    Ok(())
}

async fn rejections(reader: &Reader) -> Result<()> {
    let blocked = "0x000000000000000000000000000000000000dead";
    for (command, words) in [
        ("claim 0 --key my.key", "is claimed"),
        ("status --withdrawal 2", "claimed\n"),
        ("claim 99 --key my.key", "no withdrawal 99"),
        ("deposit 1 --to $CONSENSUS --key my.key", "a contract on this chain only"),
        ("deposit 1", "no paying account"),
        ("status --deposit 1 --json", r#""delivered": true"#),
        ("status --deposit 0x12", "exit code 2"),
        ("add-token $ME --key my.key", "not an ERC-20 token"),
        ("deposit 0.0000001 --token $QUIRKY --key my.key", "6 decimals"),
        ("deposit 941 --token $QUIRKY --key my.key", "has only 940.5"),
        ("withdraw 60 --token $QUIRKY --key my.key", "has only 59.5"),
        ("withdraw 1 --token $QUIRKY --to $QUIRKY --key my.key", "a contract of the token"),
        (&format!("withdraw 1 --token $QUIRKY --to {blocked} --key my.key"), "stay locked"),
        ("exit-recipient $CONSENSUS --key my.key", "rejects ether"),
    ] {
        says(reader, command, words).await?;
    }
    Ok(())
}

/// A deposit stops at the owner's cap, and needs `--force` while a proposal is open.
async fn deposits_respect_the_owner(cluster: &TestCluster, reader: &Reader) -> Result<()> {
    let (bridge, ether) = (addresses(cluster)?.bridge.to_string(), Address::ZERO.to_string());
    send(cluster, &bridge, &["setCap(address,uint256)", &ether, "3ether"]).await?;
    says(reader, "status", "with a deposit cap of 3").await?;
    says(reader, "deposit 1.5 --key my.key", "`ande owner cap`").await?;

    let admin = admin(cluster).await?.to_string();
    send(cluster, &admin, &["propose((address,bytes)[])", &format!("[({bridge},0x)]")]).await?;
    says(reader, "status", "awaits approval").await?;
    says(reader, "deposit 1 --key my.key", "proposal 1 is open").await?;
    says(reader, "deposit 1 --key my.key --force --dry-run", "cast send").await?;
    send(cluster, &admin, &["withdraw(uint64)", "1"]).await
}
