//! The expected dates that the commands of validators and pools print.

use std::time::Duration;

use ande_client::{
    deployment::Deployment,
    forecast::{BlockTimes, Forecast},
    provider::local_url,
    text::note,
    validators::RegisteredValidator,
};
use ande_ops::nodes::{ask_one, direct_client};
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
    let read = async { Forecast::read(deployment, block_times(chain).await?).await };
    let forecast = read.await.unwrap_or_else(|error| {
        note(&format!("cannot compute the expected dates: {error:#}"));
        None
    })?;
    for validator in validators {
        forecast.annotate(validator);
    }
    Some(forecast)
}

/// Prefers the status of the configured node to its file, and that file to the network file.
async fn block_times(chain: &ChainArgs) -> Result<Option<BlockTimes>> {
    let from_millis = |block_time, heartbeat, latest| BlockTimes {
        block_time: Duration::from_millis(block_time),
        heartbeat: Duration::from_millis(heartbeat),
        latest,
    };
    let Some(node) = chain.node()? else {
        let settings = chain.network()?.map(|network| network.settings);
        return Ok(settings.map(|it| from_millis(it.block_time_ms, it.heartbeat_ms, 0)));
    };
    let status = ask_one(&direct_client(STATUS_TIMEOUT)?, &local_url(node.ops_listen)).await;
    let running = status.ok().map(|status| status.chain);
    Ok(Some(match running.filter(|it| it.l2_chain_id == node.chain.l2_chain_id) {
        Some(it) => from_millis(it.block_time_ms, it.heartbeat_ms, it.latest),
        None => BlockTimes {
            block_time: node.chain.block_time,
            heartbeat: node.chain.heartbeat,
            latest: 0,
        },
    }))
}
