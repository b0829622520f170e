//! One connection that sends its share.

use std::{
    collections::HashMap,
    net::SocketAddr,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use alloy::primitives::B256;
use ande_devnet::SignedTransaction;
use eyre::{Result, WrapErr as _};

use super::inclusion::Answers;
use crate::http::{Connection, write_request};

/// At least one in this many transactions is timed from its sending to its certified block.
const SAMPLE_EVERY: usize = 16;
/// A short load is sampled more densely, so that its percentiles rest on this many samples.
const SAMPLES: usize = 2_000;

/// What all connections sent so far, and what they were told.
#[derive(Debug)]
pub(super) struct Sent {
    next: AtomicUsize,
    pub(super) answers: Answers,
    pub(super) acknowledged: AtomicUsize,
    pub(super) refused: AtomicUsize,
    pub(super) first_refusal: Mutex<Option<String>>,
    /// Hashes of the sample and when they were sent.
    pub(super) sample: Mutex<HashMap<B256, Instant>>,
    pub(super) last_answer: AtomicU64,
}

impl Sent {
    /// Nothing of so many transactions.
    pub(super) fn new(count: usize) -> Self {
        Self {
            next: AtomicUsize::default(),
            answers: Answers::none_to(count),
            acknowledged: AtomicUsize::default(),
            refused: AtomicUsize::default(),
            first_refusal: Mutex::default(),
            sample: Mutex::default(),
            last_answer: AtomicU64::default(),
        }
    }
}

/// Locks, also after a panic.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sends the next transactions that nobody took yet, until all are sent.
pub(super) async fn send(
    address: SocketAddr,
    batch: usize,
    rate: Option<u32>,
    start: Instant,
    transactions: &[SignedTransaction],
    sent: &Sent,
) -> Result<()> {
    let mut connection = Connection::open(address).await.wrap_err("the load generator connects")?;
    let mut body = Vec::new();
    let sample_every = (transactions.len() / SAMPLES).clamp(1, SAMPLE_EVERY);
    loop {
        let from = sent.next.fetch_add(batch, Ordering::Relaxed);
        if from >= transactions.len() {
            return Ok(());
        }
        let chunk = &transactions[from..transactions.len().min(from + batch)];
        if let Some(rate) = rate {
            let due = start + Duration::from_secs_f64(from as f64 / f64::from(rate));
            tokio::time::sleep_until(due.into()).await;
        }
        write_request(&mut body, chunk);
        let now = Instant::now();
        for (offset, signed) in chunk.iter().enumerate() {
            if (from + offset).is_multiple_of(sample_every) {
                lock(&sent.sample).insert(signed.hash, now);
            }
        }
        let answer = connection.post(&body).await?;
        let taken = sent.answers.note(from, chunk.len(), answer);
        sent.acknowledged.fetch_add(taken, Ordering::AcqRel);
        if taken < chunk.len() {
            sent.refused.fetch_add(chunk.len() - taken, Ordering::AcqRel);
            lock(&sent.first_refusal).get_or_insert_with(|| {
                String::from_utf8_lossy(&answer[..answer.len().min(400)]).into()
            });
        }
        let nanos = u64::try_from(start.elapsed().as_nanos()).unwrap_or(u64::MAX);
        sent.last_answer.fetch_max(nanos, Ordering::AcqRel);
    }
}
