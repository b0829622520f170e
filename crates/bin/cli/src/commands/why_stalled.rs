//! `ande why-stalled`: prints only the stall diagnosis.

use std::time::Duration;

use ande_ops::diagnosis::Diagnosis;
use clap::Args;
use eyre::Result;
use humantime::parse_duration;

use crate::{
    deployment::ChainArgs,
    nodes::{NodeArgs, examine},
    output::{BadNews, Output},
};

#[derive(Debug, Args)]
#[command(after_help = "Prints the cause, the missing validators, the round, the running \
    timeout, any posting account that lacks ether, and the problems that each node reports. \
    Exits with code 0 if the chain produces blocks or was paused by its operators, and \
    with 3 if it has stalled, if no node knows its head, or if the first node rejects every \
    transaction.\n\n\
    Examples:\n  \
    ande why-stalled --config node.toml\n  \
    ande why-stalled --node http://10.0.0.1:8545 --node http://10.0.0.2:8545 --json")]
pub(crate) struct WhyStalledArgs {
    #[command(flatten)]
    nodes: NodeArgs,
    /// Time by which a block may be late before the chain counts as stalled
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_duration)]
    after: Duration,
}

impl WhyStalledArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let tolerance = u64::try_from(self.after.as_millis()).unwrap_or(u64::MAX);
        let (_, diagnosis) = examine(&self.nodes, chain, tolerance).await?;
        output.show(&diagnosis, Diagnosis::lines)?;
        if diagnosis.stalled { Err(BadNews.into()) } else { Ok(()) }
    }
}
