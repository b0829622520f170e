//! The endpoints of the settlement chain: a request to the first that works, to all, to a majority.

use std::{
    collections::HashSet,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use alloy::primitives::U64;
use ande_contracts::Reverted;
use ande_net::http_client::RPC_ANSWER;
use futures::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, timeout_at};
use url::Url;

use crate::{
    L1Error,
    backoff::{Backoff, LONG_WAIT, SHORT_WAIT},
    endpoint::{
        Answer, Endpoint, EndpointStatus, Params, Standing, is_dropped, is_silent, is_throttled,
    },
    log_span::is_pruned,
    quorum::{agreed, largest, majority_of},
    transport::transfer_time,
};

/// Time that the remaining endpoints get once a majority has responded.
pub(crate) const SLOW_ENDPOINT_WAIT: Duration = Duration::from_secs(1);
/// Number of retries of a request that a gateway has lost. Their delays double.
const MAX_DROPPED_RETRIES: u32 = 4;
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The state of a client that serves a command.
#[derive(Debug)]
pub(crate) struct Command {
    pub(crate) url: Url,
    /// Tells the user what the command waits for.
    report: fn(&str),
    /// The texts that the user has been told.
    reported: Mutex<HashSet<String>>,
}

#[derive(Debug)]
pub(crate) struct Endpoints {
    list: Vec<Endpoint>,
    current: AtomicUsize,
    chain_id: u64,
    /// Whether requests wait long for a rate limit, and are repeated if they get lost.
    is_patient: AtomicBool,
    /// Set once a request has waited in vain, so that later ones fail at once until the limit ends.
    is_exhausted: AtomicBool,
    pub(crate) command: Option<Command>,
}

impl Endpoints {
    pub(crate) fn new(urls: &[Url], chain_id: u64, timeout: Duration) -> Result<Self, L1Error> {
        if urls.is_empty() {
            return Err(L1Error::NoEndpoint);
        }
        let list = urls.iter().map(|url| Endpoint::new(url, timeout)).collect::<Result<_, _>>()?;
        let (current, is_patient, is_exhausted) = Default::default();
        Ok(Self { list, current, chain_id, is_patient, is_exhausted, command: None })
    }

    pub(crate) fn for_command(
        http: reqwest::Client,
        url: &Url,
        chain_id: u64,
        report: fn(&str),
    ) -> Self {
        Self {
            list: vec![Endpoint::with_http(http, url, RPC_ANSWER)],
            current: AtomicUsize::new(0),
            chain_id,
            is_patient: AtomicBool::new(true),
            is_exhausted: AtomicBool::new(false),
            command: Some(Command { url: url.clone(), report, reported: Mutex::default() }),
        }
    }

