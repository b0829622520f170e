//! Chains without a settlement chain: who leads, who takes over, and when nobody may.

use std::{collections::BTreeSet, io::Write as _, process::Command, time::Duration};

use ande_client::wait::wait_until;
use ande_devnet::{Mode, cli_binary};
use ande_primitives::Skip;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

use crate::watch::ande;

const LIMIT: Duration = Duration::from_secs(30);
/// Blocks of one leader where that is limited.
const ROTATION: u32 = 10;

fn plan(mode: Mode) -> Plan {
    Plan {
        mode,
        stakes: vec![1; 3],
        rotation: ROTATION,
        propose_timeout: Duration::from_secs(1),
        ..Plan::default()
    }
}

/// Adds to the configuration of a node who makes the chain from a height on.
pub(crate) fn name_members(
    cluster: &TestCluster,
    index: usize,
    first: u64,
    members: &[usize],
) -> Result<()> {
    let nodes = cluster.cluster().nodes();
    let member = |index: &usize| {
        let (node, keys) = (&nodes[*index], nodes[*index].keys());
        format!(
            "{{ signer = \"{}\", node_id = \"{}\", endpoint = \"{}\" }}",
            keys.address(),
            keys.node_id(),
            node.rpc_url()
        )
    };
    let members: Vec<String> = members.iter().map(member).collect();
    let members = members.join(", ");
    let mut file = std::fs::File::options().append(true).open(nodes[index].config_file())?;
    writeln!(file, "\n[[cluster]]\nfirst_height = {first}\nmembers = [{members}]")?;
    Ok(())
}

/// All nodes have the same blocks and no transaction twice; returns the highest height.
pub(crate) async fn agree(cluster: &TestCluster) -> Result<u64> {
    let top = cluster.wait_in_sync(LIMIT).await?;
    for height in 1..=top {
        let mut hashes = BTreeSet::new();
        for index in 0..cluster.size() {
            let block = cluster.chain(index)?.block(height).await?;
            hashes.insert(block.wrap_err_with(|| format!("no block {height}"))?.hash());
        }
        ensure!(hashes.len() == 1, "{} blocks at height {height}", hashes.len());
    }
    cluster.check_each_once().await?;
    Ok(top)
}

/// Waits until a node other than these makes the blocks, and says which.
async fn leader_but(cluster: &TestCluster, lost: &[usize]) -> Result<usize> {
    let nodes = cluster.cluster().nodes();
    let witness = (0..cluster.size()).find(|index| !lost.contains(index)).wrap_err("all lost")?;
    wait_until(&format!("another than {lost:?} leads"), LIMIT, async || {
        let height = cluster.height().await;
        let Ok(Some(block)) = cluster.chain(witness)?.block(height).await else { return Ok(None) };
        let leader = nodes.iter().position(|node| node.address() == block.header.proposer);
        Ok(leader.filter(|leader| !lost.contains(leader)))
    })
    .await
}

/// Waits until this node makes the blocks.
pub(crate) async fn leads(cluster: &TestCluster, leader: usize) -> Result<()> {
    let others: Vec<usize> = (0..cluster.size()).filter(|index| *index != leader).collect();
    leader_but(cluster, &others).await.map(|_| ())
}

/// A node that is stopped while it waits for a silent source must still know at its next start that it has lost its log.
async fn stop_while_its_log_is_lost(
    cluster: &mut TestCluster,
    node: usize,
    silent: usize,
) -> Result<()> {
    let dir = cluster.node(node)?.dir().to_owned();
    let log = dir.join("data/engine/engine.wal");
    std::fs::remove_file(&log)?;
    let source = format!("[\"{}\"]", cluster.node(silent)?.rpc_url());
    cluster.processes().start_node_with(node, &[("ANDE_FOLLOW__SOURCES".to_owned(), source)])?;
    wait_until("it answers", LIMIT, async || Ok(cluster.status(node).await.ok())).await?;
    cluster.stop(node).await?;
    // On a slow machine the wait for the source may have ended first.
    let has_closed = std::fs::read_to_string(dir.join("node.log"))?.contains("WAL is lost");
    ensure!(has_closed || !log.exists(), "a new log hides the loss");
    Ok(())
}

