//! A validator whose L1 transactions come from a separate posting key, against real anvil.

use alloy::{
    network::TransactionBuilder as _,
    primitives::{Address, U256},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    sol_types::SolCall as _,
};
use ande_contracts::AndeConsensus;
use ande_l1::test_support::{TestValidator, eventually};
use ande_primitives::ValidatorKey;
use ande_store::BatchState;

use crate::common::{Cluster, ROTATION, WINDOWS, config, log};

impl Cluster {
    /// Restarts a node with a new posting key, and leaves its voting key without ether.
    pub async fn use_posting_key(&mut self, index: usize) {
        self.restart_with(index, Some(self.funded_key(100 + index as u8).await)).await;
        let voting = self.nodes[index].validator.key.address();
        self.l1.rpc("anvil_setBalance", (voting, U256::ZERO)).await;
    }

    async fn restart_with(&mut self, index: usize, poster: Option<ValidatorKey>) {
        self.nodes[index].crash().await;
        self.nodes[index].poster = poster;
        self.restart(index).await;
    }

    async fn funded_key(&self, number: u8) -> ValidatorKey {
        let key = TestValidator::new(number, "").key;
        self.l1.fund(key.address()).await;
        key
    }

    async fn until_pending(&self, sender: Address) {
        let l1 = self.l1.bank();
        eventually("a transaction of the key is pending", async || {
            let pending = l1.get_transaction_count(sender).pending().await.unwrap();
            (pending > l1.get_transaction_count(sender).await.unwrap()).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn the_posting_key_can_change_while_a_batch_is_pending() {
    log();
    let mut cluster = Cluster::start(1, config()).await;
    let voting = cluster.nodes[0].validator.key.address();
    let (first, second) = (cluster.funded_key(8).await, cluster.funded_key(9).await);
    cluster.l1.automine(false).await;
    cluster.blocks(4).await;
    cluster.until_pending(voting).await;
    for key in [&first, &second] {
        cluster.restart_with(0, Some(key.clone())).await;
        cluster.until_pending(key.address()).await;
    }
    // The mempool loses one transaction, and the other two compete for the batch.
    cluster.l1.rpc("anvil_removePoolTransactions", (first.address(),)).await;
    cluster.l1.automine(true).await;
    cluster.l1.mine(1).await;
    cluster.until(1, BatchState::Included).await;

    // Each key continues from its journal, whether its transaction was lost, reverted or succeeded.
    let client = cluster.l1.client();
    for (batch, poster) in (2..).zip([Some(second), Some(first), None]) {
        let sender = poster.as_ref().map_or(voting, ValidatorKey::address);
        cluster.restart_with(0, poster).await;
        cluster.blocks(3).await;
        cluster.until(batch, BatchState::Included).await;
        let posted = eventually("the batch's transaction is known", async || {
            cluster.nodes[0].row(batch).await?.l1_tx
        });
        assert_eq!(client.receipt(posted.await).await.unwrap().unwrap().from, sender);
    }
}

#[tokio::test]
async fn a_keeper_call_is_refunded_only_to_the_member_that_sent_it_or_that_its_tag_names() {
    log();
    let mut cluster = Cluster::start(1, config()).await;
    let (own, other) = (cluster.nodes[0].validator.key.clone(), cluster.funded_key(9).await);
    let (member, stranger) = (own.address(), other.address());
    let cases = [
        (&own, Vec::new(), true),
        (&other, member.to_vec(), true),
        (&other, Vec::new(), false),
        (&other, stranger.to_vec(), false),
        (&other, [&[1; 32], member.as_slice()].concat(), false),
    ];
    // Each case settles the downtime of another ended epoch.
    for _ in 0..=cases.len() as u32 * ROTATION * WINDOWS + 3 {
        cluster.blocks(1).await;
        cluster.l1.mine(1).await;
    }
    let consensus = AndeConsensus::new(cluster.l1.consensus, cluster.l1.bank());
    eventually("the last of these epochs has ended", async || {
        consensus.settleDowntime(cases.len() as u64 - 1).call().await.ok()
    })
    .await;
    // The node must not send with its key meanwhile.
    cluster.nodes[0].config.enabled = false;
    cluster.restart_with(0, None).await;

    for (epoch, (key, tag, is_refunded)) in (0..).zip(cases) {
        let input = [AndeConsensus::settleDowntimeCall { epoch }.abi_encode(), tag].concat();
        let request = TransactionRequest::default().with_to(cluster.l1.consensus).with_input(input);
        let sent = cluster.l1.provider(key).send_transaction(request).await.unwrap();
        let receipt = sent.get_receipt().await.unwrap();
        assert!(receipt.status(), "case {epoch}");
        let cost = u128::from(receipt.gas_used) * receipt.effective_gas_price;
        let refunds = cluster.report(receipt.block_number.unwrap(), 1).await.refunds;
        let refunds: Vec<_> = refunds.iter().map(|it| (it.to, it.amount.to::<u128>())).collect();
        assert_eq!(refunds, Vec::from_iter(is_refunded.then_some((member, cost))), "case {epoch}");
    }
}
