//! The health checks of a node's duties beside serving reads: voting, accepting transactions and
//! settling on L1.

use ande_consensus_api::{EnginePhase, IngressClosed, View};
use ande_execution::ClientHealth;
use ande_l1::BridgeStall;
use ande_primitives::EpochSet;
use ande_signing::remote_signer::Role;
use ande_store::StoreError;

use super::problem::{Check, Problems};
use crate::context::Context;

const NO_VOTE: &str = "this node does not vote";
/// By default, ten validators have had their turn to post a batch after this time.
const LATE_BATCH_MINUTES: u64 = 5;

pub(super) fn voting(
    context: &Context,
    view: &View,
    set: Option<&EpochSet>,
    problems: &mut Problems,
) {
    let services = &context.services;
    signer(context, view, problems);
    let runs_consensus = matches!(view.phase, EnginePhase::Idle | EnginePhase::Deciding);
    if runs_consensus && !view.is_validator && view.peers.is_empty() {
        let what = "this node is connected to no validator, and so gets no blocks";
        problems.add(Check::Quorum, what, "see docs/runbooks/AndeNodeIsolated.md");
    }
    if let Some(set) = set.filter(|_| runs_consensus && view.is_validator) {
        let weight = context.weight_with(set, |node| view.peers.contains(node));
        let (quorum, total) = (set.quorum, set.committee.total_weight());
        if !quorum.is_reached(weight, total) {
            let what = format!(
                "this validator is not connected to a quorum: it reaches weight {weight} of \
                 {total}, and more than {}/{} is needed",
                quorum.num, quorum.den
            );
            problems.add(Check::Quorum, what, "see docs/runbooks/AndeQuorumLost.md");
        }
    }
    if *services.store.paused().borrow() {
        let what = "this node is paused, and produces no blocks until `ande resume`";
        problems.add(Check::Paused, what, "run `ande resume` when the chain should continue");
    }
    execution_client(context, problems);
    // The refusal of a node without a block source is about its sources.
    if let Some(cause) = view.refusal.as_ref().filter(|_| view.phase != EnginePhase::CutOff) {
        let what = "this node does not accept the next block";
        problems.add_caused(Check::Block, what, cause, "see docs/runbooks/AndeBlocksRefused.md");
    }
}

fn signer(context: &Context, view: &View, problems: &mut Problems) {
    let role = context.services.signer.as_ref().map(|signer| signer.borrow().role.clone());
    if let Some(Role::Unavailable(cause)) = role {
        let what = format!("{NO_VOTE}, because its signer is unavailable");
        problems.add_caused(Check::Signer, &what, &cause, "see docs/runbooks/AndeSignerDown.md");
    } else if let Some(cause) = &view.abstention {
        let what = format!("{NO_VOTE}, to protect its stake");
        problems.add_caused(
            Check::Signer,
            &what,
            cause,
            "see docs/validators/slashing-protection.md",
        );
    } else if let Some(cause) = view.rejected_vote.as_ref().filter(|_| view.is_validator) {
        let what = format!("{NO_VOTE}, because slashing protection rejected its last vote");
        let remedy = "the node votes again above the heights that its key has signed, so a chain \
                      that was reset needs a new key; see docs/runbooks/AndeSignerRejects.md";
        problems.add_caused(Check::Signer, &what, cause, remedy);
    }
}

fn execution_client(context: &Context, problems: &mut Problems) {
    let Some(client) = &context.services.client else { return };
    let (check, remedy) = (Check::ExecutionClient, "see docs/operators/execution-client.md");
    match &client.borrow().health {
        ClientHealth::Up => {}
        ClientHealth::Starting => {
            problems.add(check, "the execution client has not been contacted yet", remedy);
        }
        ClientHealth::Down(cause) => {
            let what = format!("{NO_VOTE}: its execution client cannot validate blocks");
            problems.add_caused(check, &what, cause, remedy);
        }
        ClientHealth::Disagrees(cause) => {
            problems.add_caused(check, "this node did not vote for a block", cause, remedy);
        }
    }
}

