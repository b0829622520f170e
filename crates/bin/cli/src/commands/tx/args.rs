//! The arguments that the subcommands of `ande tx` share.

use alloy::primitives::Address;
use ande_client::{
    address::parse_address,
    provider::provider,
    tx::{L1, Sponsor, consensus_of},
};
use ande_contracts::AndeSponsor::AndeSponsorInstance;
use ande_ops::delay::Sources;
use clap::Args;
use eyre::{ContextCompat as _, Result};
use url::Url;

use crate::deployment::ChainArgs;

/// The help of the argument that names a transaction.
pub(super) const TRANSACTION_HELP: &str =
    "The hash of a pending transaction, or the signed transaction in hex, as from `cast mktx`";

#[derive(Debug, Args)]
pub(super) struct SourceArgs {
    /// JSON-RPC endpoint of a node, which need not be trusted. If it withholds something, the
    /// command asks the validators' registered endpoints
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    node: Url,
    /// Ask only the endpoints that the validators have registered on L1
    #[arg(long, conflicts_with = "node")]
    direct: bool,
}

/// Selects a chain and its sponsor contract.
#[derive(Debug, Args)]
pub(super) struct L1Args {
    #[command(flatten)]
    chain: ChainArgs,
    /// Address of the AndeSponsor contract on L1, which also identifies the chain [default: that of
    /// --network]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    sponsor: Option<Address>,
}

impl L1Args {
    /// Connects to the consensus contract.
    pub(super) async fn open(&self) -> Result<L1> {
        let deployment = match self.sponsor {
            Some(sponsor) if !self.chain.names_contract() => {
                let l1 = provider(&self.chain.l1_url(None)?)?;
                let consensus = consensus_of(&AndeSponsorInstance::new(sponsor, l1)).await?;
                self.chain.with_consensus(consensus).open().await?
            }
            _ => self.chain.open().await?,
        };
        Ok(L1 { domain: deployment.domain().await?, deployment })
    }

    /// Connects to the consensus contract and its sponsor.
    pub(super) async fn open_sponsor(&self) -> Result<Sponsor> {
        let address = self.sponsor.or(self.chain.sponsor()?).wrap_err(
            "no sponsor contract: pass --sponsor, or a --network file that names one. On a chain \
             without a sponsor, pay the fee yourself with `ande tx force TRANSACTION`",
        )?;
        Sponsor::open(self.open().await?, address).await
    }
}

impl SourceArgs {
    pub(super) fn open<'a>(&self, l1: &'a L1) -> Result<Sources<'a>> {
        Sources::new((!self.direct).then_some(&self.node), l1)
    }
}
