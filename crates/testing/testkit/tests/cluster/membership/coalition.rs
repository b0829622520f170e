//! A third of the weight that votes others down gains nothing by it.

use std::time::Duration;

use ande_client::wait::wait_until;
use ande_testkit::{Plan, TestCluster};
use eyre::{Result, ensure};

const BUSY: Duration = Duration::from_secs(240);
/// Of 40,000 tokens. The first two agree to vote down whoever weighs less than they do: a sixth of the
/// windows, so that others may be missed for other reasons and the epoch is still judged.
const STAKES: [u64; 6] = [7_200, 7_200, 8_100, 8_100, 8_000, 1_400];
const COALITION: [usize; 2] = [0, 1];
/// The batch that closes an epoch freezes the third set after it (R16), before the epoch is judged. So
/// who is jailed for it shows in the fourth.
const JAIL_SHOWS_AFTER: u64 = 4;

/// Weight of the coalition in the set of an epoch, in basis points, and how many of its members are in
/// jail.
async fn share(cluster: &TestCluster, epoch: u64) -> Result<(u64, usize)> {
    let consensus = cluster.consensus()?;
    let set = consensus.getValidatorSet(epoch).call().await?;
    let nodes = cluster.cluster().nodes();
    let is_ours = |signer| COALITION.iter().any(|index| nodes[*index].address() == signer);
    let ours: u64 = set.iter().filter(|m| is_ours(m.signer)).map(|m| m.weight).sum();
    let all: u64 = set.iter().map(|member| member.weight).sum();
    let jailed = consensus.jailedMembers(epoch).call().await?.count_ones();
    Ok((ours * 10_000 / all, jailed))
}

#[tokio::test]
async fn a_coalition_that_votes_others_down_gains_no_weight() -> Result<()> {
    let plan = Plan {
        stakes: STAKES.to_vec(),
        rotation: 3,
        // Two windows for each, so that who is always voted down is jailed.
        windows_per_epoch: 12,
        propose_timeout: Duration::from_secs(1),
        ..Plan::brisk()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let load = cluster.load(2).await?;
            let consensus = cluster.consensus()?;
            let fault = [("ANDE_FAILPOINT".to_owned(), "judge-lighter:corrupt".to_owned())];
            for index in COALITION {
                cluster.stop(index).await?;
                cluster.processes().start_node_with(index, &fault)?;
            }
            // The first epoch in which the coalition votes from the beginning.
            let whole = cluster.height().await / cluster.heights_of(1).0 + 1;
            let first = cluster.last_frozen_epoch().await? + 1;
            let staked = share(cluster, first - 1).await?.0;
            ensure!(staked == 3_600, "{staked}");
            let mut most_jailed = 0;
            for epoch in first..=whole + JAIL_SHOWS_AFTER {
                cluster.wait_frozen(epoch, BUSY).await?;
                let (share, jailed) = share(cluster, epoch).await?;
                cluster.say(&format!(
                    "epoch {epoch}: the coalition has {}.{:02} % of the set, {jailed} of 6 are in jail",
                    share / 100,
                    share % 100
                ));
                ensure!(share <= staked, "the coalition grew to {share} basis points");
                most_jailed = most_jailed.max(jailed);
            }
            ensure!(most_jailed > 0, "nobody was jailed: the coalition did nothing");

            // When it stops, everybody proposes again.
            for index in COALITION {
                cluster.stop(index).await?;
                cluster.restart(index)?;
            }
            wait_until("nobody is in jail", BUSY, async || {
                let epoch = cluster.last_frozen_epoch().await?;
                Ok(consensus.jailedMembers(epoch).call().await?.is_zero().then_some(()))
            })
            .await?;
            let report = load.finish().await?;
            let top = cluster.wait_in_sync(BUSY).await?;
            cluster.wait_batched(top, BUSY).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
