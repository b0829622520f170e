//! Connects to the bridge on L1 for the commands that must work without a running rollup.

use std::{path::PathBuf, time::Duration};

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    providers::{DynProvider, Provider as _},
    sol_types::SolCall,
};
use ande_client::provider::provider;
use ande_config::{Genesis, NodeConfig, Overrides};
use ande_contracts::AndeBridge;
use ande_forks::date;
use ande_l1::{BridgeCapabilities, L1Client};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use url::Url;

use super::{client::Endpoints, trust::TrustedBridge};

/// Timeout for one L1 request.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Selects the bridge and the source of the rollup's state.
#[derive(Debug, Args)]
pub(super) struct Target {
    /// JSON-RPC endpoint of a rollup node
    #[arg(long, value_name = "URL", required_unless_present_any = ["config", "bridge", "network"])]
    pub(super) node: Option<Url>,
    /// Configuration file of a stopped or restored node, instead of --node
    #[arg(long, short, value_name = "FILE", conflicts_with = "node")]
    config: Option<PathBuf>,
    #[command(flatten)]
    trusted: TrustedBridge,
    /// L1 JSON-RPC endpoint [default: l1.rpc_urls of --config]
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        required_unless_present = "config"
    )]
    l1_rpc: Option<Url>,
}

impl Target {
    /// Loads `--config`, with `--l1-rpc` in place of its endpoints.
    pub(super) fn config(&self) -> Result<Option<NodeConfig>> {
        let Some(file) = &self.config else { return Ok(None) };
        let mut config = ande_config::load(file, &Overrides::default())?;
        if let Some(url) = &self.l1_rpc {
            config.l1.rpc_urls = vec![url.clone()];
        }
        Ok(Some(config))
    }

    /// Finds the bridge and connects to it.
    pub(super) async fn open(&self) -> Result<L1Bridge> {
        let config = self.config()?;
        let l1 = config.as_ref().and_then(NodeConfig::contracts);
        let url = self.l1_rpc.as_ref().or(l1.and_then(|l1| l1.rpc_urls.first()));
        let url = url.wrap_err("the configuration has no L1 endpoint: pass --l1-rpc")?.clone();
        let got = provider(&url)?.get_chain_id().await;
        let got = got.wrap_err_with(|| format!("the L1 endpoint {url} does not respond"))?;
        // A deployer gets the same addresses on every chain, so check the chain ID.
        if let Some(wanted) = l1.map(|l1| l1.chain_id).filter(|wanted| *wanted != got) {
            bail!("l1.chain_id is {wanted}, but the L1 endpoint serves chain {got}");
        }
        let trusted = match &config {
            Some(config) if self.trusted.bridge.is_none() => Some(
                Genesis::read(config)?.bridge().wrap_err("the chain's genesis has no bridge")?,
            ),
            _ => self.trusted.address(got).await?,
        };
        let address = match (trusted, self.node.clone()) {
            (Some(address), _) => address,
            (None, Some(node)) => {
                let (l1_rpc, trusted) = (url.clone(), TrustedBridge::default());
                *Endpoints { node, l1_rpc, trusted }.open_to_send().await?.bridge.address()
            }
            (None, None) => bail!("no chain given: pass --network, --config or --bridge"),
        };
        L1Bridge::connect(url, address).await
    }
}

/// A connection to L1 and the address of the bridge.
pub(super) struct L1Bridge {
    pub(super) address: Address,
    pub(super) client: L1Client,
    pub(super) provider: DynProvider,
    pub(super) url: Url,
}

/// The bridge's progress towards its end.
pub(super) struct Ending {
    pub(super) has_ended: bool,
    /// The time from which anyone can end the bridge; 0 if it has never had a deposit.
    pub(super) ends_at: u64,
    /// The exit block; 0 if no record is ready.
    pub(super) height: u64,
    /// The state root of the exit block; zero if no record is ready.
    pub(super) state_root: B256,
}

impl L1Bridge {
    pub(super) async fn connect(url: Url, address: Address) -> Result<Self> {
        let provider = provider(&url)?;
        let chain_id = provider.get_chain_id().await;
        let chain_id =
            chain_id.wrap_err_with(|| format!("the L1 endpoint {url} does not respond"))?;
        let client = L1Client::new(std::slice::from_ref(&url), chain_id, TIMEOUT)?;
        client.wait_out_rate_limits();
        let bridge = Self { address, client, provider, url };
        let state = bridge.ask(&AndeBridge::stateCall {}).await;
        state.wrap_err_with(|| format!("L1 has no bridge at {address}"))?;
        Ok(bridge)
    }

    /// Calls a view function of the bridge.
    pub(super) async fn ask<C: SolCall>(&self, call: &C) -> Result<C::Return> {
        self.read(self.address, call).await
    }

    /// Calls a view function of any contract.
    pub(super) async fn read<C: SolCall>(&self, to: Address, call: &C) -> Result<C::Return> {
        Ok(self.client.call(to, call, BlockId::latest()).await?)
    }

    /// Reads the bridge's progress towards its end.
    ///
    /// # Errors
    /// The bridge has no exit, or a successor has taken over.
    pub(super) async fn ending(&self) -> Result<Ending> {
        let capabilities =
            BridgeCapabilities::read(&self.client, self.address, BlockId::latest()).await?;
        ensure!(
            capabilities.has_exit(),
            "the bridge at {} has no exit: it cannot be ended. Only `ande bridge claim` for a \
             recorded withdrawal, or a successor that the chain's owner names, releases its funds",
            self.address
        );
        if self.ask(&AndeBridge::hasMovedCall {}).await? {
            let successor = self.ask(&AndeBridge::successorCall {}).await?;
            bail!("the bridge has handed its funds over to {successor} and has no exit any more");
        }
        // The exit state is read second, because it is fixed only once the bridge has ended.
        let has_ended = self.ask(&AndeBridge::hasEndedCall {}).await?;
        let state = self.ask(&AndeBridge::exitStateCall {}).await?;
        let ends_at = self.ask(&AndeBridge::endsAtCall {}).await?.saturating_to();
        Ok(Ending { has_ended, ends_at, height: state.height, state_root: state.stateRoot })
    }
}

impl Ending {
    /// Describes the exit state.
    pub(super) fn state_words(&self) -> String {
        match self.state_root.is_zero() {
            true => {
                "none, because no record has become ready: every deposit goes back to its sender"
                    .to_owned()
            }
            false => format!("block {}, state root {}", self.height, self.state_root),
        }
    }

    /// Says when the bridge can be ended.
    pub(super) fn time_words(&self) -> String {
        match self.ends_at {
            0 => "the bridge has never had a deposit, so it cannot be ended".to_owned(),
            time => format!(
                "anyone can run `ande bridge end` from {} on, unless a newer record becomes ready",
                date(time)
            ),
        }
    }
}
