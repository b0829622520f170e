//! The steps that `ande cluster settle --dry-run` lists.

use alloy::primitives::Address;
use ande_config::ClusterConfig;
use serde::Serialize;

/// One step of the `--dry-run` plan.
#[derive(Debug, Serialize)]
pub(super) struct Step {
    what: String,
    way_back: &'static str,
}

pub(super) fn steps(last: &ClusterConfig, first: u64, bridge: Option<Address>) -> Vec<Step> {
    let members = last.members.len();
    let step = |what: String, way_back| Step { what, way_back };
    let mut steps = vec![
        step(
            format!(
                "deploy L1 contracts that define the validator set from height {first}, the start \
                 of an epoch"
            ),
            "ignore the contracts: the chain does not depend on them yet",
        ),
        step(
            format!(
                "register the {members} members, each from its own machine and in the order of \
                 [[cluster]]; the last registration launches the contracts"
            ),
            "`ande validator exit` with the key that owns each stake, and `ande validator claim` later",
        ),
        step(
            "add the contracts to [l1] in each node.toml, and restart the nodes one at a time"
                .to_owned(),
            "remove [l1] and restart the nodes before the chain reaches that height",
        ),
        step(
            format!(
                "at height {first} all nodes restart themselves. The contracts take over with the \
                 same validators and mode, and blocks are posted to L1 in batches"
            ),
            "not possible; change members and mode in the contracts instead",
        ),
        step(
            "optionally, open registration to anyone with three transactions from the owner"
                .to_owned(),
            "not possible once a frozen validator set includes outside validators",
        ),
    ];
    if let Some(bridge) = bridge {
        let what = format!(
            "deploy the bridge at {bridge} as docs/chain-owners/deploy-contracts.md#add-a-bridge \
             describes, and start its attesters; nodes stop at height {first} without the bridge"
        );
        steps.insert(1, step(what, "not possible: that address can hold only one bridge"));
    }
    steps
}

pub(super) fn lines(steps: &[Step]) -> String {
    let line = |(number, step): (usize, &Step)| {
        format!("{number}. {}\n   to undo: {}\n", step.what, step.way_back)
    };
    (1..).zip(steps).map(line).collect()
}
