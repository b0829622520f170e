//! The default benchmark: gas per second on published contracts, and the reads of wallets and indexers.
//!
//! | Module | Purpose |
//! |---|---|
//! | `options`, `load` | the command line, and the loads that it selects |
//! | `artifacts`, `addresses`, `world` | the contracts, and the genesis in which they are deployed |
//! | `traffic`, `signed`, `burst` | the transactions of a load, their check, and their measurement on one target |
//! | `chains`, `large`, `ethrex` | the targets: anvil and nodes, a node with a large state, and ethrex |
//! | `reads`, `queries` | the read benchmark, and its RPC clients |
//! | `report` | medians, ratios and tables |

mod addresses;
mod artifacts;
mod burst;
mod chains;
mod ethrex;
mod large;
pub(crate) mod load;
pub(crate) mod options;
mod queries;
mod reads;
mod report;
mod signed;
mod traffic;
mod world;

use std::{path::Path, time::Duration};

use clap::ValueEnum as _;
use eyre::{Result, ensure};

use self::{
    burst::{Burst, Run},
    chains::Chains,
    ethrex::Ethrex,
    large::LargeNode,
    load::Load,
    options::Subject,
    reads::Reads,
    report::Results,
};
pub(crate) use self::{traffic::Traffic, world::World};
use crate::{compare::warm_up, options::Options, process::load_average, target::Target};

/// The block time of the nodes, unless an option sets it.
const BLOCK_TIME_MS: u64 = 200;

/// Measures every selected load on every selected target, and then the reads, once per repeat.
pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    ensure!(
        !options.compares_transfers(),
        "a burst of --loads has no --rate; add --soak MINUTES for a steady load"
    );
    let own = &options.contracts;
    let mut results = Results::new(load_average()?);
    let (loads, has_reads) = match (&options.loads[..], own.reads) {
        ([], false) => (Load::value_variants(), own.large_state.is_none()),
        chosen => chosen,
    };
    let subjects = subjects(options, &mut results)?;
    let has_ethrex = subjects.contains(&Subject::Ethrex) && !loads.is_empty();
    let ethrex = has_ethrex.then(|| Ethrex::build(say)).transpose()?;
    let block_times = match &own.block_times[..] {
        [] => vec![options.block_time_ms.unwrap_or(BLOCK_TIME_MS)],
        chosen => chosen.to_vec(),
    };
    let block_times: Vec<Duration> = block_times.into_iter().map(Duration::from_millis).collect();

    say("deploying the contracts in memory");
    let mut world = World::new()?;
    let holders = own.large_state.map(large::holders);
    let traffic = |load: &Load| Ok(world.add_users(*load, options.senders)?.with_holders(holders));
    let traffic = loads.iter().map(traffic).collect::<Result<Vec<_>>>()?;
    let chains = Chains::new(options, &world, dir)?;
    let mut large = match own.large_state {
        Some(accounts) => {
            say(&format!("writing a state with {accounts} accounts"));
            Some(LargeNode::create(&chains, &mut world, accounts, block_times[0]).await?)
        }
        None => None,
    };
    let mut bursts = Vec::new();
    for (load, traffic) in loads.iter().zip(traffic) {
        say(&format!("signing {load}"));
        bursts.push(Burst::new(*load, traffic, &world, options)?);
    }
    let reads = has_reads.then(|| Reads::new(options, dir, say)).transpose()?;

    let mut bench = Bench { options, chains, bursts, ethrex, results, say };
    for repeat in 1..=options.repeats {
        say(&format!("repeat {repeat} of {}", options.repeats));
        for &subject in subjects.iter().filter(|_| !loads.is_empty()) {
            match (subject, &mut large) {
                (Subject::Bound, _) => bench.bound(&world)?,
                (Subject::Anvil, _) => bench.anvil().await?,
                // ethrex runs after the node whose blocks it imports.
                (Subject::Ethrex, _) => {}
                (_, Some(large)) => {
                    bench.nodes(subject, large.restart(subject).await?).await?;
                }
                (_, None) => bench.clusters(subject, &block_times).await?,
            }
        }
        if let Some(reads) = &reads {
            bench.results.reads.extend(reads.measure(&subjects, block_times[0], say).await?);
        }
    }
    options.print(&bench.results.report(load_average()?))
}

