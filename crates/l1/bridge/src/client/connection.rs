//! Connects to the L1 bridge and the L2 gate.

use alloy::providers::{DynProvider, Provider as _};
use ande_client::provider::l1_time;
use ande_contracts::{AndeBridge::AndeBridgeInstance, AndeGate::AndeGateInstance};
use ande_execution::GATE;
use ande_l1::{BridgeCapabilities, LimitedBridge::LimitedBridgeInstance};
use eyre::{Context as _, Result, ensure};
use url::Url;

use super::trust::TrustedBridge;

/// JSON-RPC error code for pruned history (EIP-4444).
pub(super) const PRUNED: i64 = 4444;

/// A connection to the bridge on L1 and to its gate on the rollup.
#[derive(Debug)]
pub struct BridgeClient {
    pub(super) bridge: AndeBridgeInstance<DynProvider>,
    pub(super) gate: AndeGateInstance<DynProvider>,
    pub(super) capabilities: BridgeCapabilities,
    pub(super) node: Url,
    pub(super) l1_rpc: Url,
}

impl BridgeClient {
    /// Connects to both chains for reading. Unless the user names the bridge, the node does.
    pub async fn open(node: &Url, l1_rpc: &Url, trusted: &TrustedBridge) -> Result<Self> {
        Ok(Self::connect(node, l1_rpc, trusted).await?.0)
    }

    /// Connects to both chains for sending. The node may name the bridge only on a development L1.
    pub async fn open_to_send(node: &Url, l1_rpc: &Url, trusted: &TrustedBridge) -> Result<Self> {
        let (client, is_trusted) = Self::connect(node, l1_rpc, trusted).await?;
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
    async fn connect(node: &Url, l1_rpc: &Url, trusted: &TrustedBridge) -> Result<(Self, bool)> {
        let l2 = ande_client::provider::provider(node)?;
        let code = l2.get_code_at(GATE).await;
        let code = code.wrap_err_with(|| {
            format!("the rollup node at {node} does not respond; check --node")
        })?;
        ensure!(
            !code.is_empty(),
            "the chain at {node} has no bridge: its genesis has no gate contract"
        );
        let gate = AndeGateInstance::new(GATE, l2);
        let l1 = ande_client::provider::connect(l1_rpc).await.wrap_err("check --l1-rpc")?;
        let (got, l1) = (l1.chain_id(), l1.provider().erased());
        let wanted = gate.otherChainId().call().await?;
        ensure!(got == wanted, "the bridge is on chain {wanted}, but --l1-rpc serves chain {got}");
        let bridge = gate.bridge().call().await?;
        let trusted = trusted.address(got)?;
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
        let (node, l1_rpc) = (node.clone(), l1_rpc.clone());
        Ok((Self { bridge, gate, capabilities, node, l1_rpc }, trusted.is_some()))
    }

    /// Returns the rollup's chain ID as L1 has it, for signing transactions on the rollup.
    pub(super) async fn l2_chain_id(&self) -> Result<u64> {
        Ok(self.bridge.otherChainId().call().await?)
    }

    /// Returns the timestamp of the latest L1 block.
    pub(super) async fn l1_time(&self) -> Result<u64> {
        l1_time(self.bridge.provider()).await
    }

    /// Returns the functions of the daily limit and the successor, if the bridge has them.
    pub(super) fn limited(&self) -> Option<LimitedBridgeInstance<&DynProvider>> {
        let limited = LimitedBridgeInstance::new(*self.bridge.address(), self.bridge.provider());
        (!self.capabilities.has_admin()).then_some(limited)
    }

    /// Returns whether the bridge has ended. A bridge without an exit cannot end.
    pub(super) async fn has_ended(&self) -> Result<bool> {
        Ok(self.capabilities.has_exit() && self.bridge.hasEnded().call().await?)
    }
}