// A busy machine may pass over a healthy leader, so these tests ask the blocks who should have led.
#[tokio::test]
async fn a_raft_leader_stays_until_it_fails_and_one_of_three_decides_nothing() -> Result<()> {
    TestCluster::start(plan(Mode::Raft))
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            // Others would have had their turn.
            cluster.wait_height(1, 3 * u64::from(ROTATION), LIMIT).await?;
            // It stands still and believes that it leads when it goes on.
            let frozen = leader_but(cluster, &[]).await?;
            cluster.freeze(frozen, true)?;
            leader_but(cluster, &[frozen]).await?;
            cluster.freeze(frozen, false)?;
            let top = cluster.height().await;
            cluster.wait_height(frozen, top + 2 * u64::from(ROTATION), LIMIT).await?;

            let first = leader_but(cluster, &[]).await?;
            cluster.kill(first).await?;
            let second = leader_but(cluster, &[first]).await?;
            cluster.kill(second).await?;
            let left = 3 - first - second;
            let alone = async || -> Result<u64> {
                cluster.observe(left).await?.count("/consensus/height").wrap_err("no height")
            };
            let stands = alone().await?;
            // It has work and cannot do it: its pool grows.
            wait_until("transactions pile up", LIMIT, async || {
                Ok((cluster.observe(left).await?.pooled() >= 40).then_some(()))
            })
            .await?;
            ensure!(alone().await? <= stands + 1, "one of three went on");
            stop_while_its_log_is_lost(cluster, first, second).await?;
            cluster.restart(first)?;
            cluster.restart(second)?;
            let report = load.finish().await?;
            cluster.wait_included(&report.acknowledged).await?;

            let top = agree(cluster).await?;
            let (chain, mut skip) = (cluster.chain(0)?, Skip(0));
            for height in 1..=top {
                let header = chain.block(height).await?.wrap_err("no block")?.header;
                ensure!(header.skip >= skip, "height {height} gave the lead back");
                skip = header.skip;
                let leader = &cluster.cluster().nodes()[skip.0 as usize % cluster.size()];
                ensure!(header.proposer == leader.address(), "another leader at height {height}");
            }
            ensure!(
                skip.0 >= 2,
                "two leaders were lost before the others stood, {skip} passed over"
            );
            cluster.say(&format!("{top} blocks, {} transactions", report.acknowledged.len()));
            Ok(())
        })
        .await
}

/// Lets a node that leads hand over to another one with `ande transfer`.
async fn hand_over(cluster: &TestCluster, leader: usize, to: usize) -> Result<()> {
    let nodes = cluster.cluster().nodes();
    let transfer = async |from: usize| {
        let mut command = Command::new(cli_binary()?);
        command.env_remove("ANDE_CONFIG").args([
            "transfer",
            "--to",
            &nodes[to].address().to_string(),
        ]);
        command.arg("--config").arg(nodes[from].config_file());
        let output = tokio::task::spawn_blocking(move || command.output()).await??;
        let said = [output.stdout, output.stderr].concat();
        Ok::<_, eyre::Report>((output.status.success(), String::from_utf8(said)?))
    };
    let (done, said) = transfer(to).await?;
    ensure!(!done && said.contains("does not lead"), "{said}");
    let (done, said) = transfer(leader).await?;
    ensure!(done && said.ends_with(" leads\n"), "{said}");
    leads(cluster, to).await
}

