//! Bounds the memory of the request bodies of peers, so that no peer can take it from the others.
//!
//! A body is charged with its declared length before it is read. Each peer has a reserve of its own. What does not fit
//! there goes to a pool that all peers share, of which one peer can hold only one body of the maximum size.

use std::{sync::Arc, time::Duration};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::peer::MAX_BODY_BYTES;

/// Holds a share of a block, or a checkpoint request of a batch that fits six blobs.
const RESERVE_BYTES: usize = 1 << 20;
/// How long a request waits for space in the shared pool.
const WAIT_TIMEOUT: Duration = Duration::from_secs(2);

/// One peer's budget. Permits count bytes.
#[derive(Clone, Debug)]
pub(crate) struct BodyBudget {
    reserve: Arc<Semaphore>,
    /// How much of the pool this peer may hold.
    pool_share: Arc<Semaphore>,
    pool: Arc<Semaphore>,
}

impl BodyBudget {
    pub(crate) fn new(pool: Arc<Semaphore>) -> Self {
        let [reserve, pool_share] =
            [RESERVE_BYTES, MAX_BODY_BYTES].map(|bytes| Arc::new(Semaphore::new(bytes)));
        Self { reserve, pool_share, pool }
    }

    /// The permits for a body of this length; none if no space becomes free in time.
    pub(crate) async fn acquire(self, length: usize) -> Option<Vec<OwnedSemaphorePermit>> {
        let length = u32::try_from(length).ok()?;
        if let Ok(permit) = self.reserve.try_acquire_many_owned(length) {
            return Some(vec![permit]);
        }
        let from_pool = async {
            let share = self.pool_share.acquire_many_owned(length).await.ok()?;
            Some(vec![share, self.pool.acquire_many_owned(length).await.ok()?])
        };
        tokio::time::timeout(WAIT_TIMEOUT, from_pool).await.ok()?
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn peers_with_unfinished_bodies_cannot_keep_out_another_peer() {
        let pool = Arc::new(Semaphore::new(2 * MAX_BODY_BYTES));
        let [first, second, honest] = [(); 3].map(|()| BodyBudget::new(pool.clone()));
        let take =
            |peer: &BodyBudget, length| peer.clone().acquire(length).now_or_never().flatten();
        let _held = take(&first, MAX_BODY_BYTES).unwrap();
        assert!(take(&first, MAX_BODY_BYTES).is_none(), "one peer holds one large body");
        drop(take(&honest, MAX_BODY_BYTES).unwrap());
        let _held = take(&second, MAX_BODY_BYTES).unwrap();
        assert!(take(&honest, MAX_BODY_BYTES).is_none(), "the pool is full");
        assert!(take(&honest, RESERVE_BYTES).is_some());
    }
}
