//! Collects the acceptances of all validators for one client request.

use std::{num::NonZeroUsize, sync::Arc, time::Duration};

use alloy_primitives::B256;
use ande_net::{
    http_server::{Permit, Quota},
    peer::PeerTarget,
};
use ande_primitives::{Domain, Era, MAX_COMMITTEE, SignedAcceptance};
use ande_util::clock::TokenBucket;
use async_trait::async_trait;
use futures::future::join_all;
use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::delay::{AcceptanceError, Issuer, Mempool};

/// Timeout for another validator's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for which the responses of the validators serve further requests for a transaction.
const REUSE_TIME: Duration = Duration::from_secs(1);
/// Number of transactions whose responses are cached.
const CACHED: NonZeroUsize = NonZeroUsize::new(256).unwrap();
/// Requests per second to other validators, and concurrent fan-outs, for transactions that this
/// node holds. A peer serves 32 concurrent requests, which gossip and checkpoints need too.
const HELD_LIMITS: (u32, usize) = (200, 6);
/// The limits for all other hashes. These cost a client nothing, so they have their own budget.
const UNKNOWN_LIMITS: (u32, usize) = (20, 2);

/// The other validators.
#[async_trait]
pub trait Validators: std::fmt::Debug + Send + Sync + 'static {
    /// Returns the endpoints of the members of the validator sets in use, without this node's.
    fn targets(&self) -> Vec<PeerTarget>;

    /// Requests one validator's own acceptance. The result is not verified.
    async fn request(&self, target: &PeerTarget, tx_hash: B256) -> Option<SignedAcceptance>;
}

/// The responses for one transaction, and the time at which they arrived.
type Responses = Option<(Instant, Vec<SignedAcceptance>)>;

/// Serves `ande_getAcceptances`.
#[derive(Debug)]
pub struct Collector {
    /// `None` on a follower.
    issuer: Option<Issuer>,
    validators: Box<dyn Validators>,
    mempool: Arc<dyn Mempool>,
    domain: Domain,
    era: Era,
    /// An entry is locked during its fan-out, so that concurrent requests share one fan-out.
    responses: Mutex<LruCache<B256, Arc<tokio::sync::Mutex<Responses>>>>,
    held: Budget,
    unknown: Budget,
}

impl Collector {
    /// Creates the collector of a node that runs in `era`.
    #[must_use]
    pub fn new(
        issuer: Option<Issuer>,
        validators: Box<dyn Validators>,
        mempool: Arc<dyn Mempool>,
        domain: Domain,
        era: Era,
    ) -> Self {
        let (held, unknown) = (Budget::new(HELD_LIMITS), Budget::new(UNKNOWN_LIMITS));
        let responses = LruCache::new(CACHED).into();
        Self { issuer, validators, mempool, domain, era, responses, held, unknown }
    }

    /// Returns this node's own acceptance, without contacting another node.
    ///
    /// # Errors
    /// See [`Issuer::issue`].
    pub async fn own(&self, tx_hash: B256) -> Result<Option<SignedAcceptance>, AcceptanceError> {
        match &self.issuer {
            Some(issuer) => issuer.issue(tx_hash).await,
            None => Ok(None),
        }
    }

    /// Returns one authentic acceptance of each validator that signs in time, ordered by signer.
    ///
    /// # Errors
    /// The rate limit is reached, or this node cannot sign and no other validator has signed.
    pub async fn all(&self, tx_hash: B256) -> Result<Vec<SignedAcceptance>, AcceptanceError> {
        let (own, others) = tokio::join!(self.own(tx_hash), self.others(tx_hash));
        let mut all = others?;
        match own {
            Err(error) if all.is_empty() => return Err(error),
            own => all.extend(own.ok().flatten()),
        }
        all.sort_by_key(|it| (it.signer, it.acceptance.timestamp_ms));
        all.dedup_by_key(|it| it.signer);
        Ok(all)
    }

    async fn others(&self, tx_hash: B256) -> Result<Vec<SignedAcceptance>, AcceptanceError> {
        let entry = self.responses.lock().get_or_insert(tx_hash, Arc::default).clone();
        let mut responses = entry.lock().await;
        if let Some((arrived, acceptances)) = &*responses
            && arrived.elapsed() < REUSE_TIME
        {
            return Ok(acceptances.clone());
        }
        let targets = self.validators.targets();
        let is_held = self.mempool.accept(tx_hash).is_some();
        let _permit = if is_held { &self.held } else { &self.unknown }.take(targets.len())?;
        let requests = targets.iter().map(|target| self.request(target, tx_hash));
        let acceptances: Vec<_> = join_all(requests).await.into_iter().flatten().collect();
        *responses = Some((Instant::now(), acceptances.clone()));
        Ok(acceptances)
    }

    async fn request(&self, target: &PeerTarget, tx_hash: B256) -> Option<SignedAcceptance> {
        let response = timeout(RESPONSE_TIMEOUT, self.validators.request(target, tx_hash)).await;
        response.ok()?.filter(|it| {
            (it.acceptance.tx_hash, it.acceptance.era) == (tx_hash, self.era)
                && it.is_authentic(&self.domain)
        })
    }
}

/// Bounds the rate of requests to other validators, and the number of concurrent fan-outs.
#[derive(Debug)]
struct Budget {
    requests: Mutex<TokenBucket>,
    /// The part of that rate that one address gets.
    shares: Quota,
    fan_outs: Quota,
}

impl Budget {
    fn new((per_second, fan_outs): (u32, usize)) -> Self {
        let requests =
            TokenBucket::new(per_second, MAX_COMMITTEE as u32, Instant::now().into_std());
        let shares = Quota::places(per_second as usize);
        Self { requests: requests.into(), shares, fan_outs: Quota::threads(fan_outs) }
    }

    /// Charges a fan-out. The bucket may go into debt, so that no validator set is too large.
    fn take(&self, requests: usize) -> Result<Permit, AcceptanceError> {
        let permit = self.fan_outs.try_acquire(1).ok_or(AcceptanceError::RateLimited)?;
        let mut bucket = self.requests.lock();
        if bucket.available(Instant::now().into_std()) < 1.0
            || !self.shares.try_charge_for_a_second(requests)
        {
            return Err(AcceptanceError::RateLimited);
        }
        bucket.charge(requests as f64);
        Ok(permit)
    }
}