/// A paused node gets its round, and is not said to lead.
async fn hand_over_in_vain(cluster: &TestCluster) -> Result<()> {
    let paused = &cluster.cluster().nodes()[2];
    ande(cluster, &["pause"], &[2]).await?;
    let words = ["transfer", "--force", "--timeout", "3s", "--to", &paused.address().to_string()];
    // It refuses while another one has its turn.
    let asked =
        async || Ok(Some(ande(cluster, &words, &[0]).await?).filter(|(code, _)| *code != 1));
    let (_, said) = wait_until("the first node hands over", LIMIT, asked).await?;
    ensure!(said.contains("leads") && !said.contains(paused.name()), "{said}");
    ande(cluster, &["resume"], &[2]).await.map(drop)
}

/// Changes of the leader that a node has seen, and how many of them were failures.
async fn changes(cluster: &TestCluster, index: usize) -> Result<(u64, u64)> {
    let count =
        async |what| cluster.counter(index, &format!("ande_consensus_leader_{what}_total")).await;
    Ok((count("changes").await?, count("failures").await?))
}

#[tokio::test]
async fn nobody_waits_for_a_leader_that_is_gone() -> Result<()> {
    // Whoever waits for a timeout waits for longer than this test does.
    let propose_timeout = 2 * LIMIT;
    let block_time = Duration::from_millis(500);
    TestCluster::start(Plan { propose_timeout, block_time, ..plan(Mode::Raft) })
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            for fault in ["asked", "frozen", "killed", "stopped"] {
                // The nodes must have seen how long proposers take.
                let top = cluster.wait_in_sync(LIMIT).await?;
                for index in 0..cluster.size() {
                    cluster.wait_height(index, top + 18, LIMIT).await?;
                }
                let leader = leader_but(cluster, &[]).await?;
                // Just after a block: who fails while it makes one is waited for.
                cluster.wait_height(leader, cluster.height().await + 1, LIMIT).await?;
                let witness = (leader + 2) % 3;
                let before = changes(cluster, witness).await?;
                match fault {
                    "asked" => hand_over(cluster, leader, witness).await?,
                    "frozen" => cluster.freeze(leader, true)?,
                    "killed" => cluster.kill(leader).await?,
                    _ => cluster.stop(leader).await?,
                }
                let next = leader_but(cluster, &[leader]).await?;
                cluster.say(&format!("node {leader} {fault}, node {next} leads"));
                let failures = wait_until("the change is counted", LIMIT, async || {
                    let now = changes(cluster, witness).await?;
                    Ok((now.0 > before.0).then_some(now.1 - before.1))
                })
                .await?;
                ensure!((failures == 0) == (fault == "asked"), "{failures} failures: {fault}");
                match fault {
                    "asked" => {}
                    "frozen" => cluster.freeze(leader, false)?,
                    _ => cluster.restart(leader)?,
                }
            }
            load.finish().await?;
            agree(cluster).await.map(|_| ())
        })
        .await
}

/// Pauses the chain node by node, starts one of them again, and lets the chain go on. There must be load.
async fn pause_and_resume(cluster: &mut TestCluster) -> Result<()> {
    let (code, said) = ande(cluster, &["pause"], &[0]).await?;
    ensure!(code == 3 && said.contains("pause more nodes"), "{code}: {said}");
    leads(cluster, 1).await?;
    let (code, said) = ande(cluster, &["pause"], &[1]).await?;
    ensure!(code == 0 && said.contains("paused: no block after"), "{code}: {said}");
    let top = cluster.height().await;
    cluster.kill(0).await?;
    cluster.restart(0)?;
    wait_until("transactions pile up", LIMIT, async || {
        let pooled = async |index| cluster.observe(index).await.map_or(0, |node| node.pooled());
        Ok((pooled(0).await >= 40 && pooled(2).await >= 40).then_some(()))
    })
    .await?;
    // A block that was begun is finished.
    ensure!(cluster.height().await <= top + 1, "a paused chain went on");
    let (code, said) = ande(cluster, &["why-stalled"], &[0, 1, 2]).await?;
    ensure!(code == 0 && said.contains("`ande resume`"), "{code}: {said}");
    for index in [0, 1] {
        let (code, said) = ande(cluster, &["resume"], &[index]).await?;
        ensure!(code == 0, "{code}: {said}");
    }
    cluster.wait_height(0, top + 2, LIMIT).await
}

