//! Frozen validator sets, read by epoch number at one block.

use alloy::{eips::BlockId, primitives::Address};
use ande_contracts::{AndeConsensus, ConvertError, committee, quorum_fraction, schedule_rules};
use ande_primitives::{Epoch, EpochSet, Era, ScheduleMode};

use crate::{ConsensusCapabilities, L1Block, L1Client, L1Error};

/// Reads the validator set of an epoch at `block`, which must be final. Every value is read at the
/// same block by hash, so an endpoint that is behind or on a fork fails instead of mixing two states.
///
/// # Errors
/// L1 cannot be read, the epoch is not frozen at that block, or the values are no valid set.
pub async fn read_set(
    client: &L1Client,
    consensus: Address,
    epoch: Epoch,
    block: &L1Block,
) -> Result<EpochSet, L1Error> {
    let at = BlockId::hash(block.hash);
    let set_id = client.call(consensus, &AndeConsensus::setIdOfCall { epoch: epoch.0 }, at).await?;
    let members =
        client.call(consensus, &AndeConsensus::getValidatorSetCall { epoch: epoch.0 }, at).await?;
    let seed = client.call(consensus, &AndeConsensus::seedOfCall { epoch: epoch.0 }, at).await?;
    let context =
        client.call(consensus, &AndeConsensus::quorumContextCall { epoch: epoch.0 }, at).await?;
    let config = client.call(consensus, &AndeConsensus::configCall {}, at).await?;
    let capabilities = ConsensusCapabilities::read(client, consensus, at).await?;
    let mut rules = schedule_rules(&config)?;
    if capabilities.has_schedule_mode_per_set() {
        // The configured mode applies to the next validator set, not necessarily to this one.
        let call = AndeConsensus::scheduleModeOfCall { epoch: epoch.0 };
        let mode = client.call(consensus, &call, at).await?;
        rules = rules.with_mode(ScheduleMode::try_from(mode).map_err(ConvertError::from)?);
    }
    let mut committee = committee(&members)?;
    if capabilities.jail_keeps_votes() {
        let call = AndeConsensus::jailedMembersCall { epoch: epoch.0 };
        let jailed = client.call(consensus, &call, at).await?;
        committee = committee.with_jailed(jailed).map_err(ConvertError::from)?;
    }
    if context.totalWeight != committee.total_weight() {
        return Err(L1Error::WrongAnswer {
            address: consensus,
            call: "quorumContext(uint64)",
            reason: format!(
                "total weight {} is not the sum of the members, {}",
                context.totalWeight,
                committee.total_weight()
            ),
        });
    }
    Ok(EpochSet {
        era: Era(context.era),
        epoch,
        set_id,
        seed,
        rules,
        quorum: quorum_fraction(context.quorumNum, context.quorumDen)?,
        committee,
        l1_block: block.number,
    })
}
