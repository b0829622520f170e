//! Signs a validator's own acceptances.

use std::{num::NonZeroUsize, sync::Arc, time::Duration};

use alloy_primitives::B256;
use ande_consensus_api::SignError;
use ande_net::http_server::Quota;
use ande_primitives::{Acceptance, Domain, SignedAcceptance};
use ande_signing::remote_signer::{Statement, StatementSigner};
use ande_util::{
    clock::TokenBucket,
    telemetry::{AcceptanceLabels, Metrics},
};
use lru::LruCache;
use tokio::{
    sync::Mutex,
    time::{Instant, timeout},
};
use tracing::{debug, warn};

/// Maximum number of signatures per second, and in a burst.
const SIGNATURES_PER_SECOND: u32 = 50;
/// Number of transactions whose acceptances are cached.
const CACHED: NonZeroUsize = NonZeroUsize::new(4096).unwrap();
/// Timeout for a signature, including the wait for earlier ones.
const SIGN_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of requests that wait for a signature. Each may occupy one of a peer's 32 request
/// slots, which its gossip and checkpoints need too.
const MAX_WAITING: usize = 16;

/// A node's pending transactions.
pub trait Mempool: std::fmt::Debug + Send + Sync + 'static {
    /// Returns the acceptance to sign now, if the next block could include the transaction.
    fn accept(&self, tx_hash: B256) -> Option<Acceptance>;
}

/// A temporary failure to serve a request for acceptances.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcceptanceError {
    /// The node has reached a rate limit.
    #[error("too many requests for acceptances; try again in a second, or ask another node")]
    RateLimited,
    /// The validator key cannot sign. The cause is only logged, because it is not public.
    #[error("this validator's key cannot sign now; try again, or ask another validator")]
    KeyUnavailable,
    /// The remote signer rejects the request, for this reason.
    #[error("this validator cannot sign acceptances: {0}")]
    Rejected(String),
}

/// Signs one acceptance at a time, and one for each transaction.
#[derive(Debug)]
pub struct Issuer {
    key: Arc<dyn StatementSigner>,
    domain: Domain,
    mempool: Arc<dyn Mempool>,
    metrics: Metrics,
    signed: parking_lot::Mutex<LruCache<B256, SignedAcceptance>>,
    /// Locked while the key signs.
    budget: Mutex<TokenBucket>,
    /// The part of that rate that one address gets.
    shares: Quota,
    waiting: Quota,
}

impl Issuer {
    /// Creates the issuer of the validator that has `key`.
    #[must_use]
    pub fn new(
        key: Arc<dyn StatementSigner>,
        domain: Domain,
        mempool: Arc<dyn Mempool>,
        metrics: Metrics,
    ) -> Self {
        let now = Instant::now().into_std();
        let budget = TokenBucket::new(SIGNATURES_PER_SECOND, SIGNATURES_PER_SECOND, now);
        let (signed, waiting) = (LruCache::new(CACHED).into(), Quota::threads(MAX_WAITING));
        let shares = Quota::places(SIGNATURES_PER_SECOND as usize);
        Self { key, domain, mempool, metrics, signed, budget: budget.into(), shares, waiting }
    }

    /// Returns this validator's acceptance, or `None` unless the next block could include the
    /// transaction. A repeated request gets the first acceptance, which proves the longest delay.
    ///
    /// # Errors
    /// The rate limit is reached, or the key cannot sign.
    pub async fn issue(&self, tx_hash: B256) -> Result<Option<SignedAcceptance>, AcceptanceError> {
        if self.mempool.accept(tx_hash).is_none() {
            return Ok(None);
        }
        if let Some(cached) = self.cached(tx_hash) {
            return Ok(Some(cached));
        }
        let signed = timeout(SIGN_TIMEOUT, self.sign(tx_hash)).await;
        signed.unwrap_or(Err(AcceptanceError::KeyUnavailable)).inspect_err(|error| {
            let is_limited = *error == AcceptanceError::RateLimited;
            self.count(if is_limited { "rate_limited" } else { "failed" });
        })
    }

    async fn sign(&self, tx_hash: B256) -> Result<Option<SignedAcceptance>, AcceptanceError> {
        let _permit = self.waiting.try_acquire(1).ok_or(AcceptanceError::RateLimited)?;
        let mut budget = self.budget.lock().await;
        // During the wait another request may have signed, or a block may have come.
        if let Some(cached) = self.cached(tx_hash) {
            return Ok(Some(cached));
        }
        let Some(acceptance) = self.mempool.accept(tx_hash) else { return Ok(None) };
        if !self.shares.try_charge_for_a_second(1) || !budget.take(Instant::now().into_std()) {
            return Err(AcceptanceError::RateLimited);
        }
        let signature = match self.key.sign(&self.domain, Statement::Acceptance(acceptance)).await {
            Ok(signature) => signature,
            Err(SignError::Refused { reason, .. }) => {
                warn!(reason, "cannot sign an acceptance");
                return Err(AcceptanceError::Rejected(reason));
            }
            Err(error) => {
                debug!(%error, "cannot sign an acceptance");
                return Err(AcceptanceError::KeyUnavailable);
            }
        };
        let (l2_chain_id, signer) = (self.domain.l2_chain_id(), self.key.validator());
        let signed = SignedAcceptance { l2_chain_id, acceptance, signer, signature };
        self.signed.lock().put(tx_hash, signed);
        self.count("signed");
        Ok(Some(signed))
    }

    fn cached(&self, tx_hash: B256) -> Option<SignedAcceptance> {
        let cached = self.signed.lock().get(&tx_hash).copied();
        cached.inspect(|_| self.count("cached"))
    }

    fn count(&self, outcome: &'static str) {
        self.metrics.acceptances.inc_by(&AcceptanceLabels::new(outcome), 1);
    }
}
