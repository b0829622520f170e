//! The live view: one block of lines that is redrawn on a terminal, single lines elsewhere.

use std::{
    fmt::Write as _,
    io::{IsTerminal as _, Write as _},
    time::{Duration, Instant},
};

use ande_contracts::AndeSequencerCoordinator::BatchTip;
use futures::future::join_all;
use tokio::time::timeout;

use crate::{
    cluster::Cluster,
    load::LoadCounts,
    observe::{ANSWER_LIMIT, Observation},
};

/// The stream that progress is written to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Voice {
    /// Standard output.
    Output,
    /// Standard error, when standard output is reserved for JSON.
    Error,
}

impl Voice {
    /// Prints a line.
    pub fn line(self, text: &str) {
        match self {
            Self::Output => println!("{text}"),
            Self::Error => eprintln!("{text}"),
        }
    }
}

/// Shows the state of a cluster.
#[derive(Debug)]
pub(crate) struct LiveView {
    http: reqwest::Client,
    voice: Voice,
    terminal: bool,
    drawn_lines: usize,
    started: Instant,
    last_line: String,
    last_load: Option<(Instant, LoadCounts)>,
}

/// One sample of a cluster's state.
struct Look {
    nodes: Vec<Option<Observation>>,
    attesters: Vec<Option<Observation>>,
    /// The last batch: `None` without an L1, `Some(None)` if L1 does not respond.
    tip: Option<Option<BatchTip>>,
}

impl LiveView {
    /// Creates a view that redraws in place on a terminal.
    pub(crate) fn new(voice: Voice) -> Self {
        Self {
            http: ande_net::http_client::base().no_proxy().build().unwrap_or_default(),
            voice,
            terminal: voice == Voice::Output && std::io::stdout().is_terminal(),
            drawn_lines: 0,
            started: Instant::now(),
            last_line: String::new(),
            last_load: None,
        }
    }

    /// Returns the refresh interval.
    pub(crate) const fn interval(&self) -> Duration {
        if self.terminal { Duration::from_millis(500) } else { Duration::from_secs(2) }
    }

    /// Prints a line that stays.
    pub(crate) fn say(&mut self, line: &str) {
        self.erase();
        self.voice.line(line);
    }

    /// Samples the cluster and draws the view.
    pub(crate) async fn refresh(&mut self, cluster: &Cluster, load: Option<LoadCounts>) {
        let look = self.look(cluster).await;
        let rate = load.map(|now| self.load_text(now));
        if self.terminal {
            self.draw(&block(cluster, &look, rate.as_deref(), self.started.elapsed()));
        } else {
            let line = line(cluster, &look, rate.as_deref());
            if line != self.last_line {
                let seconds = self.started.elapsed().as_secs_f64();
                self.voice.line(&format!("{seconds:>6.1}s  {line}"));
                self.last_line = line;
            }
        }
    }

    async fn look(&self, cluster: &Cluster) -> Look {
        let all = cluster.nodes().iter().chain(cluster.attesters());
        let urls: Vec<String> = all.map(|node| node.ops_url()).collect();
        let mut nodes: Vec<_> =
            join_all(urls.iter().map(|url| Observation::fetch(&self.http, url)))
                .await
                .into_iter()
                .map(Result::ok)
                .collect();
        let attesters = nodes.split_off(cluster.nodes().len());
        let tip = match cluster.config().settles {
            true => Some(timeout(ANSWER_LIMIT, cluster.tip()).await.ok().and_then(Result::ok)),
            false => None,
        };
        Look { nodes, attesters, tip }
    }

    fn load_text(&mut self, now: LoadCounts) -> String {
        let at = Instant::now();
        let rate = self.last_load.map_or(0.0, |(then, before)| {
            let seconds = at.duration_since(then).as_secs_f64().max(0.001);
            (now.acknowledged - before.acknowledged) as f64 / seconds
        });
        self.last_load = Some((at, now));
        format!(
            "{rate:.0} tx/s acknowledged, {} in total, {} rejected",
            now.acknowledged, now.refused
        )
    }

    fn draw(&mut self, text: &str) {
        self.erase();
        print!("{text}");
        // A broken terminal must not stop the cluster.
        let _ = std::io::stdout().flush();
        self.drawn_lines = text.lines().count();
    }

