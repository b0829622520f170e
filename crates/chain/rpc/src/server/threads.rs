//! The threads of the public listeners.
//!
//! Clients can keep any number of tasks busy, and a tokio task waits behind all earlier ones. So the listeners use two
//! runtimes beside that of consensus: one for new connections and peer requests, and one for the requests of clients.
//! A connection that begins with a JSON-RPC call moves to the second runtime with its socket.

use std::{
    io,
    num::NonZeroUsize,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};

use ande_util::parallel::Priority;
use tokio::runtime::{Builder, Handle, Runtime};

/// Stack of a thread, of which only the used part takes memory. Deeply nested calls and traces need several MiB.
const STACK: usize = 16 << 20;
/// Name of the threads for the blocking work of clients, such as `eth_call`.
const CLIENT_WORK: &str = "ande-work-rpc";

/// The two runtimes. Dropping them cancels their tasks.
#[derive(Debug)]
pub struct Threads {
    /// Where to run the future of [`serve_public`](crate::serve_public).
    pub listeners: Handle,
    /// Where the requests of clients run.
    pub clients: Handle,
    runtimes: Vec<Runtime>,
}

impl Threads {
    /// Starts two threads for each core.
    ///
    /// # Errors
    /// The system cannot create a runtime.
    pub fn start() -> io::Result<Self> {
        let listeners = runtime("ande-serve-http", "ande-work-http")?;
        let clients = match runtime("ande-serve-rpc", CLIENT_WORK) {
            Ok(clients) => clients,
            Err(error) => {
                listeners.shutdown_background();
                return Err(error);
            }
        };
        Ok(Self {
            listeners: listeners.handle().clone(),
            clients: clients.handle().clone(),
            runtimes: vec![listeners, clients],
        })
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        // Dropping a runtime blocks, which is not allowed in a task.
        self.runtimes.drain(..).for_each(Runtime::shutdown_background);
    }
}

fn runtime(workers: &'static str, blocking: &'static str) -> io::Result<Runtime> {
    let cores = thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let started = AtomicUsize::new(0);
    Builder::new_multi_thread()
        .worker_threads(cores)
        // tokio starts the workers first.
        .thread_name_fn(move || {
            let is_worker = started.fetch_add(1, Ordering::Relaxed) < cores;
            if is_worker { workers } else { blocking }.to_owned()
        })
        .on_thread_start(|| {
            if thread::current().name() == Some(CLIENT_WORK) {
                Priority::Intake.take();
            }
        })
        .thread_stack_size(STACK)
        .enable_all()
        .build()
}
