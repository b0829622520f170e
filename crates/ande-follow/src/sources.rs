//! Where a follower gets blocks from: one source after the other, and from none what it cannot prove.

use std::{
    collections::{HashMap, VecDeque},
    time::Duration,
};

use ande_batch::check_transactions;
use ande_consensus::{BuiltIn, StartHeight};
use ande_peer::{PeerError, PeerTarget};
use ande_primitives::{Canonical as _, Commit, Domain, Height, Lineage};
use futures::{StreamExt as _, TryStreamExt as _};
use reqwest::StatusCode;
use tokio::{sync::watch, time::Instant};
use tracing::{debug, info, warn};
use url::Url;

use crate::blocks::{HEADER_HEIGHT, MAX_WAIT};

/// Longest time for a block to arrive, beside the wait for it.
const TRANSFER: Duration = Duration::from_secs(15);
/// To open a connection.
pub(crate) const CONNECT: Duration = Duration::from_secs(3);
/// Blocks fetched at the same time to catch up.
const AHEAD: u64 = 16;
/// Longest time from the first block without votes to one that proves it.
const RUN: Duration = Duration::from_secs(300);
/// After this long without an answer of any source the node no longer knows what is new.
const SILENCE: Duration = Duration::from_secs(15);
/// Shortest and longest time for which a source that failed is left alone.
const REST: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(60)];

/// Why a source is left.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// It does not answer, or too slowly.
    #[error(transparent)]
    Http(#[from] reqwest::Error),
    /// It has removed the block, or never had it.
    #[error(
        "it does not keep blocks that old; `ande snapshot fetch` gets the state of a newer one"
    )]
    Pruned,
    /// It refuses.
    #[error("it answers with status {0}")]
    Status(StatusCode),
    /// What it sends is no block, or not the one that was asked for.
    #[error("it sends a wrong block: {0}")]
    Wrong(String),
    /// It says at once that it has no next block, instead of waiting for it.
    #[error("it does not wait for the next block")]
    Hasty,
    /// It has fewer blocks than this node.
    #[error("its latest block is {0}")]
    Behind(Height),
}

