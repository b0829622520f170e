//! `--wan`: the latency of real nodes that are far apart.
//!
//! | Module | Purpose |
//! |---|---|
//! | `options`, `report` | the command line and the figures |
//! | `namespace`, `emulator`, `sockets`, `links` | real TCP over links with delay, jitter and loss |
//! | `network` | the validators |
//! | `client`, `heads` | the times of receipts and of blocks |
//! | `latency`, `faults` | the measurements under load, and with a failing proposer |
//! | `censors`, `hostile` | inclusion lists against censors, and among honest validators |
//! | `simplex` | another consensus protocol on the same links |

mod censors;
mod client;
mod emulator;
mod faults;
mod heads;
mod hostile;
mod latency;
mod links;
mod namespace;
mod network;
mod options;
mod report;
mod simplex;
mod sockets;

use std::{path::Path, time::Duration};

use ande_devnet::ClusterConfig;
use eyre::Result;

pub(crate) use self::options::WanOptions;
use self::{
    emulator::Emulator,
    faults::Fault,
    latency::{Load, Run},
    links::{Link, Links},
    network::Network,
    options::Case,
    report::{FaultRow, Figures, Report, Row, SimplexRow},
    simplex::Simplex,
};
use crate::{
    options::Options,
    target::{NODE_LIMITS, variables},
};

/// The timeout of every wait.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Restarts the benchmark in its own network namespace, and returns in that namespace.
pub(crate) fn enter_namespace() -> Result<()> {
    if namespace::is_entered() {
        return Ok(());
    }
    namespace::enter()
}

pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let (wan, emulator) = (&options.wan, Emulator::start()?);
    let mut benchmark = Benchmark { options, say, report: Report::default() };
    let is_worldwide = |case: &Case| matches!(case, Case::Lossy | Case::Faults);
    for &delay_ms in &wan.delays {
        let link = Link { delay_ms, jitter_ms: wan.jitter, loss_percent: wan.loss };
        let links = || Links::equal(options.validators, link).with(&wan.links);
        if wan.cases.iter().any(|case| Load::of(*case).is_some()) {
            say(&format!("{} validators, {delay_ms} ms apart", options.validators));
            let dir = dir.join(format!("{delay_ms}-ms"));
            let network = Network::start(options, &dir, &emulator, links(), |_| ()).await?;
            benchmark.equal_links(&network, delay_ms).await?;
            let ClusterConfig { block_time, rotation, .. } = *network.target.cluster()?.config();
            network.target.stop().await?;
            if let Some(programs) = &wan.simplex {
                let duration = Duration::from_secs(wan.load_seconds.into());
                let run = Simplex { programs, links: links(), block_time, rotation, duration };
                let finality_ms =
                    simplex::finality_ms(run, &emulator, &dir.join("simplex")).await?;
                say(&format!("Simplex: {finality_ms} ms to finality"));
                benchmark.report.simplex.push(SimplexRow { delay_ms, finality_ms });
            }
        }
    }
    if wan.cases.iter().any(is_worldwide) {
        say("validators at unequal distances, with loss");
        let links = Links::world().with(&wan.links);
        let dir = dir.join("world");
        let mut network = Network::start(options, &dir, &emulator, links, |_| ()).await?;
        benchmark.worldwide(&mut network).await?;
        network.target.stop().await?;
    }
    if wan.cases.contains(&Case::Hostile) {
        benchmark.hostile(dir, &emulator).await?;
    }
    if wan.cases.contains(&Case::Censors) {
        benchmark.censors(dir, &emulator).await?;
    }
    options.print(&benchmark.report)
}

struct Benchmark<'a> {
    options: &'a Options,
    say: &'a dyn Fn(&str),
    report: Report,
}

impl Benchmark<'_> {
    async fn equal_links(&mut self, network: &Network, delay_ms: u16) -> Result<()> {
        let Options { wan, repeats, .. } = self.options;
        let (delay, block_time) =
            (Duration::from_millis(delay_ms.into()), network.target.block_time());
        // A height takes three delays, even if the block time is shorter.
        let interval = block_time.max(3 * delay);
        for &case in &wan.cases {
            let Some(load) = Load::of(case) else { continue };
            load.warm_up(network).await?;
            let mut figures = Vec::new();
            for _ in 0..*repeats {
                let mut run = Run::start(network).await?;
                run.send(load, wan.load_seconds).await?;
                figures.push(run.finish().await?);
            }
            self.add(Row {
                case,
                validators: network.target.pids().len(),
                delay_ms: Some(delay_ms),
                limit_ms: Some((4 * delay + interval / 2).as_millis()),
                figures: Figures::of_repeats(&figures),
            });
        }
        Ok(())
    }

    async fn worldwide(&mut self, network: &mut Network) -> Result<()> {
        let Options { wan, repeats, .. } = self.options;
        Load::LIGHT.warm_up(network).await?;
        if wan.cases.contains(&Case::Lossy) {
            let mut run = Run::start(network).await?;
            while run.blocks().await? < wan.lossy_blocks {
                run.send(Load::LIGHT, wan.load_seconds).await?;
            }
            let (validators, figures) = (network.target.pids().len(), run.finish().await?);
            self.add(Row {
                case: Case::Lossy,
                validators,
                delay_ms: None,
                limit_ms: None,
                figures,
            });
        }
        if wan.cases.contains(&Case::Faults) {
            for fault in Fault::ALL {
                let mut gaps_ms = Vec::new();
                for _ in 0..*repeats {
                    gaps_ms.push(fault.measure(network).await?);
                }
                (self.say)(&format!("{fault:?} proposer: {gaps_ms:?} ms"));
                self.report.faults.push(FaultRow { fault, gaps_ms });
            }
        }
        Ok(())
    }

    async fn hostile(&mut self, dir: &Path, emulator: &Emulator) -> Result<()> {
        let Options { wan, .. } = self.options;
        (self.say)(&format!("hostile senders and restarts for {} minutes", wan.hostile_minutes));
        let (links, dir) = (Links::world().with(&wan.links), dir.join("hostile"));
        let throttled =
            |config: &mut ClusterConfig| config.nodes.env.extend(variables(&hostile::SETTINGS));
        let mut network = Network::start(self.options, &dir, emulator, links, throttled).await?;
        let duration = Duration::from_mins(wan.hostile_minutes.into());
        self.report.hostile = Some(hostile::measure(&mut network, duration, self.say).await?);
        network.target.stop().await
    }

    async fn censors(&mut self, dir: &Path, emulator: &Emulator) -> Result<()> {
        for has_lists in [true, false] {
            let link = Link { delay_ms: 50, jitter_ms: 0, loss_percent: 0.0 };
            let links = Links::equal(censors::VALIDATORS, link);
            let dir = dir.join(format!("lists-{has_lists}"));
            let change = |config: &mut ClusterConfig| {
                config.enforces_lists = has_lists;
                // Without lists, the sender's backlog outgrows the default limit for one sender.
                config.nodes.env.extend(variables(&NODE_LIMITS));
            };
            let mut network = Network::start(self.options, &dir, emulator, links, change).await?;
            for count in censors::COUNTS {
                let row = censors::measure(&mut network, count).await?;
                (self.say)(&row.to_string());
                self.report.censors.push(row);
            }
            network.target.stop().await?;
        }
        Ok(())
    }

    fn add(&mut self, row: Row) {
        (self.say)(&row.to_string());
        self.report.loads.push(row);
    }
}
