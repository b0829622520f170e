//! A limited resource, of which one address gets only a share.

use std::{
    collections::HashMap,
    net::IpAddr,
    pin::pin,
    sync::{Arc, Weak},
    task::Poll,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, TryAcquireError};

use super::caller::{Caller, keep_until_encoded};

/// A number of units that all callers share.
///
/// A caller first waits for the share of its address, and only then for the total. The queue for the
/// total therefore holds at most one share of each address, however much that address asks for.
#[derive(Debug)]
pub struct Quota {
    total: u32,
    all: Arc<Semaphore>,
    share: u32,
    /// The free units of each address that holds some or waits for some.
    addresses: Mutex<HashMap<IpAddr, Weak<Semaphore>>>,
}

/// Units of a [`Quota`], which are free again when this is dropped.
#[derive(Debug)]
pub struct Permit {
    _all: Option<OwnedSemaphorePermit>,
    share: Option<OwnedSemaphorePermit>,
}

impl Permit {
    /// Frees the units for other addresses now, and for this one when the request waits again or ends.
    /// A handler encodes its response before that, which can take longer than the read did.
    pub fn release_after_encoding(self) {
        keep_until_encoded(self.share);
    }
}

impl Quota {
    /// Creates a quota of threads, at least one. An address gets half of them.
    pub fn threads(total: usize) -> Self {
        Self::new(total.max(1), 2)
    }

    /// Creates a quota of something that a client can hold for long. An address gets a quarter.
    pub fn places(total: usize) -> Self {
        Self::new(total, 4)
    }

    fn new(total: usize, shares: u32) -> Self {
        let total = u32::try_from(total).unwrap_or(u32::MAX);
        let all = Arc::new(Semaphore::new(total as usize));
        Self { total, all, share: (total / shares).max(1), addresses: Mutex::default() }
    }

    /// Returns the number of units that are free for all callers together.
    pub fn free(&self) -> usize {
        self.all.available_permits()
    }

    /// Waits for one unit.
    pub async fn acquire(&self) -> Permit {
        self.acquire_many(1).await
    }

    /// Waits for `units`. A request for more than the share takes all of the share, and leaves at
    /// least one share of the total to others.
    pub async fn acquire_many(&self, units: usize) -> Permit {
        let share = self.acquire_share(units).await.share;
        Permit { share, ..self.acquire_total(units).await }
    }

    /// Takes `units` if they are free. A request for more than the share takes all of it.
    pub fn try_acquire(&self, units: usize) -> Option<Permit> {
        let share = self.try_acquire_share(units).ok()?;
        let all = self.all.clone().try_acquire_many_owned(units.try_into().ok()?).ok()?;
        Some(Permit { _all: Some(all), share })
    }

    /// Takes `units` of the caller's share for one second, if they are free. This limits an address
    /// to its share of a rate whose total the caller enforces.
    pub fn try_charge_for_a_second(&self, units: usize) -> bool {
        let Ok(share) = self.try_acquire_share(units) else { return false };
        if share.is_some() {
            tokio::spawn(async {
                tokio::time::sleep(Duration::from_secs(1)).await;
                drop(share);
            });
        }
        true
    }

    /// Runs `work`, and takes one unit of the caller's share for each poll. The ready tasks of a busy
    /// address then wait here for each other, and not in the runtime's queue ahead of other clients.
    /// Calls must not be nested.
    pub async fn in_turns<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let turn = self.acquire_share(1).await;
            if let Poll::Ready(output) = futures::poll!(work.as_mut()) {
                return output;
            }
            drop(turn);
            futures::pending!();
        }
    }

    /// The first step of [`acquire_many`](Self::acquire_many).
    pub async fn acquire_share(&self, units: usize) -> Permit {
        let share = match self.own_share() {
            Some(share) => share.acquire_many_owned(at_most(self.share, units)).await.ok(),
            None => None,
        };
        Permit { _all: None, share }
    }

    /// The second step of [`acquire_many`](Self::acquire_many).
    pub async fn acquire_total(&self, units: usize) -> Permit {
        let units = at_most(self.total.saturating_sub(self.share).max(1), units);
        Permit { _all: self.all.clone().acquire_many_owned(units).await.ok(), share: None }
    }

    fn try_acquire_share(
        &self,
        units: usize,
    ) -> Result<Option<OwnedSemaphorePermit>, TryAcquireError> {
        self.own_share().map(|it| it.try_acquire_many_owned(at_most(self.share, units))).transpose()
    }

    fn own_share(&self) -> Option<Arc<Semaphore>> {
        let address = Caller::current().0?;
        let mut addresses = self.addresses.lock();
        // Forget idle addresses before the table grows.
        if addresses.len() == addresses.capacity() {
            addresses.retain(|_, share| share.strong_count() > 0);
            let busy = addresses.len();
            addresses.reserve(busy);
        }
        let entry = addresses.entry(address).or_default();
        Some(entry.upgrade().unwrap_or_else(|| {
            let share = Arc::new(Semaphore::new(self.share as usize));
            *entry = Arc::downgrade(&share);
            share
        }))
    }
}

