//! `ande batches`: lists the batches accepted on L1.

use alloy::{
    primitives::{Address, B256},
    rpc::types::{Filter, Log},
    sol_types::SolEvent as _,
};
use ande_client::{send::refused, text::table};
use ande_contracts::{AndeConsensus::CoordinatorSet, AndeSequencerCoordinator::BatchAccepted};
use clap::Args;
use eyre::{Result, ensure};
use serde::Serialize;

use crate::{deployment::ChainArgs, events::Newest, output::Output};

#[derive(Debug, Args)]
#[command(after_help = "Example:\n  ande batches --config node.toml --last 5 --json")]
pub(crate) struct BatchesArgs {
    #[command(flatten)]
    newest: Newest,
}

/// One accepted batch.
#[derive(Debug, Serialize)]
struct Batch {
    index: u64,
    epoch: u64,
    start_height: u64,
    end_height: u64,
    signers: usize,
    /// `calldata`, `blobs` or `celestia`.
    data: &'static str,
    l1_block: u64,
    transaction: B256,
}

impl BatchesArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let deployment = chain.open().await?;
        let coordinator = deployment.consensus.coordinator().call().await.map_err(refused)?;
        ensure!(
            coordinator != Address::ZERO,
            "the consensus contract has no coordinator, so there are no batches"
        );
        let accepted_by = |coordinators: Vec<Address>| {
            let filter =
                Filter::new().address(coordinators).event_signature(BatchAccepted::SIGNATURE_HASH);
            self.newest.search().find(&deployment, filter, |log| Batch::from_log(log).map(Some))
        };
        let mut batches = accepted_by(vec![coordinator]).await?;
        // Earlier batches may belong to a coordinator that was replaced.
        if self.newest.search().wants_more(batches.len())
            && batches.last().is_none_or(|it| it.index > 1)
        {
            let filter = Filter::new()
                .address(*deployment.consensus.address())
                .event_signature(CoordinatorSet::SIGNATURE_HASH);
            let named = |log: &Log| Ok(Some(log.log_decode::<CoordinatorSet>()?.inner.coordinator));
            let mut all = self.newest.search().all().find(&deployment, filter, named).await?;
            all.push(coordinator);
            batches = accepted_by(all).await?;
        }
        output.show(&batches, |batches| {
            let row = |batch: &Batch| {
                vec![
                    batch.index.to_string(),
                    batch.epoch.to_string(),
                    format!("{}-{}", batch.start_height, batch.end_height),
                    batch.signers.to_string(),
                    batch.data.to_owned(),
                    batch.l1_block.to_string(),
                    batch.transaction.to_string(),
                ]
            };
            let head = ["BATCH", "EPOCH", "HEIGHTS", "SIGNERS", "DATA", "L1 BLOCK", "TRANSACTION"];
            table(&head, &batches.iter().map(row).collect::<Vec<_>>())
        })
    }
}

impl Batch {
    fn from_log(log: &Log) -> Result<Self> {
        let event = log.log_decode::<BatchAccepted>()?.inner.data;
        Ok(Self {
            index: event.batchIndex,
            epoch: event.epoch,
            start_height: event.startHeight,
            end_height: event.endHeight,
            signers: event.signers.count_ones(),
            data: match event.da.kind {
                0 => "calldata",
                1 => "blobs",
                2 => "celestia",
                _ => "unknown",
            },
            l1_block: log.block_number.unwrap_or_default(),
            transaction: log.transaction_hash.unwrap_or_default(),
        })
    }
}
