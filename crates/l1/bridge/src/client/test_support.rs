//! Scripted endpoints for the unit tests of the client.

use alloy::{
    primitives::{Address, Bytes},
    providers::{Provider as _, ProviderBuilder, mock::Asserter},
    rpc::types::Block,
    sol_types::SolValue,
};
use ande_contracts::{AndeBridge, AndeGate};
use ande_l1::BridgeCapabilities;
use serde::Serialize;

use super::connection::BridgeClient;

pub(super) const BRIDGE: Address = Address::repeat_byte(0xb1);

/// The responses of an endpoint, in the order of the requests.
#[derive(Default)]
pub(super) struct Responses(Asserter);

impl Responses {
    pub(super) fn json(&self, value: impl Serialize) -> &Self {
        self.0.push_success(&value);
        self
    }

    pub(super) fn returns(&self, value: impl SolValue) -> &Self {
        self.json(Bytes::from(value.abi_encode()))
    }

    pub(super) fn block_at(&self, time: u64) -> &Self {
        let mut block: Block = Block::default();
        block.header.inner.timestamp = time;
        self.json(block)
    }

    pub(super) fn fails(&self, message: &'static str) -> &Self {
        self.0.push_failure_msg(message);
        self
    }

    /// Creates a client with these responses from L1.
    pub(super) fn client(&self, rollup: &Self) -> BridgeClient {
        self.client_with_code(rollup, &AndeBridge::DEPLOYED_BYTECODE)
    }

    /// Like [`Self::client`], but the bridge has no capabilities.
    pub(super) fn client_without_capabilities(&self, rollup: &Self) -> BridgeClient {
        self.client_with_code(rollup, &[])
    }

    fn client_with_code(&self, rollup: &Self, code: &[u8]) -> BridgeClient {
        let [l1, rollup] = [self, rollup]
            .map(|it| ProviderBuilder::new().connect_mocked_client(it.0.clone()).erased());
        BridgeClient {
            bridge: AndeBridge::new(BRIDGE, l1),
            gate: AndeGate::new(ande_execution::GATE, rollup),
            capabilities: BridgeCapabilities::from_code(code),
            node: "http://rollup.invalid".parse().unwrap(),
            l1_rpc: "http://l1.invalid".parse().unwrap(),
        }
    }
}
