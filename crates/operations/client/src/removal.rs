//! Reads the owner's open request to remove a validator (rules R240 to R244).

use alloy::primitives::{Address, U256};
use ande_l1::ConsensusCapabilities;
use ande_primitives::{Committee, Member, QuorumFraction};
use eyre::{Result, ensure};
use serde::Serialize;

use crate::{amount::wei, deployment::Deployment, owner::date, send::refused};

/// The owner's request to remove a validator.
#[derive(Clone, Debug, Serialize)]
pub struct OpenRemoval {
    /// The number of the request, which an approval names.
    pub number: u32,
    /// The ID of the validator.
    pub validator: u32,
    /// The account whose registration completes the removal.
    pub successor: Option<Address>,
    /// The Unix time until which the validator can confirm its presence at least.
    pub deadline: u64,
    /// Whether the validator has confirmed its presence.
    pub confirmed: bool,
    /// The weight of the validators that have approved.
    pub approved_weight: u64,
    /// The weight of a quorum, or 0 during a halt.
    pub needed_weight: u64,
    /// Whether the removal can be completed now.
    pub ready: bool,
}

/// Returns the open request. Contracts of earlier releases never have one.
pub async fn open_removal(deployment: &Deployment) -> Result<Option<OpenRemoval>> {
    // Before the launch, the contract may lack the code that serves the call.
    let consensus = &deployment.consensus;
    if !has_removals(deployment).await? || consensus.duties().call().await?.is_zero() {
        return Ok(None);
    }
    let open = consensus.removal().call().await.map_err(refused)?;
    Ok((open.id != 0).then(|| OpenRemoval {
        number: open.number,
        validator: open.id,
        successor: Some(open.successor).filter(|successor| !successor.is_zero()),
        deadline: open.deadline.saturating_to(),
        confirmed: open.confirmed,
        approved_weight: open.approvedWeight.saturating_to(),
        needed_weight: open.neededWeight.saturating_to(),
        ready: open.ready,
    }))
}

/// Fails if `owner` is the open request's successor, and its stake would lower the fault tolerance.
pub(crate) async fn check_successor(
    deployment: &Deployment,
    owner: Address,
    stake: U256,
) -> Result<()> {
    let open = open_removal(deployment).await?.filter(|open| open.successor == Some(owner));
    let Some(open) = open else { return Ok(()) };
    let consensus = &deployment.consensus;
    let config = consensus.config().call().await?;
    let set = consensus.getValidatorSet(consensus.lastFrozenEpoch().call().await?).call().await?;
    let members = set.iter().map(|it| Member { signer: it.signer, weight: it.weight, id: it.id });
    let quorum = QuorumFraction { num: config.quorumNum, den: config.quorumDen };
    let weight = (stake / wei(1)).saturating_to();
    // With a cap on the weights, the contract limits the newcomer by itself.
    if config.maxWeightBps != 0 {
        return Ok(());
    }
    check_replacement(members.collect(), quorum, open.validator, weight)
}

fn check_replacement(
    mut members: Vec<Member>,
    quorum: QuorumFraction,
    id: u32,
    weight: u64,
) -> Result<()> {
    let before = Committee::new(members.clone())?.fault_tolerance(quorum);
    let Some(replaced) = members.iter_mut().find(|member| member.id == id) else { return Ok(()) };
    let old_weight = std::mem::replace(&mut replaced.weight, weight.max(1));
    let after = Committee::new(members)?.fault_tolerance(quorum);
    ensure!(
        after >= before,
        "with this stake the chain would survive the failure of {after} validators instead of \
         {before}; stake {old_weight} tokens, like validator {id}"
    );
    Ok(())
}

/// Fails if the contract cannot remove a validator.
pub(crate) async fn require_removals(deployment: &Deployment) -> Result<()> {
    ensure!(
        has_removals(deployment).await?,
        "this chain's consensus contract is of an earlier release and cannot remove a validator; an \
         absent validator loses its seat after seven days in jail"
    );
    Ok(())
}

async fn has_removals(deployment: &Deployment) -> Result<bool> {
    let version = deployment.consensus.version().call().await.map_err(refused)?;
    Ok(ConsensusCapabilities::from_version(&version).is_some_and(|it| it.has_removals()))
}

impl OpenRemoval {
    /// Describes the request, and what completes it.
    pub fn describe(&self) -> String {
        let Self { validator, approved_weight, needed_weight, .. } = self;
        let approvals = format!(
            "a weight of {needed_weight} has run `ande validator approve-removal {validator}` \
             ({approved_weight} so far)"
        );
        let state = match self {
            Self { ready: true, .. } => "The removal is ready".to_owned(),
            Self { needed_weight: 0, .. } => "The removal waits for the relaunch".to_owned(),
            Self { confirmed: true, .. } => format!(
                "The validator has confirmed its presence, so the removal is ready only once \
                 {approvals}"
            ),
            Self { deadline, .. } => format!(
                "Unless the validator confirms its presence, the removal is ready with the first \
                 batch after {}, or once {approvals}",
                date(*deadline)
            ),
        };
        let completion = match self.successor {
            Some(successor) => format!("The registration of {successor} then completes it"),
            None => "The other nodes then complete it".to_owned(),
        };
        format!(
            "the chain's owner has requested the removal of validator {validator}. {state}. \
             {completion}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_successor_with_a_third_of_the_weight_is_rejected() {
        let member =
            |id: u8| Member { signer: Address::repeat_byte(id), weight: 1_000, id: id.into() };
        let check = |weight| {
            check_replacement(
                (1..=4).map(member).collect(),
                QuorumFraction { num: 2, den: 3 },
                4,
                weight,
            )
        };
        assert!(check(1_000).is_ok() && check(1_499).is_ok());
        assert!(check(1_500).unwrap_err().to_string().contains("stake 1000 tokens"));
    }
}
