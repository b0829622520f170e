//! Claims the validator's rewards from `AndeRewards`, which pays the pool.

use std::collections::{BTreeMap, BTreeSet};

use alloy::{
    primitives::{Address, U256},
    providers::DynProvider,
};
use ande_contracts::AndeRewards::{self, AndeRewardsInstance};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};

use super::session::{Payment, Session, send};
use crate::{provider::unless_reverted, send::Call, text::note};

/// Maximum number of programs that one run reads. Anyone can fund a program.
const MAX_PROGRAMS: u64 = 1_000;
/// Maximum number of epochs in one transaction.
const EPOCHS_PER_CLAIM: usize = 100;

/// The validator's index in the validator set of each closed epoch in which it had a seat.
type Seats = BTreeMap<u64, u8>;

/// Claims the rewards in the stake token and in `tokens`, from `first_program` on. Returns the
/// payments to the pool.
pub async fn collect(
    session: &Session,
    rewards: Address,
    tokens: &[Address],
    first_program: u64,
) -> Result<Vec<Payment>> {
    let validator = session.pool.validator.as_ref();
    let validator =
        validator.wrap_err_with(|| format!("there are no rewards: {}", session.pool.outlook()))?;
    ensure!(
        validator.status != "tombstoned",
        "validator {} was slashed and has forfeited its unclaimed rewards",
        validator.id
    );
    let rewards = AndeRewards::new(rewards, session.pool.contract.provider().clone());
    let programs = rewards.programs().call().await;
    let programs = programs.wrap_err("--rewards is not the address of AndeRewards")?;
    let end = programs.saturating_to::<u64>().saturating_add(1);
    let stop = end.min(first_program.saturating_add(MAX_PROGRAMS));
    let (tokens, seats) = (session.with_stake_token(tokens), seats(session, validator.id).await?);
    let (mut paid, mut skipped) = (Vec::new(), BTreeSet::new());
    for id in (first_program..stop).map(U256::from) {
        let program = rewards.program(id).call().await?;
        let epochs = program.fromEpoch..program.fromEpoch.saturating_add(program.epochs.into());
        let seats: Vec<_> = seats.range(epochs).map(|(epoch, place)| (*epoch, *place)).collect();
        if seats.is_empty() {
            continue;
        }
        // An unknown token can burn the sender's gas, so the user must name it.
        if !tokens.contains(&program.token) {
            skipped.insert(program.token);
            continue;
        }
        let claims = Claims { rewards: &rewards, program: id, validator: validator.id };
        let amounts = claims.send(session, &seats).await?;
        paid.extend(amounts.into_iter().map(|amount| Payment { token: program.token, amount }));
    }
    for token in skipped {
        note(&format!("a program pays in {token}; if you trust that token, pass --token {token}"));
    }
    if stop < end {
        note(&format!("there are more programs; continue with --first-program {stop}"));
    }
    if paid.is_empty() && session.owner.sender.sends() {
        note("there were no rewards to claim");
    }
    Ok(paid)
}

/// Reads the epochs that closed since the pool's launch.
async fn seats(session: &Session, validator: u32) -> Result<Seats> {
    let (consensus, pool) = (&session.owner.deployment.consensus, &session.pool.contract);
    let term = pool.term().call().await?.saturating_to();
    let launched_at = pool.termEnd().call().await?.saturating_sub(term);
    let mut seats = Seats::new();
    let current = consensus.currentEpoch().call().await?;
    for epoch in (0..=current).rev() {
        match consensus.epochClosedAt(epoch).call().await? {
            // The endpoint may respond from the block before the one that opened the current epoch.
            0 if epoch + 1 >= current => continue,
            closed_at if closed_at < launched_at => break,
            _ => {}
        }
        let members = consensus.getValidatorSet(epoch).call().await?;
        let seat = (0..=u8::MAX).zip(members).find(|(_, member)| member.id == validator);
        seats.extend(seat.map(|(place, _)| (epoch, place)));
    }
    Ok(seats)
}

/// The claims of one validator on one program.
struct Claims<'a> {
    rewards: &'a AndeRewardsInstance<DynProvider>,
    program: U256,
    validator: u32,
}

impl Claims<'_> {
    /// Claims the `seats` that pay and are not claimed yet. Returns the amount of each sent claim.
    async fn send(&self, session: &Session, seats: &[(u64, u8)]) -> Result<Vec<U256>> {
        let mut open = Vec::new();
        for &(epoch, place) in seats {
            // The contract has no getter for claimed epochs, but rejects a second claim.
            let claim = self.rewards.call_builder(&self.call(&[(epoch, place)]));
            let earned = self.rewards.earned(self.program, self.validator, epoch, place);
            if unless_reverted(claim.call().await)?.is_some() && !earned.call().await?.is_zero() {
                open.push((epoch, place));
            }
        }
        let mut amounts = Vec::new();
        for seats in open.chunks(EPOCHS_PER_CLAIM) {
            let call = Call::new(*self.rewards.address(), &self.call(seats));
            let receipt = send(&session.owner, call).await?;
            let event = receipt.and_then(|it| it.decoded_log::<AndeRewards::Paid>());
            amounts.extend(event.map(|it| it.amount));
        }
        Ok(amounts)
    }

    fn call(&self, seats: &[(u64, u8)]) -> AndeRewards::claimCall {
        let (epochs, places) = seats.iter().copied().unzip();
        AndeRewards::claimCall { id: self.program, validator: self.validator, epochs, places }
    }
}
