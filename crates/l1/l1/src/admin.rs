//! The state of `AndeAdmin`, which upgrades a chain's contracts when the parties consent.

use std::time::Duration;

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
};
use ande_contracts::{ADMIN_SLOT, AndeAdmin::openProposalCall};
use ande_util::telemetry::Metrics;
use tracing::warn;

use crate::{L1Client, L1Error};

/// A proposal takes at least two days, so a rare check is enough.
const WATCH_INTERVAL: Duration = Duration::from_secs(300);

/// The owner's open proposal. Times are in Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenProposal {
    /// Its number, from 1.
    pub id: u64,
    /// The time of the proposal.
    pub proposed_at: u64,
    /// The time from which it can be executed, or `None` while its approvals do not suffice.
    pub due_at: Option<u64>,
    /// The time from which it can no longer be executed.
    pub lapses_at: u64,
}

impl OpenProposal {
    /// Sets the metrics of the open proposal.
    pub fn publish(open: Option<Self>, metrics: &Metrics) {
        metrics.bridge_proposal.set(open.map_or(0, |it| it.id));
        metrics.bridge_proposal_due.set(open.and_then(|it| it.due_at).unwrap_or(0));
    }

    /// Returns `None` if no proposal is open.
    pub(crate) async fn read(
        client: &L1Client,
        admin: Address,
        at: BlockId,
    ) -> Result<Option<Self>, L1Error> {
        let open = client.call(admin, &openProposalCall {}, at).await?;
        Ok((open.proposal.id != 0).then(|| Self {
            id: open.proposal.id,
            proposed_at: open.proposal.proposedAt,
            due_at: (!open.dueAt.is_zero()).then(|| open.dueAt.saturating_to()),
            lapses_at: open.lapsesAt.saturating_to(),
        }))
    }
}

/// Publishes the open proposal of the consensus contract's admin, for a chain without a bridge. On
/// other chains the bridge's view has it. This never returns.
pub async fn watch_proposals(client: L1Client, consensus: Address, metrics: Metrics) {
    loop {
        let read = async {
            match read_admin(&client, consensus, BlockId::latest()).await? {
                // Only a proxy has an admin, and no contract becomes a proxy later.
                Address::ZERO => std::future::pending().await,
                admin => OpenProposal::read(&client, admin, BlockId::latest()).await,
            }
        };
        match read.await {
            Ok(open) => OpenProposal::publish(open, &metrics),
            Err(error) => warn!(%error, "cannot read the owner's open proposal"),
        }
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

/// Reads the admin from the proxy's storage, which works whatever the implementation does.
pub(crate) async fn read_admin(
    client: &L1Client,
    proxy: Address,
    at: BlockId,
) -> Result<Address, L1Error> {
    Ok(Address::from_word(client.storage_at(proxy, ADMIN_SLOT, at).await?.into()))
}

/// Whether the admin of this proxy obeys that consensus contract. The admin has no getter for the
/// address, but it is an immutable of its code.
pub(crate) async fn is_administered_for(
    client: &L1Client,
    proxy: Address,
    consensus: Address,
) -> Result<bool, L1Error> {
    let code = client.code(read_admin(client, proxy, BlockId::latest()).await?).await?;
    Ok(code.windows(B256::len_bytes()).any(|word| word == consensus.into_word().as_slice()))
}