fn at_most(limit: u32, units: usize) -> u32 {
    u32::try_from(units).map_or(limit, |units| units.min(limit))
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt as _, poll};

    use super::*;

    fn caller(host: u32) -> Caller {
        Caller(Some(std::net::Ipv4Addr::from(host).into()))
    }

    fn take(quota: &Quota, caller: Caller, units: usize) -> Option<Permit> {
        caller.scope(async { quota.try_acquire(units) }).now_or_never().unwrap()
    }

    #[test]
    fn an_address_gets_its_share_and_a_caller_without_one_the_rest() {
        let quota = Quota::places(8);
        let first = take(&quota, caller(1), 2).unwrap();
        assert!(take(&quota, caller(1), 1).is_none());
        let _second = take(&quota, caller(2), 2).unwrap();
        let _unnamed = take(&quota, Caller::default(), 4).unwrap();
        assert!(take(&quota, caller(3), 1).is_none(), "the total is used up");
        drop(first);
        assert!(take(&quota, caller(3), 2).is_some(), "the refusal has kept nothing");
    }

    #[tokio::test]
    async fn a_request_for_everything_leaves_a_share() {
        let quota = Quota::places(8);
        let _greedy = caller(1).scope(quota.acquire_many(usize::MAX)).await;
        assert!(take(&quota, caller(1), 1).is_none() && take(&quota, caller(2), 2).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_share_of_a_rate_is_free_again_after_a_second() {
        let quota = Quota::places(8);
        let charge = |host| caller(host).scope(async { quota.try_charge_for_a_second(2) });
        assert_eq!([charge(1).await, charge(1).await, charge(2).await], [true, false, true]);
        tokio::time::sleep(Duration::from_millis(1_001)).await;
        assert!(charge(1).await);
    }

    #[tokio::test]
    async fn work_needs_a_turn_to_run_and_holds_none_while_it_waits() {
        let (quota, (wake, woken)) = (Quota::threads(2), tokio::sync::oneshot::channel());
        let mut work = Box::pin(caller(1).scope(quota.in_turns(woken)));
        assert!(poll!(&mut work).is_pending());
        let turn = take(&quota, caller(1), 1).unwrap();
        wake.send(7).unwrap();
        assert!(poll!(&mut work).is_pending());
        drop(turn);
        assert_eq!(work.await, Ok(7));
    }

    #[test]
    fn idle_addresses_are_forgotten_and_busy_ones_are_not() {
        let quota = Quota::places(4);
        let _busy = take(&quota, caller(0), 1).unwrap();
        (1..10_000).for_each(|host| drop(take(&quota, caller(host), 1).unwrap()));
        assert!(quota.addresses.lock().len() < 16);
        assert!(take(&quota, caller(0), 1).is_none());
    }

    #[tokio::test]
    async fn the_backlog_of_one_address_does_not_queue_ahead_of_another() {
        let quota = Quota::threads(1);
        let running = caller(1).scope(quota.acquire()).await;
        let mut backlog = Box::pin(caller(1).scope(quota.acquire()));
        let mut other = Box::pin(caller(2).scope(quota.acquire()));
        assert!(poll!(&mut backlog).is_pending() && poll!(&mut other).is_pending());
        drop(running);
        assert!(poll!(&mut backlog).is_pending() && poll!(&mut other).is_ready());
    }

    #[tokio::test]
    async fn a_share_is_kept_for_encoding_until_the_call_waits() {
        let quota = Quota::threads(2);
        let call = async {
            quota.acquire().await.release_after_encoding();
            assert_eq!(quota.free(), 2);
            assert!(quota.try_acquire(1).is_none());
            quota.acquire().await
        };
        caller(1).scope(call).await;
    }
}