/// Returns the targets to measure, and notes those that cannot run.
fn subjects(options: &Options, results: &mut Results) -> Result<Vec<Subject>> {
    let mut subjects = options.contracts.targets.clone();
    subjects.retain(|it| !(options.without_anvil && *it == Subject::Anvil));
    subjects.sort();
    subjects.dedup();
    if let Some(accounts) = options.contracts.large_state {
        subjects.retain(|it| matches!(it, Subject::Node | Subject::NodeNoIndex | Subject::Bound));
        results.notes.push(format!(
            "The state has {accounts} accounts, which were written directly into the database of \
             one node without an L1. anvil, ethrex and the validators cannot load that state and \
             are left out. The bound holds only the token's balances."
        ));
    }
    ensure!(
        subjects.contains(&Subject::Node) || !subjects.contains(&Subject::Ethrex),
        "ethrex imports the blocks of one node; add `node` to --targets"
    );
    ensure!(!subjects.is_empty(), "no target is left to measure; add `node` to --targets");
    Ok(subjects)
}

/// The signed bursts, and the results so far.
struct Bench<'a> {
    options: &'a Options,
    chains: Chains<'a>,
    bursts: Vec<Burst>,
    ethrex: Option<Ethrex>,
    results: Results,
    say: &'a dyn Fn(&str),
}

impl Bench<'_> {
    fn bound(&mut self, world: &World) -> Result<()> {
        for burst in &self.bursts {
            self.results.add(burst.on_bound(world)?, self.say);
        }
        Ok(())
    }

    /// anvil hashes its whole state for every block, so each load gets a new anvil that is not
    /// slowed by the state of earlier loads.
    async fn anvil(&mut self) -> Result<()> {
        for burst in &self.bursts {
            let target = self.chains.anvil().await?;
            self.results.add(burst.on(Subject::Anvil, &target, self.options).await?, self.say);
            self.chains.remove(target).await?;
        }
        Ok(())
    }

    /// Runs all loads on a new chain for each block time.
    async fn clusters(&mut self, subject: Subject, block_times: &[Duration]) -> Result<()> {
        for (index, block_time) in block_times.iter().enumerate() {
            (self.say)(&format!("starting {subject} with {} ms blocks", block_time.as_millis()));
            let target = self.chains.nodes(subject, *block_time).await?;
            warm_up(&target, &self.options.burst(&target)?, self.options).await?;
            let runs = self.nodes(subject, &target).await?;
            match self.ethrex.as_ref().filter(|_| subject == Subject::Node && index == 0) {
                None => self.chains.remove(target).await?,
                Some(ethrex) => {
                    let files = ethrex::export(&target).await?;
                    self.chains.remove(target).await?;
                    for run in ethrex.import(files.path(), &runs)? {
                        self.results.add(run, self.say);
                    }
                }
            }
        }
        Ok(())
    }

    async fn nodes(&mut self, subject: Subject, target: &Target) -> Result<Vec<Run>> {
        let mut runs = Vec::new();
        for burst in &self.bursts {
            let run = burst.on(subject, target, self.options).await?;
            self.results.add(run.clone(), self.say);
            runs.push(run);
        }
        Ok(runs)
    }
}

#[cfg(test)]
mod tests {
    use alloy::{
        consensus::{TxEnvelope, transaction::SignerRecoverable as _},
        eips::Decodable2718 as _,
    };

    use super::*;

    #[test]
    fn every_load_executes_successfully() {
        let mut world = World::new().unwrap();
        for load in Load::value_variants() {
            let mut traffic = world.add_users(*load, 20).unwrap();
            // The second round continues the nonces of the senders and of their smart accounts.
            for _ in 0..2 {
                let (calls, signed) = (traffic.peek(30).unwrap(), traffic.sign(30).unwrap());
                assert_eq!(world.chain.execute(&calls).unwrap().logs, signed.logs, "{load}");
                let last = TxEnvelope::decode_2718(&mut &signed.transactions[29].raw[..]).unwrap();
                assert_eq!(last.recover_signer().unwrap(), calls[29].from);
            }
        }
    }
}