/// Nodes that have blocks.
#[derive(Debug)]
pub struct Sources {
    http: reqwest::Client,
    configured: Vec<Url>,
    /// Asked when none are configured.
    validators: watch::Receiver<Vec<PeerTarget>>,
    domain: Domain,
    /// Place in the list of the one that is asked.
    place: usize,
    /// What that one has, by its own word.
    latest: Height,
    /// The same of the last one that sent a block, or waited for one.
    heard: Height,
    /// The last one that sent a block, and when any of them last answered.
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
        Ok(Self {
            http: ande_peer::http_client(CONNECT)?,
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

    /// The height that the last source that worked says to have.
    pub(crate) const fn heard(&self) -> Height {
        self.heard
    }

    /// Whether a source answered after a time.
    pub(crate) fn answered_after(&self, since: Instant) -> bool {
        self.answered > since
    }

    /// Whether no source has answered for so long that there may be newer blocks.
    pub(crate) fn are_silent(&self) -> bool {
        self.answered.elapsed() > SILENCE
    }

    /// The certified block of a height, if the next source that does not rest has it or gets it soon.
    pub(crate) async fn block(&mut self, start: &StartHeight) -> Option<Commit> {
        let source = self.source().await;
        self.ask(source, start, MAX_WAIT).await
    }

    /// The certified block of a height, if one of the sources has it now.
    pub(crate) async fn newer(&mut self, start: &StartHeight) -> Option<Commit> {
        let urls = self.urls();
        for _ in 0..urls.len() {
            let source = urls[self.place % urls.len()].clone();
            if let Some(commit) = self.ask(source, start, 0).await {
                return Some(commit);
            }
        }
        None
    }

    /// Asks one source, and takes the next one if this one does not have the block.
    async fn ask(&mut self, source: Url, start: &StartHeight, wait: u64) -> Option<Commit> {
        let asked = Instant::now();
        match self.next(&source, start, wait).await {
            Ok(Some(commit)) => {
                self.heard = self.latest;
                self.resting.remove(&source);
                if self.followed.as_ref() != Some(&source) {
                    info!(%source, latest = self.latest.0, "following");
                    self.followed = Some(source);
                }
                Some(commit)
            }
            // Others would be asked without a pause.
            Ok(None) if asked.elapsed() < Duration::from_secs(wait) / 2 => {
                self.leave(source, &SourceError::Hasty);
                None
            }
            // Nobody may have made a block; or this source does not hear of it.
            Ok(None) => {
                self.heard = self.latest;
                self.turn();
                None
            }
            Err(error) => {
                self.leave(source, &error);
                None
            }
        }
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

    fn urls(&mut self) -> Vec<Url> {
        if self.configured.is_empty() {
            self.validators.borrow_and_update().iter().map(|it| it.url.clone()).collect()
        } else {
            self.configured.clone()
        }
    }

    /// The next source that does not rest.
    async fn source(&mut self) -> Url {
        loop {
            let urls = self.urls();
            let now = Instant::now();
            let until = |url: &Url| self.resting.get(url).map_or(now, |(_, until)| *until);
            let mut order = (0..urls.len()).map(|step| (self.place + step) % urls.len());
            if let Some(place) = order.find(|place| until(&urls[*place]) <= now) {
                self.place = place;
                return urls[place].clone();
            }
            let earliest = urls.iter().map(until).min().unwrap_or(now + REST[1]);
            tokio::select! {
                () = tokio::time::sleep_until(earliest) => {}
                changed = self.validators.changed() => if changed.is_err() {
                    tokio::time::sleep_until(earliest).await;
                }
            }
        }
    }

    fn leave(&mut self, source: Url, error: &SourceError) {
        let (failures, until) = self.resting.entry(source.clone()).or_insert((0, Instant::now()));
        let rest = REST[0].saturating_mul(1 << (*failures).min(6)).min(REST[1]);
        *failures = failures.saturating_add(1);
        *until = Instant::now() + rest;
        warn!(%source, %error, "no block from this source, taking the next one");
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
            commit.certificate.round = start.round_of(header.skip);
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
            self.answered = Instant::now();
            self.ahead = blocks.into_iter().map_while(|(_, block)| block).collect();
            debug!(%source, height = height.0, blocks = self.ahead.len(), "catching up");
            return Ok(());
        }
        let (latest, block) = get(&self.http, source, height, wait).await?;
        (self.answered, self.latest) = (Instant::now(), latest);
        if block.is_none() && latest.next() < height {
            return Err(SourceError::Behind(latest));
        }
        self.ahead.extend(block);
        Ok(())
    }
}

/// The certified block of a height as a node has it; none while there is none. Proves nothing.
///
/// # Errors
/// The node does not answer, no longer has the block, or sends something else.
pub async fn certified_block(
    http: &reqwest::Client,
    source: &Url,
    height: Height,
) -> Result<Option<Commit>, SourceError> {
    get(http, source, height, 0).await.map(|(_, block)| block)
}

/// The latest height of a source, and the block if it has it.
async fn get(
    http: &reqwest::Client,
    source: &Url,
    height: Height,
    wait: u64,
) -> Result<(Height, Option<Commit>), SourceError> {
    let mut url = ande_peer::join(source, &format!("/blocks/{height}"));
    if wait > 0 {
        url.set_query(Some(&format!("wait={wait}")));
    }
    let limit = TRANSFER + Duration::from_secs(wait);
    let mut response = http.get(url).timeout(limit).send().await?;
    let latest = response.headers().get(HEADER_HEIGHT).and_then(|value| value.to_str().ok());
    let latest = Height(latest.and_then(|text| text.parse().ok()).unwrap_or(0));
    match response.status() {
        StatusCode::OK => {}
        StatusCode::NOT_FOUND => return Ok((latest, None)),
        StatusCode::GONE => return Err(SourceError::Pruned),
        other => return Err(SourceError::Status(other)),
    }
    let mut bytes = Vec::new();
    while let Some(part) = response.chunk().await? {
        bytes.extend_from_slice(&part);
        if bytes.len() > Commit::MAX_BYTES {
            return Err(SourceError::Wrong("it does not end".to_owned()));
        }
    }
    let commit =
        Commit::from_canonical(&bytes).map_err(|error| SourceError::Wrong(error.to_string()))?;
    Ok((latest.max(height), Some(commit)))
}
