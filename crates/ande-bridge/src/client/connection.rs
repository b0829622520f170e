//! Connects to the L1 bridge and the L2 gate.

use alloy::{
    contract::Error as CallError,
    eips::BlockId,
    providers::{DynProvider, Provider as _},
};
use ande_contracts::{AndeBridge::AndeBridgeInstance, AndeGate::AndeGateInstance};
use ande_execution::GATE;
use ande_l1::BridgeCapabilities;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use url::Url;

use super::trust::TrustedBridge;

/// JSON-RPC error code for pruned history (EIP-4444).
pub(super) const PRUNED: i64 = 4444;

/// The L2 and L1 endpoints, and the bridge between them.
#[derive(Debug, Args)]
pub(super) struct Endpoints {
    /// JSON-RPC endpoint of a rollup node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    pub(super) node: Url,
    /// L1 JSON-RPC endpoint
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        default_value = "http://127.0.0.1:18545"
    )]
    pub(super) l1_rpc: Url,
    #[command(flatten)]
    pub(super) trusted: TrustedBridge,
}

pub(super) struct BridgeClient {
    pub(super) bridge: AndeBridgeInstance<DynProvider>,
    pub(super) gate: AndeGateInstance<DynProvider>,
    pub(super) capabilities: BridgeCapabilities,
}

impl Endpoints {
    /// Connects to both chains for reading. Unless the user names the bridge, the node does.
    pub(super) async fn open(&self) -> Result<BridgeClient> {
        Ok(self.connect().await?.0)
    }

    /// Connects to both chains for sending. The node may name the bridge only on a development L1.
    pub(super) async fn open_to_send(&self) -> Result<BridgeClient> {
        let (client, is_trusted) = self.connect().await?;
        ensure!(
            is_trusted || ande_l1::is_development_chain(client.bridge.provider()).await?,
            "only the rollup node names the bridge, and a dishonest node could name a contract \
             that keeps your funds: pass the chain's network.json with --network, or the bridge's \
             address with --bridge"
        );
        Ok(client)
    }

    /// Checks that the gate names this L1 and the user's bridge. Also returns whether the user
    /// names a bridge.
    async fn connect(&self) -> Result<(BridgeClient, bool)> {
        let Self { node, l1_rpc, trusted } = self;
        let [l2, l1] =
            [ande_client::provider::provider(node)?, ande_client::provider::provider(l1_rpc)?];
        let code = l2.get_code_at(GATE).await;
        let code = code.wrap_err_with(|| {
            format!("the rollup node at {node} does not respond; check --node")
        })?;
        ensure!(
            !code.is_empty(),
            "the chain at {node} has no bridge: its genesis has no gate contract"
        );
        let gate = AndeGateInstance::new(GATE, l2);
        let got = l1.get_chain_id().await;
        let got = got.wrap_err_with(|| {
            format!("the L1 endpoint {l1_rpc} does not respond; check --l1-rpc")
        })?;
        let wanted = gate.otherChainId().call().await?;
        ensure!(got == wanted, "the bridge is on chain {wanted}, but --l1-rpc serves chain {got}");
        let bridge = gate.bridge().call().await?;
        let trusted = trusted.address(got).await?;
        if let Some(trusted) = trusted {
            ensure!(
                bridge == trusted,
                "the node at {node} names the bridge {bridge} instead of {trusted}, so it serves \
                 another chain or is dishonest; pass another --node"
            );
        }
        let code = l1.get_code_at(bridge).await?;
        ensure!(
            !code.is_empty(),
            "the genesis names the bridge {bridge}, but L1 has no contract at that address"
        );
        let (bridge, capabilities) =
            (AndeBridgeInstance::new(bridge, l1), BridgeCapabilities::from_code(&code));
        Ok((BridgeClient { bridge, gate, capabilities }, trusted.is_some()))
    }
}

impl BridgeClient {
    /// Returns the rollup's chain ID as L1 has it, for signing transactions on the rollup.
    pub(super) async fn l2_chain_id(&self) -> Result<u64> {
        Ok(self.bridge.otherChainId().call().await?)
    }

    /// Returns the timestamp of the latest L1 block.
    pub(super) async fn l1_time(&self) -> Result<u64> {
        let block = self.bridge.provider().get_block(BlockId::latest()).await?;
        Ok(block.wrap_err("the L1 endpoint returned no latest block")?.header.timestamp)
    }

    /// Returns whether the bridge has ended. A bridge without an exit cannot end.
    pub(super) async fn has_ended(&self) -> Result<bool> {
        Ok(self.capabilities.has_exit() && self.bridge.hasEnded().call().await?)
    }
}

/// Returns `None` if the call reverted. Any other failure stays an error, so that an outage never
/// skips a check.
pub(crate) fn unless_reverted<T>(result: Result<T, CallError>) -> Result<Option<T>> {
    // Clients differ in how they report a revert without data.
    let is_revert = |text: &str| text.to_lowercase().contains("revert");
    match result {
        Err(CallError::TransportError(error))
            if error.as_error_resp().is_some_and(|it| {
                is_revert(&it.message) || it.data.as_ref().is_some_and(|it| is_revert(it.get()))
            }) =>
        {
            Ok(None)
        }
        result => Ok(Some(result?)),
    }
}

/// Returns `None` if a call to an untrusted contract failed in any way, such as by running out of
/// gas or returning garbage. A missing response or a rate limit stays an error.
pub(super) fn unless_failed<T>(result: Result<T, CallError>) -> Result<Option<T>> {
    match result {
        Err(CallError::TransportError(error))
            if error.as_error_resp().is_none_or(|it| {
                // A contract chooses its revert reason, which can look like a rate limit.
                it.is_retry_err() && !it.message.contains("revert")
            }) =>
        {
            Err(error.into())
        }
        result => Ok(result.ok()),
    }
}