/// Returns why the contract rejects the next batch, or that the batch is late. The text holds no
/// more than the contract's error and its remedy, so it is public.
///
/// # Errors
/// The database cannot be read.
pub(super) async fn batch_problem(context: &Context) -> Result<Option<String>, StoreError> {
    let next = context.services.l1.borrow().tip.map_or(0, |tip| tip.index) + 1;
    let Some(row) = context.services.store.batch_summary(next).await? else { return Ok(None) };
    let minutes = ande_util::clock::now_ms().saturating_sub(row.created_at_ms) / 60_000;
    let rejected = row.error.map(|error| format!("the contract rejects batch {next}: {error}"));
    Ok(rejected.or_else(|| {
        let late = || format!("batch {next} was cut {minutes} minutes ago, and is not on L1");
        (minutes >= LATE_BATCH_MINUTES).then(late)
    }))
}

pub(super) fn transactions(context: &Context, batch: Option<&str>, problems: &mut Problems) {
    let services = &context.services;
    if let Some(batch) = batch {
        problems.add(Check::Batch, batch, "see docs/runbooks/AndeBatchLag.md");
    }
    if services.apis.read_only {
        let what = "this node rejects every transaction, because rpc.read_only is set";
        return problems.add(Check::Mempool, what, "remove the setting, unless it is intended");
    }
    let pool = services.ingress.status();
    if pool.pending + pool.queued >= services.info.pool_capacity {
        let what = "the mempool is full, and rejects transactions that cannot evict another";
        problems.add(Check::Mempool, what, "see docs/runbooks/AndeTransactionsStuck.md");
    }
    if let Some(closed) = services.ingress.closed() {
        ingress_closed(closed, batch, problems);
    }
    let stall = services.l1.borrow().bridge_stall();
    if let Some(stall) = stall {
        let remedy = match stall {
            BridgeStall::Overdue { .. } => {
                "restore the bridge's records; see docs/runbooks/AndeBridgeEndsSoon.md"
            }
            BridgeStall::Ended { .. } => {
                "keep the node running for the holders' proofs; see docs/tutorials/bridge-exit.md"
            }
        };
        let what = format!("this node rejects every transaction: {stall}");
        problems.add(Check::Transactions, what, remedy);
    }
}

fn ingress_closed(closed: IngressClosed, batch: Option<&str>, problems: &mut Problems) {
    let mut what = format!("this node rejects every transaction: {closed}");
    let remedy = match closed {
        IngressClosed::Unregistered => {
            "run `ande validator register`, or remove keys.validator to run a follower"
        }
        IngressClosed::PostingStalled { reads_l1: false, .. } => {
            "restore the connection to L1; see docs/runbooks/AndeSettlementDown.md"
        }
        IngressClosed::PostingStalled { .. } => {
            what.extend(batch.map(|batch| format!("; {batch}")));
            "transactions are accepted again after the next batch; see \
             docs/runbooks/AndeBatchLag.md"
        }
        IngressClosed::JournalUnwritable => {
            "check the disk for errors and free space, and restart the node"
        }
        IngressClosed::NoValidator => "check the connections to the validators' RPC endpoints",
    };
    problems.add(Check::Transactions, what, remedy);
}

/// Reports each kind of L1 read that fails. These only warn, because blocks and reads continue
/// without L1.
pub(super) fn settlement(context: &Context, problems: &mut Problems) {
    let services = &context.services;
    if !services.info.settles {
        return;
    }
    let l1 = services.l1.borrow();
    if l1.age().is_none_or(|age| age > services.limits.l1_stale_after) {
        let cause = l1.error.as_deref().unwrap_or("not read yet");
        let remedy = "see docs/runbooks/AndeSettlementDown.md";
        problems.add_caused(Check::L1, "cannot read L1", cause, remedy);
    }
    let check = Check::L1Endpoints;
    if let Some(cause) = &l1.final_error {
        let what = "cannot read the final L1 state, so no new validator set arrives";
        problems.add_caused(check, what, cause, "use an endpoint that keeps older states");
    }
    if let Some(cause) = &l1.forced_error {
        let what = "cannot read the forced transaction queue, so this node cannot vote for blocks \
                    with its next transaction";
        problems.add_caused(check, what, cause, "use endpoints that keep the contracts' logs");
    }
    for limit in l1.endpoints.iter().filter_map(|endpoint| endpoint.size_limit.as_ref()) {
        let what = "an L1 endpoint rejects large transactions";
        let remedy = "see docs/runbooks/AndeSettlementEndpoints.md";
        problems.add_caused(check, what, &limit.with_remedy(), remedy);
    }
}
