//! The expected dates that the commands of validators and pools print.

use std::time::Duration;

use ande_client::{
    deployment::Deployment,
    forecast::{BlockTimes, Forecast},
    provider::local_url,
    text::note,
    validators::RegisteredValidator,
};
use ande_ops::nodes::{NodeStatus, ask_one, direct_client};
use eyre::Result;

use crate::deployment::ChainArgs;

/// Timeout for the status of the configured node.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

/// Adds the expected dates to `validators`, and returns their source if the chain is running.
///
/// A failure is only a note, because the command may have sent transactions that it must show.
pub(crate) async fn annotate(
    chain: &ChainArgs,
    deployment: &Deployment,
    validators: &mut [RegisteredValidator],
) -> Option<Forecast> {
    let read = async { Forecast::read(deployment, block_times(chain, deployment).await?).await };
    let forecast = read.await.unwrap_or_else(|error| {
        note(&format!("cannot compute the expected dates: {error:#}"));
        None
    })?;
    for validator in validators {
        forecast.annotate(validator);
    }
    Some(forecast)
}

/// Prefers the status of the configured node, which also has the latest height, to the files and L1.
async fn block_times(chain: &ChainArgs, deployment: &Deployment) -> Result<Option<BlockTimes>> {
    let node = chain.node()?;
    if let Some(node) = &node
        && let Ok(NodeStatus { chain: running, .. }) =
            ask_one(&direct_client(STATUS_TIMEOUT)?, &local_url(node.ops_listen)).await
        && running.l2_chain_id == node.chain.l2_chain_id
    {
        return Ok(Some(BlockTimes {
            block_time: Duration::from_millis(running.block_time_ms),
            heartbeat: Duration::from_millis(running.heartbeat_ms),
            latest: running.latest,
        }));
    }
    let settings = match chain.launched()? {
        Some(launched) => Some(launched.present_settings(deployment).await?),
        None => node.map(|node| node.adjustable()),
    };
    Ok(settings.map(|it| BlockTimes {
        block_time: it.block_time,
        heartbeat: it.heartbeat,
        latest: 0,
    }))
}
