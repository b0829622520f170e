//! Sends requests that anybody can cause, without making votes queue behind them.
//!
//! A node's connection carries one request at a time. A low-priority request starts only when no
//! other request runs or waits, so a vote waits for at most one such request. Together they use at
//! most a tenth of the connection's time, however slow the signer is.

use std::time::Duration;

use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, sleep},
};

use crate::remote_signer::{LinkError, Request, Response, link::Link};

/// Interval at which a waiting request checks whether the connection is idle.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(2);
/// The pause after a request, as a multiple of the time that the request took.
const PAUSE_FACTOR: u32 = 9;

type Job = (Request, oneshot::Sender<Result<Response, LinkError>>);

/// The queue of low-priority requests.
#[derive(Debug)]
pub(crate) struct SpareTime(mpsc::Sender<Job>);

impl SpareTime {
    /// Starts the task that sends the requests. It runs on the current runtime, because a task on
    /// the runtime of RPC clients could be starved while it holds the connection.
    pub(crate) fn spawn(link: Link) -> Self {
        let (sender, jobs) = mpsc::channel(1);
        tokio::spawn(serve(link, jobs));
        Self(sender)
    }

    /// Sends a request once. Dropping the future withdraws a request that has not started.
    pub(crate) async fn request(&self, request: Request) -> Result<Response, LinkError> {
        let (reply, response) = oneshot::channel();
        self.0.send((request, reply)).await.or(Err(LinkError::Closed))?;
        response.await.unwrap_or(Err(LinkError::Closed))
    }
}

async fn serve(link: Link, mut jobs: mpsc::Receiver<Job>) {
    while let Some((request, reply)) = jobs.recv().await {
        while !reply.is_closed() {
            let began = Instant::now();
            if let Some(response) = link.request_if_idle(&request).await {
                drop(reply.send(response));
                sleep(began.elapsed() * PAUSE_FACTOR).await;
                break;
            }
            sleep(IDLE_CHECK_INTERVAL).await;
        }
    }
}
