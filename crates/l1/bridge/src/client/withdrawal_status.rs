//! The status of a message from the rollup to L1: the node's proof, compared with the bridge.

use alloy::{
    primitives::{Address, B256, Bytes, U256, keccak256},
    providers::Provider as _,
    sol_types::{SolCall as _, SolValue as _},
};
use ande_contracts::{AndeBridge, AndeExit, AndeGate};
use ande_primitives::forks::date;
use eyre::{ContextCompat as _, Result, bail};
use serde::{Deserialize, Serialize};

use super::{
    connection::{BridgeClient, PRUNED},
    debt::Debt,
    outlook::ENDED,
};

/// Status of a message from the rollup to L1.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all(deserialize = "camelCase"))]
pub struct Withdrawal {
    pub(super) message: Message,
    pub(super) block_number: u64,
    pub(super) state: State,
    ready_at: Option<u64>,
    pub(super) record: Option<Bytes>,
    pub(super) claim: Option<Bytes>,
    /// Ether that the daily limit has withheld from the recipient.
    #[serde(skip_deserializing)]
    owed: U256,
    /// The details of `owed`.
    #[serde(skip_deserializing)]
    owed_ether: Option<Debt>,
    /// Tokens that the token bridge's daily limit has withheld from the recipient.
    #[serde(skip_deserializing)]
    owed_tokens: Option<Debt>,
    /// Whether the node still names a record that L1 does not have.
    #[serde(skip_deserializing)]
    struck: bool,
    /// Whether the withdrawal needs a record, which a strike prevents.
    #[serde(skip_deserializing)]
    pub(super) waits_for_lift: bool,
    /// `None` if the bridge has no exit.
    #[serde(skip_deserializing)]
    bridge_ended: Option<bool>,
    /// Whether the bridge records a root only after its verifier has accepted it.
    #[serde(skip)]
    needs_verifier: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Message {
    pub(super) number: u64,
    pub(super) from: Address,
    pub(super) to: Address,
    pub(super) amount: U256,
    pub(super) payload: Bytes,
}

impl From<Message> for AndeExit::Message {
    fn from(Message { number, from, to, amount, payload }: Message) -> Self {
        Self { number, from, to, amount, payload }
    }
}

impl Message {
    /// Equals `leaf` in `Message.sol`.
    pub(super) fn leaf(&self) -> B256 {
        let Self { number, from, to, amount, payload } = self;
        keccak256((*number, *from, *to, *amount, keccak256(payload)).abi_encode())
    }

    /// Returns the contract that pays this message and the account that it pays, or `None` if the
    /// message transfers neither ether nor tokens.
    pub(super) fn payment(&self, bridge: Address) -> Option<(Address, Address)> {
        if !self.amount.is_zero() {
            return Some((bridge, self.to));
        }
        let (_, to, _) = <(Bytes, Bytes, U256)>::abi_decode_params(&self.payload).ok()?;
        Some((self.to, Address::try_from(&to[..]).ok()?))
    }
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
    /// Returns what the recipient of a claimed withdrawal is still owed.
    pub(super) fn debt(&self) -> Option<&Debt> {
        self.owed_ether.as_ref().or(self.owed_tokens.as_ref())
    }

    /// Returns whether the bridge ended before the withdrawal became ready.
    pub(super) fn needs_exit(&self) -> bool {
        self.bridge_ended == Some(true) && self.state < State::Ready
    }

    /// Describes the status and the next step.
    pub fn words(&self) -> String {
        match self.state {
            _ if self.needs_exit() => format!("cannot be claimed: {ENDED}"),
            State::Sent => "waits for a batch".to_owned(),
            State::Posted if self.waits_for_lift => {
                "waits for the guardian to lift its strike; see `ande bridge status`".to_owned()
            }
            State::Posted if self.struck => {
                "waits for a new record: the guardian struck its record, or --l1-rpc lags"
                    .to_owned()
            }
            State::Posted if self.needs_verifier && self.record.is_none() => {
                "waits for attesters".to_owned()
            }
            State::Posted => "waits for its root to be recorded".to_owned(),
            State::Recorded => format!("can be claimed at {}", date(self.ready_at.unwrap_or(0))),
            State::Ready => "can be claimed".to_owned(),
            State::Claimed => claimed(self.debt()),
        }
    }
}

/// Describes a claimed withdrawal.
pub(super) fn claimed(debt: Option<&Debt>) -> String {
    debt.map_or("claimed".to_owned(), |debt| format!("claimed; {}", debt.words()))
}

impl BridgeClient {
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

