//! The state of `AndeBridge`, the L1 side of the bridge: the withdrawal roots against which
//! withdrawals are claimed, and the verifier that must accept each new root.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    rpc::types::Log,
    sol_types::SolEvent as _,
};
use ande_contracts::{
    AndeAttesters::{Attested, CommitteeSet},
    AndeBridge::{self, Record, recordsCall, stateCall},
};

use crate::{
    AttesterCommittee, BridgeCapabilities, DeploymentError, L1Client, L1Error, LimitedBridge,
    OpenProposal,
    admin::{is_administered_for, read_admin},
};

/// Number of records in a full page that the contract returns.
const PAGE: usize = 256;
/// Maximum number of roots that validators pay for per withdrawal delay: one an hour in production.
const RECORDS_PER_DELAY: u64 = 24;

/// The state of `AndeBridge`.
#[derive(Clone, Debug, Default)]
pub struct BridgeView {
    /// Address of the contract.
    pub address: Address,
    /// What the bridge can do.
    pub capabilities: BridgeCapabilities,
    /// Seconds between `record` and `claim`.
    pub delay: u64,
    /// The Unix time of the guardian's strike, while it holds.
    pub struck_at: Option<u64>,
    /// End of the most recent pause of a [`LimitedBridge`], in Unix seconds.
    pub paused_until: u64,
    /// Recorded roots, newest first, down to the first root that is ready for claims.
    pub records: Vec<Record>,
    /// Whether a successor has taken over from a [`LimitedBridge`].
    pub moved: bool,
    /// `None` for a bridge without a verifier. Such a bridge cannot end either.
    pub guard: Option<BridgeGuard>,
    /// Address of `AndeAdmin`, if the bridge has one.
    pub admin: Option<Address>,
    /// The admin's open proposal.
    pub proposal: Option<OpenProposal>,
    /// Why a bridge with an admin could not be read in full, as after a faulty upgrade. The unread
    /// fields keep their earlier values.
    pub error: Option<String>,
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
    /// Content hash of the batch that this node last saw the present committee attest.
    pub attested: Option<B256>,
    /// The time at which a [`LimitedBridge`] gets another verifier, or 0 if none is pending.
    pub verifier_changes_at: u64,
    /// The time from which the successor of a [`LimitedBridge`] may take over, or 0.
    pub moves_at: u64,
    /// Whether debts wait for the daily limit of a [`LimitedBridge`].
    pub has_backlog: bool,
}

impl BridgeView {
    /// Reads the bridge. `before` supplies the values that cannot change or cannot be read.
    ///
    /// # Errors
    /// L1 cannot be read. A bridge with an admin reports that in [`error`](Self::error) instead,
    /// because a faulty upgrade can fail in any way, and must not stop blocks and batches.
    pub async fn read(
        client: &L1Client,
        address: Address,
        before: Option<&Self>,
        at: BlockId,
    ) -> Result<Self, L1Error> {
        let mut view = match before {
            Some(before) => before.clone(),
            None => {
                let capabilities = BridgeCapabilities::read(client, address, at).await?;
                let guard = capabilities.has_verifier().then(BridgeGuard::default);
                Self { address, capabilities, guard, ..Self::default() }
            }
        };
        let state = view.read_state(client, at).await;
        if !view.capabilities.has_admin() {
            return state.map(|()| view);
        }
        let proposal = view.read_proposal(client, at).await;
        view.error = state.and(proposal).err().map(|error| error.to_string());
        Ok(view)
    }

    /// Changes nothing if a read fails.
    async fn read_state(&mut self, client: &L1Client, at: BlockId) -> Result<(), L1Error> {
        let (address, has_admin) = (self.address, self.capabilities.has_admin());
        let state = client.call(address, &stateCall {}, at).await?;
        let (mut records, mut next) = (Vec::new(), state.lastRecorded);
        while next != 0 {
            let page = client.call(address, &recordsCall { batchIndex: next }, at).await?;
            let previous = page.get(PAGE - 1).map(|last| last.previous.to::<u64>());
            next = previous.filter(|previous| *previous < next).unwrap_or(0);
            records.extend(page);
        }
        let moved = !has_admin && client.call(address, &LimitedBridge::hasMovedCall {}, at).await?;
        if let Some(known) = &self.guard {
            self.guard = Some(known.read(client, address, self.capabilities, at).await?);
        }
        (self.delay, self.records, self.moved) = (state.delay, records, moved);
        if has_admin {
            self.struck_at = (state.strikeTime != 0).then_some(state.strikeTime);
        } else {
            self.paused_until = state.strikeTime;
        }
        Ok(())
    }

