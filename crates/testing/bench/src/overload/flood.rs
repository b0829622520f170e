//! Clients that send far more than fits.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use ande_devnet::SignedTransaction;
use eyre::{Result, WrapErr as _, bail};
use serde_json::Value;
use tokio::task::JoinSet;

use crate::http::{Connection, write_request};

/// What those who flood were told.
#[derive(Debug, Default)]
pub(crate) struct Told {
    /// Requests answered.
    pub(crate) answered: usize,
    /// Transactions taken, or known already.
    pub(crate) taken: usize,
    /// Refusals by their text up to its details.
    pub(crate) refused: BTreeMap<String, usize>,
    /// How long it lasted.
    pub(crate) elapsed: Duration,
}

/// Those who send far more than fits.
pub(super) struct Flood {
    stop: Arc<AtomicBool>,
    told: Arc<Mutex<Told>>,
    tasks: JoinSet<Result<()>>,
    start: Instant,
}

impl Flood {
    /// Sends at this rate over so many connections until it is stopped.
    pub(super) fn start(
        endpoints: &[SocketAddr],
        connections: usize,
        rate: f64,
        transactions: Vec<SignedTransaction>,
    ) -> Self {
        let (stop, told) = (Arc::<AtomicBool>::default(), Arc::<Mutex<Told>>::default());
        let (next, transactions) = (Arc::<AtomicUsize>::default(), Arc::new(transactions));
        let start = Instant::now();
        let mut tasks = JoinSet::new();
        for index in 0..connections {
            let address = endpoints[index % endpoints.len()];
            let (stop, told) = (stop.clone(), told.clone());
            let (next, transactions) = (next.clone(), transactions.clone());
            tasks.spawn(async move {
                let mut connection = Connection::open(address).await?;
                let mut body = Vec::new();
                while !stop.load(Ordering::Relaxed) {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    let due = start + Duration::from_secs_f64(number as f64 / rate);
                    tokio::time::sleep_until(due.into()).await;
                    let signed = &transactions[number % transactions.len()];
                    write_request(&mut body, std::slice::from_ref(signed));
                    let refusal = refusal(connection.post(&body).await?)?;
                    let mut told = told.lock().unwrap_or_else(PoisonError::into_inner);
                    told.answered += 1;
                    match refusal {
                        None => told.taken += 1,
                        Some(text) => *told.refused.entry(text).or_default() += 1,
                    }
                }
                Ok(())
            });
        }
        Self { stop, told, tasks, start }
    }

    /// Stops all of them; what they were told.
    pub(super) async fn stop(mut self) -> Result<Told> {
        let elapsed = self.start.elapsed();
        self.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.tasks.join_next().await {
            ended?.wrap_err("a connection of the flood broke")?;
        }
        let mut told =
            std::mem::take(&mut *self.told.lock().unwrap_or_else(PoisonError::into_inner));
        told.elapsed = elapsed;
        Ok(told)
    }
}

/// The text of a refusal up to its details; none for a transaction that was taken.
fn refusal(answer: &[u8]) -> Result<Option<String>> {
    let answer: Value = serde_json::from_slice(answer)?;
    if answer.get("result").is_some() {
        return Ok(None);
    }
    let Some(text) = answer["error"]["message"].as_str() else {
        bail!("neither accepted nor rejected: {answer}");
    };
    Ok(Some(text.split(':').next().unwrap_or(text).to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_count_by_what_they_say_before_the_details() {
        let error = br#"{"id":1,"error":{"code":-32000,"message":"nonce too low: next nonce 4"}}"#;
        assert_eq!(refusal(error).unwrap().as_deref(), Some("nonce too low"));
        assert_eq!(refusal(br#"{"id":1,"result":"0x1"}"#).unwrap(), None);
        assert!(refusal(b"{}").is_err() && refusal(b"<html>").is_err());
    }
}
