//! Work that gives way to all other threads: on a busy machine posting may fall behind, blocks may not.

use std::{io, thread};

use tokio::sync::oneshot;

/// Niceness of the work.
const NICENESS: i32 = 10;

/// Starts work on a thread of its own. It goes on when nobody waits for it any more.
pub(crate) fn start<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<oneshot::Receiver<T>> {
    let (reply, done) = oneshot::channel();
    thread::Builder::new().name("ande-batches".into()).spawn(move || {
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
    start(work)?.await.map_err(|_| io::Error::other("the thread panicked"))
}
