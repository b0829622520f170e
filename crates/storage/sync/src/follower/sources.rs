//! The nodes from which a follower fetches blocks. It uses one source at a time and verifies every
//! block.

use std::{
    collections::{HashMap, HashSet, VecDeque},
    time::Duration,
};

use ande_batch_codec::check_transactions;
use ande_consensus_api::{BuiltIn, StartHeight};
use ande_net::peer::{EndpointPolicy, PeerError, PeerTarget};
use ande_primitives::{Certificate, Commit, Domain, Height, Lineage};
use futures::{StreamExt as _, TryStreamExt as _};
use reqwest::StatusCode;
use tokio::{sync::watch, time::Instant};
use tracing::{debug, info, warn};
use url::Url;

use crate::follower::{
    blocks::MAX_WAIT,
    request::{SourceError, get, latest},
    scout::Scout,
};

/// Timeout for opening a connection.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Number of blocks fetched concurrently during catch-up.
const PREFETCH_BLOCKS: u64 = 16;
/// Timeout from the first block without a signed certificate to a later certified block that proves
/// it.
const UNCERTIFIED_RUN_TIMEOUT: Duration = Duration::from_secs(300);
/// After this time without a response from any source, the node assumes that it may be behind.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(15);
/// Delay while all sources are in backoff, or no source is known.
const NO_SOURCE_DELAY: Duration = Duration::from_millis(100);
/// Minimum and maximum backoff for a source that failed.
const BACKOFF_RANGE: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(60)];

/// The result of asking all sources for the block at one height.
pub(crate) enum Newer {
    /// The certified block.
    Block(Box<Commit>),
    /// A source that recently had blocks may still have this block, or no source responds.
    Unknown,
    /// No source has the block.
    Nothing,
}

/// The list of block sources, with the state of failover between them.
#[derive(Debug)]
pub struct Sources {
    http: reqwest::Client,
    configured: Vec<Url>,
    /// The validators' endpoints, used when no source is configured.
    validators: watch::Receiver<Vec<PeerTarget>>,
    domain: Domain,
    scout: Scout,
    /// Index of the current source.
    place: usize,
    /// The height that the current source claims.
    latest: Height,
    /// The height claimed by the last source that sent a block or waited for one.
    heard: Height,
    /// Whether any source has reported its height.
    has_response: bool,
    /// Whether a source has [confirmed the head](Self::has_confirmed_head).
    has_confirmed_head: bool,
    /// The last source that sent a block, and when any source last sent a block or waited for one.
    followed: Option<Url>,
    answered: Instant,
    /// Number of consecutive failures of each source, and the end of its backoff.
    resting: HashMap<Url, (u32, Instant)>,
    /// The sources whose last response was that they have pruned the next block.
    pruned: HashSet<Url>,
    /// The last failure of any source.
    failure: Option<String>,
    /// The highest block that this node has verified but could not execute.
    blocked: Height,
    /// Blocks that are fetched but not verified yet.
    ahead: VecDeque<Commit>,
    lineage: Lineage,
    /// Arrival time of the first block that waits for a later signed certificate.
    run_since: Option<Instant>,
    proved: VecDeque<Commit>,
}

