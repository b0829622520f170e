//! Decides whether a node is fit to vote or to lead, before a command makes the chain depend on it.

use std::time::{Duration, Instant};

use alloy::primitives::Address;
use ande_client::text::printable;
use ande_rpc::Check;
use eyre::Result;

use crate::{
    diagnosis::{CLOCK_SKEW_MS, silent, time, what},
    nodes::{Asked, NodeStatus, OpsEndpoint, Validator, ask_one, ask_peers},
};

/// Time that nodes get to catch up before a check fails.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(4);
/// Interval at which a failed check is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// What a node is about to be relied on for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It votes for the next blocks.
    Voter,
    /// It gets a seat, so it must also be able to follow the scheduled forks.
    Newcomer,
    /// It takes the lead, so it must also not be about to stop.
    Leader,
}

/// Compares nodes with the node that a command talks to.
pub(crate) struct Fitness<'a> {
    own: &'a NodeStatus,
    /// The height that a node must have. It is fixed when the command starts, so a healthy node
    /// reaches it and a stuck node never does, however fast the chain is.
    head: u64,
}

impl<'a> Fitness<'a> {
    pub(crate) const fn new(own: &'a NodeStatus, head: u64) -> Self {
        Self { own, head }
    }

    /// Returns why the node that should vote with `signer` is unfit, as a predicate such as
    /// "is paused".
    pub(crate) fn obstacle(
        &self,
        answer: &Result<NodeStatus, String>,
        signer: Address,
        role: Role,
    ) -> Option<String> {
        match answer {
            Ok(node) => self.identity(node, signer).or_else(|| self.health(node, role)),
            Err(error) => Some(format!("does not respond ({error})")),
        }
    }

    /// Like [`Self::obstacle`], for a validator of the current set. Its endpoint may be closed to
    /// this machine; its connection to the own node then decides.
    pub(crate) fn validator_obstacle(
        &self,
        peers: &[Asked],
        validator: &Validator,
        role: Role,
    ) -> Option<String> {
        let mut answers = peers.iter().filter_map(|asked| asked.answer.as_ref().ok());
        match answers.find(|node| node.node.signer == Some(validator.signer)) {
            Some(node) => self.identity(node, validator.signer).or_else(|| self.health(node, role)),
            None => (validator.connected != Some(true)).then(|| "is not connected".to_owned()),
        }
    }

    fn identity(&self, node: &NodeStatus, signer: Address) -> Option<String> {
        if !node.chain.is(&self.own.chain) {
            return Some("serves a different chain: check its genesis".to_owned());
        }
        (node.node.signer != Some(signer)).then(|| format!("does not run with the key {signer}"))
    }

    fn health(&self, node: &NodeStatus, role: Role) -> Option<String> {
        let now = node.time_ms / 1_000;
        let fork =
            if role == Role::Voter { node.forks.refusal(now) } else { node.forks.warning(now) };
        let fork = fork.map(|reason| format!("reports: {}", printable(&reason)));
        let cause = fork.or_else(|| silent(node).map(|(_, why)| why));
        let (latest, head) = (node.chain.latest, self.head);
        if latest < head {
            let cause = cause.map_or(String::new(), |cause| format!(", and {cause}"));
            return Some(format!("is behind, at block {latest} of {head}{cause}"));
        }
        if cause.is_some() {
            return cause;
        }
        let is_known =
            |it: &Validator| self.own.validators().iter().any(|own| own.signer == it.signer);
        let know_sets = !node.validators().is_empty() && !self.own.validators().is_empty();
        if know_sets && !node.validators().iter().any(is_known) {
            return Some("follows different validators: check its [[cluster]] sections".to_owned());
        }
        let skew = node.time_ms.abs_diff(self.own.time_ms);
        if skew > CLOCK_SKEW_MS {
            return Some(format!("has a clock that differs by {}", time(skew)));
        }
        if node.draining && role == Role::Leader {
            return Some("is draining".to_owned());
        }
        // A draining node still votes. The other three problems come from the rest of the chain,
        // and the command may be their remedy.
        let harmless = [Check::Draining, Check::Head, Check::Quorum, Check::Transactions];
        let mut faults = node.problems.iter().filter(|problem| problem.is_fault());
        match faults.find(|problem| !harmless.contains(&problem.check)) {
            Some(problem) => Some(format!("is not ready: {}", what(problem))),
            None => (!node.ready && !node.draining && node.problems.is_empty())
                .then(|| "is not ready".to_owned()),
        }
    }
}

/// Repeats a check until it passes or the nodes have had time to catch up.
pub(crate) async fn retry_while_catching_up(check: impl AsyncFn() -> Result<()>) -> Result<()> {
    let since = Instant::now();
    loop {
        match check().await {
            Err(_) if since.elapsed() < CATCH_UP_TIMEOUT => {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            result => return result,
        }
    }
}

/// Runs `check` on a node's status, its height at the start and its peers, until the check passes
/// or the peers have had time to catch up. Passes if the node's status cannot be read, because the
/// admin request that follows then fails with the reason.
pub(crate) async fn check_with_peers(
    node: &OpsEndpoint,
    check: impl Fn(&NodeStatus, u64, &[Asked]) -> Result<()>,
) -> Result<()> {
    let own = async || ask_one(&node.http, node.url.as_str()).await;
    let Ok(before) = own().await else { return Ok(()) };
    retry_while_catching_up(async || {
        let own = own().await.map_err(eyre::Report::msg)?;
        check(&own, before.chain.latest, &ask_peers(&own).await?)
    })
    .await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::nodes::test_support::{problem, signer, status};

    #[test]
    fn each_obstacle_is_named() {
        let own = status(1, json!({}));
        let stop = |time| json!({ "forks": { "stop": { "time": time, "reason": "no Prague" } } });
        let reports = |check, severity| json!({ "ready": severity == "warning", "problems": [problem(check, severity, "why")] });
        let genesis = alloy::primitives::B256::repeat_byte(2);
        for (change, role, expected) in [
            (json!({}), Role::Leader, None),
            (json!({ "chain": { "latest": 99 } }), Role::Voter, Some("at block 99 of 100")),
            (json!({ "chain": { "genesis_hash": genesis } }), Role::Voter, Some("different chain")),
            (json!({ "node": { "signer": signer(9) } }), Role::Voter, Some("with the key")),
            (reports("paused", "warning"), Role::Voter, Some("reports: why")),
            (reports("signer", "degraded"), Role::Voter, Some("reports: why")),
            (reports("execution_client", "warning"), Role::Voter, Some("reports: why")),
            (reports("db", "down"), Role::Voter, Some("not ready: why")),
            (reports("transactions", "degraded"), Role::Leader, None),
            (json!({ "ready": false }), Role::Voter, Some("not ready")),
            (json!({ "time_ms": 1_060_000 }), Role::Voter, Some("differs by 60 s")),
            (json!({ "validators": [{ "signer": signer(9) }] }), Role::Voter, Some("[[cluster]]")),
            (json!({ "ready": false, "draining": true }), Role::Newcomer, None),
            (json!({ "ready": false, "draining": true }), Role::Leader, Some("is draining")),
            (stop(900), Role::Voter, Some("no Prague")),
            (stop(2_000), Role::Voter, None),
            (stop(2_000), Role::Newcomer, Some("no Prague")),
        ] {
            let answer = Ok(status(2, change.clone()));
            let found = Fitness::new(&own, 100).obstacle(&answer, signer(2), role);
            assert_eq!(found.is_some(), expected.is_some(), "{change}: {found:?}");
            assert!(found.unwrap_or_default().contains(expected.unwrap_or("")), "{change}");
        }
    }
}
