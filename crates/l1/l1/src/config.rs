//! L1 endpoints, contract addresses and the finality rule.

use std::time::Duration;

use alloy::{eips::BlockNumberOrTag, primitives::Address};
use ande_primitives::Domain;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use crate::{FeePolicy, L1Block, L1Client, L1Error};

/// Which L1 block counts as final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Finality {
    /// Uses L1's `finalized` block.
    Finalized,
    /// Uses L1's `safe` block.
    Safe,
    /// Uses the block that is this many blocks behind the latest one, or the latest block with 0.
    /// This is for development chains and chains without finality.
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

/// The L1 settings of a deployment.
#[derive(Clone, Debug)]
pub struct L1Config {
    /// HTTP endpoints of L1. The [view](crate::L1View) needs a majority of them to agree. Other
    /// requests use the first endpoint that works.
    pub rpc_urls: Vec<Url>,
    /// Expected chain id; every endpoint is checked before it is used.
    pub chain_id: u64,
    /// The `AndeConsensus` contract.
    pub consensus: Address,
    /// The `AndeSequencerCoordinator` contract.
    pub coordinator: Address,
    /// Which L1 block counts as final.
    pub finality: Finality,
    /// Minimum interval between two polls of L1.
    pub poll_interval: Duration,
    /// Interval between polls while the node is not waiting for anything on L1.
    pub idle_interval: Duration,
    /// Timeout of one request.
    pub timeout: Duration,
    /// Fee limits of this node's L1 transactions.
    pub fees: FeePolicy,
}

impl L1Config {
    /// The time after which every other node has polled L1 too.
    #[must_use]
    pub fn propagation_time(&self) -> Duration {
        self.idle_interval.max(self.poll_interval).saturating_mul(2)
    }

    /// EIP-712 domain of the deployment.
    #[must_use]
    pub fn domain(&self, l2_chain_id: u64) -> Domain {
        Domain::new(self.chain_id, self.consensus, l2_chain_id)
    }
}
