//! Where a follower gets blocks from: one source after the other, and from none what it cannot prove.

use std::{
    collections::{HashMap, VecDeque},
    time::Duration,
};

use ande_batch::check_transactions;
use ande_consensus::{BuiltIn, StartHeight};
use ande_peer::{EndpointPolicy, PeerError, PeerTarget};
use ande_primitives::{Certificate, Commit, Domain, Height, Lineage};
use futures::{StreamExt as _, TryStreamExt as _};
use reqwest::StatusCode;
use tokio::{sync::watch, time::Instant};
use tracing::{debug, info, warn};
use url::Url;

use crate::{
    blocks::MAX_WAIT,
    request::{SourceError, get, latest},
    scout::Scout,
};

/// To open a connection.
pub(crate) const CONNECT: Duration = Duration::from_secs(3);
/// Blocks fetched at the same time to catch up.
const AHEAD: u64 = 16;
/// Longest time from the first block without votes to one that proves it.
const RUN: Duration = Duration::from_secs(300);
/// After this long without an answer of any source the node no longer knows what is new.
const SILENCE: Duration = Duration::from_secs(15);
/// Pause while all sources rest, or none is known.
const NO_SOURCE: Duration = Duration::from_millis(100);
/// Shortest and longest time for which a source that failed is left alone.
const REST: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(60)];

/// What the sources have of a height now.
pub(crate) enum Newer {
    /// Its certified block.
    Block(Box<Commit>),
    /// One of them that had blocks a moment ago may still have it, or none answers.
    Unknown,
    /// They do not have it.
    Nothing,
}

/// Nodes that have blocks.
#[derive(Debug)]
pub struct Sources {
    http: reqwest::Client,
    configured: Vec<Url>,
    /// Asked when none are configured.
    validators: watch::Receiver<Vec<PeerTarget>>,
    domain: Domain,
    scout: Scout,
    /// Place in the list of the one that is asked.
    place: usize,
    /// What that one has, by its own word.
    latest: Height,
    /// The same of the last one that sent a block, or waited for one.
    heard: Height,
    /// The last one that sent a block, and when any of them last sent one or waited for one.
    followed: Option<Url>,
    answered: Instant,
    /// How often in a row a source failed, and until when it is left alone.
    resting: HashMap<Url, (u32, Instant)>,
    /// Fetched and not proved yet.
    ahead: VecDeque<Commit>,
    lineage: Lineage,
    /// When the first block came that waits for votes.
    run_since: Option<Instant>,
    proved: VecDeque<Commit>,
}

impl Sources {
    /// The nodes that an operator configured, or the validators of the chain.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn new(
        configured: Vec<Url>,
        validators: watch::Receiver<Vec<PeerTarget>>,
        domain: Domain,
    ) -> Result<Self, PeerError> {
        // Followers spread over the validators; an operator's list has an order.
        let place = if configured.is_empty() { rand::random::<u16>().into() } else { 0 };
        let http = ande_peer::http_client(CONNECT)?;
        Ok(Self {
            scout: Scout::new(http.clone(), domain.clone()),
            http,
            configured,
            validators,
            domain,
            place,
            latest: Height(0),
            heard: Height(0),
            followed: None,
            answered: Instant::now(),
            resting: HashMap::new(),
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
            self.http = policy.http_client(CONNECT)?;
            self.scout = Scout::new(self.http.clone(), self.domain.clone());
        }
        Ok(self)
    }

    /// The height that the last working source claims, if the operator configured it. The claim of a single validator
    /// does not count: it could take every follower out of its load balancer.
    pub(crate) const fn heard(&self) -> Height {
        if self.configured.is_empty() { Height(0) } else { self.heard }
    }

    /// Whether no source has answered for so long that there may be newer blocks.
    pub(crate) fn are_silent(&self) -> bool {
        self.answered.elapsed() > SILENCE
    }

    /// The certified block of a height, if the next source that does not rest has it or gets it soon.
    pub(crate) async fn block(&mut self, start: &StartHeight) -> Option<Commit> {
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

    /// Asks each source once for the block of a height, and waits for none.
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

    /// Hears how far the next source is, while no block can be taken.
    pub(crate) async fn listen(&mut self) {
        let Some(source) = self.source().await else { return };
        match latest(&self.http, &source).await {
            Ok(latest) => (self.answered, self.heard) = (Instant::now(), latest),
            Err(error) => self.leave(&source, &error),
        }
    }

    /// Asks one source, and takes the next one if this one does not have the block.
    async fn ask(
        &mut self,
        source: &Url,
        start: &StartHeight,
        wait: u64,
    ) -> Result<Option<Commit>, SourceError> {
        let asked = Instant::now();
        let commit = match self.next(source, start, wait).await {
            // Others would be asked without a pause.
            Ok(None) if asked.elapsed() < Duration::from_secs(wait) / 2 => Err(SourceError::Hasty),
            other => other,
        };
        let commit = commit.inspect_err(|error| self.leave(source, error))?;
        (self.answered, self.heard) = (Instant::now(), self.latest);
        if commit.is_none() {
            // Nobody may have made a block; or this source does not hear of it.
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

    /// Turns to the next source, which may have other blocks.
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

    /// The next source that does not rest; none, after a pause, when there is none.
    async fn source(&mut self) -> Option<Url> {
        let (mut urls, now) = (self.urls(), Instant::now());
        let is_ready = |url| self.resting.get(url).is_none_or(|(_, until)| *until <= now);
        let mut order = (0..urls.len()).map(|step| (self.place + step) % urls.len());
        let Some(place) = order.find(|place| is_ready(&urls[*place])) else {
            tokio::time::sleep(NO_SOURCE).await;
            return None;
        };
        self.place = place;
        Some(urls.swap_remove(place))
    }

    fn leave(&mut self, source: &Url, error: &SourceError) {
        let (failures, until) = self.resting.entry(source.clone()).or_insert((0, Instant::now()));
        let rest = REST[0].saturating_mul(1 << (*failures).min(6)).min(REST[1]);
        *failures = failures.saturating_add(1);
        *until = Instant::now() + rest;
        warn!(source = shown(source), %error, "no block from this source, taking the next one");
        self.turn();
    }

    /// The next block as a source has it, proved; none when it has none.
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
                    // Begun anew, a long run would meet the limit of a load balancer each time.
                    Err(SourceError::Status(StatusCode::TOO_MANY_REQUESTS))
                        if self.run_since.is_some_and(|since| since.elapsed() < RUN) =>
                    {
                        tokio::time::sleep(REST[0]).await;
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
            } else if since.elapsed() > RUN {
                return Err(SourceError::Wrong("there come no votes for its blocks".to_owned()));
            }
        }
        let Some(mut commit) = self.proved.pop_front() else { return Ok(None) };
        // Votes cover them only through the execution header.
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

    /// Fetches the block of a height, and those after it where the source has many more.
    async fn fetch(&mut self, source: &Url, height: Height, wait: u64) -> Result<(), SourceError> {
        let last = self.latest.0.min(height.0 + AHEAD - 1);
        if last > height.0 {
            let blocks = (height.0..=last).map(|height| get(&self.http, source, Height(height), 0));
            let blocks: Vec<_> =
                futures::stream::iter(blocks).buffered(AHEAD as usize).try_collect().await?;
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

/// A source for the log: user, path and query may be secrets.
fn shown(source: &Url) -> impl tracing::Value {
    tracing::field::display(source.origin().ascii_serialization())
}