    async fn read_proposal(&mut self, client: &L1Client, at: BlockId) -> Result<(), L1Error> {
        let admin = read_admin(client, self.address, at).await?;
        self.admin = Some(admin);
        self.proposal = OpenProposal::read(client, admin, at).await?;
        Ok(())
    }

    /// Whether the passing of L1 time from `then` to `now` changes the view without an event.
    pub(crate) fn expires_between(&self, then: u64, now: u64) -> bool {
        let Some(guard) = &self.guard else { return false };
        let changes = self.proposal.map(|it| it.lapses_at).into_iter();
        let changes = changes.chain([guard.verifier_changes_at]);
        let mut times = self.records.iter().map(|it| it.readyAt).chain(changes);
        times.any(|time| then < time && time <= now)
    }

    /// The committee and the admin, whose events change the view as those of the bridge do.
    pub(crate) fn companions(&self) -> impl Iterator<Item = Address> {
        self.committee().map(|(verifier, _)| verifier).into_iter().chain(self.admin)
    }

    /// Notes the last attestation among the events. A new committee voids it.
    pub(crate) fn observe(&mut self, events: &[Log]) {
        let Some(guard) = &mut self.guard else { return };
        for log in events {
            if log.address() != guard.verifier {
                continue;
            }
            if let Ok(event) = Attested::decode_log(&log.inner) {
                guard.attested = Some(event.batchHash);
            } else if log.topic0() == Some(&CommitteeSet::SIGNATURE_HASH) {
                guard.attested = None;
            }
        }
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
    async fn read(
        &self,
        client: &L1Client,
        bridge: Address,
        capabilities: BridgeCapabilities,
        at: BlockId,
    ) -> Result<Self, L1Error> {
        let verifier = client.call(bridge, &AndeBridge::verifierCall {}, at).await?;
        let known = (verifier == self.verifier).then_some(self);
        // The verifier's code can be replaced, so a verifier that fails must not stop the L1 reader.
        let committee = AttesterCommittee::read(client, verifier, at).await;
        let committee = committee.unwrap_or_else(|_| known?.committee.clone());
        let mut guard = Self {
            ended: client.call(bridge, &AndeBridge::hasEndedCall {}, at).await?,
            ends_at: client.call(bridge, &AndeBridge::endsAtCall {}, at).await?.saturating_to(),
            verifier,
            // The node may have missed the event with which a new committee voided the claim.
            attested: known.filter(|it| it.committee == committee).and_then(|it| it.attested),
            committee,
            ..Self::default()
        };
        if capabilities.queues_debts() {
            let pending = client.call(bridge, &LimitedBridge::pendingVerifierCall {}, at).await?;
            let backlog = client.call(bridge, &LimitedBridge::backlogCall {}, at).await?;
            guard.moves_at = client.call(bridge, &LimitedBridge::movesAtCall {}, at).await?;
            (guard.verifier_changes_at, guard.has_backlog) =
                (pending.changesAt, !backlog.is_zero());
        }
        Ok(guard)
    }
}

/// Checks that `bridge` is an `AndeBridge` that belongs to this consensus contract. After a faulty
/// upgrade only its admin shows that, and nodes must still start.
pub(crate) async fn check_bridge(
    client: &L1Client,
    bridge: Address,
    consensus: Address,
) -> Result<(), DeploymentError> {
    let state = client.call(bridge, &stateCall {}, BlockId::latest()).await;
    if state.as_ref().is_ok_and(|state| state.consensus == consensus)
        || is_administered_for(client, bridge, consensus).await.map_err(DeploymentError::L1)?
    {
        return Ok(());
    }
    match state {
        Ok(_) | Err(L1Error::NoCode(_) | L1Error::Reverted(_) | L1Error::WrongAnswer { .. }) => {
            Err(DeploymentError::NoBridge(bridge))
        }
        Err(error) => Err(DeploymentError::L1(error)),
    }
}
