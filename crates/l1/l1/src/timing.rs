//! Checks that an epoch is long enough for the next validator set to become final on L1.

use std::time::Duration;

use alloy::eips::BlockNumberOrTag;

use crate::{Finality, L1Client, L1Error, unless_refused};

/// Number of blocks over which the L1 block time is measured.
const SAMPLE: u64 = 8;

/// The times of a deployment that depend on each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// Time between blocks when there is work.
    pub block_time: Duration,
    /// Time between batches.
    pub batch_interval: Duration,
    /// Time between two L1 blocks.
    pub l1_block_time: Duration,
    /// Number of L1 blocks from the latest to the final one.
    pub l1_final_depth: u64,
    /// Interval between two polls of L1.
    pub poll_interval: Duration,
}

impl Timing {
    /// Assumes an L1 with instant blocks and instant finality. Settings that fail here fail on any
    /// L1.
    #[must_use]
    pub const fn at_best(
        block_time: Duration,
        batch_interval: Duration,
        poll_interval: Duration,
    ) -> Self {
        Self {
            block_time,
            batch_interval,
            l1_block_time: Duration::ZERO,
            l1_final_depth: 0,
            poll_interval,
        }
    }

    /// Replaces the L1 block time and finality depth with measured values.
    ///
    /// # Errors
    /// L1 cannot be read.
    pub async fn measured(self, client: &L1Client, finality: Finality) -> Result<Self, L1Error> {
        let latest = client.block(BlockNumberOrTag::Latest).await?;
        let latest = latest.ok_or_else(|| L1Error::UnknownBlock("latest".to_owned()))?.number;
        let mut times = Vec::new();
        for number in latest.saturating_sub(SAMPLE)..=latest {
            let block = client.block(number.into()).await?;
            times.push(block.ok_or_else(|| L1Error::UnknownBlock(number.to_string()))?.timestamp);
        }
        let l1_final_depth = match finality {
            Finality::Depth(depth) => depth,
            named => {
                let block = unless_refused(client.block(named.tag(latest)).await)?.flatten();
                block.map_or(0, |block| latest.saturating_sub(block.number))
            }
        };
        Ok(Self { l1_block_time: median_gap(&times), l1_final_depth, ..self })
    }
}

/// The median time between blocks, which ignores outages of the chain.
fn median_gap(times: &[u64]) -> Duration {
    let mut gaps: Vec<u64> = times.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).collect();
    gaps.sort_unstable();
    Duration::from_secs(gaps.get(gaps.len() / 2).copied().unwrap_or(0))
}

/// Settings with which the chain would stall at every epoch boundary.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "an epoch of {epoch_blocks} blocks lasts {epoch_ms} ms, but the validator set of the epoch \
         after the next is final on L1 only {need_ms} ms after an epoch began ({batch_ms} ms until \
         its first batch, {post_ms} ms until that batch is in an L1 block, {final_ms} ms until that \
         block is final); use more or longer windows per epoch, or a shorter batch interval"
)]
pub struct TimingError {
    /// Blocks per epoch.
    pub epoch_blocks: u64,
    /// Shortest duration of an epoch.
    pub epoch_ms: u64,
    /// Maximum time until the first batch of an epoch is cut and certified.
    pub batch_ms: u64,
    /// Maximum time until that batch is in an L1 block.
    pub post_ms: u64,
    /// Maximum time until that block is final and read.
    pub final_ms: u64,
    /// Sum of the three.
    pub need_ms: u64,
}

/// The set of epoch `e + 2` is frozen by the first batch of epoch `e` and needed when epoch `e + 1`
/// ends. The check asks for half of that, so that one lost batch does not stop the chain.
///
/// # Errors
/// [`TimingError`] with the numbers.
pub fn check_timing(epoch_blocks: u64, timing: &Timing) -> Result<(), TimingError> {
    let ms = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    let epoch_ms = epoch_blocks.saturating_mul(ms(timing.block_time));
    let batch_ms = ms(timing.batch_interval).saturating_add(ms(timing.block_time));
    // The batch may have just missed an L1 block.
    let post_ms = ms(timing.l1_block_time).saturating_mul(2);
    let final_ms = ms(timing.l1_block_time)
        .saturating_mul(timing.l1_final_depth)
        .saturating_add(ms(timing.poll_interval));
    let need_ms = batch_ms.saturating_add(post_ms).saturating_add(final_ms);
    if epoch_ms > need_ms {
        return Ok(());
    }
    Err(TimingError { epoch_blocks, epoch_ms, batch_ms, post_ms, final_ms, need_ms })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_does_not_count_as_block_time() {
        assert_eq!(median_gap(&[10, 11, 12, 400, 401, 402, 403]), Duration::from_secs(1));
        assert_eq!(median_gap(&[5]), Duration::ZERO);
    }

    #[test]
    fn an_epoch_must_outlast_batch_and_finality() {
        let timing = Timing {
            block_time: Duration::from_secs(2),
            batch_interval: Duration::from_secs(10),
            l1_block_time: Duration::from_secs(12),
            l1_final_depth: 64,
            poll_interval: Duration::from_secs(1),
        };
        assert_eq!(check_timing(600, &timing), Ok(()));
        let at_best =
            Timing::at_best(timing.block_time, timing.batch_interval, timing.poll_interval);
        assert_eq!(check_timing(60, &at_best), Ok(()), "no fault of the configuration");
        assert!(check_timing(6, &at_best).is_err());
        let error = check_timing(60, &timing).unwrap_err();
        assert_eq!((error.epoch_ms, error.need_ms), (120_000, 12_000 + 24_000 + 769_000));
        assert!(error.to_string().contains("lasts 120000 ms"), "{error}");
        assert!(error.to_string().contains("805000 ms after"), "{error}");
    }
}
