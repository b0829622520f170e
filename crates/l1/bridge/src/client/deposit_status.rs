//! The status of messages from L1 to the rollup, by number or by L1 transaction hash.

use alloy::{
    primitives::{Address, B256, Bytes, U256},
    providers::Provider as _,
    rpc::types::TransactionReceipt,
    sol_types::SolCall as _,
};
use ande_contracts::{AndeBridge, AndeGate};
use ande_execution::GATE;
use eyre::{Result, bail, ensure};
use serde::{Deserialize, Serialize};

use super::{connection::BridgeClient, outlook::ENDED};

/// Status of a message from L1 to the rollup.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all(deserialize = "camelCase"))]
pub struct Deposit {
    block_number: Option<u64>,
    pub(super) delivered: bool,
    retry: Option<Bytes>,
    /// The withdrawal as which the gate has sent rejected ether back.
    #[serde(default, deserialize_with = "alloy::serde::quantity::opt::deserialize")]
    returned_as: Option<u64>,
    /// The gate's input that sends waiting ether back.
    #[serde(skip_deserializing)]
    send_back: Option<Bytes>,
    #[serde(skip_deserializing)]
    bridge_ended: bool,
}

impl Deposit {
    /// Returns whether waiting can still change the status.
    pub(super) fn is_pending(&self) -> bool {
        self.block_number.is_none() && !self.bridge_ended
    }

    /// Describes the status and the next step.
    pub fn words(&self) -> String {
        match (self.block_number, self.returned_as, &self.retry) {
            _ if self.bridge_ended => ENDED.to_owned(),
            (None, ..) => "arrives once its L1 block is final".to_owned(),
            (_, Some(number), _) => format!(
                "its recipient rejected it, so it returns to its sender as withdrawal {number}; \
                 after the delay, run: ande bridge claim {number}"
            ),
            (Some(block), None, None) => format!("arrived in block {block}"),
            (_, None, Some(input)) => {
                let back = self.send_back.as_ref();
                let back = back.map(|it| format!("; to return it instead: cast send {GATE} {it}"));
                let back = back.unwrap_or_default();
                format!("its recipient rejected it; to retry: cast send {GATE} {input}{back}")
            }
        }
    }

    /// Returns the input of `sendBack` if the deposit is ether that waits at the gate.
    fn send_back_input(&self) -> Option<Bytes> {
        let message = AndeGate::retryCall::abi_decode(self.retry.as_ref()?).ok()?.message;
        (!message.amount.is_zero()).then(|| AndeGate::sendBackCall { message }.abi_encode().into())
    }
}

/// A message that an L1 transaction sent. A token deposit goes from the token's L1 contract to its
/// rollup contract, with an amount of zero.
#[derive(Debug, Serialize)]
pub struct SentDeposit {
    /// The message's number.
    pub number: u64,
    from: Address,
    to: Address,
    amount: U256,
    /// The message's status on the rollup.
    #[serde(flatten)]
    pub status: Deposit,
}

impl BridgeClient {
    /// Reads the status of a message from L1 to the rollup.
    pub async fn deposit(&self, number: u64) -> Result<Deposit> {
        ensure!(number < self.bridge.sent().call().await?, "the bridge has no deposit {number}");
        let found: Option<Deposit> =
            self.gate.provider().client().request("ande_getDeposit", (number,)).await?;
        let found = found.unwrap_or_default();
        let send_back = found.send_back_input().filter(|_| self.capabilities.has_admin());
        Ok(Deposit { bridge_ended: self.has_ended().await?, send_back, ..found })
    }

    /// Returns the messages in a receipt. Other contracts can emit the same event, and are ignored.
    pub(super) fn sent_in(&self, receipt: &TransactionReceipt) -> Vec<AndeBridge::Sent> {
        let logs = receipt.logs().iter().filter(|log| log.address() == *self.bridge.address());
        logs.filter_map(|log| log.log_decode().ok()).map(|log| log.inner.data).collect()
    }

