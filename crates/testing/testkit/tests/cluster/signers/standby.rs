//! Two nodes share one signer, while faults from `HISTORY_SEED` hit all three.

use std::{
    collections::BTreeMap,
    fs,
    time::{Duration, Instant},
};

use ande_client::{rpc::Rpc, wait::wait_until};
use ande_devnet::{Launch, Load, LoadPlan, OnOrphan, Process, in_path};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::{
    LIMIT, PAGE, Signer, add_poster, ande, free_address,
    network::{Isolated, Network},
    wait_vote,
};
use crate::documents::read;

/// The two nodes of the first validator.
const PAIR: [usize; 2] = [0, 4];
const OTHERS: [usize; 3] = [1, 2, 3];
/// With these stakes no block is certified without the pair, so every failover must finish the
/// height that the failed node has begun.
const PAIR_IS_NEEDED: [u64; 4] = [2_000, 1_000, 1_000, 1_000];
const EQUAL: [u64; 4] = [1_000; 4];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Victim {
    Active,
    Standby,
    Signer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    Kill,
    Freeze,
    /// Cuts the connections between the victim and the signer, or all of the signer's.
    CutSigner,
    /// Cuts the victim's connections on the consensus network.
    CutPeers,
}

/// The simulator covers failovers at every step of a height.
#[tokio::test]
async fn a_standby_replaces_a_node_that_is_killed_frozen_or_cut_off() -> Result<()> {
    let plan = [
        (Victim::Active, Fault::Kill),
        (Victim::Active, Fault::Freeze),
        (Victim::Signer, Fault::Kill),
        (Victim::Active, Fault::CutPeers),
        (Victim::Standby, Fault::CutPeers),
    ];
    start(EQUAL).await?.observed(async |cluster| run(cluster, &plan).await).await
}

#[tokio::test]
async fn a_standby_finishes_the_height_when_the_quorum_needs_its_key() -> Result<()> {
    let plan = [(Victim::Active, Fault::Kill), (Victim::Active, Fault::Freeze)];
    start(PAIR_IS_NEEDED).await?.observed(async |cluster| run(cluster, &plan).await).await
}

/// `cargo xtask soak` runs this.
#[tokio::test]
async fn two_hundred_random_faults() -> Result<()> {
    campaign(PAIR_IS_NEEDED, 100).await?;
    campaign(EQUAL, 100).await
}

/// Runs `count` random faults.
async fn campaign(stakes: [u64; 4], count: usize) -> Result<()> {
    let faults = [Fault::Kill, Fault::Freeze, Fault::CutSigner, Fault::CutPeers];
    let victims = [Victim::Active, Victim::Standby, Victim::Signer];
    let mut kinds: Vec<_> =
        victims.iter().flat_map(|victim| faults.map(|it| (*victim, it))).collect();
    // A node that the chain waits for does not fall behind. It notices a partition when its TCP
    // connections time out, which they do not while a proxy acknowledges their data.
    kinds.retain(|(victim, fault)| {
        *fault != Fault::CutPeers || (*victim != Victim::Signer && stakes == EQUAL)
    });
    let mut random = random()?;
    let plan = Vec::from_iter((0..count).map(|_| kinds[random.random_range(..kinds.len())]));
    start(stakes).await?.observed(async |cluster| run(cluster, &plan).await).await
}

fn random() -> Result<StdRng> {
    Ok(StdRng::seed_from_u64(std::env::var("HISTORY_SEED").map_or(Ok(1), |seed| seed.parse())?))
}

async fn start(stakes: [u64; 4]) -> Result<TestCluster> {
    let plan = Plan { stakes: stakes.into(), rotation: 3, windows_per_epoch: 200, ..Plan::brisk() };
    TestCluster::start(plan).await
}

