//! Work that gives way to all other threads: on a busy machine posting may fall behind, blocks may not.

use std::{io, thread};

use ande_util::parallel::Priority;
use tokio::sync::oneshot;

/// Says whether the result of the work still has a receiver.
pub(crate) type IsWanted<'a> = &'a (dyn Fn() -> bool + Sync);

/// Starts work on a thread of its own, after `set_up`, which does not give way.
pub(crate) fn start<T: Send + 'static>(
    set_up: impl FnOnce() + Send + 'static,
    work: impl FnOnce(IsWanted<'_>) -> T + Send + 'static,
) -> io::Result<oneshot::Receiver<T>> {
    let (reply, done) = oneshot::channel();
    thread::Builder::new().name("ande-batches".into()).spawn(move || {
        set_up();
        Priority::Background.take();
        let result = work(&|| !reply.is_closed());
        // Nobody may be waiting any more.
        let _ = reply.send(result);
    })?;
    Ok(done)
}

/// As [`start`], and waits for the result.
pub(crate) async fn finish<T: Send + 'static>(
    set_up: impl FnOnce() + Send + 'static,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    start(set_up, |_| work())?.await.map_err(|_| io::Error::other("the thread panicked"))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_work_gives_way() {
        let niceness = || rustix::process::nice(0).unwrap();
        let (usual, (tell, of_set_up)) = (niceness(), oneshot::channel());
        let of_work = start(move || tell.send(niceness()).unwrap(), move |_| niceness()).unwrap();
        assert_eq!(of_set_up.await, Ok(usual));
        assert_eq!(of_work.await, Ok((usual + Priority::Background as i32).min(19)));
        assert_eq!(niceness(), usual);
    }

    #[tokio::test]
    async fn work_is_wanted_until_its_receiver_is_dropped() {
        assert_eq!(start(|| (), |is_wanted| is_wanted()).unwrap().await, Ok(true));
        let ((go, waiting), (tell, told)) = (oneshot::channel(), oneshot::channel());
        let wait = || waiting.blocking_recv().unwrap();
        drop(start(wait, |is_wanted| tell.send(is_wanted())).unwrap());
        go.send(()).unwrap();
        assert_eq!(told.await, Ok(false));
    }
}
