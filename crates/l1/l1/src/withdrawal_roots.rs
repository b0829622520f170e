//! The state of `AndeBridge`, the L1 side of the bridge: the withdrawal roots against which
//! withdrawals are claimed, and the verifier that must accept each new root.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    rpc::types::Log,
    sol_types::SolEvent as _,
};
use ande_contracts::{
    AndeAttesters::Attested,
    AndeBridge::{self, Record, recordsCall, stateCall},
};

use crate::{AttesterCommittee, BridgeCapabilities, DeploymentError, L1Client, L1Error};

/// Number of records in a full page that the contract returns.
const PAGE: usize = 256;
/// Maximum number of roots that validators pay for per withdrawal delay: one an hour in production.
const RECORDS_PER_DELAY: u64 = 24;

/// The state of `AndeBridge`.
#[derive(Clone, Debug, Default)]
pub struct BridgeView {
    /// Address of the contract.
    pub address: Address,
    /// Seconds between `record` and `claim`.
    pub delay: u64,
    /// End of the most recent pause, in Unix seconds.
    pub paused_until: u64,
    /// Recorded roots, newest first, down to the first root that is ready for claims.
    pub records: Vec<Record>,
    /// Whether a successor has taken over.
    pub moved: bool,
    /// `None` for a bridge without a verifier. Such a bridge cannot end either.
    pub guard: Option<BridgeGuard>,
}

/// The verifier of a bridge, and the changes that are ahead. Times are in Unix seconds.
#[derive(Clone, Debug, Default)]
pub struct BridgeGuard {
    /// Whether the bridge has ended.
    pub ended: bool,
    /// The time from which anyone can end the bridge, or 0 if it has never sent a message.
    pub ends_at: u64,
    /// The contract that must accept each new record.
    pub verifier: Address,
    /// The verifier's members, if it is an attester committee.
    pub committee: Option<AttesterCommittee>,
    /// Content hash of the batch that this node last saw the committee attest.
    pub attested: Option<B256>,
    /// The time at which another verifier takes effect, or 0 if none is pending.
    pub verifier_changes_at: u64,
    /// The time from which a successor may take over, or 0 if none is named.
    pub moves_at: u64,
    /// Whether debts wait for the daily limit.
    pub has_backlog: bool,
}

impl BridgeView {
    /// Reads the bridge. `before` supplies the values that cannot change.
    pub(crate) async fn read(
        client: &L1Client,
        address: Address,
        before: Option<&Self>,
        at: BlockId,
    ) -> Result<Self, L1Error> {
        let state = client.call(address, &stateCall {}, at).await?;
        let (mut records, mut next) = (Vec::new(), state.lastRecorded);
        while next != 0 {
            let page = client.call(address, &recordsCall { batchIndex: next }, at).await?;
            next = page.get(PAGE - 1).map_or(0, |last| last.previous.to());
            records.extend(page);
        }
        let moved = client.call(address, &AndeBridge::hasMovedCall {}, at).await?;
        let known = match before {
            Some(before) => before.guard.clone(),
            None => {
                let capabilities = BridgeCapabilities::read(client, address, at).await?;
                capabilities.has_verifier().then(BridgeGuard::default)
            }
        };
        let guard = match known {
            Some(known) => Some(known.read(client, address, at).await?),
            None => None,
        };
        Ok(Self {
            address,
            delay: state.delay,
            paused_until: state.pauseEnd,
            records,
            moved,
            guard,
        })
    }

    /// Whether the passing of L1 time from `then` to `now` changes the view without an event.
    pub(crate) fn expires_between(&self, then: u64, now: u64) -> bool {
        let Some(guard) = &self.guard else { return false };
        let mut times = self.records.iter().map(|it| it.readyAt).chain([guard.verifier_changes_at]);
        times.any(|time| then < time && time <= now)
    }

    /// Notes the last attestation among the events.
    pub(crate) fn observe(&mut self, events: &[Log]) {
        let Some(guard) = &mut self.guard else { return };
        let of_verifier = events.iter().rev().filter(|log| log.address() == guard.verifier);
        let mut attested = of_verifier.filter_map(|log| Attested::decode_log(&log.inner).ok());
        guard.attested = attested.next().map(|event| event.batchHash).or(guard.attested);
    }

    /// The newest recorded root, or zero if there is none.
    #[must_use]
    pub fn root(&self) -> B256 {
        self.records.first().map_or(B256::ZERO, |record| record.root)
    }

    /// Batch index of the newest record, or 0 if there is none.
    #[must_use]
    pub fn last_recorded(&self) -> u64 {
        self.records.first().map_or(0, |record| record.batchIndex.to())
    }

    /// Minimum number of seconds between two records that validators send or get refunded.
    #[must_use]
    pub const fn record_interval(&self) -> u64 {
        self.delay / RECORDS_PER_DELAY
    }

    /// Whether the bridge has ended or moved, and so takes no further record.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.moved || self.guard.as_ref().is_some_and(|guard| guard.ended)
    }

    /// The verifier's address and members, if it is an attester committee.
    #[must_use]
    pub fn committee(&self) -> Option<(Address, &AttesterCommittee)> {
        let guard = self.guard.as_ref()?;
        Some((guard.verifier, guard.committee.as_ref()?))
    }
}

impl BridgeGuard {
    async fn read(self, client: &L1Client, bridge: Address, at: BlockId) -> Result<Self, L1Error> {
        let verifier = client.call(bridge, &AndeBridge::verifierCall {}, at).await?;
        let known = if verifier == self.verifier { self } else { Self::default() };
        // The owner chooses the verifier, so a verifier that fails must not stop the L1 reader.
        let committee = AttesterCommittee::read(client, verifier, at).await;
        let pending = client.call(bridge, &AndeBridge::pendingVerifierCall {}, at).await?;
        Ok(Self {
            ended: client.call(bridge, &AndeBridge::hasEndedCall {}, at).await?,
            ends_at: client.call(bridge, &AndeBridge::endsAtCall {}, at).await?.saturating_to(),
            verifier,
            committee: committee.unwrap_or(known.committee),
            attested: known.attested,
            verifier_changes_at: pending.changesAt,
            moves_at: client.call(bridge, &AndeBridge::movesAtCall {}, at).await?,
            has_backlog: !client.call(bridge, &AndeBridge::backlogCall {}, at).await?.is_zero(),
        })
    }
}

/// Checks that `bridge` is an `AndeBridge` that belongs to this consensus contract.
pub(crate) async fn check_bridge(
    client: &L1Client,
    bridge: Address,
    consensus: Address,
) -> Result<(), DeploymentError> {
    match client.call(bridge, &stateCall {}, BlockId::latest()).await {
        Ok(state) if state.consensus == consensus => Ok(()),
        Ok(_) | Err(L1Error::NoCode(_) | L1Error::Reverted(_) | L1Error::WrongAnswer { .. }) => {
            Err(DeploymentError::NoBridge(bridge))
        }
        Err(error) => Err(DeploymentError::L1(error)),
    }
}