async fn run(cluster: &mut TestCluster, plan: &[(Victim, Fault)]) -> Result<()> {
    let mut pair = Pair::set_up(cluster).await?;
    pair.wait_settled(cluster).await?;
    let (validator, chain) = (cluster.node(PAIR[0])?.address(), cluster.chain(OTHERS[0])?);
    let load = Load::start(LoadPlan {
        wallets: cluster.cluster().wallets(4).await?,
        endpoints: OTHERS.map(|index| cluster.cluster().nodes()[index].rpc_url()).into(),
        per_second: 10,
        answer_limit: Duration::from_secs(3),
        give_up: LIMIT,
    })?;
    let (mut random, mut times) = (random()?, BTreeMap::<_, Vec<Duration>>::new());
    for (number, (victim, fault)) in plan.iter().enumerate() {
        let (active, standby) = pair.wait_settled(cluster).await?;
        // The fault should hit any step of a height.
        tokio::time::sleep(Duration::from_millis(random.random_range(0..600))).await;
        let node = if *victim == Victim::Active { active } else { standby };
        let node = (*victim != Victim::Signer).then_some(node);
        let mut began = Instant::now();
        pair.inject(cluster, node, *fault).await?;
        if node.is_none() {
            // Outages both shorter and longer than the lease. The time counts from their end.
            tokio::time::sleep(Duration::from_millis(random.random_range(0..3_000))).await;
            began = Instant::now();
            pair.heal(cluster, node, *fault)?;
        }
        let voted = wait_vote(&chain, validator).await;
        voted.wrap_err_with(|| format!("fault {number}: {fault:?} of {victim:?}"))?;
        cluster.say(&format!("{number}: {fault:?} of {victim:?}: {:.1?}", began.elapsed()));
        times.entry((victim, fault)).or_default().push(began.elapsed());
        if node.is_some() {
            pair.heal(cluster, node, *fault)?;
        }
    }
    pair.wait_settled(cluster).await?;
    for ((victim, fault), mut times) in times {
        times.sort();
        let (count, median, max) = (times.len(), times[times.len() / 2], times[times.len() - 1]);
        cluster.say(&format!(
            "{fault:?} of {victim:?}: {count} times, median {median:.1?}, maximum {max:.1?}"
        ));
    }

    let acknowledged = load.finish().await?.acknowledged;
    let height = chain.rpc().height().await?;
    cluster.wait_batched(height, LIMIT).await?;
    for index in OTHERS {
        ensure!(cluster.counter(index, "ande_consensus_equivocations_total").await? == 0);
    }
    // Only the proxy has the first node's usual address, so compare its chain by its last hash.
    let hash_at = async |rpc: &Rpc| eyre::Ok(rpc.block(height).await?.map(|block| block.hash));
    let own = Rpc::new(format!("http://{}", pair.rpc[0]), LIMIT)?;
    cluster.wait_in_sync(LIMIT).await?;
    let own =
        wait_until("the first node has the block", LIMIT, async || hash_at(&own).await).await?;
    ensure!(Some(own) == hash_at(chain.rpc()).await?);
    cluster.check_invariants(&acknowledged).await.map(drop)
}

/// The signer and the network of the two nodes, whose values are in the order of [`PAIR`].
struct Pair {
    signer: Signer,
    network: Network,
    /// The `signer.listen` addresses.
    listen: [String; 2],
    rpc: [String; 2],
    _haproxy: Process,
}

impl Pair {
    async fn set_up(cluster: &mut TestCluster) -> Result<Self> {
        let mut network = Network::default();
        let listen = [free_address()?, free_address()?];
        ensure!(cluster.processes().add_node()? == PAIR[1]);
        for index in 0..cluster.size() {
            cluster.stop(index).await?;
            let node = cluster.node(index)?;
            let advertise = |address| format!("advertise = \"{address}\"");
            let proxy = network.proxy(node.p2p()).await?;
            let text = fs::read_to_string(node.config_file())?;
            fs::write(node.config_file(), text.replace(&advertise(node.p2p()), &advertise(proxy)))?;
        }
        for index in PAIR {
            add_poster(cluster, index).await?;
        }
        let command = format!("signer move --force --listen {}", listen[0]);
        let printed = ande(cluster, PAIR[0], &format!("{command} --dry-run")).await?;
        let printed = printed.replace(&listen[0], &network.proxy(listen[0].clone()).await?);
        let standby = ["--dial", &network.proxy(listen[1].clone()).await?];
        let signer = Signer::create(cluster.dir().join("signer"), &printed, &standby).await?;
        ande(cluster, PAIR[0], &format!("{command} --id {}", signer.id)).await?;

        let (first, second) = (cluster.node(PAIR[0])?, cluster.node(PAIR[1])?);
        let [endpoint, second_rpc] =
            [first, second].map(|it| format!("127.0.0.1:{}", it.ports().rpc));
        let rpc = [free_address()?, second_rpc];
        let text = fs::read_to_string(first.config_file())?;
        fs::write(
            first.config_file(),
            text.replace(&format!("\"{endpoint}\""), &format!("\"{}\"", rpc[0])),
        )?;
        let section = &text[text.find("[signer]").wrap_err("no section")?..];
        let text = fs::read_to_string(second.config_file())?;
        fs::write(second.config_file(), text + &section.replace(&listen[0], &listen[1]))?;
        fs::copy(first.dir().join("node.key"), second.dir().join("node.key"))?;
        fs::remove_file(second.dir().join("validator.key"))?;

        let haproxy = start_haproxy(cluster, &endpoint, &rpc)?;
        (0..cluster.size()).try_for_each(|index| cluster.restart(index))?;
        Ok(Self { signer, network, listen, rpc, _haproxy: haproxy })
    }

