//! The start-up sequence of a validator, and the watch for other processes with its key.
//!
//! A directory that was restored as a whole looks exactly like one that was merely stopped, so only
//! other nodes can tell that the records are behind. Before its first signature a node asks the
//! validators for their last block, for the highest vote of its key that they have seen, and whether
//! another process is connected in its name. That takes one round trip after an ordinary restart.
//!
//! * The node waits until a quorum, itself included, has responded. A smaller group could not
//!   certify a block anyway.
//! * It signs no new vote for a height that is already decided.
//! * A reported vote above the records proves that they are behind, and no peer can forge one. The
//!   node then waits until the key has missed a height, because the other process may still run.
//!   It *closes* the heights so far: the key never signs a vote for them, and signs their batches
//!   only as their poster.

mod host;
mod peers;
#[cfg(test)]
mod tests;
mod wal;

use std::{sync::Arc, time::Duration};

use ande_consensus_api::{ConsensusSigner as _, HighWater, VoteHistory};
use ande_primitives::{EpochSet, Era, Height};
use tokio::time::{Instant, sleep};
use tracing::{error, warn};

pub use self::host::{Host, LastBlock, PeerReport, Posted, Wait};
use self::peers::Responses;
use crate::slashing_protection::{
    GatedSigner,
    gate::{Limits, position},
};

/// The first and the longest pause between two rounds of requests at start-up.
const RETRY_DELAYS: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(500)];
/// An ordinary start-up ends within this time, so a shorter wait is not shown.
const SHOW_DELAY: Duration = Duration::from_secs(1);
/// How long a node waits for L1 if it can do without.
const L1_TIMEOUT: Duration = Duration::from_secs(5);
/// A validator starts during an L1 outage only once its last block is younger than this. An older
/// chain may come from a backup, and so may the chains of all its peers.
const RECENT_BLOCK: Duration = Duration::from_secs(60);
/// A chain without a block for this long may need this validator's vote. The default heartbeat is
/// shorter.
const STALL_TIMEOUT: Duration = Duration::from_secs(15);
/// Interval at which a voting node asks one validator for the last vote of its key.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the height that a new slashing protection file must close. If the chain is not new, the
/// key may have voted for the height after `latest`.
pub fn unknown_height(latest: Height, era_of: impl Fn(Height) -> Era) -> Option<(Era, Height)> {
    (latest > Height(0)).then(|| (era_of(latest.next()), latest.next()))
}

/// Repairs the WAL, waits until it is safe to sign, and opens `signer`. The consensus engine must
/// start only afterwards. Once the host is [shown](Host::show) a reason to wait, it must follow the
/// chain by other means.
///
/// # Errors
/// The database, the WAL or the signer fails.
pub async fn start_up<H: Host>(host: &Arc<H>, signer: &Arc<GatedSigner>) -> Result<(), H::Error> {
    let history = signer.inner.history().await?;
    let forgotten = wal::reconcile(&**host, &history).await?;
    let mut check = Check { host, signer, history, since: Instant::now(), silence: None };
    let (mut delay, mut shown) = (RETRY_DELAYS[0], None);
    let decided = loop {
        match check.poll().await? {
            Ok(decided) => break decided,
            Err(_) if check.since.elapsed() < SHOW_DELAY => {}
            Err(wait) if shown.replace(wait) != Some(wait) => host.show(&wait),
            Err(_) => {}
        }
        sleep(delay).await;
        delay = RETRY_DELAYS[1].min(2 * delay);
    };
    let mut closed = history.closed;
    if let Some(vote) = forgotten {
        closed = closed.max(wal::forgotten_height(&**host, vote, decided).await?);
    }
    let decided = (host.era_of(decided), decided);
    if let Some(vote) = check.silence.and_then(|silence| silence.vote) {
        warn!(%vote, "the slashing protection lacked this vote; closing the heights so far");
        closed = closed.max(Some(position(vote).max(decided)));
    }
    if let Some((era, height)) = closed.filter(|_| closed > history.closed) {
        signer.inner.close_votes(era, height).await?;
    }
    signer.open(Limits { decided, closed, signed: history.high_water });
    Ok(())
}

/// Resolves when another process has voted with the key. `signer` then signs nothing more, and the
/// node must restart, so that [`start_up`] waits for that process to stop.
///
/// Gossip does not deliver the votes of a process with the same node key, so the peers are asked in
/// turn.
pub async fn watch_key(host: &impl Host, signer: &GatedSigner) {
    for turn in 1.. {
        sleep(WATCH_INTERVAL).await;
        if let Ok(Some(set)) = current_set(host).await {
            let members = set.committee.members();
            // Each validator begins with another peer.
            let first = set.committee.index_of(signer.address()).unwrap_or(0);
            let member = members[(first + turn) % members.len()];
            if member.signer != signer.address() {
                peers::ask(host, signer, member).await;
            }
        }
        if let Some(vote) = signer.foreign_vote() {
            error!(%vote, "another process has voted with this validator's key; signing has stopped");
            // The next start-up then waits even if no peer remembers the vote.
            if let Err(error) = signer.inner.close_votes(vote.era, vote.height).await {
                warn!(%error, "cannot close the height of that vote");
            }
            return;
        }
    }
}

