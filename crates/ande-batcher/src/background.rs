//! Work that gives way to all other threads: on a busy machine posting may fall behind, blocks may not.

use std::{io, thread};

use tokio::sync::oneshot;

/// Niceness of the work.
const NICENESS: i32 = 10;

/// Starts work on a thread of its own, after `set_up`, which does not give way. It goes on when nobody waits for it any more.
pub(crate) fn start<T: Send + 'static>(
    set_up: impl FnOnce() + Send + 'static,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<oneshot::Receiver<T>> {
    let (reply, done) = oneshot::channel();
    thread::Builder::new().name("ande-batches".into()).spawn(move || {
        set_up();
        // Only on Linux does `nice` apply to one thread.
        if cfg!(target_os = "linux")
            && let Err(error) = rustix::process::nice(NICENESS)
        {
            tracing::debug!(%error, "batches are made with the priority of everything else");
        }
        // Nobody may be waiting any more.
        let _ = reply.send(work());
    })?;
    Ok(done)
}

/// Does work on a thread of its own.
pub(crate) async fn finish<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    start(|| (), work)?.await.map_err(|_| io::Error::other("the thread panicked"))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_work_gives_way() {
        let niceness = || rustix::process::nice(0).unwrap();
        let (usual, (tell, of_set_up)) = (niceness(), oneshot::channel());
        let of_work = start(move || tell.send(niceness()).unwrap(), niceness).unwrap();
        assert_eq!(of_set_up.await, Ok(usual));
        assert_eq!(of_work.await, Ok((usual + NICENESS).min(19)));
        assert_eq!(niceness(), usual);
    }
}
