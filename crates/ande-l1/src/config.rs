//! Where the settlement chain is and what counts as final there.

use std::time::Duration;

use alloy::{eips::BlockNumberOrTag, primitives::Address};
use ande_primitives::Domain;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use crate::{FeePolicy, L1Block, L1Client, L1Error};

/// What counts as final on the settlement chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Finality {
    /// The chain's own `finalized` block.
    Finalized,
    /// The chain's own `safe` block.
    Safe,
    /// So many blocks behind the latest one; 0 means the latest itself. For development chains and
    /// chains without finality.
    Depth(u64),
}

impl Finality {
    /// Names the final block when `latest` is the number of the latest one.
    #[must_use]
    pub const fn tag(self, latest: u64) -> BlockNumberOrTag {
        match self {
            Self::Finalized => BlockNumberOrTag::Finalized,
            Self::Safe => BlockNumberOrTag::Safe,
            Self::Depth(depth) => BlockNumberOrTag::Number(latest.saturating_sub(depth)),
        }
    }

    /// The final block when `latest` is the latest one.
    pub(crate) async fn final_block(
        self,
        client: &L1Client,
        latest: &L1Block,
    ) -> Result<L1Block, L1Error> {
        if self == Self::Depth(0) {
            return Ok(*latest);
        }
        let tag = self.tag(latest.number);
        client.block(tag).await?.ok_or_else(|| L1Error::UnknownBlock(tag.to_string()))
    }
}

/// The settlement chain of a deployment.
#[derive(Clone, Debug)]
pub struct L1Config {
    /// HTTP endpoints of the settlement chain. What the view says is what a majority of them says;
    /// for anything else the first that works is used.
    pub rpc_urls: Vec<Url>,
    /// Expected chain id; every endpoint is checked before it is used.
    pub chain_id: u64,
    /// The `AndeConsensus` contract.
    pub consensus: Address,
    /// The `AndeSequencerCoordinator` contract.
    pub coordinator: Address,
    /// What counts as final.
    pub finality: Finality,
    /// Shortest pause between two looks at the chain.
    pub poll_interval: Duration,
    /// Pause between two looks while nobody waits for anything there.
    pub idle_interval: Duration,
    /// Longest wait for one answer.
    pub timeout: Duration,
    /// What this node's transactions pay there.
    pub fees: FeePolicy,
}

impl L1Config {
    /// EIP-712 domain of the deployment.
    #[must_use]
    pub fn domain(&self, l2_chain_id: u64) -> Domain {
        Domain::new(self.chain_id, self.consensus, l2_chain_id)
    }
}
