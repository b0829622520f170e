//! The steps of a block, of which each waits for the one before, by the clocks of the nodes.

use std::{array, time::Duration};

use ande_util::telemetry::sample;
use eyre::{Result, eyre};

/// One node builds, all others validate, all commit.
pub(crate) const STEPS: [&str; 3] = ["build", "validate", "commit"];

/// Time of each of the [`STEPS`], on one of the nodes that do it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StepTimes {
    pub(crate) whole: [Duration; 3],
    /// What more cores could save of it.
    pub(crate) parallel: [Duration; 3],
}

impl StepTimes {
    /// Of all blocks so far.
    pub(crate) async fn read(ops_urls: &[String]) -> Result<Self> {
        Self::from_pages(&metrics_pages(ops_urls).await?)
    }

    /// From the metrics of each node.
    fn from_pages(pages: &[String]) -> Result<Self> {
        let mut times = Self::default();
        let doers = [1, pages.len().saturating_sub(1).max(1), pages.len()];
        for page in pages {
            for (index, step) in STEPS.iter().enumerate() {
                let time = |kind| {
                    let seconds = sample(page, &format!("ande_block_{step}_{kind}_seconds_sum"))?;
                    Some(Duration::from_secs_f64(seconds) / doers[index] as u32)
                };
                times.whole[index] +=
                    time("duration").ok_or_else(|| eyre!("a node tells no time to {step}"))?;
                // A commit has none.
                times.parallel[index] += time("parallel").unwrap_or_default();
            }
        }
        Ok(times)
    }

    pub(crate) fn since(self, earlier: Self) -> Self {
        Self {
            whole: minus(self.whole, earlier.whole),
            parallel: minus(self.parallel, earlier.parallel),
        }
    }

    /// What remains with any number of cores.
    pub(crate) fn serial(self) -> [Duration; 3] {
        minus(self.whole, self.parallel)
    }
}

/// Returns the `/metrics` page of each node.
pub(crate) async fn metrics_pages(ops_urls: &[String]) -> Result<Vec<String>> {
    let (mut pages, http) = (Vec::new(), reqwest::Client::builder().no_proxy().build()?);
    for url in ops_urls {
        pages.push(http.get(format!("{url}/metrics")).send().await?.text().await?);
    }
    Ok(pages)
}

fn minus(times: [Duration; 3], others: [Duration; 3]) -> [Duration; 3] {
    array::from_fn(|step| times[step].saturating_sub(others[step]))
}

#[cfg(test)]
mod tests {
    use ande_util::telemetry::Metrics;

    use super::*;

    #[test]
    fn times_are_those_of_one_node_that_does_the_step() {
        let (metrics, seconds) = (Metrics::new(), Duration::from_secs);
        let three_nodes = || {
            metrics.block_build.observe(seconds(5));
            metrics.block_build_parallel.observe(seconds(3));
            metrics.block_validate.observe(seconds(8));
            metrics.block_validate_parallel.observe(seconds(2));
            metrics.block_commit.observe(seconds(3));
            StepTimes::from_pages(&vec![metrics.render(""); 3]).unwrap()
        };
        let earlier = three_nodes();
        let times = three_nodes().since(earlier);
        assert_eq!(times.whole, [15, 12, 3].map(seconds));
        assert_eq!(times.serial(), [6, 9, 3].map(seconds));
    }
}
