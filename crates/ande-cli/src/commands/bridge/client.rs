//! Finds the L1 bridge and the L2 gate through a rollup node.

use alloy::{
    contract::Error as CallError,
    primitives::{Address, B256, Bytes, U256},
    providers::{DynProvider, Provider as _},
    sol_types::SolValue as _,
};
use ande_contracts::{
    AndeBridge::AndeBridgeInstance,
    AndeGate::{self, AndeGateInstance},
};
use ande_execution::GATE;
use ande_forks::date;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use url::Url;

use crate::amount::format_tokens;

/// JSON-RPC error code for pruned history (EIP-4444).
const PRUNED: i64 = 4444;

/// The L2 and L1 endpoints.
#[derive(Debug, Args)]
pub(super) struct Endpoints {
    /// JSON-RPC endpoint of a rollup node that you trust; the bridge address is read from it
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
}

pub(super) struct BridgeClient {
    pub(super) bridge: AndeBridgeInstance<DynProvider>,
    pub(super) gate: AndeGateInstance<DynProvider>,
}

impl Endpoints {
    /// Connects to both chains and checks that the L1 is the one the gate names.
    pub(super) async fn open(&self) -> Result<BridgeClient> {
        let Self { node, l1_rpc } = self;
        let [l2, l1] = [crate::deployment::provider(node)?, crate::deployment::provider(l1_rpc)?];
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
        ensure!(
            !l1.get_code_at(bridge).await?.is_empty(),
            "the genesis names the bridge {bridge}, but L1 has no contract at that address"
        );
        Ok(BridgeClient { bridge: AndeBridgeInstance::new(bridge, l1), gate })
    }
}

/// Status of a message from L1 to the rollup.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all(deserialize = "camelCase"))]
pub(super) struct Deposit {
    pub(super) block_number: Option<u64>,
    delivered: bool,
    pub(super) retry: Option<Bytes>,
}

impl Deposit {
    pub(super) fn words(&self) -> String {
        match (self.block_number, &self.retry) {
            (None, _) => "arrives once its L1 block is final".to_owned(),
            (Some(block), None) => format!("arrived in block {block}"),
            (Some(_), Some(input)) => {
                format!("its recipient rejected it; to retry: cast send {GATE} {input}")
            }
        }
    }
}

/// Status of a message from the rollup to L1.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all(deserialize = "camelCase"))]
pub(super) struct Withdrawal {
    pub(super) message: Addressed,
    pub(super) state: State,
    ready_at: Option<u64>,
    pub(super) record: Option<Bytes>,
    pub(super) claim: Option<Bytes>,
    /// Ether that the daily limit has withheld from the recipient.
    #[serde(default)]
    pub(super) owed: U256,
    /// Tokens that the token bridge's daily limit has withheld from the recipient.
    #[serde(default)]
    pub(super) owed_tokens: Option<OwedTokens>,
}

/// Tokens withheld by the daily limit of a token bridge.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct OwedTokens {
    /// The token's bridge.
    pub(super) by: Address,
    pub(super) to: Address,
    pub(super) amount: U256,
}

impl OwedTokens {
    pub(super) fn words(&self) -> String {
        let Self { by, to, amount } = self;
        format!(
            "claimed; {amount} smallest units exceed the token's daily limit. After midnight UTC, \
             run: cast send {by} 'collect(address)' {to}"
        )
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Addressed {
    pub(super) to: Address,
    payload: Bytes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum State {
    Sent,
    Posted,
    Recorded,
    Ready,
    Claimed,
}

impl Withdrawal {
    pub(super) fn words(&self) -> String {
        match self.state {
            State::Sent => "waits for a batch".to_owned(),
            State::Posted => "waits for its root to be recorded".to_owned(),
            State::Recorded => format!("can be claimed at {}", date(self.ready_at.unwrap_or(0))),
            State::Ready => "can be claimed".to_owned(),
            State::Claimed => self
                .owed_tokens
                .as_ref()
                .map_or_else(|| claimed_ether(self.owed), OwedTokens::words),
        }
    }
}

/// Describes a claimed withdrawal, of which the daily limit has withheld `owed`.
pub(super) fn claimed_ether(owed: U256) -> String {
    match owed.is_zero() {
        true => "claimed".to_owned(),
        false => format!(
            "claimed; {} ether exceed the daily limit: claim again after midnight UTC",
            format_tokens(owed)
        ),
    }
}

impl BridgeClient {
    pub(super) async fn deposit(&self, number: u64) -> Result<Deposit> {
        ensure!(number < self.bridge.sent().call().await?, "the bridge has no deposit {number}");
        let found: Option<_> =
            self.gate.provider().client().request("ande_getDeposit", (number,)).await?;
        Ok(found.unwrap_or_default())
    }

    /// Returns the current number of a transaction's withdrawal. The number changes if a new era
    /// reorgs out the block.
    pub(super) async fn number_of(&self, transaction: B256) -> Result<u64> {
        let receipt = self.gate.provider().get_transaction_receipt(transaction).await?;
        let sent = receipt.and_then(|receipt| receipt.decoded_log::<AndeGate::Sent>());
        Ok(sent
            .wrap_err(
                "the withdrawal's block was reorged out; nodes will include it in a later block",
            )?
            .number)
    }

    pub(super) async fn withdrawal(&self, number: u64) -> Result<Withdrawal> {
        let asked = self.gate.provider().client().request("ande_getMessageProof", (number,));
        let found: Option<Withdrawal> = match asked.await {
            Err(error) if error.as_error_resp().is_some_and(|it| it.code == PRUNED) => bail!(
                "the node has pruned the receipt of withdrawal {number}: pass a node that keeps \
                 all receipts with --node"
            ),
            found => found?,
        };
        let mut found = found.wrap_err_with(|| format!("the rollup has no withdrawal {number}"))?;
        if self.bridge.claimed(number).call().await? {
            found.state = State::Claimed;
            found.owed = self.bridge.owed(found.message.to).call().await?;
            found.owed_tokens = self.owed_tokens(&found.message).await?;
        }
        Ok(found)
    }

    /// Returns the tokens withheld from the recipient, or `None` if the message is not a token
    /// transfer.
    async fn owed_tokens(&self, message: &Addressed) -> Result<Option<OwedTokens>> {
        let transfer = <(Bytes, Bytes, U256)>::abi_decode_params(&message.payload).ok();
        let Some(to) = transfer.and_then(|(_, to, _)| Address::try_from(&to[..]).ok()) else {
            return Ok(None);
        };
        // Token bridges have the same `owed` function as the ether bridge.
        match AndeBridgeInstance::new(message.to, self.bridge.provider()).owed(to).call().await {
            Ok(amount) => {
                Ok((!amount.is_zero()).then_some(OwedTokens { by: message.to, to, amount }))
            }
            // The request got no response, or a retryable error.
            Err(CallError::TransportError(error))
                if error.as_error_resp().is_none_or(|it| it.is_retry_err()) =>
            {
                Err(error.into())
            }
            Err(_) => Ok(None),
        }
    }
}
