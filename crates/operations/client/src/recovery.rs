//! The three calls with which anyone recovers a chain whose contract gets no batches.
//!
//! A simulation of the call tells whether it is possible and what it does, so the rules of every
//! release's contracts apply without a copy here.

use alloy::{
    providers::Provider as _,
    rpc::types::{Filter, Log},
    sol_types::SolEvent,
};
use ande_contracts::{
    AndeConsensus::{Halted, ValidatorAbsent, declareHaltCall, relaunchCall},
    AndeSequencerCoordinator::{self, EscapeAnnounced, EscapeBatch, escapeBatchCall},
    ContractError, Reverted,
};
use ande_l1::ConsensusCapabilities;
use eyre::{Context as _, ContextCompat as _, Result};
use serde::Serialize;

use crate::{
    deployment::Deployment,
    events::EventSearch,
    owner::date,
    send::Call,
    sender::{Sender, Step, simulate},
};

/// Seconds after a halt from which a relaunch needs no quorum, as in `EraManager`.
const RETURN_TIME: u64 = 14 * 86_400;

/// A call that recovers a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// `escapeBatch()`.
    Escape,
    /// `declareHalt()`.
    Halt,
    /// `relaunch()`.
    Relaunch,
}

/// What a call does, or why the contract rejects it.
#[derive(Debug, Default, Serialize)]
pub struct Outcome {
    /// Why the call is not possible now.
    pub obstacle: Option<String>,
    /// The Unix time from which a rejected call, or an announced escape, is possible.
    pub possible_at: Option<u64>,
    /// The call's consequences, in sentences.
    pub effects: Vec<String>,
    /// The last block that L1 has accepted. A new era reorgs out all later blocks.
    pub posted_block: u64,
    /// The IDs of the validators that lose their seats.
    pub unseated: Vec<u32>,
    /// The sent or planned transaction.
    pub steps: Vec<Step>,
}

impl Recovery {
    /// Simulates the call, and passes it to `sender` if the contract accepts it.
    pub async fn run(self, deployment: &Deployment, sender: Sender) -> Result<Outcome> {
        let (consensus, l1) = (&deployment.consensus, deployment.consensus.provider());
        let coordinator = AndeSequencerCoordinator::new(consensus.coordinator().call().await?, l1);
        let call = match self {
            Self::Escape => Call::new(*coordinator.address(), &escapeBatchCall {}),
            Self::Halt => Call::new(*consensus.address(), &declareHaltCall {}),
            Self::Relaunch => Call::new(*consensus.address(), &relaunchCall {}),
        };
        let posted_block = coordinator.tip().call().await?.endHeight;
        let mut outcome = Outcome { posted_block, ..Outcome::default() };
        let from = sender.address().unwrap_or_default();
        let results = simulate(l1, from, std::slice::from_ref(&call)).await;
        let mut results =
            results.wrap_err("cannot simulate the call; use an L1 endpoint with eth_simulateV1")?;
        match results.pop().wrap_err("the simulation has no result")? {
            Ok(simulated) => {
                let receipt = sender.send(&deployment.url, call).await?;
                self.describe(
                    receipt.as_ref().map_or(&simulated[..], |it| it.logs()),
                    &mut outcome,
                );
                outcome.steps = sender.finish().await?;
            }
            Err(reverted) => {
                let (obstacle, possible_at) = self.explain(deployment, &reverted).await?;
                (outcome.obstacle, outcome.possible_at) = (Some(obstacle), possible_at);
                if possible_at.is_some() && self != Self::Relaunch {
                    outcome.effects.push(reorg(posted_block));
                }
            }
        }
        Ok(outcome)
    }

