//! `/status` and `ande_status`. Names of earlier systems are kept.
//!
//! The document holds facts about the chain, which anybody may read. [`add_private`] adds what only
//! the operator may see.

use ande_consensus_api::{EnginePhase, View};
use ande_execution::ClientHealth;
use ande_l1::ForcedBacklog;
use ande_primitives::{EpochSet, Term};
use ande_signing::remote_signer::Role;
use ande_store::{BatchState, BatchSummary};
use ande_util::clock::now_ms;
use serde_json::{Value, json};

use super::{
    BridgeStatus, Check, FeeStatus, Readiness, bridge_status::BridgeFacts, millis::millis,
    state_name, turn::Turn,
};
use crate::context::{Audience, Context};

/// Recent batches that are counted by state.
const COUNTED_BATCHES: u64 = 100;
/// Recent batches that are shown.
const SHOWN_BATCHES: u64 = 5;

pub(crate) async fn status(context: &Context, audience: Audience) -> Value {
    let readiness = Readiness::evaluate(context, audience).await;
    let set = context.current_set().await.ok().flatten();
    let batches = batches(context).await;
    let services = &context.services;
    let info = &services.info;
    let heads = context.heads();
    let pool = services.ingress.status();
    let mut view = services.view.borrow().clone();
    let proposer = context.proposer_name();
    let rules = set.as_ref().map(|set| set.rules);
    if let Some(rules) = rules.filter(|_| view.phase == EnginePhase::WaitingForSet) {
        // The engine knows them only with the set.
        view.height = heads.latest.next();
        view.epoch = rules.epoch_of(view.height);
    }
    let window = rules.map(|rules| rules.window_of(view.height));
    let term = window.map(|window| Term::new(window, view.skip));
    let proposer_id = view
        .proposer
        .and_then(|signer| set.as_ref()?.committee.get(signer))
        .map(|member| member.id);
    let tolerance = set.as_ref().map(|set| set.committee.fault_tolerance(set.quorum));
    let blocks = context.recent.read(&services.store, heads.latest).await.unwrap_or_default();
    let latest_ms = blocks.first().map(|block| block.timestamp_ms);
    let turn = match rules {
        Some(rules) => Turn::current(context, rules, view.height, latest_ms).await,
        None => None,
    };
    let mode = info.mode(set.as_deref());
    let forks = services.forks.borrow().clone();
    let fork = services.evm.as_ref().map(|evm| forks.schedule.at(evm.head().timestamp).name());
    let mut status = json!({
        "time_ms": now_ms(),
        "node": {
            "name": info.name,
            "node_id": info.node_id,
            "signer": info.signer,
        },
        "mode": mode,
        "executor": info.executor,
        "settings": info.settings,
        "forks": forks,
        "uptime_ms": millis(context.started.elapsed()),
        "ready": readiness.is_ready(),
        "draining": readiness.has(Check::Draining),
        "paused": readiness.has(Check::Paused),
        "problems": readiness.problems,
        "checks": readiness.checks(),
        "warnings": readiness.warnings(),
        "fault_tolerance": tolerance,
        "chain": {
            "l2_chain_id": info.l2_chain_id,
            "genesis_hash": context.genesis_hash,
            "fork": fork,
            "block_time_ms": millis(info.block_time.now()),
            "heartbeat_ms": millis(info.heartbeat.now()),
            "latest": heads.latest,
            "since_block_ms": context.feed.since_block(heads.latest).map(millis),
            "safe": heads.safe,
            "finalized": heads.finalized,
            "lag_blocks": readiness.lag_blocks,
        },
        "leader": {
            "mode": mode,
            "is_leader": view.is_proposer,
            "leader": proposer,
            "elected_leader_pubkey": view.proposer,
            "leader_pubkey": view.proposer,
            "leader_id": proposer_id,
            "term_id": term,
            "last_heartbeat_ms": latest_ms,
            // What IPPAN-L2 calls an epoch is a window here.
            "epoch_idx": window,
            "epoch_ms": turn.as_ref().map(|turn| turn.length_ms),
            "epoch_start_ms": turn.as_ref().and_then(|turn| turn.start_ms),
            "epoch_end_ms": turn.as_ref().map(|turn| turn.end_ms),
        },
        "consensus": {
            "phase": phase(&view.phase),
            "height": view.height,
            "round": view.round,
            "round_ms": view.round_since.map(|since| millis(since.elapsed())),
            "proposer_wait_ms": millis(view.proposer_wait),
            "proposal": view.proposal,
            "epoch": view.epoch,
            "window": window,
            "skip": view.skip,
            "proposer": view.proposer,
            "is_proposer": view.is_proposer,
            "is_validator": view.is_validator,
            "validators": set.as_ref().map(|set| set.committee.size()),
            "total_weight": set.as_ref().map(|set| set.committee.total_weight()),
            "quorum": set.as_ref().map(|set| set.quorum),
            "rules": rules,
            "rotation": turn.map(|turn| json!({ "blocks": turn.blocks, "millis": turn.left_ms })),
            "timeouts": view.timeouts,
            "peers": view.peers.len(),
        },
        "queue": {
            "depth": pool.pending + pool.queued,
            "capacity": info.pool_capacity,
            "pending": pool.pending,
            "queued": pool.queued,
            "bytes": pool.bytes,
        },
        "validators": set.as_ref().map(|set| members(context, set, &view, audience)),
        "blocks": blocks,
        "batches": batches.recent,
        "forced": forced(context).await,
        "batcher": batches.batcher,
        "posting": batches.posting,
        "settlement": batches.settlement,
        "l1": l1(context),
    });
    status["exitBlock"] = json!(exit_block(context));
    status["bridge"] = json!(bridge(context, &readiness, audience));
    status["fees"] = json!(FeeStatus::read(context).await);
    if audience == Audience::Operator {
        add_private(context, &view, &mut status);
    }
    status
}

