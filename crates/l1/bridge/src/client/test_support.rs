//! Scripted endpoints for the unit tests of the client.

use alloy::{
    primitives::{Address, Bytes},
    providers::{Provider as _, ProviderBuilder, mock::Asserter},
    rpc::types::Block,
    sol_types::{SolCall as _, SolValue},
};
use ande_contracts::{AndeBridge, AndeBridgeProxy, AndeGate};
use ande_l1::{BridgeCapabilities, LimitedBridge};
use serde::Serialize;

use super::connection::BridgeClient;

pub(super) const BRIDGE: Address = Address::repeat_byte(0xb1);

/// Returns code that loads each selector with `PUSH4`, as a contract's dispatcher does.
fn dispatcher(selectors: &[[u8; 4]]) -> Vec<u8> {
    selectors.iter().flat_map(|selector| [0x63].into_iter().chain(*selector)).collect()
}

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
        self.client_with_code(rollup, &AndeBridgeProxy::DEPLOYED_BYTECODE)
    }

    /// Like [`Self::client`], but the bridge has a daily limit and a successor instead of an admin.
    pub(super) fn client_without_admin(&self, rollup: &Self) -> BridgeClient {
        let functions =
            [LimitedBridge::successorCall::SELECTOR, AndeBridge::verifierCall::SELECTOR];
        self.client_with_code(rollup, &dispatcher(&functions))
    }

    /// Like [`Self::client`], but the bridge has no capabilities.
    pub(super) fn client_without_capabilities(&self, rollup: &Self) -> BridgeClient {
        self.client_with_code(rollup, &dispatcher(&[LimitedBridge::successorCall::SELECTOR]))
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
