//! Collects the shares of one height.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, Bytes};
use ande_consensus_api::StartHeight;
use ande_primitives::Round;

use super::{Enough, Manifest, Share, plan::quota};
use crate::signing::EngineVerifier;

/// How a share arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    /// Directly from the proposer, for this node to publish.
    Handed,
    Published,
}

/// Why a share was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ShareError {
    #[error("the share's manifest does not come from the proposer of this height")]
    Manifest,
    #[error("the share does not match its manifest")]
    Proof,
}

/// What to do after a share.
#[derive(Debug, Default)]
pub(crate) struct Taken {
    pub publish: bool,
    /// Set once per height, when enough shares have arrived.
    pub enough: Option<Enough>,
}

/// Holds at most the one block that the proposer signed first.
#[derive(Debug)]
pub(crate) struct Collector {
    pub start: StartHeight,
    me: Address,
    manifest: Option<Manifest>,
    /// `None` once enough shares have arrived.
    shares: Option<BTreeMap<usize, Bytes>>,
    published: BTreeSet<usize>,
}

impl Collector {
    pub(crate) const fn new(start: StartHeight, me: Address) -> Self {
        Self {
            start,
            me,
            manifest: None,
            shares: Some(BTreeMap::new()),
            published: BTreeSet::new(),
        }
    }

    /// Adds a share that [is in bounds](Share::is_in_bounds).
    pub(crate) fn take(
        &mut self,
        verifier: &EngineVerifier,
        share: &Share,
        way: Way,
    ) -> Result<Taken, ShareError> {
        let Share { manifest, index, bytes, .. } = share;
        if way == Way::Published && self.shares.as_ref().is_none_or(|it| it.contains_key(index)) {
            return Ok(Taken::default());
        }
        self.check_manifest(verifier, manifest)?;
        if !share.is_in_manifest() {
            return Err(ShareError::Proof);
        }
        let publish = way == Way::Handed
            && self.published.len() < quota(&self.start.set.committee, self.me, manifest.total)
            && self.published.insert(*index);
        if let Some(shares) = &mut self.shares {
            shares.insert(*index, bytes.clone());
        }
        let enough = self.shares.take_if(|shares| shares.len() == manifest.needed);
        let enough = enough.map(|shares| Enough { manifest: manifest.clone(), shares });
        Ok(Taken { publish, enough })
    }

    fn check_manifest(
        &mut self,
        verifier: &EngineVerifier,
        manifest: &Manifest,
    ) -> Result<(), ShareError> {
        if self.manifest.is_none()
            && manifest.height == self.start.height
            && verifier.part_signer(manifest) == Some(self.start.proposer(Round(0)))
        {
            self.manifest = Some(manifest.clone());
        }
        if self.manifest.as_ref() == Some(manifest) { Ok(()) } else { Err(ShareError::Manifest) }
    }
}
