//! From one sequencer to a set for everybody, and back in an emergency, while the chain runs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::Write as _,
    ops::Range,
    time::{Duration, Instant},
};

use alloy::{
    primitives::utils::parse_ether, providers::Provider as _, signers::local::PrivateKeySigner,
};
use ande_client::wait::wait_until;
use ande_devnet::{Account, LOAD_SENDERS, Load, LoadPlan, Mode, cli_binary, fund, register};
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{ContextCompat as _, Result, bail, ensure};
use serde_json::Value;

use crate::{
    bridge::round_trip,
    cluster_changes::{change, changed},
    documents::{fenced, path, read, run},
    forced::{consumed, force},
    rebuild::{lose_data, restore_one, restored, verify_up_to, wait_final},
};

const LIMIT: Duration = Duration::from_secs(120);
const STAKE: u64 = 1000;

/// What the owner does: the next sets decide by two thirds, take turns by weight, and take in anybody.
async fn open_to_everybody(cluster: &TestCluster) -> Result<()> {
    let page = read("docs/chain-owners/add-l1-settlement.md")?;
    let lines = page.lines().map(str::trim).filter(|line| line.starts_with("ande owner"));
    let [set, open] = lines.collect::<Vec<_>>()[..] else { bail!("other commands") };
    let (variables, dir) = (BTreeMap::from([("PATH".to_owned(), path()?)]), cluster.node(0)?.dir());
    let early = run(open, &variables, dir).await.err();
    let early = format!("{:#}", early.wrap_err("registration opened with a majority quorum")?);
    ensure!(early.contains("cannot open registration"), "{early}");
    run(&format!("{set}\n{open}"), &variables, dir).await.map(|_| ())
}

/// Waits until a set with this validator is frozen, and gives its epoch.
async fn seated(cluster: &TestCluster, node: usize) -> Result<u64> {
    let address = cluster.node(node)?.address();
    wait_until("a set with the newcomer is frozen", LIMIT, async || {
        let last = cluster.last_frozen_epoch().await?;
        Ok(cluster.is_member(last, address).await?.then_some(last))
    })
    .await
}

#[tokio::test]
async fn a_majority_of_an_operators_cluster_settles() -> Result<()> {
    // Epochs of 30 blocks.
    let plan = Plan {
        mode: Mode::Raft,
        settles: true,
        bridge: true,
        stakes: vec![STAKE; 3],
        rotation: 5,
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            let nodes = cluster.cluster().nodes();
            let addresses: Vec<_> = nodes.iter().map(|node| node.address()).collect();

            ensure!(cluster.observe(0).await?.mode() == "raft", "another mode");

            // Two of three decide, post and take in what was forced.
            cluster.kill(0).await?;
            let top = cluster.height().await;
            cluster.wait_height(1, top + 40, LIMIT).await?;
            force(cluster, &cluster.wallet().await?.next_transfer()?.raw).await?;
            let entry = consumed(cluster, 1, 0).await?;
            cluster.wait_batched(entry.block_number.wrap_err("no block")?, LIMIT).await?;
            round_trip::deposit_and_withdraw(cluster, 1).await?;
            let config = cluster.node(1)?.config_file();
            let words = ["schedule", "--config", config.to_str().wrap_err("the path is text")?];
            let turns = run_program(&cli_binary()?, &words, cluster.dir()).await?;
            let named = |node: usize| turns.contains(&addresses[node].to_string());
            ensure!(!named(0) && (named(1) || named(2)), "{turns}");
            cluster.restart(0)?;
            cluster.wait_height(0, cluster.height().await, LIMIT).await?;
            let last = cluster.rpc(1)?.height().await?;
            let chain = cluster.chain(1)?;
            for height in top + 5..=last {
                let header = chain.block(height).await?.wrap_err("no block")?.header;
                ensure!(header.proposer != addresses[0], "the lead was given back at {height}");
            }

            load.finish().await?;
            let top = cluster.wait_in_sync(LIMIT).await?;
            verify_up_to(cluster, top).await?;
            round_trip::claim(cluster, 2).await?;
            restore_one(cluster, 1).await?;
            cluster.check_invariants(&[]).await.map(|_| ())
        })
        .await
}

