//! A registered peer floods the consensus network with forged votes, first without a seat and then with one.
//!
//! The test prints the block rate and the memory before and during each flood. `FLOOD_SECONDS` sets how long it measures.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use ande_client::wait::wait_until;
use ande_consensus_bft::{BftConfig, Flooder};
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_devnet::{Account, fund, register};
use ande_testkit::{Plan, TestCluster};
use eyre::{Result, eyre};

const LIMIT: Duration = Duration::from_secs(60);
const BANS: &str = "ande_p2p_bans_total";
const STAKE: u64 = 1000;
/// The validators that stay honest throughout.
const HONEST: [usize; 3] = [0, 1, 2];
const FLOODING_MEMBER: usize = 3;

/// The block rate of node 0, and the memory of the largest honest node at the end.
async fn measure(cluster: &TestCluster) -> Result<String> {
    let seconds = std::env::var("FLOOD_SECONDS").map_or(Ok(2), |seconds| seconds.parse())?;
    let (start, first) = (Instant::now(), cluster.counter(0, "ande_chain_block_height").await?);
    tokio::time::sleep(Duration::from_secs(seconds)).await;
    let blocks = cluster.counter(0, "ande_chain_block_height").await? - first;
    let (rate, mut memory) = (blocks as f64 / start.elapsed().as_secs_f64(), 0);
    for node in HONEST {
        memory = memory.max(cluster.counter(node, "ande_node_resident_memory_bytes").await?);
    }
    Ok(format!("{rate:.2} blocks/s, {} MiB", memory >> 20))
}

/// Floods the honest nodes with the identity of node `index`, until each of them has banned it.
async fn flood_as(cluster: &TestCluster, index: usize) -> Result<()> {
    let mut bans = Vec::new();
    for node in HONEST {
        // A released version, run for comparison, does not have this metric.
        bans.push((node, cluster.counter(node, BANS).await.unwrap_or(0)));
    }
    let listen = SocketAddr::from(([127, 0, 0, 1], ande_test_ports::reserve()?));
    let (key, block_time) = (cluster.node(index)?.keys().node.clone(), Plan::default().block_time);
    let config = BftConfig::new(
        cluster.dir().into(),
        listen,
        key,
        "flooder".into(),
        L2_CHAIN_ID,
        block_time,
    );
    let mut targets = Vec::new();
    for node in HONEST {
        let node = cluster.node(node)?;
        targets.push((node.keys().node_id(), node.p2p().parse()?));
    }
    let flooder = Flooder::start(&config, &targets).map_err(|error| eyre!(error))?;
    let figures = measure(cluster).await?;
    cluster.say(&format!("node {index} floods: {figures}, {} forged votes", flooder.sent()));
    for (node, before) in bans {
        wait_until("the flooder is banned", LIMIT, async || {
            Ok((cluster.counter(node, BANS).await? > before).then_some(()))
        })
        .await?;
    }
    let height = cluster.height().await + 5;
    for node in HONEST {
        cluster.wait_height(node, height, LIMIT).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flooding_peer_is_banned_and_the_chain_goes_on() -> Result<()> {
    // One long epoch, so that the fifth registration gets no seat.
    TestCluster::start(Plan { windows_per_epoch: 1_000, ..Plan::brisk() })
        .await?
        .observed(async |cluster| {
            let load = cluster.load_without(Some(FLOODING_MEMBER), 10).await?;
            let outsider = cluster.processes().add_node()?;
            let (contracts, l1) = (cluster.cluster().contracts(), cluster.cluster().l1_url());
            let node = cluster.node(outsider)?;
            fund(&Account::bank(&l1)?, contracts.token, node.address(), STAKE).await?;
            register(&l1, &contracts, node.keys(), &node.rpc_url(), STAKE).await?;
            cluster.processes().start_node(outsider)?;
            for node in HONEST {
                wait_until("the fifth node is a peer", LIMIT, async || {
                    Ok((cluster.counter(node, "ande_p2p_peers_count").await? == 4).then_some(()))
                })
                .await?;
            }
            cluster.stop(outsider).await?;

            cluster.say(&format!("no flood: {}", measure(cluster).await?));
            flood_as(cluster, outsider).await?;
            // A peer names its gossip topics only on its first connection, so the flooder cannot run beside the real node.
            cluster.stop(FLOODING_MEMBER).await?;
            cluster.say(&format!("no flood, one validator down: {}", measure(cluster).await?));
            flood_as(cluster, FLOODING_MEMBER).await?;
            load.finish().await?.all_taken()?;
            Ok(())
        })
        .await
}
