//! The state of `AndeAdmin`, which upgrades the bridge's contracts when the parties consent.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
};
use ande_contracts::{ADMIN_SLOT, AndeAdmin::openProposalCall};

use crate::{L1Client, L1Error};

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