/// Opens the chain under load, and has a stranger make blocks with the operator's nodes. Gives the stranger's node.
async fn open(cluster: &mut TestCluster, owner: &Account) -> Result<usize> {
    open_to_everybody(cluster).await?;
    let newcomer = cluster.processes().add_node()?;
    let node = cluster.node(newcomer)?;
    let (contracts, l1) = (cluster.cluster().contracts(), cluster.cluster().l1_url());
    fund(owner, contracts.token, node.address(), STAKE).await?;
    let id = register(&l1, &contracts, node.keys(), &node.rpc_url(), STAKE).await?;
    let (config, source) = (node.config_file().display().to_string(), cluster.node(0)?.rpc_url());
    let fetch = ["snapshot", "fetch", "--json", "--config", &config, "--from", &source];
    run_program(&cli_binary()?, &fetch.map(str::to_owned), cluster.dir()).await?;
    cluster.processes().node_mut(newcomer)?.set_id(id);
    cluster.restart(newcomer)?;
    let epoch = seated(cluster, newcomer).await?;
    let (first, last) = cluster.heights_of(epoch);
    cluster.say(&format!("open from epoch {epoch} on: height {first}"));
    for node in [newcomer, 1] {
        cluster.wait_height(node, last, LIMIT).await?;
    }

    let chain = cluster.chain(1)?;
    let mut times = Vec::new();
    for height in first..=last {
        let block = chain.block(height).await?.wrap_err("no block")?;
        ensure!(block.signatures.len() >= 3, "a majority decided height {height}");
        times.push(block.header.timestamp_ms);
    }
    ensure!(cluster.observe(0).await?.mode() == "contract", "another mode");
    // Who joins under load may come late to its first window.
    let (mut proposers, mut next) = (BTreeSet::new(), first);
    wait_until("all four make blocks", LIMIT, async || {
        while let Some(block) = chain.block(next).await? {
            proposers.insert(block.header.proposer);
            next += 1;
        }
        Ok((proposers.len() == 4).then_some(()))
    })
    .await?;
    let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max();
    cluster.say(&format!("at most {longest:?} ms from block to block in epoch {epoch}"));
    Ok(newcomer)
}

/// Does what the page says for an emergency: owner and validators name nodes that make the chain without the contracts.
/// Gives their first height.
async fn fall_back(cluster: &mut TestCluster, members: Range<usize>) -> Result<u64> {
    let page = read("docs/chain-owners/add-l1-settlement.md")?;
    let [.., propose, agree, append] = fenced(&page)[..] else { bail!("other blocks") };
    let nodes = cluster.cluster().nodes();
    let urls: Vec<String> = nodes[members].iter().map(|node| node.rpc_url()).collect();
    let dirs: Vec<_> = nodes.iter().map(|node| node.dir().to_owned()).collect();
    let variables =
        BTreeMap::from([("PATH".to_owned(), path()?), ("MEMBERS".to_owned(), urls.join(" "))]);
    // The chain goes on, beyond a height that is too near.
    let hasty =
        |block: &str| block.replace("--in 30m", "--in 0s").replace("fallback.toml", "hasty.toml");
    run(&hasty(propose), &variables, &dirs[0]).await?;
    cluster.wait_height(0, cluster.height().await + 2, LIMIT).await?;
    let refused =
        run(&hasty(agree), &variables, &dirs[0]).await.err().wrap_err("blocks were given up")?;
    ensure!(refused.to_string().contains("--void-blocks"), "{refused}");
    let mut said = run(&propose.replace("--in 30m", "--in 20s"), &variables, &dirs[0]).await?;
    let mut signed = dirs[0].join("fallback.toml");
    for dir in &dirs {
        ensure!(!said.contains("cat fallback.toml"), "too few agree: {said}");
        if *dir != dirs[0] {
            fs::copy(&signed, dir.join("fallback.toml"))?;
            signed = dir.join("fallback.toml");
        }
        said = run(agree, &variables, dir).await?;
        if said.contains("cat fallback.toml") {
            break;
        }
    }
    let text = fs::read_to_string(&signed)?;
    let first = text.lines().find_map(|line| line.strip_prefix("first_height = "));
    let first = first.wrap_err_with(|| text.clone())?.parse()?;
    for (node, dir) in dirs.iter().enumerate() {
        if signed != dir.join("fallback.toml") {
            fs::copy(&signed, dir.join("fallback.toml"))?;
        }
        run(append, &variables, dir).await?;
        cluster.stop(node).await?;
        cluster.restart(node)?;
        cluster.wait_height(node, cluster.height().await + 1, LIMIT).await?;
    }
    ensure!(cluster.height().await < first, "the nodes took too long");
    cluster.processes().has_left_contracts(first);
    Ok(first)
}

