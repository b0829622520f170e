//! Shares of heights whose proposer is not known yet.
//!
//! Nobody knows who published a share. So they are kept by the signer of their manifest, and only that one can push them out.

use std::collections::{HashMap, VecDeque};

use alloy_primitives::Address;
use ande_consensus::PeerAddress;
use ande_primitives::{Domain, Height, MAX_BLOCK_BYTES, NodeId};

use super::{MAX_SHARES, Manifest, Share, Way};

/// Bytes of one signer's shares; the oldest give way.
pub(super) const EARLY_BYTES: usize = 2 * MAX_BLOCK_BYTES;

/// A share, the node from which it came, and how.
pub(crate) type Arrival = (NodeId, Share, Way);

#[derive(Debug, Default)]
pub(crate) struct EarlyShares {
    by_signer: HashMap<Address, VecDeque<Arrival>>,
    /// The last manifest with its signer. Most shares have the same as the one before.
    last: Option<(Manifest, Option<Address>)>,
}

impl EarlyShares {
    /// Keeps a share that [is in bounds](Share::is_in_bounds), if it is new and one of the peers has made it.
    pub(crate) fn keep(&mut self, domain: &Domain, peers: &[PeerAddress], arrival: Arrival) {
        let (from, share, way) = &arrival;
        let Some(signer) = self.signer(domain, &share.manifest) else { return };
        let is_maker = |peer: &PeerAddress| {
            peer.signer == signer && (*way == Way::Published || peer.node_id == *from)
        };
        if !peers.iter().any(is_maker) || !share.is_in_manifest() {
            return;
        }
        let kept = self.by_signer.entry(signer).or_default();
        let is_same = |(_, other, its_way): &Arrival| {
            (other.index, its_way, &other.manifest) == (share.index, way, &share.manifest)
        };
        if !kept.iter().any(is_same) {
            kept.push_back(arrival);
        }
        while kept.len() > 2 * MAX_SHARES
            || kept.iter().map(|(_, share, _)| share.bytes.len()).sum::<usize>() > EARLY_BYTES
        {
            kept.pop_front();
        }
    }

    /// Gives up those up to a height, and forgets those of signers that have left.
    pub(crate) fn take(&mut self, height: Height, peers: &[PeerAddress]) -> Vec<Arrival> {
        let mut taken = Vec::new();
        self.by_signer.retain(|signer, kept| {
            let (due, later) = kept.drain(..).partition(|(_, it, _)| it.manifest.height <= height);
            *kept = later;
            taken.extend(due);
            !kept.is_empty() && peers.iter().any(|peer| peer.signer == *signer)
        });
        taken
    }

    fn signer(&mut self, domain: &Domain, manifest: &Manifest) -> Option<Address> {
        self.last.take_if(|(last, _)| last != manifest);
        self.last.get_or_insert_with(|| (manifest.clone(), manifest.signer(domain))).1
    }
}