    /// Waits until one node votes and the other one has caught up as its standby. Returns both.
    async fn wait_settled(&self, cluster: &TestCluster) -> Result<(usize, usize)> {
        let height = async |index| cluster.status(index).await.ok()?["chain"]["latest"].as_u64();
        let target =
            wait_until("a node responds", LIMIT, async || Ok(height(OTHERS[0]).await)).await?;
        wait_until("the pair has an active node and a standby", LIMIT, async || {
            let mut roles = Vec::new();
            for index in PAIR {
                let Ok(status) = cluster.status(index).await else { return Ok(None) };
                let is_current = status["chain"]["latest"].as_u64() > Some(target);
                roles.push(
                    status["remote_signer"]["role"]
                        .as_str()
                        .filter(|_| is_current)
                        .map(str::to_owned),
                );
            }
            Ok(match [roles[0].as_deref(), roles[1].as_deref()] {
                [Some("active"), Some("standby")] => Some((PAIR[0], PAIR[1])),
                [Some("standby"), Some("active")] => Some((PAIR[1], PAIR[0])),
                _ => None,
            })
        })
        .await
    }

    /// Applies a fault to a node, or to the signer if `node` is `None`.
    async fn inject(
        &mut self,
        cluster: &mut TestCluster,
        node: Option<usize>,
        fault: Fault,
    ) -> Result<()> {
        let isolated = match (fault, node) {
            (Fault::Kill, Some(node)) => return cluster.kill(node).await,
            (Fault::Kill, None) => return self.signer.process()?.kill().await.map(drop),
            (Fault::Freeze, Some(node)) => return cluster.freeze(node, true),
            (Fault::Freeze, None) => return self.signer.process()?.pause(),
            (Fault::CutSigner, Some(node)) => {
                let listen = self.listen[usize::from(node == PAIR[1])].clone();
                Isolated { targets: vec![listen], process: None }
            }
            (Fault::CutPeers, Some(node)) => {
                let node = cluster.node(node)?;
                Isolated { targets: vec![node.p2p()], process: node.pid() }
            }
            (_, None) => Isolated { targets: self.listen.to_vec(), process: None },
        };
        self.network.isolate(isolated).await
    }

    fn heal(&mut self, cluster: &mut TestCluster, node: Option<usize>, fault: Fault) -> Result<()> {
        self.network.heal();
        match (fault, node) {
            (Fault::Kill, Some(node)) => cluster.restart(node),
            (Fault::Kill, None) => self.signer.start(),
            (Fault::Freeze, Some(node)) => cluster.freeze(node, false),
            (Fault::Freeze, None) => self.signer.process()?.resume(),
            (Fault::CutSigner | Fault::CutPeers, _) => Ok(()),
        }
    }
}

/// Starts the proxy of the page at the validator's registered endpoint.
fn start_haproxy(cluster: &TestCluster, endpoint: &str, nodes: &[String; 2]) -> Result<Process> {
    let page = read(PAGE)?;
    let text = page.split("```text\n").nth(1).and_then(|rest| rest.split("```").next());
    let text = text.wrap_err("the page has no proxy")?.trim_end().replace("0.0.0.0:8545", endpoint);
    let text = text.replace("10.0.0.5:8545", &nodes[0]).replace("10.0.0.6:8545", &nodes[1]);
    let file = cluster.dir().join("endpoint.cfg");
    fs::write(&file, text + "\n")?;
    Process::spawn(&Launch {
        name: "haproxy".into(),
        program: in_path("haproxy").unwrap_or_else(|| "/usr/sbin/haproxy".into()),
        args: vec!["-f".into(), file.into()],
        dir: cluster.dir().into(),
        env: Vec::new(),
        log: cluster.dir().join("endpoint.log"),
        on_orphan: OnOrphan::Kill,
    })
}