/// What nodes on one machine need beside what `ande cluster settle` writes into `[l1]`, the last section.
const LOCAL: &str = "\
poll_interval_ms = 250
idle_interval_ms = 250

[batcher]
interval_ms = 1500
takeover_ms = 2000
max_calldata_bytes = 100000
blob_form = \"eip4844\"
";

/// Does what the page says: contracts for the running chain, its nodes registered and restarted one after the other.
/// Gives the first height of the contracts.
async fn settle(cluster: &mut TestCluster) -> Result<u64> {
    let l1 = cluster.cluster().l1_url();
    cluster.processes().anvil().start().await?;
    cluster.processes().anvil().mine_instantly().await?;
    let page = read("docs/chain-owners/add-l1-settlement.md")?;
    let [keys, first_machine, others, ..] = fenced(&page)[..] else { bail!("other blocks") };
    let mut variables =
        BTreeMap::from([("PATH".to_owned(), path()?), ("L1".to_owned(), l1.clone())]);
    let dirs: Vec<_> = cluster.cluster().nodes().iter().map(|node| node.dir().to_owned()).collect();
    run(keys, &variables, &dirs[0]).await?;
    let owner =
        ande_signing::keys::read_validator_key(&dirs[0].join("owner/validator.key"))?.address();
    Account::bank(&l1)?.send_ether(owner, parse_ether("1100")?).await?;
    let soon = "--in 20s --rotation-interval 5 --windows-per-epoch 6";
    let refused = run(&first_machine.replace("--in 2h", soon), &variables, &dirs[0]).await;
    let refused = format!("{:#}", refused.err().wrap_err("short epochs were taken")?);
    ensure!(refused.contains("raise --windows-per-epoch"), "{refused}");
    let sent = Account::bank(&l1)?.provider().get_transaction_count(owner).await?;
    ensure!(sent == 0, "contracts were made with short epochs");
    let soon = format!("{soon} --allow-short-epochs");
    for (index, dir) in dirs.iter().enumerate() {
        let block =
            if index == 0 { first_machine.replace("--in 2h", &soon) } else { others.to_owned() };
        if index == 1 {
            let early = run(others, &variables, &dirs[2]).await.err().wrap_err("out of order")?;
            ensure!(early.to_string().contains("--any-order"), "{early}");
        }
        let said = run(&block, &variables, dir).await?;
        let consensus = said.lines().find_map(|line| line.strip_prefix("consensus "));
        let consensus = consensus.wrap_err_with(|| said.clone())?.trim();
        variables.insert("CONSENSUS".to_owned(), consensus.to_owned());
        let config = cluster.cluster().nodes()[index].config_file();
        File::options().append(true).open(config)?.write_all(LOCAL.as_bytes())?;
    }
    let (done, said) = change(cluster, 0, &["promote", &cluster.node(1)?.rpc_url()]).await?;
    ensure!(!done && said.contains("will seat the members"), "{said}");
    // The same key for another chain.
    let mut genesis: Value =
        serde_json::from_slice(&fs::read(cluster.dir().join("genesis.json"))?)?;
    genesis["gasLimit"] = "0x2000000".into();
    fs::write(cluster.dir().join("other.json"), genesis.to_string())?;
    let config = fs::read_to_string(cluster.node(0)?.config_file())?;
    fs::write(dirs[0].join("other.toml"), config.replace("genesis.json", "other.json"))?;
    let again = first_machine.replace("node.toml", "other.toml").replace("--in 2h", &soon);
    let refused = run(&again, &variables, &dirs[0]).await.err().wrap_err("it was taken")?;
    ensure!(refused.to_string().contains("of another chain"), "{refused}");
    let staking = "ande validator top-up --config other.toml --stake 1";
    let refused = run(staking, &variables, &dirs[0]).await.err().wrap_err("it was staked")?;
    ensure!(refused.to_string().contains("would not start"), "{refused}");
    cluster.processes().has_contracts(variables["CONSENSUS"].parse()?).await?;
    cluster.processes().anvil().mine_in_intervals().await?;
    for node in 0..cluster.size() {
        cluster.stop(node).await?;
        cluster.restart(node)?;
        cluster.wait_height(node, cluster.height().await + 1, LIMIT).await?;
    }
    Ok(cluster.cluster().contract_heights().start)
}