/// The set of the next height. Until that is final, the last set must go on signing batches.
async fn current_set<H: Host>(host: &H) -> Result<Option<Arc<EpochSet>>, H::Error> {
    match host.set_at(host.latest().next()).await? {
        None => host.last_set().await,
        set => Ok(set),
    }
}

/// The state of the comparison of the records with the peers and with L1.
struct Check<'a, H> {
    host: &'a Arc<H>,
    signer: &'a Arc<GatedSigner>,
    history: VoteHistory,
    since: Instant,
    /// None unless the records are behind.
    silence: Option<Silence>,
}

/// The period in which the key must not be seen to vote.
#[derive(Clone, Copy)]
struct Silence {
    /// The highest vote that the records lack, if one is known.
    vote: Option<HighWater>,
    /// The period ends with this block.
    until: Height,
    /// The last stored block, and since when it has been the last.
    progress: (Height, Instant),
}

impl<H: Host> Check<'_, H> {
    /// Asks the peers once. Returns the highest decided height if it is safe to sign above it.
    async fn poll(&mut self) -> Result<Result<Height, Wait>, H::Error> {
        // Read first, so that the responses cover the votes for this block.
        let latest = self.host.latest();
        let last = self.host.last_block().await?;
        last.iter().for_each(|block| self.signer.seen().note_certificate(&block.certificate));
        let Some(set) = current_set(&**self.host).await? else { return Ok(Err(Wait::Set)) };
        let responses = Responses::collect(self.host, self.signer, &set).await;
        let decided = responses.decided().max(latest);
        self.update_silence(latest, decided);
        let is_recent = last.is_some_and(|block| block.age < RECENT_BLOCK);
        Ok(responses
            .check(decided)
            .and_then(|()| self.check_l1(decided, responses.decides_alone(), is_recent))
            .and_then(|()| self.check_silence())
            .map(|()| decided))
    }

    /// Begins the period of silence anew whenever a higher vote of the key becomes known.
    fn update_silence(&mut self, latest: Height, decided: Height) {
        let VoteHistory { high_water, closed, .. } = self.history;
        let (vote, progress) = (self.signer.vote_above(high_water), (latest, Instant::now()));
        if let Some(silence) = self.silence.as_mut().filter(|it| it.vote == vote) {
            if silence.progress.0 != latest {
                silence.progress = progress;
            }
            return;
        }
        let until = match vote {
            Some(vote) if vote.era < self.host.era_of(vote.height) => Some(decided.next()),
            Some(vote) => Some(vote.height.max(decided).next()),
            // The file is new, or the previous process saw a vote from elsewhere.
            None => closed
                .filter(|closed| Some(*closed) > high_water.map(position))
                .filter(|(era, height)| *height > latest && *era >= self.host.era_of(*height))
                .map(|(_, height)| height.max(decided)),
        };
        self.silence = until.map(|until| Silence { vote, until, progress });
    }

    fn check_silence(&self) -> Result<(), Wait> {
        match self.silence {
            Some(Silence { until, progress: (latest, since), .. })
                if latest < until && since.elapsed() < STALL_TIMEOUT =>
            {
                Err(Wait::Block(until))
            }
            _ => Ok(()),
        }
    }

    /// L1 is the only witness of a validator that decides alone, and of validators that were all
    /// restored together.
    fn check_l1(&self, decided: Height, is_alone: bool, is_recent: bool) -> Result<(), Wait> {
        let can_do_without = self.since.elapsed() >= L1_TIMEOUT && is_recent;
        match self.host.posted() {
            Posted::Never => return Ok(()),
            Posted::Unknown if !can_do_without => return Err(Wait::L1),
            Posted::UpTo(height) if height > decided => return Err(Wait::PostedBlocks(height)),
            Posted::Unknown | Posted::UpTo(_) => {}
        }
        // The key may have certified later blocks that are in no batch, and that followers have.
        let lacked = self.silence.and_then(|silence| silence.vote);
        match lacked.filter(|vote| vote.era >= self.host.era_of(decided.next())) {
            Some(vote) if is_alone && !self.host.has_block_sources() => Err(Wait::NoWitness(vote)),
            _ => Ok(()),
        }
    }
}