    /// Tells the user of a command what it waits for. Each text is shown once.
    pub(crate) fn report(&self, text: &str) {
        if let Some(Command { report, reported, .. }) = &self.command
            && reported.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned())
        {
            report(text);
        }
    }

    pub(crate) fn iter(&self) -> core::slice::Iter<'_, Endpoint> {
        self.list.iter()
    }

    /// Time to allow for uploading `bytes` to all endpoints at once.
    pub(crate) const fn upload_time(&self, bytes: usize) -> Duration {
        transfer_time(bytes.saturating_mul(self.list.len()))
    }

    pub(crate) fn make_patient(&self) {
        self.is_patient.store(true, Ordering::Relaxed);
        self.is_exhausted.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_patient(&self) -> bool {
        self.is_patient.load(Ordering::Relaxed)
    }

    /// Repeats a request that was rate limited. A patient client also repeats one that was lost.
    pub(crate) async fn retrying<R, F>(&self, request: impl Fn() -> F) -> Result<R, L1Error>
    where
        F: Future<Output = Result<R, L1Error>>,
    {
        let mut backoff = Backoff::within(if self.is_patient() { LONG_WAIT } else { SHORT_WAIT });
        let mut dropped = 0;
        loop {
            let response = request().await;
            let is_limited = response.as_ref().is_err_and(is_throttled);
            let delay = match &response {
                _ if is_limited && !self.is_exhausted.load(Ordering::Relaxed) => {
                    self.report("waiting, because the endpoint limits the request rate");
                    let asked =
                        self.list.iter().map(|it| std::mem::take(&mut it.memory().retry_after));
                    backoff.next_delay(asked.max().unwrap_or_default())
                }
                Err(error) if is_dropped(error) && self.is_patient() => {
                    dropped += 1;
                    (dropped <= MAX_DROPPED_RETRIES)
                        .then(|| FIRST_RETRY_DELAY * (1 << (dropped - 1)))
                }
                _ => None,
            };
            let Some(delay) = delay else {
                self.is_exhausted.store(is_limited, Ordering::Relaxed);
                return response;
            };
            tokio::time::sleep(delay).await;
        }
    }

    pub(crate) const fn chain_id(&self) -> u64 {
        self.chain_id
    }

    pub(crate) fn requests(&self) -> u64 {
        self.list.iter().map(Endpoint::requests).sum()
    }

    pub(crate) const fn count(&self) -> usize {
        self.list.len()
    }

    /// Endpoints that must say the same.
    pub(crate) const fn needed(&self) -> usize {
        majority_of(self.list.len())
    }

    pub(crate) fn statuses(&self) -> Vec<EndpointStatus> {
        self.list.iter().map(Endpoint::status).collect()
    }

    pub(crate) fn set_standing(&self, index: usize, now: Standing) {
        if let Some(endpoint) = self.list.get(index) {
            endpoint.set_standing(now);
        }
    }

    /// Asks one endpoint after the other until one has an answer. Contradicting the majority
    /// disqualifies; the last one that answered comes first.
    pub(crate) async fn first<P, R>(&self, method: &'static str, params: &P) -> Result<R, L1Error>
    where
        P: Params,
        R: Answer,
    {
        let count = self.list.len();
        let current = self.current.load(Ordering::Relaxed);
        let mut order: Vec<(Standing, usize)> = (0..count)
            .map(|step| (current + step) % count)
            .filter_map(|index| Some((self.list.get(index)?.standing(), index)))
            .filter(|(standing, _)| *standing != Standing::Differs)
            .collect();
        order.sort_by_key(|(standing, _)| *standing);
        let mut failures = Vec::new();
        for (_, index) in order {
            match self.ask(index, method, params).await {
                Err(error) if is_of_endpoint(&error) => failures.push(error),
                answer => {
                    self.current.store(index, Ordering::Relaxed);
                    return answer;
                }
            }
        }
        Err(self.failure(method, failures, 0))
    }

    /// Asks all endpoints and returns what a majority of them answers.
    pub(crate) async fn majority<P, R>(
        &self,
        method: &'static str,
        params: &P,
    ) -> Result<R, L1Error>
    where
        P: Params,
        R: Answer + PartialEq,
    {
        let mut asked: FuturesUnordered<_> =
            (0..self.count()).map(|index| self.ask::<P, R>(index, method, params)).collect();
        // A refusal of the contract is an answer too.
        let mut answers: Vec<Result<R, Reverted>> = Vec::new();
        let mut failures = Vec::new();
        while let Some(answer) = asked.next().await {
            match answer {
                Ok(answer) => answers.push(Ok(answer)),
                Err(L1Error::Reverted(reverted)) => answers.push(Err(reverted)),
                Err(error) => {
                    failures.push(error);
                    continue;
                }
            }
            if let Some(index) = agreed(answers.iter().map(Some), self.needed()) {
                return answers.swap_remove(index).map_err(L1Error::Reverted);
            }
        }
        Err(self.failure(method, failures, largest(answers.iter().map(Some))))
    }

    /// The answers of these endpoints, by their place in the list; not waited for much longer than
    /// a majority takes.
    pub(crate) async fn gather<P, R>(
        &self,
        indexes: &[usize],
        method: &'static str,
        params: &P,
    ) -> Vec<Option<Result<R, L1Error>>>
    where
        P: Params,
        R: Answer,
    {
        let mut answers: Vec<Option<Result<R, L1Error>>> = self.list.iter().map(|_| None).collect();
        let mut asked: FuturesUnordered<_> = indexes
            .iter()
            .map(|index| async move { (*index, self.ask::<P, R>(*index, method, params).await) })
            .collect();
        let mut good = 0;
        let mut until = None;
        loop {
            let Some((index, answer)) = next_before(&mut asked, until).await else {
                return answers;
            };
            good += usize::from(answer.is_ok());
            if until.is_none() && good >= self.needed() {
                until = Some(Instant::now() + SLOW_ENDPOINT_WAIT);
            }
            if let Some(place) = answers.get_mut(index) {
                *place = Some(answer);
            }
        }
    }

    /// Why there is no answer, out of what the single endpoints did. A text of an endpoint says
    /// more than its silence. That one is asked too often counts before what another has pruned, if waiting can bring a majority.
    pub(crate) fn failure(
        &self,
        method: &'static str,
        mut failures: Vec<L1Error>,
        agreeing: usize,
    ) -> L1Error {
        let configured = self.list.len();
        let none = L1Error::NoMajority { method, configured, needed: self.needed(), agreeing };
        let throttled = failures.iter().filter(|error| is_throttled(error)).count();
        let decides =
            |error: &L1Error| is_throttled(error) && agreeing + throttled >= self.needed();
        // The best comes last.
        failures.sort_by_key(|error| match error {
            // A narrower question may bring a majority at once.
            L1Error::Rpc { .. } if !is_pruned(error) => 4,
            _ if decides(error) => 3,
            L1Error::Rpc { .. } => 2,
            L1Error::Unreachable { .. } => 1,
            _ => 0,
        });
        match failures.pop() {
            Some(L1Error::Unreachable { url, reason, .. }) if agreeing == 0 => {
                L1Error::Unreachable { tried: failures.len() + 1, url, reason }
            }
            Some(error @ L1Error::Rpc { .. }) => error,
            Some(error) if configured == 1 || decides(&error) => error,
            _ => none,
        }
    }

    /// Chain id that the endpoints serve, unchecked.
    pub(crate) async fn served_chain_id(&self) -> Result<u64, L1Error> {
        let mut answers: Vec<u64> = Vec::new();
        let mut failures = Vec::new();
        for endpoint in &self.list {
            match endpoint.send::<_, U64>("eth_chainId", ()).await {
                Ok(id) => answers.push(id.to::<u64>()),
                Err(error) => failures.push(error),
            }
            if let Some(found) = agreed(answers.iter().map(Some), self.needed()) {
                return answers.get(found).copied().ok_or(L1Error::NoEndpoint);
            }
        }
        Err(self.failure("eth_chainId", failures, largest(answers.iter().map(Some))))
    }

    async fn ask<P, R>(&self, index: usize, method: &'static str, params: &P) -> Result<R, L1Error>
    where
        P: Params,
        R: Answer,
    {
        let endpoint = self.list.get(index).ok_or(L1Error::NoEndpoint)?;
        endpoint.ask(self.chain_id, method, params).await
    }
}

/// Whether another endpoint may do better.
const fn is_of_endpoint(error: &L1Error) -> bool {
    is_silent(error) || matches!(error, L1Error::Rpc { .. })
}

/// The next answer; none when there is no more, or none before `until`.
pub(crate) async fn next_before<F: Future>(
    asked: &mut FuturesUnordered<F>,
    until: Option<Instant>,
) -> Option<F::Output> {
    match until {
        None => asked.next().await,
        Some(until) => timeout_at(until, asked.next()).await.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_requests_count_where_waiting_brings_a_majority() {
        let urls = [1, 2, 3].map(|port| format!("http://127.0.0.1:{port}").parse().unwrap());
        let endpoints = Endpoints::new(&urls, 1, SLOW_ENDPOINT_WAIT).unwrap();
        let rpc = |text: &str| L1Error::Rpc { method: "", code: 0, message: text.to_owned() };
        let reason = crate::endpoint::RATE_LIMITED.to_owned();
        let gateway = L1Error::Unreachable { tried: 1, url: String::new(), reason };
        for (mut failures, agreeing, waits) in [
            (vec![rpc("range"), gateway.clone()], 1, false),
            (vec![rpc("old data not available due to pruning"), gateway.clone()], 1, true),
            (vec![rpc("range"), rpc("range"), gateway], 0, false),
        ] {
            for _order in 0..2 {
                failures.reverse();
                let failure = endpoints.failure("", failures.clone(), agreeing);
                assert_eq!(is_throttled(&failure), waits, "{failures:?}");
            }
        }
    }
}
