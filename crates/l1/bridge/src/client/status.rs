//! Reads the bridge's balance, caps and counters.

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
};
use ande_client::provider::call_bounded;
use ande_client::provider::{unless_failed, unless_reverted};
use ande_contracts::AndeAttesters;
use eyre::Result;
use serde::Serialize;

use super::{connection::BridgeClient, outlook::Outlook};

/// The committee that signs roots.
#[derive(Debug, Serialize)]
pub struct Attesters {
    /// The members' addresses.
    pub keys: Vec<Address>,
    /// Number of signatures that a root needs.
    pub threshold: u64,
}

/// The newest record whose delay has passed. Its block is the exit block.
#[derive(Debug, Serialize)]
pub struct ReadyRecord {
    /// The rollup block of the record.
    pub height: u64,
    state_root: B256,
}

/// A value is `None` if the bridge lacks the capability that it belongs to.
#[derive(Debug, Serialize)]
pub struct Status {
    /// The bridge on L1.
    pub bridge: Address,
    /// The gate on the rollup.
    pub gate: Address,
    /// The bridge's balance in wei.
    pub held: U256,
    /// The balance in wei above which deposits are rejected. A bridge without an admin has none
    /// while the chain is halted.
    pub cap: Option<U256>,
    /// Whether each token has a deposit cap.
    pub caps_tokens: bool,
    /// The unused part of today's withdrawal limit.
    pub left_today: Option<U256>,
    /// The forced inclusion fee of a deposit.
    pub fee: U256,
    /// The strike, pending changes and the end.
    #[serde(flatten)]
    pub outlook: Outlook,
    /// Number of messages sent from L1.
    pub deposits: u64,
    /// Number of those messages that the rollup has received.
    pub arrived: u64,
    /// Number of those messages that their recipient rejected, and that wait at the gate.
    pub undelivered: u64,
    /// Number of messages sent from the rollup.
    pub withdrawals: u64,
    /// The ether that daily limits have withheld.
    pub total_owed: Option<U256>,
    /// The part of `total_owed` that no daily limit has released yet.
    pub backlog: Option<U256>,
    /// The contract that accepts roots.
    pub verifier: Option<Address>,
    /// Also `None` if the verifier is not a committee.
    pub attesters: Option<Attesters>,
    /// Also `None` before the first record is ready.
    pub ready_record: Option<ReadyRecord>,
}

impl Status {
    /// Reads the status from both chains.
    pub async fn read(client: &BridgeClient) -> Result<Self> {
        let BridgeClient { bridge, gate, capabilities, .. } = client;
        let l1 = bridge.provider();
        let verifier =
            if capabilities.has_verifier() { Some(bridge.verifier().call().await?) } else { None };
        let committee = match verifier {
            Some(it) => unless_failed(call_bounded(AndeAttesters::new(it, l1).committee()).await)?,
            None => None,
        };
        let ready = if capabilities.has_exit() {
            Some(bridge.exitState().call().await?).filter(|state| state.height != 0)
        } else {
            None
        };
        let (mut left_today, mut total_owed, mut backlog) = (None, None, None);
        if let Some(limited) = client.limited() {
            left_today = Some(limited.leftToday().call().await?);
            if capabilities.queues_debts() {
                total_owed = Some(limited.totalOwed().call().await?);
                backlog = Some(limited.backlog().call().await?);
            }
        }
        Ok(Self {
            bridge: *bridge.address(),
            gate: *gate.address(),
            held: l1.get_balance(*bridge.address()).await?,
            cap: unless_reverted(bridge.cap().call().await)?,
            // No token has the address zero, so its cap is the default of all tokens.
            caps_tokens: client.token_cap(Address::ZERO).await?.is_some(),
            left_today,
            fee: bridge.fee().call().await?,
            outlook: Outlook::read(client).await?,
            deposits: bridge.sent().call().await?,
            arrived: gate.arrived().call().await?,
            undelivered: gate.undelivered().call().await?,
            withdrawals: gate.sent().call().await?,
            total_owed,
            backlog,
            verifier,
            attesters: committee
                .map(|it| Attesters { keys: it.keys, threshold: it.threshold.saturating_to() }),
            ready_record: ready
                .map(|it| ReadyRecord { height: it.height, state_root: it.stateRoot }),
        })
    }
}
