//! Sorts the registered validators into peer classes.

use std::{collections::HashSet, sync::Arc};

use alloy_primitives::{Address, U256};
use ande_l1::{L1View, ValidatorInfo, ValidatorStatus};
use ande_net::peer::{MemberWeights, PeerTarget};
use ande_primitives::{Epoch, EpochSet, NodeId};
use ande_store::{Store, StoreError};
use tracing::debug;

/// Number of validator sets in use. The first batch of epoch e freezes the set of e + 2, and nodes store a set when it
/// is final. So the three newest sets cover every block that is not settled and every frozen epoch to come. Counting
/// from L1 rather than from the local tip keeps former members out while a node syncs old blocks.
const SETS_IN_USE: u64 = 3;

/// A node as its registration describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Registration {
    pub(super) target: PeerTarget,
    pub(super) signer: Address,
    pub(super) stake: U256,
    /// Whether the validator has a seat in a set in use.
    pub(super) is_member: bool,
}

/// The members, and the validators without a seat that have neither exited nor been tombstoned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Roster {
    /// Includes this node's own registration.
    pub(super) registrations: Vec<Registration>,
    /// Whether this node is registered and has no seat.
    pub(super) is_unseated: bool,
    /// The weights in the [current set](current_set).
    pub(super) weights: MemberWeights,
}

impl Roster {
    /// Classifies `validators` for the node `me` by the stored validator sets.
    pub(super) async fn read(
        validators: &[ValidatorInfo],
        me: NodeId,
        store: &Store,
    ) -> Result<Self, StoreError> {
        let seats = seats(store).await?;
        let has_left = |validator: &ValidatorInfo| {
            matches!(validator.status, ValidatorStatus::Exited | ValidatorStatus::Tombstoned)
        };
        let is_member = |validator: &ValidatorInfo| match &seats {
            Some(seats) => seats.contains(&validator.id),
            None => !has_left(validator),
        };
        let registration = |validator: &ValidatorInfo| {
            let target = PeerTarget::new(validator.node_id, &validator.rpc_endpoint)
                .inspect_err(|error| debug!(id = validator.id, %error, "unusable endpoint"))
                .ok()?;
            let (signer, stake) = (validator.signer, validator.stake);
            Some(Registration { target, signer, stake, is_member: is_member(validator) })
        };
        let peers = validators.iter().filter(|it| is_member(it) || !has_left(it));
        let own = || validators.iter().filter(|validator| validator.node_id == me);
        let view = L1View { validators: validators.to_vec(), ..L1View::default() };
        let weights = current_set(store).await?.map(|set| {
            MemberWeights::new(&set, |member| Some(registration(view.endpoint_of(member)?)?.target))
        });
        Ok(Self {
            weights: weights.unwrap_or_default(),
            registrations: peers.filter_map(registration).collect(),
            is_unseated: own().next().is_some() && !own().any(is_member),
        })
    }

    /// The registrations that have a seat.
    pub(super) fn members(&self) -> impl Iterator<Item = &Registration> {
        self.registrations.iter().filter(|registration| registration.is_member)
    }
}

/// The validator set that decides the next height, or else the newest one.
pub(super) async fn current_set(store: &Store) -> Result<Option<Arc<EpochSet>>, StoreError> {
    match store.set_at(store.latest().next()).await? {
        None => store.last_set().await,
        set => Ok(set),
    }
}

/// Contract ids of the members of the sets in use. None while no set of a contract is stored: before the launch, and
/// for a `[[cluster]]`, whose listed nodes are all members.
async fn seats(store: &Store) -> Result<Option<HashSet<u32>>, StoreError> {
    if store.identity().consensus.is_zero() {
        return Ok(None);
    }
    let Some(newest) = store.last_set().await? else { return Ok(None) };
    if store.contract_start().is_some_and(|start| newest.era < start.era) {
        return Ok(None);
    }
    let mut seats = HashSet::new();
    for epoch in newest.epoch.0.saturating_sub(SETS_IN_USE - 1)..=newest.epoch.0 {
        if let Some(set) = store.set_in(newest.era, Epoch(epoch)).await? {
            seats.extend(set.committee.members().iter().map(|member| member.id));
        }
    }
    Ok(Some(seats))
}