impl Sources {
    /// Uses the sources that the operator configured, or the validators if there are none.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn new(
        configured: Vec<Url>,
        validators: watch::Receiver<Vec<PeerTarget>>,
        domain: Domain,
    ) -> Result<Self, PeerError> {
        // Followers spread randomly over the validators. A configured list is used in order.
        let place = if configured.is_empty() { rand::random::<u16>().into() } else { 0 };
        let http = ande_net::peer::http_client(CONNECT_TIMEOUT)?;
        Ok(Self {
            scout: Scout::new(http.clone(), domain.clone()),
            http,
            configured,
            validators,
            domain,
            place,
            latest: Height(0),
            heard: Height(0),
            has_response: false,
            has_confirmed_head: false,
            followed: None,
            answered: Instant::now(),
            resting: HashMap::new(),
            pruned: HashSet::new(),
            failure: None,
            blocked: Height(0),
            ahead: VecDeque::new(),
            lineage: Lineage::default(),
            run_since: None,
            proved: VecDeque::new(),
        })
    }

    /// Applies `policy` to the endpoints of validators. Configured sources may have any address.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn with_policy(mut self, policy: &EndpointPolicy) -> Result<Self, PeerError> {
        if self.configured.is_empty() {
            self.http = policy.http_client(CONNECT_TIMEOUT)?;
            self.scout = Scout::new(self.http.clone(), self.domain.clone());
        }
        Ok(self)
    }

    /// The height that the last working source claims, if the operator configured it. The claim of
    /// a single validator does not count: it could take every follower out of its load balancer.
    /// A certified block always counts.
    pub(crate) fn heard(&self) -> Height {
        if self.configured.is_empty() { self.blocked } else { self.heard.max(self.blocked) }
    }

    /// Whether the node has learned the head of the chain since its start: a configured source has
    /// reported its height, or the node has caught up with a validator.
    pub(crate) const fn has_confirmed_head(&self) -> bool {
        self.has_confirmed_head
    }

    /// Records the height that a source claims, while this node's next block is `next`.
    fn note_response(&mut self, latest: Height, next: Height) {
        (self.answered, self.heard, self.has_response) = (Instant::now(), latest, true);
        self.has_confirmed_head |= !self.configured.is_empty() || latest <= next;
    }

    /// Records the height of a certified block that the node cannot execute yet.
    pub(crate) const fn blocked_at(&mut self, height: Height) {
        self.blocked = height;
    }

    /// Returns why no source supplies blocks: all sources have pruned the next block, or have
    /// failed for so long that there may be newer blocks.
    pub(crate) fn outage(&self) -> Option<String> {
        let is_silent = self.answered.elapsed() > SILENCE_TIMEOUT;
        if !self.pruned.is_empty()
            && (is_silent || self.urls().iter().all(|url| self.pruned.contains(url)))
        {
            return Some(
                "the block sources have pruned this node's next block: move the data directory \
                 away and run `ande snapshot fetch`"
                    .to_owned(),
            );
        }
        is_silent.then(|| {
            let last = self.failure.as_ref().map(|failure| format!(" (last failure: {failure})"));
            format!("no block source responds: this node may be behind{}", last.unwrap_or_default())
        })
    }

    /// Returns the certified block of a height, if the next available source has it or gets it
    /// soon.
    pub(crate) async fn block(&mut self, start: &StartHeight) -> Option<Commit> {
        // On an idle chain the first long poll would confirm the head only when it times out.
        if !self.has_response {
            self.listen(start.height).await;
            return None;
        }
        let source = self.source().await?;
        let commit = self.ask(&source, start, MAX_WAIT).await.ok()??;
        if !self.ahead.is_empty() || !self.proved.is_empty() {
            return Some(commit);
        }
        let (mut others, height) = (self.urls(), commit.block.height());
        others.retain(|other| *other != source);
        if let Some(further) = self.scout.further(&others, height, height < self.latest, &start.set)
        {
            self.leave(&source, &SourceError::Behind(height));
            self.place = self.urls().iter().position(|url| *url == further).unwrap_or(self.place);
        }
        Some(commit)
    }

    /// Asks each source once for the block of a height, without waiting for a new block.
    pub(crate) async fn newer(&mut self, start: &StartHeight) -> Newer {
        let urls = self.urls();
        let (mut any_answers, mut may_come) = (false, false);
        for _ in 0..urls.len() {
            let source = &urls[self.place % urls.len()];
            match self.ask(source, start, 0).await {
                Ok(Some(commit)) => return Newer::Block(Box::new(commit)),
                Err(error) if error.is_passing() => {
                    may_come |= self.followed.as_ref() == Some(source);
                }
                Ok(None) | Err(_) => any_answers = true,
            }
        }
        if any_answers && !may_come { Newer::Nothing } else { Newer::Unknown }
    }

    /// Requests the height of the next source, while this node's next block is `next`.
    pub(crate) async fn listen(&mut self, next: Height) {
        let Some(source) = self.source().await else { return };
        match latest(&self.http, &source).await {
            Ok(latest) if latest.next() < next => self.leave(&source, &SourceError::Behind(latest)),
            Ok(latest) => self.note_response(latest, next),
            Err(error) => self.leave(&source, &error),
        }
    }

    /// Requests a block from one source, and moves to the next source if this one lacks the block.
    async fn ask(
        &mut self,
        source: &Url,
        start: &StartHeight,
        wait: u64,
    ) -> Result<Option<Commit>, SourceError> {
        let asked = Instant::now();
        let commit = match self.next(source, start, wait).await {
            // A source that responds at once would be polled in a busy loop.
            Ok(None) if asked.elapsed() < Duration::from_secs(wait) / 2 => Err(SourceError::Hasty),
            other => other,
        };
        let commit = commit.inspect_err(|error| self.leave(source, error))?;
        self.note_response(self.latest, start.height);
        self.pruned.remove(source);
        self.failure = None;
        if commit.is_none() {
            // Either there is no new block, or this source is cut off from the chain.
            self.turn();
            return Ok(None);
        }
        self.resting.remove(source);
        if self.followed.as_ref() != Some(source) {
            info!(source = shown(source), latest = self.latest.0, "following");
            self.followed = Some(source.clone());
        }
        Ok(commit)
    }

    /// Moves to the next source, which may have other blocks.
    fn turn(&mut self) {
        self.place += 1;
        self.latest = Height(0);
        self.ahead.clear();
        self.proved.clear();
        self.lineage = Lineage::default();
        self.run_since = None;
    }

    fn urls(&self) -> Vec<Url> {
        if self.configured.is_empty() {
            self.validators.borrow().iter().map(|it| it.url.clone()).collect()
        } else {
            self.configured.clone()
        }
    }

    /// Returns the next source that is not in backoff, or `None` after a short delay.
    async fn source(&mut self) -> Option<Url> {
        let (mut urls, now) = (self.urls(), Instant::now());
        let is_ready = |url| self.resting.get(url).is_none_or(|(_, until)| *until <= now);
        let mut order = (0..urls.len()).map(|step| (self.place + step) % urls.len());
        let Some(place) = order.find(|place| is_ready(&urls[*place])) else {
            tokio::time::sleep(NO_SOURCE_DELAY).await;
            return None;
        };
        self.place = place;
        Some(urls.swap_remove(place))
    }

    fn leave(&mut self, source: &Url, error: &SourceError) {
        let (failures, until) = self.resting.entry(source.clone()).or_insert((0, Instant::now()));
        let rest = BACKOFF_RANGE[0].saturating_mul(1 << (*failures).min(6)).min(BACKOFF_RANGE[1]);
        *failures = failures.saturating_add(1);
        *until = Instant::now() + rest;
        if matches!(error, SourceError::Pruned) {
            self.pruned.insert(source.clone());
        } else {
            self.pruned.remove(source);
        }
        self.failure = Some(error.to_string());
        warn!(source = shown(source), %error, "no block from this source, trying the next one");
        self.turn();
    }

    /// Returns the next block from a source, verified, or `None` if the source does not have it.
    async fn next(
        &mut self,
        source: &Url,
        start: &StartHeight,
        wait: u64,
    ) -> Result<Option<Commit>, SourceError> {
        let wrong = |error: &dyn std::fmt::Display| SourceError::Wrong(error.to_string());
        while self.proved.is_empty() {
            if self.ahead.is_empty() {
                let last = self.lineage.last().map(|commit| commit.block.height().next());
                match self.fetch(source, last.unwrap_or(start.height), wait).await {
                    // A long run that started over would hit a load balancer's rate limit every
                    // time.
                    Err(SourceError::Status(StatusCode::TOO_MANY_REQUESTS))
                        if self
                            .run_since
                            .is_some_and(|since| since.elapsed() < UNCERTIFIED_RUN_TIMEOUT) =>
                    {
                        tokio::time::sleep(BACKOFF_RANGE[0]).await;
                        continue;
                    }
                    fetched => fetched?,
                }
            }
            let Some(commit) = self.ahead.pop_front() else { return Ok(None) };
            let proved = self.lineage.add(commit, &self.domain, &start.set);
            self.proved.extend(proved.map_err(|error| wrong(&error))?);
            let since = *self.run_since.get_or_insert_with(Instant::now);
            if !self.proved.is_empty() {
                self.run_since = None;
            } else if since.elapsed() > UNCERTIFIED_RUN_TIMEOUT {
                return Err(SourceError::Wrong(
                    "the source sent no signed certificate for its blocks".to_owned(),
                ));
            }
        }
        let Some(mut commit) = self.proved.pop_front() else { return Ok(None) };
        // Votes cover the transactions only through the execution header.
        check_transactions(&commit.block).map_err(|error| wrong(&error))?;
        let header = &commit.block.header;
        if !commit.certificate.has_votes() {
            let round = start.round_of(header.skip);
            commit.certificate = Certificate { round, ..Certificate::without_votes(header) };
        }
        start
            .check_header(
                self.domain.l2_chain_id(),
                header,
                BuiltIn::UpTo(commit.certificate.round),
            )
            .map_err(|error| wrong(&error))?;
        Ok(Some(commit))
    }

    /// Fetches the block of a height, and prefetches later blocks if the source is far ahead.
    async fn fetch(&mut self, source: &Url, height: Height, wait: u64) -> Result<(), SourceError> {
        let last = self.latest.0.min(height.0 + PREFETCH_BLOCKS - 1);
        if last > height.0 {
            let blocks = (height.0..=last).map(|height| get(&self.http, source, Height(height), 0));
            let blocks: Vec<_> = futures::stream::iter(blocks)
                .buffered(PREFETCH_BLOCKS as usize)
                .try_collect()
                .await?;
            self.latest = blocks.iter().map(|(latest, _)| *latest).fold(self.latest, Ord::max);
            self.ahead = blocks.into_iter().map_while(|(_, block)| block).collect();
            debug!(
                source = shown(source),
                height = height.0,
                blocks = self.ahead.len(),
                "catching up"
            );
            return Ok(());
        }
        let (latest, block) = get(&self.http, source, height, wait).await?;
        self.latest = latest;
        if block.is_none() && latest.next() < height {
            return Err(SourceError::Behind(latest));
        }
        self.ahead.extend(block);
        Ok(())
    }
}

/// Formats a source for the log without user, path and query, which may be secrets.
fn shown(source: &Url) -> impl tracing::Value {
    tracing::field::display(source.origin().ascii_serialization())
}
