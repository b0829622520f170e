//! Looks for a source that is further than the one in use, which may bring every block and each one later.

use std::{sync::Arc, time::Duration};

use ande_primitives::{Domain, EpochSet, Height};
use futures::FutureExt as _;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use url::Url;

use crate::follower::request::certified_block;

/// Pause between two looks.
const INTERVAL: Duration = Duration::from_secs(10);
/// So many blocks further is another source before it takes the place of one that works.
const LEAD: u64 = 8;
/// Time to bring those blocks, for a source that says it has more. It may say so for ever.
const GRACE: Duration = Duration::from_secs(3);

/// Asks one source after the other, beside the work.
#[derive(Debug)]
pub(crate) struct Scout {
    http: reqwest::Client,
    domain: Domain,
    /// When the last look began, and how many there were.
    looked: Instant,
    looks: usize,
    /// Ends with the source and the height that it proved to have.
    look: Option<AbortOnDropHandle<Option<(Url, Height)>>>,
}

impl Scout {
    pub(crate) fn new(http: reqwest::Client, domain: Domain) -> Self {
        Self { http, domain, looked: Instant::now(), looks: 0, look: None }
    }

    /// One of `others` that has a block of `set` well after `latest`. Its word is not enough: it would draw followers
    /// away from good sources.
    pub(crate) fn further(
        &mut self,
        others: &[Url],
        latest: Height,
        is_more_promised: bool,
        set: &Arc<EpochSet>,
    ) -> Option<Url> {
        let counts = !is_more_promised || self.looked.elapsed() >= GRACE;
        if let Some(look) = self.look.take_if(|look| counts && look.is_finished()) {
            let (source, height) = look.now_or_never()?.ok()??;
            return (height > latest).then_some(source);
        }
        let height = Height(latest.0.saturating_add(LEAD));
        let is_due = self.look.is_none() && self.looked.elapsed() >= INTERVAL;
        if is_due && set.contains(height) && !others.is_empty() {
            let source = others[self.looks % others.len()].clone();
            (self.looked, self.looks) = (Instant::now(), self.looks + 1);
            let (http, domain, set) = (self.http.clone(), self.domain.clone(), set.clone());
            self.look = Some(AbortOnDropHandle::new(tokio::spawn(async move {
                let commit = certified_block(&http, &source, height).await.ok()??;
                commit.verify(&domain, &set).ok()?;
                Some((source, commit.block.height()))
            })));
        }
        None
    }
}
