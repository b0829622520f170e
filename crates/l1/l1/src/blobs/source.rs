//! Fetches blobs from beacon nodes and blob archives.

use std::{sync::Arc, time::Duration};

use alloy::{
    eips::{BlockNumberOrTag, eip4844::Blob},
    primitives::{B256, Bytes},
};
use tracing::debug;
use url::Url;

use super::{
    beacon::{Beacon, Failure, MAX_BLOBS_BYTES, SlotClock},
    bundle::BlobBundle,
};
use crate::{
    L1Client, L1Error,
    backoff::{Backoff, LONG_WAIT},
    transport::transfer_time,
};

/// Fetches the blobs of mined transactions and verifies them against the versioned hashes. Beacon
/// nodes keep blobs for about 18 days. Older blobs need an archive.
#[derive(Clone, Debug)]
pub struct BlobSource {
    client: L1Client,
    beacons: Arc<Vec<Beacon>>,
}

impl BlobSource {
    /// Reads from these beacon nodes and archives. Without any, reads from the L1 endpoint itself,
    /// which only development chains support. `timeout` limits how long a server may send nothing.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(client: L1Client, beacons: Vec<Url>, timeout: Duration) -> Result<Self, L1Error> {
        let http = ande_net::http_client::builder(&beacons, timeout)
            .read_timeout(timeout)
            .timeout(timeout.saturating_add(transfer_time(MAX_BLOBS_BYTES)))
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(|error| L1Error::Blobs(format!("no HTTP client: {}", error.without_url())))?;
        let beacons = beacons.into_iter().map(|url| Beacon::new(url, http.clone())).collect();
        Ok(Self { client, beacons: Arc::new(beacons) })
    }

    /// Whether every source responds but lacks the genesis route, so that no slot can be computed.
    pub async fn has_only_archives(&self) -> bool {
        for beacon in self.beacons.iter() {
            if !matches!(beacon.clock().await, Ok(None)) {
                return false;
            }
        }
        !self.beacons.is_empty()
    }

    /// Fetches the blobs with these versioned hashes, in this order, from a transaction in a block.
    /// Waits for a rate limited source only after [`L1Client::wait_out_rate_limits`].
    ///
    /// # Errors
    /// [`L1Error::Blobs`] if no source has the blobs, or the hashes do not match.
    pub async fn read(
        &self,
        transaction: B256,
        block: u64,
        hashes: &[B256],
    ) -> Result<Vec<Blob>, L1Error> {
        if self.beacons.is_empty() {
            let blobs: Option<Vec<Bytes>> =
                self.client.request("anvil_getBlobsByTransactionHash", (transaction,)).await?;
            let picked = pick(blobs.unwrap_or_default(), hashes).await;
            return picked.map_err(|failure| L1Error::Blobs(failure.reason));
        }
        let block = self
            .client
            .block(BlockNumberOrTag::Number(block))
            .await?
            .ok_or_else(|| L1Error::UnknownBlock(block.to_string()))?;
        let mut backoff = self.client.shared().is_patient().then(|| Backoff::within(LONG_WAIT));
        loop {
            let mut failures = Vec::new();
            for beacon in self.beacons.iter() {
                match self.read_from(beacon, block.timestamp, hashes).await {
                    Ok(blobs) => return Ok(blobs),
                    Err(failure) => {
                        debug!(error = failure.reason, "a beacon node does not serve the blobs");
                        failures.push(failure);
                    }
                }
            }
            let retry_after = failures.iter().filter_map(|failure| failure.retry_after).max();
            match retry_after.and_then(|asked| backoff.as_mut()?.next_delay(asked)) {
                Some(delay) => tokio::time::sleep(delay).await,
                None => return Err(summary(&failures)),
            }
        }
    }

    async fn read_from(
        &self,
        beacon: &Beacon,
        timestamp: u64,
        hashes: &[B256],
    ) -> Result<Vec<Blob>, Failure> {
        let slot = self.clock_for(beacon).await?.slot_at(timestamp);
        pick(beacon.blobs(slot, hashes).await?, hashes).await
    }

    /// Returns the slot clock of `beacon`, or else of any other source. A wrong clock cannot yield
    /// wrong blobs, because the hashes are verified.
    async fn clock_for(&self, beacon: &Beacon) -> Result<SlotClock, Failure> {
        let others = self.beacons.iter().filter(|other| !std::ptr::eq(*other, beacon));
        let sources: Vec<&Beacon> = std::iter::once(beacon).chain(others).collect();
        let mut first = None;
        for source in sources {
            match source.clock().await {
                Ok(Some(clock)) => return Ok(clock),
                Ok(None) => {}
                Err(failure) => first = first.or(Some(failure)),
            }
        }
        Err(first.unwrap_or_else(|| {
            Failure::new(
                "no source serves eth/v1/beacon/genesis; add a beacon node, which may be pruned, \
                 to l1.beacon_urls",
            )
        }))
    }
}

/// Lists the failure of each source by its position, because URLs may contain API keys.
fn summary(failures: &[Failure]) -> L1Error {
    let line = |(index, failure): (usize, &Failure)| {
        format!("l1.beacon_urls[{index}]: {}", failure.reason)
    };
    L1Error::Blobs(failures.iter().enumerate().map(line).collect::<Vec<_>>().join("; "))
}

/// Selects the blobs with the given hashes, in that order.
async fn pick(candidates: Vec<Bytes>, hashes: &[B256]) -> Result<Vec<Blob>, Failure> {
    let wanted = hashes.to_vec();
    let picked = tokio::task::spawn_blocking(move || {
        let mut found: Vec<Option<Blob>> = vec![None; wanted.len()];
        for bytes in candidates {
            if found.iter().all(Option::is_some) {
                break;
            }
            let Ok(blob) = Blob::try_from(bytes.as_ref()) else { continue };
            let Ok(hash) = BlobBundle::hash_of(&blob) else { continue };
            for (place, _) in wanted.iter().enumerate().filter(|(_, wanted)| **wanted == hash) {
                if let Some(place) = found.get_mut(place) {
                    *place = Some(blob);
                }
            }
        }
        found.into_iter().collect::<Option<Vec<Blob>>>()
    });
    match picked.await {
        Ok(Some(blobs)) => Ok(blobs),
        Ok(None) => Err(Failure::new("some blobs of the transaction are missing")),
        Err(_) => Err(Failure::new("the check was interrupted")),
    }
}
