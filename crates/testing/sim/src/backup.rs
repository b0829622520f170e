//! The fault in which an operator restores a validator's machines from an old backup.

use crate::{
    fault::Fault,
    node::Node,
    process::Crash,
    world::{World, now, sleep},
};

/// Time within which a released vote reaches the peers, besides the latency of the link.
const PUBLISH_MS: u64 = 50;

/// Copies the disks of the fault's nodes and of their signer, and restores them when the fault ends.
pub(crate) async fn restore_later(world: &'static World, fault: &Fault) {
    let nodes = Vec::from_iter(fault.nodes.iter().map(|index| &world.nodes[index]));
    let backups = Vec::from_iter(nodes.iter().map(|node| node.back_up()));
    let signer = world.signers.get(&nodes[0].key).map(|signer| (signer, signer.back_up()));
    sleep(fault.duration).await;
    // The invariants also count a vote that never left its node, of which no peer can know.
    let quiet = world.scenario.latency + PUBLISH_MS;
    while nodes.iter().any(|node: &&Node| now() < node.voted_at() + quiet) {
        sleep(PUBLISH_MS).await;
    }
    for (node, backup) in nodes.into_iter().zip(backups) {
        node.process().inspect(|process| process.crash(Crash::now()));
        world.log(format_args!("n{} is restored from its backup", node.index));
        node.restore(backup);
    }
    if let Some((signer, records)) = signer {
        world.count("remote signer restored");
        signer.restore(records);
    }
}
