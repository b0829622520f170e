//! The handles that a validator's watchers need from its node.

use std::{fmt, sync::Arc, time::Duration};

use alloy::primitives::Address;
use ande_consensus_api::ConsensusSigner;
use ande_l1::{L1Config, L1View, TxManager};
use ande_net::peer::{Hello, PeerClient, PeerTarget};
use ande_primitives::Member;
use ande_store::Store;
use tokio::sync::watch;

/// A validator that takes longer to respond counts as offline.
const HELLO_TIMEOUT: Duration = Duration::from_millis(750);

/// The dependencies of a validator's watchers.
#[derive(Clone)]
pub struct ValidatorParts {
    /// Address of the voting key.
    pub signer: Address,
    /// Tells whether this node is a standby, which leaves transactions to the active node.
    pub key: Arc<dyn ConsensusSigner>,
    /// The node's database.
    pub store: Store,
    /// The node's view of L1.
    pub l1: watch::Receiver<L1View>,
    /// The contracts and the poll intervals.
    pub config: L1Config,
    /// Sends L1 transactions with the posting key.
    pub transactions: TxManager,
    /// Client for requests to the other validators.
    pub peers: Arc<PeerClient>,
}

impl fmt::Debug for ValidatorParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ValidatorParts").field("signer", &self.signer).finish_non_exhaustive()
    }
}

impl ValidatorParts {
    /// Requests a member's hello. Returns `None` if its node does not respond in time.
    pub(crate) async fn hello(&self, member: &Member) -> Option<Hello> {
        let validator = self.l1.borrow().endpoint_of(member)?.clone();
        let target = PeerTarget::new(validator.node_id, &validator.rpc_endpoint).ok()?;
        let hello = self.peers.hello(&target.url, target.node_id);
        tokio::time::timeout(HELLO_TIMEOUT, hello).await.ok()?.ok()
    }
}
