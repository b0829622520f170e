//! The steps of a block, of which each waits for the one before, by the clocks of the nodes.

use eyre::Result;

/// One node builds, all others validate, all commit.
pub(crate) const STEPS: [&str; 3] = ["build", "validate", "commit"];

/// Seconds that each step has taken so far, on one of the nodes that do it.
pub(crate) async fn seconds(ops_urls: &[String]) -> Result<[f64; 3]> {
    let (mut sums, http) = ([0.0; 3], reqwest::Client::builder().no_proxy().build()?);
    let doers = [1, ops_urls.len().saturating_sub(1).max(1), ops_urls.len()];
    for url in ops_urls {
        let text = http.get(format!("{url}/metrics")).send().await?.text().await?;
        for ((step, sum), doers) in STEPS.iter().zip(&mut sums).zip(doers) {
            let name = format!("ande_block_{step}_duration_seconds_sum ");
            let value = text.lines().find_map(|line| line.strip_prefix(&name));
            *sum += value.unwrap_or_default().parse::<f64>()? / doers as f64;
        }
    }
    Ok(sums)
}
