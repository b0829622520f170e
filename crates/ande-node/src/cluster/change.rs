//! A new `[[cluster]]`, said on the chain itself: in the data of a transaction, signed by a member.
//!
//! All nodes read it in the same certified block, so a majority agrees, and nobody is in doubt about who
//! makes the next one.

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    eips::Decodable2718 as _,
};
use alloy_primitives::{Address, B256, Bytes, keccak256};
use ande_primitives::{Era, Height, KeyError, Signature, ValidatorKey};
use serde::{Deserialize, Serialize};

use crate::config::{ClusterConfig, ConfigProblems, RawCluster};

/// Where these transactions go: an address with neither key nor code.
pub const CLUSTER_ADDRESS: Address = Address::new(*b"\0\0\0\0\0\0\0\0ande cluster");

/// What else the keys of members sign begins otherwise.
const TAG: &[u8] = b"ande cluster v1";
/// Blocks after which a change counts at the latest: no other can be made before.
const MAX_DELAY: u64 = 1_000;
/// Shorter transactions, as plain transfers are, name no member.
const MIN_BYTES: usize = 256;

/// What a member says of the clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterChange {
    /// The era after that of the last cluster. It counts once, and not when another change came first.
    after: u32,
    /// The new one. It begins after the block that has it, or a little later if it says so.
    cluster: RawCluster,
}

impl ClusterChange {
    /// Adds a cluster to those that there are.
    ///
    /// # Errors
    /// What nodes would have against it.
    pub fn new(clusters: &[ClusterConfig], next: &ClusterConfig) -> Result<Self, ConfigProblems> {
        let cluster = RawCluster::from(next);
        let after = match clusters.last() {
            Some(last) => ClusterConfig::after(last, cluster.clone())?.era,
            None => Era(0),
        };
        Ok(Self { after: after.0, cluster })
    }

    /// The data of the transaction.
    ///
    /// # Errors
    /// As [`ValidatorKey::sign_digest`].
    pub fn signed(&self, genesis: B256, key: &ValidatorKey) -> Result<Bytes, KeyError> {
        let text = serde_json::json!(self).to_string();
        let signature = key.sign_digest(digest(genesis, text.as_bytes()))?;
        Ok([signature.as_bytes(), text.as_bytes()].concat().into())
    }

    /// What a transaction says, and who signed that.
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
        let signer = signature.recover(digest(genesis, text)).ok()?;
        Some((signer, serde_json::from_slice(text).ok()?))
    }

    /// The cluster that comes after these, from `next` on at the earliest. None when another came first, or
    /// no member signed it.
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

/// What is signed, for the chain with this block 0.
fn digest(genesis: B256, text: &[u8]) -> B256 {
    keccak256([TAG, genesis.as_slice(), text].concat())
}

#[cfg(test)]
mod tests {
    use alloy::{
        consensus::{SignableTransaction as _, TxEip1559},
        eips::Encodable2718 as _,
        network::TxSignerSync as _,
        signers::local::PrivateKeySigner,
    };

    use super::*;
    use crate::{cluster::tests::cluster, config::Mode};

    #[test]
    fn what_a_member_signed_is_read_and_nothing_else() {
        let genesis = B256::repeat_byte(5);
        let clusters = [cluster(1, Mode::Raft, &[1, 2])];
        let change = ClusterChange::new(&clusters, &cluster(2, Mode::Health, &[1, 2, 3])).unwrap();
        let key = ValidatorKey::from_bytes(&[7; 32]).unwrap();
        let input = change.signed(genesis, &key).unwrap();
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