/// Adds the operator's infrastructure, and the errors that may name it.
fn add_private(context: &Context, view: &View, status: &mut Value) {
    let (services, info) = (&context.services, &context.services.info);
    status["service"] =
        json!({ "name": "ande-node", "version": info.version, "git_sha": info.git_sha });
    status["execution_client"] = execution_client(context);
    status["remote_signer"] = remote_signer(context);
    status["poster"] = json!(services.finances.borrow().poster);
    status["peers"] = peers(context, &view.peers);
    status["consensus"]["refusal"] = json!(view.refusal);
    status["consensus"]["halted"] = match &view.phase {
        EnginePhase::Halted(reason) => json!(reason),
        _ => Value::Null,
    };
    if info.settles {
        let l1 = services.l1.borrow();
        status["l1"]["error"] = json!(l1.error);
        status["l1"]["endpoints"] = json!(l1.endpoints);
    }
}

/// The bridge; null without one, and until L1 has been read.
fn bridge(context: &Context, readiness: &Readiness, audience: Audience) -> Option<BridgeStatus> {
    let finalized = context.heads().finalized.0;
    let progress = context.services.bridge.borrow().clone();
    let batch = readiness.problems.iter().find(|problem| problem.check == Check::Batch);
    let l1 = context.services.l1.borrow();
    let facts = BridgeFacts {
        bridge: l1.bridge.as_ref()?,
        progress: &progress,
        now: l1.latest_time,
        reads_l1: !readiness.has(Check::L1),
        finalized,
        batch_problem: batch.map(|problem| problem.what.as_str()),
        audience,
    };
    Some(facts.status())
}

fn exit_block(context: &Context) -> Option<u64> {
    let l1 = context.services.l1.borrow();
    l1.bridge.as_ref()?.exit_block(l1.latest_time)
}

/// The remote signer; null without one.
fn remote_signer(context: &Context) -> Value {
    let Some(signer) = &context.services.signer else { return Value::Null };
    let signer = signer.borrow();
    let (role, active_node, error) = match &signer.role {
        Role::Active => ("active", Some(&context.services.info.name), None),
        Role::Standby(holder) => ("standby", Some(holder), None),
        Role::Unavailable(error) => ("unavailable", None, Some(error)),
    };
    json!({ "role": role, "active_node": active_node, "error": error })
}

