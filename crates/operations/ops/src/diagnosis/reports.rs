//! Shows the problems that the nodes report about themselves. Only the nodes decide what a problem
//! is, so this command, `/readyz`, the status page and `ande doctor` always agree.

use ande_client::text::{plain, printable};
use ande_rpc::{Check, Problem};

use super::cause::Cause;
use crate::nodes::{NodeStatus, Phase};

/// Maximum number of problems of one node, which may be another operator's.
const MAX_PROBLEMS: usize = 8;
/// Maximum length of a problem, which may quote a contract's error with its remedy.
const MAX_CHARS: usize = 1_000;

/// Returns the text of a problem, safe to print.
pub(crate) fn what(problem: &Problem) -> String {
    let text: String = problem.what.chars().take(MAX_CHARS).collect();
    printable(&ande_util::secrets::without_secrets(&text))
}

/// Returns one line for each problem of each node.
pub(super) fn lines(nodes: &[&NodeStatus]) -> Vec<String> {
    let of_node = |node: &&NodeStatus| -> Vec<String> {
        let line = |problem: &Problem| {
            let state = if problem.is_fault() { "is not ready" } else { "warns" };
            let (name, remedy) = (plain(&node.node.name), plain(&problem.remedy));
            format!("{name} {state}: {} ({remedy})", what(problem))
        };
        node.problems.iter().take(MAX_PROBLEMS).map(line).collect()
    };
    nodes.iter().flat_map(of_node).collect()
}

/// Returns the contract's rejection of the next batch, which only the nodes that tried to post know.
pub(super) fn rejected_batch(nodes: &[&NodeStatus]) -> Option<String> {
    nodes.iter().find_map(|node| node.problem(Check::Batch)).map(what)
}

/// Returns why a chain is of no use although its latest block is recent. Only the first node, which
/// is the configured one, counts for transactions: any validator can claim to reject them.
pub(super) fn unusable(nodes: &[&NodeStatus]) -> Option<(Cause, String)> {
    if let Some(head) = unknown_head(nodes) {
        return Some(head);
    }
    let first = nodes.first()?;
    let problem = what(first.problem(Check::Transactions)?);
    let reason = format!("transactions rejected: {} reports: {problem}", plain(&first.node.name));
    Some((Cause::TransactionsRejected, reason))
}

/// Describes the case that no node knows whether there are newer blocks.
pub(super) fn unknown_head(nodes: &[&NodeStatus]) -> Option<(Cause, String)> {
    let of_node = |node: &&NodeStatus| {
        let is_cut_off = node.consensus.phase == Phase::CutOff;
        let problem = node.problem(if is_cut_off { Check::Engine } else { Check::Head })?;
        Some(format!("head unknown: {} reports: {}", plain(&node.node.name), what(problem)))
    };
    let reasons: Vec<String> = nodes.iter().map(of_node).collect::<Option<_>>()?;
    Some((Cause::HeadUnknown, reasons.into_iter().next()?))
}

/// Returns why a responding node does not vote.
pub(crate) fn silent(node: &NodeStatus) -> Option<(Cause, String)> {
    node.problems.iter().find_map(|problem| {
        let cause = match problem.check {
            Check::Engine if node.consensus.phase == Phase::Halted => Cause::Halted,
            Check::Signer => Cause::SignerDown,
            Check::Paused => Cause::Paused,
            Check::ExecutionClient => Cause::ExecutionClientDown,
            Check::Block => Cause::BlocksRefused,
            _ => return None,
        };
        Some((cause, format!("reports: {}", what(problem))))
    })
}
