//! Connects to the bridge on L1 for the commands that must work without a running rollup.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    providers::{DynProvider, Provider as _},
    sol_types::SolCall,
};
use ande_client::provider::connect;
use ande_config::NodeConfig;
use ande_contracts::AndeBridge;
use ande_l1::{BridgeCapabilities, L1Client, LimitedBridge};
use ande_primitives::forks::date;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use url::Url;

use super::{connection::BridgeClient, trust::TrustedBridge};

/// A connection to L1 and the address of the bridge.
#[derive(Debug)]
pub struct L1Bridge {
    /// The bridge's address.
    pub address: Address,
    pub(super) capabilities: BridgeCapabilities,
    pub(super) client: L1Client,
    pub(super) provider: DynProvider,
    /// The L1 endpoint.
    pub url: Url,
}

/// The bridge's progress towards its end.
#[derive(Debug)]
pub struct Ending {
    /// Whether the bridge has ended.
    pub has_ended: bool,
    /// The time from which anyone can end the bridge; 0 if it has never had a deposit.
    pub ends_at: u64,
    /// The exit block; 0 if no record is ready.
    pub height: u64,
    /// The state root of the exit block; zero if no record is ready.
    pub state_root: B256,
}

impl L1Bridge {
    /// Connects to the bridge through `l1_rpc`, or else through the configured L1 endpoint. The
    /// rollup `node` may name the bridge only on a development L1.
    pub async fn open(
        config: Option<&NodeConfig>,
        l1_rpc: Option<&Url>,
        node: Option<&Url>,
        trusted: &TrustedBridge,
    ) -> Result<Self> {
        let l1 = config.and_then(NodeConfig::contracts);
        let url = l1_rpc.or(l1.and_then(|l1| l1.rpc_urls.first()));
        let url = url.wrap_err("the configuration has no L1 endpoint: pass --l1-rpc")?.clone();
        let got = connect(&url).await?.chain_id();
        // A deployer gets the same addresses on every chain, so check the chain ID.
        if let Some(wanted) = l1.map(|l1| l1.chain_id).filter(|wanted| *wanted != got) {
            bail!("l1.chain_id is {wanted}, but the L1 endpoint serves chain {got}");
        }
        let address = match (trusted.address(got)?, node) {
            (Some(address), _) => address,
            (None, Some(node)) => {
                *BridgeClient::open_to_send(node, &url, trusted).await?.bridge.address()
            }
            (None, None) => bail!("no chain given: pass --network, --config or --bridge"),
        };
        Self::connect(url, address).await
    }

    pub(super) async fn connect(url: Url, address: Address) -> Result<Self> {
        let client = connect(&url).await?;
        let provider = client.provider().erased();
        let state = client.call(address, &AndeBridge::stateCall {}, BlockId::latest()).await;
        state.wrap_err_with(|| format!("L1 has no bridge at {address}"))?;
        let capabilities = BridgeCapabilities::read(&client, address, BlockId::latest()).await?;
        Ok(Self { address, capabilities, client, provider, url })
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
    pub async fn ending(&self) -> Result<Ending> {
        ensure!(
            self.capabilities.has_exit(),
            "the bridge at {} has no exit: it cannot be ended. Only `ande bridge claim` for a \
             recorded withdrawal, or a successor that the chain's owner names, releases its funds",
            self.address
        );
        if !self.capabilities.has_admin() && self.ask(&LimitedBridge::hasMovedCall {}).await? {
            let successor = self.ask(&LimitedBridge::successorCall {}).await?;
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
    pub fn state_words(&self) -> String {
        match self.state_root.is_zero() {
            true => {
                "none, because no record has become ready: every deposit goes back to its sender"
                    .to_owned()
            }
            false => format!("block {}, state root {}", self.height, self.state_root),
        }
    }

    /// Says when the bridge can be ended.
    pub fn time_words(&self) -> String {
        match self.ends_at {
            0 => "the bridge has never had a deposit, so it cannot be ended".to_owned(),
            time => format!(
                "anyone can run `ande bridge end` from {} on, unless a newer record becomes ready",
                date(time)
            ),
        }
    }
}