/// The external execution client; null without one.
fn execution_client(context: &Context) -> Value {
    let Some(client) = &context.services.client else { return Value::Null };
    let client = client.borrow();
    let (health, error) = match &client.health {
        ClientHealth::Starting => ("starting", None),
        ClientHealth::Up => ("up", None),
        ClientHealth::Down(error) => ("down", Some(error)),
        ClientHealth::Disagrees(error) => ("disagrees", Some(error)),
    };
    json!({
        "health": health,
        "error": error,
        "head": client.head,
        "blocks_fed": client.fed,
        "failures": client.failures,
    })
}

#[derive(Default)]
struct Batches {
    recent: Value,
    batcher: Value,
    posting: Value,
    settlement: Value,
}

async fn batches(context: &Context) -> Batches {
    let services = &context.services;
    let store = &services.store;
    let Ok(last) = store.last_batch().await else { return Batches::default() };
    let last_index = last.as_ref().map_or(0, |row| row.header.batch_index);
    let from = |count: u64| last_index.saturating_sub(count - 1).max(1);
    let counts = store.batch_counts(from(COUNTED_BATCHES)).await.unwrap_or_default();
    let [created, submitted, included, finalised, failed] = counts;
    let rows = store.batches(from(SHOWN_BATCHES), SHOWN_BATCHES as usize).await;
    let rows = rows.unwrap_or_default();
    let (tip, final_tip) = {
        let l1 = services.l1.borrow();
        (l1.tip, l1.final_tip)
    };
    let posted = tip.map_or(0, |tip| tip.index);
    let is_out = |state| !matches!(state, BatchState::Created | BatchState::Failed);
    let next = store.batch_summary(posted + 1).await.ok().flatten();
    let submitted_hash =
        rows.iter().rev().find(|row| is_out(row.state)).map(|row| row.header.content_hash());
    let accepted_hash = tip.filter(|tip| tip.index > 0).map(|tip| tip.hash);
    Batches {
        recent: rows.iter().rev().map(batch).collect(),
        batcher: json!({
            "enabled": services.info.batcher_enabled,
            "last_batch_number": last.as_ref().map(|row| row.header.batch_index),
            "last_batch_hash": last.as_ref().map(|row| row.header.content_hash()),
            "last_post_time": tip.map(|tip| tip.accepted_at),
        }),
        posting: json!({
            "pending": last_index.saturating_sub(posted),
            "posted": posted,
            "confirmed": final_tip.map_or(0, |tip| tip.index),
            "failed": failed,
        }),
        settlement: json!({
            "last_submitted_batch_hash": submitted_hash.or(accepted_hash),
            "last_state": last.as_ref().map(|row| state_name(row.state)),
            // Those after it are not tried before it is accepted.
            "last_error": next.and_then(|row| row.error),
            "lifecycle": {
                "created": created,
                "submitted": submitted,
                "included": included,
                "finalised": finalised,
                "failed": failed,
            },
        }),
    }
}

/// A batch in a line.
fn batch(row: &BatchSummary) -> Value {
    json!({
        "index": row.header.batch_index,
        "start_height": row.header.start_height,
        "end_height": row.header.end_height,
        "state": state_name(row.state),
        "attempt": row.attempt,
        "signers": row.qc.as_ref().map(|qc| qc.bitmap.count_ones()),
        "l1_block": row.l1_block,
        "l1_tx": row.l1_tx,
        "created_at_ms": row.created_at_ms,
        "error": row.error,
    })
}

async fn forced(context: &Context) -> Value {
    let tail = context.services.l1.borrow().forced.tail;
    let Ok(backlog) = ForcedBacklog::read(tail, &context.services.store).await else {
        return Value::Null;
    };
    json!({ "waiting": backlog.waiting, "oldest_time": backlog.oldest })
}