    /// Reads the status of a message from the rollup to L1.
    pub async fn withdrawal(&self, number: u64) -> Result<Withdrawal> {
        let asked = self.gate.provider().client().request("ande_getMessageProof", (number,));
        let found: Option<Withdrawal> = match asked.await {
            Err(error) if error.as_error_resp().is_some_and(|it| it.code == PRUNED) => bail!(
                "the node has pruned the receipt of withdrawal {number}: pass a node that keeps \
                 all receipts with --node"
            ),
            found => found?,
        };
        let mut found = found.wrap_err_with(|| format!("the rollup has no withdrawal {number}"))?;
        found.needs_verifier = self.capabilities.has_verifier();
        if self.capabilities.has_exit() {
            found.bridge_ended = Some(self.bridge.hasEnded().call().await?);
        }
        // A forged message can use up an honest message's number, but not its leaf.
        let is_claimed = if self.capabilities.tracks_claimed_leaves() {
            self.bridge.claimedLeaf(found.message.leaf()).call().await?
        } else {
            self.bridge.claimed(number).call().await?
        };
        if is_claimed {
            found.state = State::Claimed;
            self.read_debt(&mut found).await?;
        } else if found.state >= State::Recorded {
            self.check_record(&mut found).await?;
        }
        if found.state == State::Posted && self.capabilities.has_admin() {
            found.waits_for_lift = self.bridge.struckAt().call().await? != 0;
        }
        Ok(found)
    }

    async fn read_debt(&self, found: &mut Withdrawal) -> Result<()> {
        let bridge = *self.bridge.address();
        let Some((by, to)) = found.message.payment(bridge) else { return Ok(()) };
        match self.debt(by, to).await? {
            Some(debt) if by == bridge => {
                (found.owed, found.owed_ether) = (debt.amount, Some(debt))
            }
            debt => found.owed_tokens = debt,
        }
        Ok(())
    }

    /// Corrects the state by the record on L1. Since the node's last poll, the guardian may have
    /// struck the record, and somebody may have recorded the batch again with a new delay.
    async fn check_record(&self, found: &mut Withdrawal) -> Result<()> {
        let claim = found.claim.as_ref().and_then(|it| AndeBridge::claimCall::abi_decode(it).ok());
        let claim = claim.wrap_err("the node returned an invalid claim; pass another --node")?;
        let records = self.bridge.records(claim.batchIndex).call().await?;
        found.ready_at = records.first().map(|record| record.readyAt);
        match found.ready_at {
            Some(time) if time <= self.l1_time().await? => found.state = State::Ready,
            Some(_) => found.state = State::Recorded,
            None => (found.state, found.claim, found.struck) = (State::Posted, None, true),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::client::test_support::Responses;

    /// Returns a node that reports a withdrawal of ether in `state`.
    fn node(state: &str) -> Responses {
        let (rollup, zero) = (Responses::default(), Address::ZERO);
        let claim = Bytes::from(AndeBridge::claimCall::default().abi_encode());
        rollup.json(json!({
            "message": { "number": 0, "from": zero, "to": zero, "amount": "0x1", "payload": "0x" },
            "blockNumber": 1,
            "state": state,
            "claim": claim,
        }));
        rollup
    }

    /// Describes a withdrawal of ether that the node reports in `state`.
    async fn words(state: &str, l1: &Responses) -> Result<String> {
        Ok(l1.client(&node(state)).withdrawal(0).await?.words())
    }

    #[tokio::test]
    async fn l1_decides_whether_a_withdrawal_is_struck_ready_or_needs_an_exit() {
        let record = || vec![AndeBridge::Record { readyAt: 100, ..Default::default() }];
        let none = Vec::<AndeBridge::Record>::new;
        let l1 = Responses::default();
        let unclaimed = |has_ended: bool| l1.returns(has_ended).returns(false);

        let posted = words("posted", unclaimed(false).returns(0u64)).await;
        assert_eq!(posted.unwrap(), "waits for attesters");
        let held = words("ready", unclaimed(false).returns(none()).returns(7u64)).await.unwrap();
        assert!(held.contains("lift its strike"), "{held}");
        let struck = words("ready", unclaimed(false).returns(none()).returns(0u64)).await.unwrap();
        assert!(struck.contains("the guardian struck"), "{struck}");
        let again = words("ready", unclaimed(false).returns(record()).block_at(99)).await.unwrap();
        assert!(again.starts_with("can be claimed at 100"), "{again}");

        let removed =
            words("recorded", unclaimed(true).returns(none()).returns(7u64)).await.unwrap();
        assert!(removed.contains("ande bridge exit"), "{removed}");
        let ready = words("ready", unclaimed(true).returns(record()).block_at(100)).await;
        assert_eq!(ready.unwrap(), "can be claimed");
    }

    #[tokio::test]
    async fn a_bridge_without_a_verifier_waits_for_no_attesters() {
        let l1 = Responses::default();
        let client = l1.returns(false).client_without_capabilities(&node("posted"));
        let posted = client.withdrawal(0).await.unwrap().words();
        assert_eq!(posted, "waits for its root to be recorded");
    }

    #[tokio::test]
    async fn an_l1_failure_does_not_skip_the_check_for_the_end() {
        let l1 = Responses::default();
        assert!(words("posted", l1.fails("header not found").returns(false)).await.is_err());
    }
}