/// A node loses its data. It gets the blocks of the time before the contracts from a file, and the others from the
/// settlement chain.
async fn rebuild(cluster: &mut TestCluster, lost: usize) -> Result<()> {
    let top = cluster.wait_in_sync(LIMIT).await?;
    wait_final(cluster, top).await?;
    let file = cluster.dir().join("chain.snapshot").display().to_string();
    let snapshot = async |cluster: &TestCluster, node: usize, command: &str| {
        let config = cluster.node(node)?.config_file().display().to_string();
        let words = ["snapshot", command, "--json", "--config", &config, &file].map(str::to_owned);
        run_program(&cli_binary()?, &words, cluster.dir()).await
    };
    snapshot(cluster, 0, "export").await?;
    cluster.kill(lost).await?;
    lose_data(cluster, lost)?;
    snapshot(cluster, lost, "import").await?;
    let found = restored(cluster, lost).await?;
    let height = found["height"].as_u64().wrap_err("no height")?;
    let block = cluster.rpc(0)?.block(height).await?.wrap_err("no block")?;
    ensure!(height >= top && found["execution_hash"] == block.hash.to_string(), "{found}");
    cluster.say(&format!("rebuilt: {found}"));
    cluster.restart(lost)?;
    cluster.wait_height(lost, cluster.height().await, LIMIT).await
}

#[tokio::test]
async fn one_chain_goes_from_one_sequencer_to_everybody_and_back() -> Result<()> {
    // The first node makes the chain alone, and the others answer clients.
    let plan = Plan {
        mode: Mode::Single,
        stakes: vec![STAKE; 3],
        rotation: 5,
        block_time: Duration::from_millis(500),
        load_balancer: true,
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let endpoints = cluster.cluster().public_endpoints();
            let load = Load::start(LoadPlan {
                wallets: cluster.cluster().wallets(LOAD_SENDERS).await?,
                endpoints,
                per_second: 200,
                answer_limit: Duration::from_secs(20),
                // When a busy machine starts all nodes again, the load balancer misses them.
                give_up: LIMIT,
            })?;
            let watch = cluster.watch_height()?;
            let leader = cluster.cluster().nodes()[0].rpc_url();
            changed(cluster, 0, &["promote", "--mode", "raft", &leader]).await?;
            let begun = Instant::now();
            let first = settle(cluster).await?;
            let gap = watch.longest_gap(begun, Instant::now());
            cluster.say(&format!("restarted with [l1], {gap:.1?} without a block"));

            let before = cluster.height().await;
            ensure!(before < first, "the nodes took too long: {before}, {first}");
            // Away when the others go over, it finds the last blocks of the cluster with nodes that are beyond.
            cluster.wait_height(0, first - 5, LIMIT).await?;
            cluster.kill(2).await?;
            let begun = Instant::now();
            cluster.wait_height(0, first + 10, LIMIT).await?;
            let gap = watch.longest_gap(begun, Instant::now());
            cluster.say(&format!("contracts from height {first} on, {gap:.1?} without a block"));
            cluster.restart(2)?;
            cluster.wait_height(2, first + 10, LIMIT).await?;
            cluster.wait_batched(first + 5, LIMIT).await?;
            ensure!(cluster.observe(0).await?.mode() == "raft", "another mode");
            let report = load.finish().await?.all_taken()?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await?;
            rebuild(cluster, 2).await?;

            let load = cluster.load(50).await?;
            let owner = cluster.node(0)?.dir().join("owner/validator.key");
            let owner = PrivateKeySigner::from_signing_key(
                ande_signing::keys::read_validator_key(&owner)?.signing_key().clone(),
            );
            let newcomer =
                open(cluster, &Account::new(&cluster.cluster().l1_url(), owner)?).await?;
            let first = fall_back(cluster, 0..newcomer).await?;
            cluster.wait_height(0, first - 5, LIMIT).await?;
            cluster.kill(2).await?;
            let begun = Instant::now();
            cluster.wait_height(0, first + 10, LIMIT).await?;
            let gap = watch.longest_gap(begun, Instant::now());
            cluster.restart(2)?;
            for node in 1..=newcomer {
                cluster.wait_height(node, first + 10, LIMIT).await?;
            }
            cluster.say(&format!(
                "without contracts from height {first} on, {gap:.1?} without a block"
            ));
            ensure!(cluster.observe(0).await?.mode() == "raft", "another mode");
            let other = cluster.node(1)?.rpc_url();
            changed(cluster, 0, &["promote", &other]).await?;
            let report = load.finish().await?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
