//! Cluster reconfiguration on the chain itself: a member signs a new `[[cluster]]`, which goes into
//! the data of a transaction.
//!
//! All nodes read the change in the same certified block, so they agree on who produces the next
//! block.

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    eips::Decodable2718 as _,
};
use alloy_primitives::{Address, B256, Bytes};
use ande_config::{ClusterConfig, ConfigProblems, RawCluster};
use ande_consensus_api::SignError;
use ande_primitives::{Domain, Era, Height, Signature};
use ande_signing::remote_signer::{Statement, StatementSigner};
use serde::{Deserialize, Serialize};

/// The recipient of cluster change transactions. The address has neither a key nor code.
pub const CLUSTER_ADDRESS: Address = Address::new(*b"\0\0\0\0\0\0\0\0ande cluster");

/// Maximum number of blocks by which a change may delay its activation. No other change can
/// activate earlier.
const MAX_DELAY: u64 = 1_000;
/// A shorter transaction, such as a plain transfer, cannot contain a change and is not decoded.
const MIN_BYTES: usize = 256;

/// A member's request to add a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterChange {
    /// The era after that of the last cluster. This makes the change apply only once, and not at
    /// all if another change came first.
    after: u32,
    /// The new cluster. It begins after the block that contains the change, or at its own first
    /// height if that is a little later.
    cluster: RawCluster,
}

impl ClusterChange {
    /// Creates the change that appends `next` to `clusters`.
    ///
    /// # Errors
    /// The reasons for which nodes would ignore the change.
    pub fn new(clusters: &[ClusterConfig], next: &ClusterConfig) -> Result<Self, ConfigProblems> {
        let cluster = RawCluster::from(next);
        let after = match clusters.last() {
            Some(last) => ClusterConfig::after(last, cluster.clone())?.era,
            None => Era(0),
        };
        Ok(Self { after: after.0, cluster })
    }

    /// Signs the change and returns the data of its transaction.
    ///
    /// # Errors
    /// The key cannot sign.
    pub async fn signed(
        &self,
        genesis: B256,
        domain: &Domain,
        key: &dyn StatementSigner,
    ) -> Result<Bytes, SignError> {
        let text = serde_json::json!(self).to_string();
        let statement = Statement::ClusterChange(statement(genesis, text.as_bytes()));
        let signature = key.sign(domain, statement).await?;
        Ok([signature.as_bytes(), text.as_bytes()].concat().into())
    }

    /// Decodes the change in a transaction and recovers its signer.
    pub(super) fn read(mut transaction: &[u8], genesis: B256) -> Option<(Address, Self)> {
        if transaction.len() < MIN_BYTES {
            return None;
        }
        let transaction = TxEnvelope::decode_2718(&mut transaction).ok()?;
        if transaction.to() != Some(CLUSTER_ADDRESS) {
            return None;
        }
        let (signature, text) = transaction.input().split_at_checked(Signature::BYTES)?;
        let signature = Signature::from_bytes(signature.try_into().ok()?);
        let signer = signature.recover(statement(genesis, text).digest()).ok()?;
        Some((signer, serde_json::from_slice(text).ok()?))
    }

    /// Returns the cluster that follows `clusters`, beginning at `next` or later. Returns `None` if
    /// another change came first or the signer is not a member.
    pub(super) fn apply(
        mut self,
        signer: Address,
        clusters: &[ClusterConfig],
        next: Height,
    ) -> Option<Result<ClusterConfig, ConfigProblems>> {
        let last = clusters.last()?;
        if Era(self.after) != last.era.next() || !last.members.iter().any(|it| it.signer == signer)
        {
            return None;
        }
        let first = self.cluster.first_height;
        self.cluster.first_height = first.clamp(next.0, next.0.saturating_add(MAX_DELAY));
        Some(ClusterConfig::after(last, self.cluster))
    }
}

fn statement(genesis: B256, text: &[u8]) -> ande_signing::remote_signer::ClusterChange {
    ande_signing::remote_signer::ClusterChange { genesis, text: Bytes::copy_from_slice(text) }
}

#[cfg(test)]
mod tests {
    use alloy::{
        consensus::{SignableTransaction as _, TxEip1559},
        eips::Encodable2718 as _,
        network::TxSignerSync as _,
        signers::local::PrivateKeySigner,
    };
    use ande_config::Mode;

    use super::*;
    use crate::test_support::cluster;

    #[tokio::test]
    async fn what_a_member_signed_is_read_and_nothing_else() {
        let genesis = B256::repeat_byte(5);
        let clusters = [cluster(1, Mode::Raft, &[1, 2])];
        let change = ClusterChange::new(&clusters, &cluster(2, Mode::Health, &[1, 2, 3])).unwrap();
        let key = ande_primitives::ValidatorKey::from_bytes(&[7; 32]).unwrap();
        let input = change.signed(genesis, &Domain::new(0, Address::ZERO, 1), &key).await.unwrap();
        // Anybody may pay.
        let payer = PrivateKeySigner::random();
        let sent = |to: Address, input: &Bytes| {
            let mut tx = TxEip1559 { to: to.into(), input: input.clone(), ..TxEip1559::default() };
            let signature = payer.sign_transaction_sync(&mut tx).unwrap();
            TxEnvelope::from(tx.into_signed(signature)).encoded_2718()
        };
        let raw = sent(CLUSTER_ADDRESS, &input);
        assert_eq!(ClusterChange::read(&raw, genesis), Some((key.address(), change)));
        let of_other_chain = ClusterChange::read(&raw, B256::ZERO);
        assert!(of_other_chain.is_none_or(|(signer, _)| signer != key.address()));
        assert_eq!(ClusterChange::read(&sent(Address::ZERO, &input), genesis), None);
        assert_eq!(
            ClusterChange::read(&sent(CLUSTER_ADDRESS, &vec![0; 300].into()), genesis),
            None
        );
        assert_eq!(ClusterChange::read(b"no transaction", genesis), None);
    }
}