/// The committee of the height being decided, with what is known of its nodes.
fn members(context: &Context, set: &EpochSet, view: &View, audience: Audience) -> Value {
    let info = &context.services.info;
    // Registered endpoints are on L1, but those of a cluster are the operator's own addresses.
    let shows_endpoints = info.settles || audience == Audience::Operator;
    // A node that only follows has no consensus connections, and cannot tell who is connected.
    let connects = info.signer.is_some()
        && !matches!(view.phase, EnginePhase::Following | EnginePhase::CutOff);
    let latest = context.heads().latest;
    let l1 = context.services.l1.borrow();
    let (hellos, inclusion) =
        (context.services.peers.borrow(), context.services.inclusion.borrow());
    set.committee
        .members()
        .iter()
        .map(|member| {
            let validator = l1.endpoint_of(member);
            let is_self = Some(member.signer) == info.signer;
            let hello = validator.and_then(|validator| hellos.get(&validator.node_id));
            let name = hello.and_then(|hello| hello.plain_name());
            let mut entry = json!({
                "id": member.id,
                "signer": member.signer,
                "weight": member.weight,
                "name": if is_self { Some(info.name.as_str()) } else { name },
                "endpoint": validator.filter(|_| shows_endpoints).map(|it| &it.rpc_endpoint),
                "status": validator.map(|validator| validator.status),
                "is_self": is_self,
                "is_proposer": Some(member.signer) == view.proposer,
                "height": if is_self { Some(latest) } else { hello.map(|hello| hello.height) },
            });
            if connects {
                let is_peer = validator.is_some_and(|it| view.peers.contains(&it.node_id));
                entry["connected"] = (is_self || is_peer).into();
                let objections = inclusion.objections.get(&member.id).map_or(0, |count| *count);
                entry["objections"] = (!is_self).then_some(objections).into();
            }
            entry
        })
        .collect()
}

/// The settlement chain; null without one.
fn l1(context: &Context) -> Value {
    let info = &context.services.info;
    if !info.settles {
        return Value::Null;
    }
    let launch = context.launch();
    let l1 = context.services.l1.borrow();
    json!({
        "chain_id": info.l1_chain_id,
        "consensus": info.consensus,
        "coordinator": info.coordinator,
        "coordinators": l1.coordinators.all(),
        "up": l1.is_up(),
        "age_ms": l1.age().map(millis),
        "latest": l1.latest,
        "final": l1.final_block,
        "era": l1.era,
        "launched": l1.launched,
        "launch": launch,
        "last_frozen_epoch": l1.last_frozen_epoch,
        "tip": l1.tip,
        "final_tip": l1.final_tip,
        "registered_validators": l1.validators.len(),
    })
}

fn peers(context: &Context, connected: &[ande_primitives::NodeId]) -> Value {
    let l1 = context.services.l1.borrow();
    let hellos = context.services.peers.borrow();
    l1.validators
        .iter()
        .filter(|validator| validator.node_id != context.services.info.node_id)
        .map(|validator| {
            let hello = hellos.get(&validator.node_id);
            json!({
                "id": validator.id,
                "node_id": validator.node_id,
                "signer": validator.signer,
                "status": validator.status,
                "endpoint": validator.rpc_endpoint,
                "name": hello.and_then(|hello| hello.plain_name()),
                "version": hello.map(|hello| &hello.version),
                "height": hello.map(|hello| hello.height),
                "p2p_address": hello.map(|hello| &hello.p2p_address),
                "connected": connected.contains(&validator.node_id),
            })
        })
        .collect()
}

const fn phase(phase: &EnginePhase) -> &'static str {
    match phase {
        EnginePhase::Starting => "starting",
        EnginePhase::WaitingForSet => "waiting_for_set",
        EnginePhase::Idle => "idle",
        EnginePhase::Deciding => "deciding",
        EnginePhase::Following => "following",
        EnginePhase::CutOff => "cut_off",
        EnginePhase::Halted(_) => "halted",
    }
}