    /// Returns all messages that an L1 transaction sent, at least one.
    pub async fn deposits_of(&self, hash: B256) -> Result<Vec<SentDeposit>> {
        let Some(receipt) = self.bridge.provider().get_transaction_receipt(hash).await? else {
            bail!(
                "L1 has no receipt for {hash}: the transaction is pending, was replaced, is not \
                 an L1 transaction, or is older than the index of --l1-rpc"
            );
        };
        ensure!(receipt.status(), "transaction {hash} reverted, so it deposited nothing");
        let mut found = Vec::new();
        for AndeBridge::Sent { number, from, to, amount, .. } in self.sent_in(&receipt) {
            found.push(SentDeposit {
                number,
                from,
                to,
                amount,
                status: self.deposit(number).await?,
            });
        }
        ensure!(
            !found.is_empty(),
            "transaction {hash} sent no message through the bridge {}",
            self.bridge.address()
        );
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use alloy::{primitives::Bloom, sol_types::SolEvent as _};
    use serde_json::{Value, json};

    use super::*;
    use crate::client::test_support::{BRIDGE, Responses};

    /// A receipt with a `Sent` event for each emitter and number.
    fn receipt(status: &str, events: &[(Address, u64)]) -> Value {
        let log = |&(address, number): &(Address, u64)| {
            let (from, to, amount) = (Address::ZERO, Address::ZERO, U256::ONE);
            let log = AndeBridge::Sent { number, from, to, amount, entry: 0 }.encode_log_data();
            json!({
                "address": address, "topics": log.topics(), "data": log.data,
                "blockNumber": null, "transactionIndex": null, "logIndex": null,
            })
        };
        json!({
            "type": "0x2", "status": status, "cumulativeGasUsed": "0x1", "gasUsed": "0x1",
            "effectiveGasPrice": "0x1", "logsBloom": Bloom::ZERO, "transactionHash": B256::ZERO,
            "from": Address::ZERO, "to": BRIDGE, "contractAddress": null,
            "logs": Vec::from_iter(events.iter().map(log)),
        })
    }

    #[tokio::test]
    async fn a_rejected_deposit_names_its_way_back() {
        let (l1, rollup) = (Responses::default(), Responses::default());
        let words = async |client: BridgeClient, status: Value| {
            l1.returns(1u64).returns(false);
            rollup.json(status);
            client.deposit(0).await.unwrap().words()
        };
        let returned = json!({ "blockNumber": 9, "delivered": false, "returnedAs": "0x10" });
        assert!(words(l1.client(&rollup), returned).await.ends_with("ande bridge claim 16"));

        let waiting = |amount| {
            let message = AndeGate::Message { amount, ..Default::default() };
            let retry = Bytes::from(AndeGate::retryCall { message }.abi_encode());
            json!({ "blockNumber": 9, "delivered": false, "retry": retry })
        };
        for (client, amount, can_return) in [
            (l1.client(&rollup), U256::ONE, true),
            (l1.client(&rollup), U256::ZERO, false),
            (l1.client_without_admin(&rollup), U256::ONE, false),
        ] {
            let said = words(client, waiting(amount)).await;
            assert!(
                said.contains("to retry") && said.contains("to return") == can_return,
                "{said}"
            );
        }
    }

    #[tokio::test]
    async fn a_hash_finds_every_message_of_the_bridge_and_no_imitation() {
        let (l1, rollup) = (Responses::default(), Responses::default());
        let client = l1.client(&rollup);
        l1.json(receipt("0x1", &[(BRIDGE, 4), (Address::ZERO, 1), (BRIDGE, 5)]));
        l1.returns(6u64).returns(false).returns(6u64).returns(true);
        rollup.json(json!({ "blockNumber": 9, "delivered": true })).json(Value::Null);
        let found = client.deposits_of(B256::ZERO).await.unwrap();
        let found = Vec::from_iter(found.iter().map(|it| (it.number, it.status.words())));
        assert_eq!(found, [(4, "arrived in block 9".to_owned()), (5, ENDED.to_owned())]);

        for (receipt, reason) in [
            (Value::Null, "no receipt"),
            (receipt("0x0", &[]), "reverted"),
            (receipt("0x1", &[(Address::ZERO, 1)]), "sent no message"),
        ] {
            l1.json(receipt);
            let error = client.deposits_of(B256::ZERO).await.unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
