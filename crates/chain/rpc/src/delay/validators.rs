//! Requests acceptances from other nodes over HTTP.

use std::{sync::Arc, time::Duration};

use alloy_primitives::B256;
use ande_net::{
    http_client::json_rpc,
    peer::{PeerClient, PeerError, PeerTarget},
};
use ande_primitives::SignedAcceptance;
use async_trait::async_trait;
use tokio::sync::watch;
use tracing::debug;

use crate::delay::Validators;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum size of a JSON-RPC response, which holds one acceptance or an error message.
const MAX_RESPONSE_BYTES: usize = 4 << 10;

/// Reaches the validators over their authenticated peer route. They serve that route only to each
/// other, so a node without a seat uses their public JSON-RPC.
#[derive(Debug)]
pub struct HttpValidators {
    peers: Arc<PeerClient>,
    http: reqwest::Client,
    targets: watch::Receiver<Vec<PeerTarget>>,
    is_unseated: watch::Receiver<bool>,
}

impl HttpValidators {
    /// Creates the client. It obeys the endpoint policy of `peers`.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn new(
        peers: Arc<PeerClient>,
        targets: watch::Receiver<Vec<PeerTarget>>,
        is_unseated: watch::Receiver<bool>,
    ) -> Result<Self, PeerError> {
        let http = peers.policy().http_client(CONNECT_TIMEOUT)?;
        Ok(Self { peers, http, targets, is_unseated })
    }

    async fn call(
        &self,
        target: &PeerTarget,
        tx_hash: B256,
    ) -> Result<Option<SignedAcceptance>, Box<dyn std::error::Error>> {
        self.peers.policy().check(&target.url)?;
        // With `ownOnly`, an endpoint that leads back to a follower cannot start a loop.
        let (post, params) = (self.http.post(target.url.clone()), (tx_hash, true));
        let mut acceptances: Vec<SignedAcceptance> =
            json_rpc::call(post, "ande_getAcceptances", params, MAX_RESPONSE_BYTES).await?;
        Ok(acceptances.pop())
    }
}

#[async_trait]
impl Validators for HttpValidators {
    fn targets(&self) -> Vec<PeerTarget> {
        self.targets.borrow().clone()
    }

    async fn request(&self, target: &PeerTarget, tx_hash: B256) -> Option<SignedAcceptance> {
        let is_unseated = *self.is_unseated.borrow();
        let response = if is_unseated {
            self.call(target, tx_hash).await
        } else {
            self.peers.request_acceptance(target, tx_hash).await.map_err(Into::into)
        };
        response
            .inspect_err(
                |error| debug!(url = %target.url, %error, "no acceptance from a validator"),
            )
            .ok()?
    }
}
