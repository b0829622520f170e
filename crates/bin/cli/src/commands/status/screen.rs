//! Formats the text output of `ande status`.

use std::fmt::Write as _;

use ande_client::text::{plain, printable, table};
use ande_ops::{
    diagnosis::{Diagnosis, named, time, trouble},
    nodes::{Asked, NodeStatus, Phase, Settlement},
};
use ande_primitives::forks::{ChangeList, Upgrade};

use super::sections::{bridge, bridge_of, fees, fees_of};

/// Returns the node that is furthest ahead.
pub(super) fn best_of(nodes: &[Asked]) -> Option<&NodeStatus> {
    let answers = nodes.iter().filter_map(|asked| asked.answer.as_ref().ok());
    answers.max_by_key(|node| (node.chain.latest, node.consensus.round))
}

/// Formats the chain summary, the fees, the bridge, the node table and the diagnosis.
pub(super) fn screen(nodes: &[Asked], diagnosis: &Diagnosis) -> String {
    let best = best_of(nodes);
    let mut text = best.map_or_else(String::new, chain);
    text.extend(fees_of(nodes).map(fees));
    text.extend(bridge_of(nodes).map(bridge));
    text.extend(best.map(|_| "\n"));
    text.push_str(&rows(nodes, best));
    text + &diagnosis.lines()
}

fn chain(best: &NodeStatus) -> String {
    let mut text = String::new();
    let (chain, consensus) = (&best.chain, &best.consensus);
    let _ = writeln!(
        text,
        "chain {}   height {}, {} old   safe {}   finalized {}",
        chain.l2_chain_id,
        chain.latest,
        time(best.block_age_ms()),
        chain.safe,
        chain.finalized
    );
    let proposer = best.validators().iter().find(|it| Some(it.signer) == consensus.proposer);
    let rotation = consensus.rotation.map_or_else(
        || "none".to_owned(),
        |left| format!("in {} blocks, {} under load", left.blocks, time(left.millis)),
    );
    let _ = writeln!(
        text,
        "proposer {}   rotation {rotation}   epoch {}, window {}, skip {}, round {}",
        proposer.map_or_else(|| "unknown".to_owned(), named),
        consensus.epoch,
        consensus.window.map_or_else(|| "-".to_owned(), |window| window.to_string()),
        consensus.skip,
        consensus.round,
    );
    let _ = writeln!(
        text,
        "validators {}, weight {}; fault tolerance {}",
        best.validators().len(),
        consensus.total_weight.unwrap_or(0),
        best.fault_tolerance.unwrap_or(0)
    );
    if best.forks.upgrades.is_empty() {
        text.push_str("no scheduled changes\n");
    }
    for upgrade in &best.forks.upgrades {
        let _ = writeln!(text, "{}", printable(&readiness(upgrade)));
    }
    text.push_str(
        &best
            .l1
            .as_ref()
            .map_or_else(|| "no L1 settlement\n".to_owned(), |l1| settlement(best, l1)),
    );
    text
}

/// Nodes compare an entry of a list in the genesis file like a fork, under a name with its hash.
fn readiness(upgrade: &Upgrade) -> String {
    // A change of parameters is shown by its values, if the node has it.
    let list = ChangeList::from_name(&upgrade.fork).filter(|list| *list != ChangeList::Parameters);
    let Some(list) = list else { return upgrade.to_string() };
    let fork = format!("the entry of config.{} ({})", list.key(), upgrade.fork);
    Upgrade { fork, ..upgrade.clone() }.to_string()
}

fn settlement(best: &NodeStatus, l1: &Settlement) -> String {
    let mut text = String::new();
    let read = match (l1.up, l1.age_ms) {
        (true, Some(age)) => format!("read {} ago", time(age)),
        _ => format!("does not respond: {}", trouble(l1)),
    };
    let _ = writeln!(text, "L1 block {}, final {}, {read}", l1.latest, l1.final_block);
    let posting = best.posting.clone().unwrap_or_default();
    let last = l1.tip.as_ref().filter(|tip| tip.index > 0).map_or_else(
        || "no batch accepted yet".to_owned(),
        |tip| {
            let age = best.time_ms.saturating_sub(tip.accepted_at.saturating_mul(1_000));
            format!("last batch {} to height {}, {} ago", tip.index, tip.end_height, time(age))
        },
    );
    let _ = writeln!(
        text,
        "batches {} accepted, {} final, {} pending; {last}",
        posting.posted, posting.confirmed, posting.pending
    );
    let forced = best.forced.clone().unwrap_or_default();
    let oldest = forced.oldest_time.map_or_else(String::new, |queued| {
        let age = best.time_ms.saturating_sub(queued.saturating_mul(1_000));
        format!(", the oldest for {}", time(age))
    });
    let _ = writeln!(text, "forced queue {} waiting{oldest}", forced.waiting);
    text
}

fn rows(nodes: &[Asked], best: Option<&NodeStatus>) -> String {
    let latest = best.map_or(0, |best| best.chain.latest);
    let head = ["", "NODE", "HEIGHT", "LAG", "ROUND", "PEERS", "MEMPOOL", "L1", "STATE"];
    let rows: Vec<Vec<String>> = nodes
        .iter()
        .map(|asked| match &asked.answer {
            Ok(node) => {
                let is_proposer = node.node.signer.is_some()
                    && best.is_some_and(|best| best.consensus.proposer == node.node.signer);
                vec![
                    if is_proposer { "*" } else { "" }.to_owned(),
                    plain(&node.node.name),
                    node.chain.latest.to_string(),
                    latest.saturating_sub(node.chain.latest).max(node.chain.lag_blocks).to_string(),
                    node.consensus.round.to_string(),
                    node.consensus.peers.to_string(),
                    node.queue.depth.to_string(),
                    node.l1.as_ref().map_or_else(|| "-".to_owned(), |l1| l1.latest.to_string()),
                    state(node),
                ]
            }
            Err(error) => {
                let mut row = vec![String::new(), asked.shown_url()];
                row.extend(std::iter::repeat_n("-".to_owned(), 6));
                row.push(format!("does not respond: {error}"));
                row
            }
        })
        .collect();
    format!("{}\n", table(&head, &rows))
}

fn state(node: &NodeStatus) -> String {
    let phase = match node.consensus.phase {
        Phase::Starting => "starting",
        Phase::WaitingForSet => "waiting for validator set",
        Phase::Idle => "idle",
        Phase::Deciding => "deciding",
        Phase::Following => "following",
        Phase::CutOff => "cut off",
        Phase::Halted => "halted",
    };
    let mut text = phase.to_owned();
    if node.remote_signer.as_ref().is_some_and(|signer| signer.role == "standby") {
        text.push_str(", standby");
    }
    if node.draining {
        text.push_str(", draining");
    } else if !node.ready {
        text.push_str(", not ready");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_fees_is_not_called_a_fork() {
        let line = |fork: &str| readiness(&Upgrade { fork: fork.into(), ..Upgrade::default() });
        assert!(line("fees3fa2").contains("ready for the entry of config.fees (fees3fa2) at"));
        assert!(line("osaka").contains("ready for osaka at"));
    }
}
