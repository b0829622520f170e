//! Opening the stored chain: the executor is brought to its tip, whatever it missed.

use std::time::{Duration, Instant};

use ande_execution::{Executor, Payload, Recovery};
use ande_primitives::Height;
use ande_store::Store;
use tracing::info;

use super::{replay::Replay, tip::Tip};
use crate::SequencerError;

/// Time between reports of a long replay.
const REPLAY_REPORT: Duration = Duration::from_secs(5);

/// Brings an executor to the tip of the stored chain: replays what it misses and compares every
/// result with the certified block. Returns the height of the tip.
///
/// # Errors
/// [`SequencerError`] when database and executor cannot be brought together.
pub async fn recover(store: &Store, executor: &dyn Executor) -> Result<Height, SequencerError> {
    catch_up(store, executor).await.map(|tip| tip.parent.height)
}

impl<'a> Replay<'a, dyn Executor> {
    /// Goes on after the last stored block.
    ///
    /// # Errors
    /// As [`recover`].
    pub async fn of_stored(
        store: &Store,
        executor: &'a dyn Executor,
    ) -> Result<Self, SequencerError> {
        Ok(Self::after(executor, catch_up(store, executor).await?))
    }
}

pub(super) async fn catch_up(
    store: &Store,
    executor: &dyn Executor,
) -> Result<Tip, SequencerError> {
    let genesis = Tip::genesis(&executor.genesis());
    let stored = store.tip().await?;
    let tip = stored.as_ref().map_or(genesis, |commit| Tip::from_header(&commit.block.header));
    let payload = stored.as_ref().map(|commit| Payload::of_block(&commit.block));
    if let Recovery::Behind { number } = executor.recover(payload.as_ref()).await? {
        replay(store, executor, genesis, Height(number), tip.parent.height).await?;
    }
    let head = executor.head().await;
    if head.hash != tip.execution_hash {
        return Err(SequencerError::Inconsistent(format!(
            "the executor is at block {} ({}), the database at {} ({}); restore both from one \
             backup",
            head.number, head.hash, tip.parent.height, tip.execution_hash
        )));
    }
    Ok(tip)
}

/// Gives an executor that is behind the stored blocks it misses.
async fn replay(
    store: &Store,
    executor: &dyn Executor,
    genesis: Tip,
    head: Height,
    tip: Height,
) -> Result<(), SequencerError> {
    info!(from = head.0, to = tip.0, "replaying stored blocks into the executor");
    let mut told = Instant::now();
    let missing = |height: Height| {
        SequencerError::Inconsistent(format!("block {height} is missing in the database"))
    };
    let parent = match head {
        Height(0) => genesis,
        height => {
            let commit = store.commit_at(height).await?.ok_or_else(|| missing(height))?;
            Tip::from_header(&commit.block.header)
        }
    };
    let mut replay = Replay::after(executor, parent);
    while replay.height() < tip {
        let height = replay.height().next();
        let commit = store.commit_at(height).await?.ok_or_else(|| missing(height))?;
        replay.block(&commit.block).await?;
        if told.elapsed() >= REPLAY_REPORT {
            told = Instant::now();
            info!(at = height.0, to = tip.0, "replaying");
        }
    }
    Ok(())
}
