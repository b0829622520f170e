//! Endpoints of the settlement chain that lie to some of the nodes.

use std::{fs, time::Duration};

use ande_client::wait::wait_until;
use ande_l1::test_support::{Liar, Lie};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

const BUSY: Duration = Duration::from_secs(120);
/// Two epochs of the plan and a window: no node comes so far without sets read meanwhile.
const BLOCKS: u64 = 130;

/// Has a node read the settlement chain over these endpoints from now on.
pub(crate) async fn read_over(
    cluster: &mut TestCluster,
    index: usize,
    liars: &[Liar],
) -> Result<()> {
    cluster.kill(index).await?;
    let old = format!("[\"{}\"]", cluster.cluster().l1_url());
    let urls: Vec<String> = liars.iter().map(|liar| format!("\"{}\"", liar.url())).collect();
    let path = cluster.cluster().nodes()[index].dir().join("node.toml");
    let text = fs::read_to_string(&path)?;
    ensure!(text.contains(&old), "{old} is not in {}", path.display());
    fs::write(&path, text.replace(&old, &format!("[{}]", urls.join(", "))))?;
    cluster.restart(index)
}

/// How the first endpoint of a node compares with the others.
async fn standing(cluster: &TestCluster, index: usize) -> Option<String> {
    let status = cluster.status(index).await.ok()?;
    status["l1"]["endpoints"][0]["standing"].as_str().map(str::to_owned)
}

#[tokio::test]
async fn nodes_with_a_lying_endpoint_among_three_go_on() -> Result<()> {
    // Over the liars a posting takes seconds on a busy machine; batches must not be cut faster.
    TestCluster::start(Plan { batch_interval: Duration::from_secs(8), ..Plan::default() })
        .await?
        .observed(async |cluster| {
            let upstream: reqwest::Url = cluster.cluster().l1_url().parse()?;
            let mut liars: Vec<Vec<Liar>> = Vec::new();
            for index in 0..2 {
                let mut three = Vec::new();
                for _ in 0..3 {
                    three.push(Liar::start(upstream.clone()).await);
                }
                read_over(cluster, index, &three).await?;
                let height = cluster.height().await;
                cluster.wait_height(index, height, BUSY).await?;
                liars.push(three);
            }
            let load = cluster.load(20).await?;
            let lies = [
                [(Lie::Older(2), "behind"), (Lie::Fork, "differs")],
                [(Lie::Errors, ""), (Lie::State, "agrees")],
            ];
            for pair in lies {
                for (index, (lie, expected)) in pair.into_iter().enumerate() {
                    let liar = liars.get(index).and_then(|three| three.first());
                    liar.wrap_err("no endpoint")?.tell(lie);
                    if !expected.is_empty() {
                        let what = format!("node {index} calls {lie:?} {expected}");
                        wait_until(&what, BUSY, async || {
                            let standing = standing(cluster, index).await;
                            Ok(standing.filter(|standing| standing == expected))
                        })
                        .await?;
                    }
                }
                let from = cluster.height().await;
                for index in 0..cluster.size() {
                    cluster.wait_height(index, from + BLOCKS, BUSY).await?;
                }
                let batch = cluster.wait_batched(from + BLOCKS, BUSY).await?;
                cluster.say(&format!("{pair:?}: {BLOCKS} blocks on all nodes, batch {batch}"));
            }
            let report = load.finish().await?;
            let top = cluster.wait_in_sync(BUSY).await?;
            cluster.wait_batched(top, BUSY).await?;
            cluster.check_invariants(&report.acknowledged).await?;

            // An endpoint that syncs anew does not know the contracts yet.
            let syncing = Liar::start(upstream).await;
            syncing.tell(Lie::Older(0));
            let next = cluster.wait_in_sync(BUSY).await? + 3;
            read_over(cluster, 2, std::slice::from_ref(&syncing)).await?;
            let log = cluster.node(2)?.dir().join("node.log");
            let goes_on = async || Ok(fs::read_to_string(&log)?.find("endpoints are behind"));
            wait_until("the node goes on without it", BUSY, goes_on).await?;
            cluster.wait_height(2, next, BUSY).await
        })
        .await
}
