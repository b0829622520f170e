//! A node's view of the chain's parameters. The schedule and the rule that rejects a block beyond
//! the horizon are the product's, and the reader of the contract is a stand-in.

use std::{sync::Arc, time::Duration};

use ande_consensus_bft::Timing;
use ande_primitives::{
    Block,
    forks::{ForkOutlook, Parameter, ParameterChange, ParameterSchedule},
};
use ande_util::clock::Scheduled;

use crate::{
    fault::Kind,
    l1::POLL_MS,
    node::Node,
    process::Process,
    world::{World, sleep},
};

/// The block time of the launch, in milliseconds.
pub(crate) const LAUNCH_BLOCK_TIME_MS: u64 = 1_000;

/// A node's stored response of the fork contract.
#[derive(Clone, Default)]
pub(crate) struct Parameters {
    schedule: ParameterSchedule,
    outlook: ForkOutlook,
}

impl Parameters {
    /// A node that has not read the fork contract yet takes part in no block.
    pub(crate) fn unread(has_contract: bool) -> Self {
        let outlook = ForkOutlook { horizon: has_contract.then_some(0), ..ForkOutlook::default() };
        Self { outlook, ..Self::default() }
    }

    fn block_time_ms(&self, time: u64) -> u64 {
        self.schedule.at(time).number(Parameter::BlockTime).unwrap_or(LAUNCH_BLOCK_TIME_MS)
    }
}

/// Stores the schedule and the horizon of each newer final L1 block.
pub(crate) async fn follow_fork_contract(process: Arc<Process>, notice: u64) {
    let node = process.node;
    loop {
        let (contract, horizon) = {
            let l1 = process.world.l1.lock();
            (l1.finalized.clone(), Some(l1.final_time + notice))
        };
        let is_newer = horizon > node.store.lock().parameters.outlook.horizon;
        if is_newer && !process.has_fault(|kind| matches!(kind, Kind::L1Outage)) {
            let changes = Vec::from_iter(contract.block_times.iter().map(|(time, ms)| {
                ParameterChange::from_keys(*time, [(Parameter::BlockTime.key(), (*ms).into())])
            }));
            let read = Parameters {
                schedule: ParameterSchedule::new(&changes),
                outlook: ForkOutlook { horizon, ..ForkOutlook::default() },
            };
            // The next poll repeats a write that has failed.
            let _ = process.transact(|| node.change(|store| store.parameters = read)).await;
        }
        sleep(POLL_MS).await;
    }
}

/// Decides whether a node may build, vote for or import a block. If it may, checks the parameters
/// that the node gives the block. The error is the reason why it may not.
pub(crate) fn admit(Process { world, node, .. }: &Process, block: &Block) -> Result<(), String> {
    let time = block.header.timestamp_ms / 1_000;
    let block_time = {
        let parameters = &node.store.lock().parameters;
        if let Some(refusal) = parameters.outlook.refusal(time) {
            world.count("block beyond the horizon");
            return Err(refusal);
        }
        parameters.block_time_ms(time)
    };
    world.on_parameters(node.index, time, block_time);
    Ok(())
}

/// The engine's timing by the node's own wall clock, which may be skewed. As in the product, a
/// shorter block time does not shorten the timeouts.
pub(crate) fn timing(world: &'static World, node: &'static Node) -> Scheduled<Timing> {
    Scheduled::new(move |_| {
        let ms = node.store.lock().parameters.block_time_ms(world.wall_clock(node.index) / 1_000);
        let timeouts = Timing::usual(Duration::from_millis(ms.max(LAUNCH_BLOCK_TIME_MS)));
        Timing { block_time: Duration::from_millis(ms), ..timeouts }
    })
}
