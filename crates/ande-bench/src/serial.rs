//! `--serial`: the steps of a block on one validator, to which all else on the machine gives way. Without that, validators
//! that check a block at once measure how long they wait for each other.

use std::{
    array, fmt, ops::RangeInclusive, path::Path, process::Command, sync::Arc, time::Duration,
};

use alloy_primitives::Address;
use ande_devnet::{Cluster, ClusterConfig, L2_CHAIN_ID, Mode, Rpc};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::{Deserialize, Serialize, de::IgnoredAny};
use serde_json::json;

use crate::{
    compare::warm_up,
    drive::{Drive, drive},
    options::Options,
    signed::{Work, sign_all},
    steps::{STEPS, StepTimes},
    target::{self, NODE_LIMITS, Target},
};

/// What the validator has taken through a step.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Done {
    blocks: usize,
    transfers: usize,
}

#[derive(Debug, Serialize)]
struct Step {
    name: &'static str,
    #[serde(flatten)]
    done: Done,
    /// On the clock, for a transfer.
    whole_us: f64,
    /// The same without what more cores could save.
    serial_us: f64,
}

#[derive(Debug, Serialize)]
struct Steps([Step; 3]);

pub(crate) async fn run(
    options: &Options,
    seconds: u16,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    let (count, rate) = (options.validators, options.rate());
    ensure!(count > 1, "one validator checks no blocks of others: give --validators 2 or more");
    say(&format!("starting {count} validators"));
    let usual = target::config(dir, Mode::Contract, count, options, &NODE_LIMITS)?;
    // Even a short run has blocks of each.
    let windows_per_epoch = usual.rotation * usual.windows_per_epoch;
    let config = ClusterConfig { rotation: 1, windows_per_epoch, ..usual };
    let mut cluster = Cluster::start(config, &|_| ()).await?;
    cluster.wait_healthy(&|_| ()).await?;
    let signer = cluster.nodes()[0].address();
    let anvil = cluster.anvil().process().wrap_err("the cluster has no L1")?.pid();
    let target = Target::Cluster(Box::new(cluster));
    let steps = async {
        let others = target.pids().into_iter().skip(1);
        others.chain([anvil, std::process::id()]).try_for_each(give_way)?;
        let plan = options.drive(&target, *options.batch.last().unwrap_or(&1), Some(rate))?;
        let plan = Drive { ops_urls: plan.ops_urls[..1].to_vec(), ..plan };
        let mut senders = warm_up(&target, &plan, options).await?;
        let transfers = rate as usize * usize::from(seconds);
        let signed = sign_all(&mut senders, L2_CHAIN_ID, Work::Transfer, transfers, 1)?;
        say(&format!("{rate} tx/s for {seconds} s"));
        let rpc = target.rpc()?;
        let first = rpc.height().await? + 1;
        let times = drive(&plan, Arc::new(signed)).await?.without_refusals()?.steps;
        Steps::of(times, signer, &blocks(&rpc, first..=rpc.height().await?).await?)
    }
    .await;
    target.stop().await?;
    options.print(&steps?)
}

/// From now on a process gets a core only while no other wants it. With a nice value it would first end its time slice.
fn give_way(pid: u32) -> Result<()> {
    let mut chrt = Command::new("chrt");
    chrt.args(["--idle", "--all-tasks", "--pid", "0", &pid.to_string()]);
    let output = chrt.output().wrap_err("cannot run chrt: install util-linux")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(())
}

/// The proposer of each, who gets its fees here, and the number of its transactions.
async fn blocks(rpc: &Rpc, heights: RangeInclusive<u64>) -> Result<Vec<(Address, usize)>> {
    #[derive(Deserialize)]
    struct Block {
        miner: Address,
        transactions: Vec<IgnoredAny>,
    }
    let mut blocks = Vec::new();
    for height in heights {
        let block: Block =
            rpc.call("eth_getBlockByNumber", json!([format!("{height:#x}"), false])).await?;
        blocks.push((block.miner, block.transactions.len()));
    }
    Ok(blocks)
}

impl Steps {
    fn of(times: StepTimes, signer: Address, blocks: &[(Address, usize)]) -> Result<Self> {
        let [mut built, mut validated, mut committed] = [Done::default(); 3];
        for (proposer, transfers) in blocks {
            let first = if *proposer == signer { &mut built } else { &mut validated };
            for done in [first, &mut committed] {
                done.blocks += 1;
                done.transfers += transfers;
            }
        }
        ensure!(
            built.transfers > 0 && validated.transfers > 0,
            "the measured validator has proposed all blocks or none: give --serial more seconds"
        );
        Ok(Self(array::from_fn(|step| {
            let done = [built, validated, committed][step];
            let us = |times: [Duration; 3]| times[step].as_secs_f64() * 1e6 / done.transfers as f64;
            Step {
                name: STEPS[step],
                done,
                whole_us: us(times.whole),
                serial_us: us(times.serial()),
            }
        })))
    }
}

impl fmt::Display for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "step     blocks transfers whole us serial us")?;
        for Step { name, done: Done { blocks, transfers }, whole_us, serial_us } in &self.0 {
            writeln!(f, "{name:<8} {blocks:>6} {transfers:>9} {whole_us:>8.1} {serial_us:>9.1}")?;
        }
        let serial = self.0.iter().map(|step| step.serial_us);
        let (longest, all) = (serial.clone().fold(0.0, f64::max), serial.sum());
        for (what, us) in [("the longest serial part", longest), ("all three in a row", all)] {
            write!(f, "\n{what}: {us:.1} us a transfer, which allows {:.0} tx/s", 1e6 / us)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_step_is_divided_by_the_transfers_that_it_took() {
        let [me, other] = [1, 2].map(Address::repeat_byte);
        let [whole, parallel] = [[8, 27, 8], [3, 9, 0]].map(|it| it.map(Duration::from_millis));
        let (times, blocks) =
            (StepTimes { whole, parallel }, [(me, 1_000), (other, 500), (other, 2_500)]);
        let expected = "\
step     blocks transfers whole us serial us
build         1      1000      8.0       5.0
validate      2      3000      9.0       6.0
commit        3      4000      2.0       2.0

the longest serial part: 6.0 us a transfer, which allows 166667 tx/s
all three in a row: 13.0 us a transfer, which allows 76923 tx/s";
        assert_eq!(Steps::of(times, me, &blocks).unwrap().to_string(), expected);
        for one_kind in [&blocks[..1], &blocks[1..]] {
            assert!(Steps::of(times, me, one_kind).is_err());
        }
    }
}