#[tokio::test]
async fn the_first_healthy_node_leads_again_when_it_is_back() -> Result<()> {
    TestCluster::start(plan(Mode::Health))
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            leads(cluster, 0).await?;
            hand_over_in_vain(cluster).await?;
            leads(cluster, 0).await?;
            pause_and_resume(cluster).await?;
            leads(cluster, 0).await?;
            cluster.kill(0).await?;
            leads(cluster, 1).await?;
            cluster.restart(0)?;
            leads(cluster, 0).await?;
            load.finish().await?;
            agree(cluster).await.map(|_| ())
        })
        .await
}

#[tokio::test]
async fn rotating_leaders_are_those_of_the_wheel() -> Result<()> {
    // Where the wheel stands for three members.
    const WHEEL: [usize; 5] = [2, 0, 2, 0, 0];
    TestCluster::start(plan(Mode::Rotating))
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            let last = ROTATION as usize * WHEEL.len() - 1;
            cluster.wait_height(0, last as u64, LIMIT).await?;
            load.finish().await?;
            let chain = cluster.chain(0)?;
            let mut led = BTreeSet::new();
            for height in 1..=last {
                let header = chain.block(height as u64).await?.wrap_err("no block")?.header;
                let turn = height / ROTATION as usize;
                let leader = cluster.cluster().nodes()[WHEEL[turn]].address();
                ensure!(header.skip != Skip(0) || header.proposer == leader, "height {height}");
                if header.proposer == leader {
                    led.insert(turn);
                }
            }
            ensure!(led.len() == WHEEL.len(), "only turns {led:?} had their leaders");
            agree(cluster).await.map(|_| ())
        })
        .await
}

#[tokio::test]
async fn followers_wait_for_their_single_leader_until_another_is_named() -> Result<()> {
    TestCluster::start(plan(Mode::Single))
        .await?
        .observed(async |cluster| {
            cluster.kill(0).await?;
            let mut wallet = cluster.wallet().await?;
            let signed = wallet.next_transfer()?;
            cluster.submit(&cluster.rpc(1)?, &signed).await?;
            cluster.wait_height(2, 1, LIMIT).await?;
            let top = cluster.height().await;
            ensure!(cluster.rpc(1)?.transaction_height(signed.hash).await?.is_none());
            cluster.restart(0)?;
            let included = async || Ok(cluster.rpc(1)?.transaction_height(signed.hash).await?);
            let height = wait_until("the leader takes what waited", LIMIT, included).await?;
            ensure!(height > top, "taken at {height}, the chain had stood at {top}");

            // The leader is lost for good: the operator names another and goes on after the last
            // block that is left.
            let top = cluster.wait_in_sync(LIMIT).await?;
            for index in 0..cluster.size() {
                cluster.stop(index).await?;
            }
            for index in [1, 2] {
                name_members(cluster, index, top + 1, &[1, 2])?;
                cluster.restart(index)?;
            }
            let rpc = cluster.rpc(2)?;
            let signed = wallet.next_transfer()?;
            cluster.submit(&rpc, &signed).await?;
            let included = async || Ok(rpc.transaction_height(signed.hash).await.ok().flatten());
            let height = wait_until("the new leader makes blocks", LIMIT, included).await?;
            let header = cluster.chain(2)?.block(height).await?.wrap_err("no block")?.header;
            ensure!(height > top && header.era.0 == 1, "height {height}, era {}", header.era);
            ensure!(header.proposer == cluster.cluster().nodes()[1].address(), "who leads?");

            // It comes back all the same, and is a quorum by its own file.
            cluster.restart(0)?;
            let refuses = async || {
                let log = std::fs::read_to_string(cluster.node(0)?.dir().join("node.log"))?;
                Ok(log.contains("has blocks of a later [[cluster]]").then_some(()))
            };
            wait_until("the lost leader refuses to go on", LIMIT, refuses).await?;

            // An engine that halts is seen to, before its process ends.
            cluster.kill(2).await?;
            let _taken = std::net::TcpListener::bind(cluster.node(2)?.p2p())?;
            cluster.restart(2)?;
            let halted = async || {
                Ok(cluster.counter(2, "ande_consensus_halted").await.ok().filter(|it| *it == 1))
            };
            wait_until("the metric says so", LIMIT, halted).await?;
            Ok(())
        })
        .await
}