    fn describe(self, logs: &[Log], outcome: &mut Outcome) {
        let Outcome { effects, possible_at, unseated, posted_block, .. } = outcome;
        match self {
            Self::Escape => {
                for announced in events::<EscapeAnnounced>(logs) {
                    *possible_at = Some(announced.effectiveAt);
                    effects.push(format!(
                        "This call only announces the escape. Run the command again from {}, \
                         unless a batch cancels the announcement.",
                        date(announced.effectiveAt)
                    ));
                }
                effects.extend(events::<EscapeBatch>(logs).map(|escape| {
                    format!(
                        "The escape puts {} of the forced transactions into batch {}. Run the \
                         command again if more are overdue.",
                        escape.header.txCount, escape.batchIndex
                    )
                }));
                effects.push(reorg(*posted_block));
            }
            Self::Halt => effects.extend([
                reorg(*posted_block),
                "The chain makes no blocks and accepts no deposits until `ande recover relaunch`."
                    .into(),
            ]),
            Self::Relaunch => {
                unseated.extend(events::<ValidatorAbsent>(logs).map(|absent| absent.id));
                unseated.sort_unstable();
                effects.push(format!("The chain continues after block {posted_block}."));
                effects.extend(unseated.iter().map(|id| {
                    format!("Validator {id} loses its seat, and can rejoin with `ande validator unjail`.")
                }));
                effects.extend(unseated.is_empty().then(|| "No validator loses its seat.".into()));
            }
        }
    }

    /// Returns why the contract rejects the call, and the time from which it accepts the call.
    async fn explain(
        self,
        deployment: &Deployment,
        reverted: &Reverted,
    ) -> Result<(String, Option<u64>)> {
        let from = |what: &str, time: u64| {
            let text =
                format!("{what} is possible from {}, unless a batch comes first", date(time));
            (text, Some(time))
        };
        let never = |text: &str| (text.to_owned(), None);
        Ok(match (self, reverted.error.as_deref()) {
            (_, Some(ContractError::NotEscapable(it))) if it.at != 0 => from("an escape", it.at),
            (Self::Halt, Some(ContractError::TooEarly(it))) => {
                from("a halt", it.earliest.saturating_to())
            }
            (Self::Halt, Some(ContractError::NotLaunched(_))) => never(
                "the chain is already halted or has not launched; see `ande recover relaunch`",
            ),
            (Self::Relaunch, Some(ContractError::AlreadyLaunched(_))) => {
                never("the chain is not halted; see `ande recover halt`")
            }
            (Self::Relaunch, Some(ContractError::ParamOutOfBounds(it)))
                if it.key.starts_with(b"minValidators") =>
            {
                never(&format!(
                    "a relaunch needs {} validators, but only {} would have a seat; let more \
                     register",
                    it.min, it.max
                ))
            }
            (Self::Relaunch, Some(ContractError::QuorumNotReached(it))) => {
                let time = return_deadline(deployment).await?;
                let later = time.map(|time| {
                    format!(
                        "; from {} a relaunch needs no quorum, and unseats the absent",
                        date(time)
                    )
                });
                let text = format!(
                    "validators with a weight of only {} of {} are back; the others must start \
                     their nodes or run `ande validator confirm-presence`{}",
                    it.signed,
                    it.total,
                    later.unwrap_or_default()
                );
                (text, time)
            }
            _ => (reverted.to_string(), None),
        })
    }
}

fn reorg(posted_block: u64) -> String {
    format!("The new era reorgs out every block after block {posted_block}, the last posted one.")
}

fn events<E: SolEvent>(logs: &[Log]) -> impl Iterator<Item = E> {
    logs.iter().filter_map(|log| E::decode_log_data(log.data()).ok())
}

/// Returns the time from which a relaunch needs no quorum, if the contract has such a time and the
/// endpoint still has the halt's event.
async fn return_deadline(deployment: &Deployment) -> Result<Option<u64>> {
    let consensus = &deployment.consensus;
    let capabilities = ConsensusCapabilities::from_version(&consensus.version().call().await?);
    if !capabilities.is_some_and(ConsensusCapabilities::accepts_late_presence) {
        return Ok(None);
    }
    let (search, filter) = (EventSearch { last: 1, from_block: 0 }, Filter::new());
    let filter = filter.event_signature(Halted::SIGNATURE_HASH);
    let Some(number) = search.find(deployment, filter, |log| Ok(log.block_number)).await?.pop()
    else {
        return Ok(None);
    };
    let block = consensus.provider().get_block_by_number(number.into()).await?;
    Ok(block.map(|block| block.header.timestamp.saturating_add(RETURN_TIME)))
}