    fn erase(&mut self) {
        if self.terminal && self.drawn_lines > 0 {
            print!("\x1b[{}A\x1b[J", self.drawn_lines);
            self.drawn_lines = 0;
        }
    }
}

impl Look {
    fn height(&self) -> u64 {
        self.nodes.iter().flatten().map(Observation::height).max().unwrap_or(0)
    }

    /// Returns the status of the node with the highest block.
    fn best(&self) -> Option<&Observation> {
        self.nodes.iter().flatten().max_by_key(|node| node.height())
    }

    fn proposer(&self, cluster: &Cluster) -> String {
        let Some(id) = self.best().and_then(Observation::proposer) else { return "-".into() };
        cluster
            .nodes()
            .iter()
            .find(|node| u64::from(node.id()) == id)
            .map_or_else(|| format!("validator {id}"), |node| node.name().to_owned())
    }

    fn skip(&self) -> String {
        self.best().and_then(Observation::skip).map_or_else(|| "-".into(), |skip| skip.to_string())
    }

    fn batches(&self) -> String {
        match &self.tip {
            None => "none: no L1".into(),
            Some(None) => "L1 does not respond".into(),
            Some(Some(tip)) => format!(
                "{} on L1, to height {} ({} behind)",
                tip.batchIndex,
                tip.endHeight,
                self.height().saturating_sub(tip.endHeight)
            ),
        }
    }
}

/// Returns the window of the next height and the 1-based position in it, or `None` if the proposer
/// does not rotate.
fn window(cluster: &Cluster, latest: u64) -> Option<(u64, u64)> {
    let height = latest + 1;
    let rotation = u64::from(cluster.deployment().rotation.max(1));
    cluster.config().mode.has_rotation().then(|| (height / rotation, height % rotation + 1))
}

fn line(cluster: &Cluster, look: &Look, load: Option<&str>) -> String {
    let height = look.height();
    let peers: Vec<String> = look
        .nodes
        .iter()
        .map(|node| node.as_ref().map_or_else(|| "-".into(), |node| node.peers().to_string()))
        .collect();
    let mut text = format!(
        "height {height}  proposer {}  window {}  skip {}  peers {}  batches {}",
        look.proposer(cluster),
        window(cluster, height).map_or_else(|| "-".into(), |(window, _)| window.to_string()),
        look.skip(),
        peers.join("/"),
        look.batches(),
    );
    if !look.attesters.is_empty() {
        let up = look.attesters.iter().flatten().count();
        let _ = write!(text, "  attesters {up}/{}", look.attesters.len());
    }
    if let Some(trouble) = look.best().and_then(Observation::trouble) {
        let _ = write!(text, "  [{trouble}]");
    }
    if let Some(load) = load {
        let _ = write!(text, "  load {load}");
    }
    text
}

fn block(cluster: &Cluster, look: &Look, load: Option<&str>, uptime: Duration) -> String {
    let height = look.height();
    let rotation = cluster.deployment().rotation;
    let mut text = format!(
        "\n height {height}   window {}   proposer {}   skip {}   up {} s\n",
        window(cluster, height)
            .map_or_else(|| "-".into(), |(window, place)| format!("{window} ({place}/{rotation})")),
        look.proposer(cluster),
        look.skip(),
        uptime.as_secs(),
    );
    let _ = writeln!(text, " batches {}", look.batches());
    if let Some(load) = load {
        let _ = writeln!(text, " load {load}");
    }
    let proposer = look.best().and_then(Observation::proposer);
    let attesters = cluster.attesters().iter().zip(&look.attesters);
    for (node, observed) in cluster.nodes().iter().zip(&look.nodes).chain(attesters) {
        let mark = if Some(u64::from(node.id())) == proposer { "*" } else { " " };
        let state = observed.as_ref().map_or_else(
            || "no response".into(),
            |seen| {
                format!(
                    "height {}  peers {}  mempool {}{}",
                    seen.height(),
                    seen.peers(),
                    seen.pooled(),
                    seen.trouble().map_or_else(String::new, |why| format!("  {why}")),
                )
            },
        );
        let pid = node.pid().map_or_else(|| "-".into(), |pid| pid.to_string());
        let _ =
            writeln!(text, " {mark} {:<10} {}  pid {pid:<8} {state}", node.name(), node.address());
    }
    text
}