/// The last node votes for the open height in one era, and must vote for it again in the next. One of the lost ones comes
/// back without a place, and with a transaction that nobody else has.
#[tokio::test]
async fn a_lost_majority_is_replaced_in_a_height_that_has_begun() -> Result<()> {
    TestCluster::start(plan(Mode::Raft))
        .await?
        .observed(async |cluster| {
            let mut wallet = cluster.wallet().await?;
            let (first, second) = (wallet.next_transfer()?, wallet.next_transfer()?);
            cluster.wait_in_sync(LIMIT).await?;
            cluster.kill(0).await?;
            cluster.kill(1).await?;
            let rpc = cluster.rpc(2)?;
            let guard = cluster.node(2)?.dir().join("validator.key.guard");
            let before = std::fs::read(&guard)?;
            cluster.submit(&rpc, &first).await?;
            let voted = async || Ok((std::fs::read(&guard)? != before).then_some(()));
            wait_until("the last node votes", LIMIT, voted).await?;
            let open = rpc.height().await? + 1;
            cluster.stop(2).await?;
            cluster.restart(1)?;
            let taken = async || Ok(cluster.submit(&cluster.rpc(1)?, &second).await.ok());
            wait_until("a lost node takes a transaction", LIMIT, taken).await?;
            cluster.kill(1).await?;
            for index in [1, 2] {
                name_members(cluster, index, open, &[2])?;
            }
            cluster.restart(2)?;
            let included = async || Ok(rpc.transaction_height(first.hash).await.ok().flatten());
            wait_until("it makes blocks alone", LIMIT, included).await?;
            let header = cluster.chain(2)?.block(open).await?.wrap_err("no block")?.header;
            ensure!(header.era.0 == 1, "era {}", header.era);

            cluster.restart(1)?;
            let included = async || Ok(rpc.transaction_height(second.hash).await?);
            wait_until("what the follower acknowledged is in a block", LIMIT, included).await?;
            Ok(())
        })
        .await
}

#[tokio::test]
async fn members_change_at_a_height_while_the_chain_runs() -> Result<()> {
    TestCluster::start(plan(Mode::Raft))
        .await?
        .observed(async |cluster| {
            let newcomer = cluster.processes().add_node()?;
            let load = cluster.load(20).await?;
            // The leader leaves. Time enough for each to start again before.
            let first = cluster.height().await + 40;
            let after = [newcomer, 1, 2];
            for index in [0, 1, 2, newcomer] {
                cluster.stop(index).await?;
                name_members(cluster, index, first, &after)?;
                cluster.restart(index)?;
                let top = cluster.height().await;
                cluster.wait_height(index, top, LIMIT).await?;
            }
            let top = cluster.height().await;
            cluster.say(&format!("at height {top} all know of the change at {first}"));
            ensure!(top < first, "too slow for a change in time");
            cluster.wait_height(newcomer, first + 5, LIMIT).await?;
            cluster.kill(0).await?;
            load.finish().await?;
            let chain = cluster.chain(1)?;
            let (last, next) = (chain.block(first - 1).await?, chain.block(first + 5).await?);
            let (last, next) =
                (last.wrap_err("no block")?.header, next.wrap_err("no block")?.header);
            ensure!((last.era.0, next.era.0) == (0, 1), "eras {} and {}", last.era, next.era);
            let leader = cluster.cluster().nodes()[after[next.skip.0 as usize % 3]].address();
            ensure!(next.proposer == leader, "{} leads, not {leader}", next.proposer);
            Ok(())
        })
        .await
}
