//! Faults of the links between the nodes, each of which lasts some seconds.

use std::time::{Duration, Instant};

use eyre::Result;
use tokio::time::sleep;

use super::{
    Row,
    members::Members,
    network::{Host, Link},
};

/// How long a link is bad.
const OUTAGE: Duration = Duration::from_secs(3);
/// How long a link that flaps is up or down.
const FLAP: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Partition {
    /// The leader's link is in this state.
    Leader(Link),
    Flapping,
    AllApart,
}

const PARTITIONS: [(&str, Partition); 5] = [
    ("leader cut off", Partition::Leader(Link::Unplugged)),
    ("leader hears nobody", Partition::Leader(Link::Deaf)),
    ("nobody hears leader", Partition::Leader(Link::Mute)),
    ("leader's link flaps", Partition::Flapping),
    ("all apart, then healed", Partition::AllApart),
];

impl Partition {
    async fn last(self, leader: Host) -> Result<()> {
        match self {
            Self::Leader(link) => {
                leader.set(link)?;
                sleep(OUTAGE).await;
            }
            Self::Flapping => {
                let end = Instant::now() + OUTAGE;
                while Instant::now() < end {
                    leader.set(Link::Unplugged)?;
                    sleep(FLAP).await;
                    leader.set(Link::Whole)?;
                    sleep(FLAP).await;
                }
            }
            Self::AllApart => {
                Host::ALL.iter().try_for_each(|host| host.set(Link::Unplugged))?;
                sleep(OUTAGE).await;
            }
        }
        Host::ALL.iter().try_for_each(|host| host.set(Link::Whole))
    }
}

/// Injects each fault `times` times, and returns the longest time without a block until the nodes are in
/// sync again. Nodes that are all apart make no block, so that fault is timed from its repair.
pub(super) async fn measure(
    members: &mut Members,
    times: u16,
    say: &dyn Fn(&str),
) -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    for (name, partition) in PARTITIONS {
        let mut gaps = Vec::new();
        for _ in 0..times {
            let leader = members.ready().await?;
            let began = Instant::now();
            partition.last(leader.host()).await?;
            let healed = Instant::now();
            members.ready().await?;
            gaps.push(match partition {
                Partition::AllApart => members.watch.next(healed).await? - healed,
                _ => members.watch.longest_gap(began, Instant::now()).await?,
            });
        }
        rows.push(Row::new(name, &gaps, say));
    }
    Ok(rows)
}
