//! Batches on a chain with fees: when they end (F7), who may post them, and what a poster is
//! refunded (F8), against real anvil.

use std::{sync::Arc, time::Duration};

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::{
        eip2718::Encodable2718 as _,
        eip2930::{AccessList, AccessListItem},
    },
    network::TransactionBuilder as _,
    primitives::{Address, B256, Bytes, Signature, U256},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    sol_types::SolCall as _,
};
use ande_batch_codec::{BLOB_DATA_BYTES, MAX_BLOB_DATA_BYTES, MAX_BLOBS, to_blobs};
use ande_batcher::{BatcherConfig, DataChoice, ReportReader};
use ande_contracts::{
    AndeSequencerCoordinator::{stageBlobsCall, submitBatchWithCalldataCall},
    batch_header_to_sol, da_pointer_to_sol, quorum_certificate_to_sol,
};
use ande_l1::{
    BlobBundle, BlobForm, BridgeView, L1View, TxConfig, TxManager, TxRequest,
    test_support::{TestValidator, eventually},
};
use ande_net::peer::PeerRefusal;
use ande_primitives::{
    DaPointer, Epoch, Height, QuorumCertificate, ValidatorKey,
    fees::{Closing, ClosingCall, Cursor, FUND, FeeParams, FeeSchedule, MAX_REFUNDS, Report},
};
use ande_store::BatchRow;
use serde_json::json;

use crate::common::{Cluster, config, log, open_store, request};

const GWEI: u128 = 1_000_000_000;
const RECIPIENT: Address = Address::repeat_byte(0x71);

/// The batcher does not recover the sender of a closing call.
pub fn closing_call(closing: Closing, nonce: u64) -> Bytes {
    let input = ClosingCall { closing, settlement: None }.encode();
    let tx = TxEip1559 { to: FUND.into(), nonce, input, ..TxEip1559::default() };
    TxEnvelope::from(tx.into_signed(Signature::test_signature())).encoded_2718().into()
}

/// An unpaid batch waits for 8 blocks, and a paid one for 3.
async fn with_fees(count: u8, config: BatcherConfig) -> Cluster {
    log();
    let fees =
        FeeSchedule::default().with_fees(&json!([{ "time": 0, "idleIntervalMs": 8_000 }]), 0);
    let mut cluster = Cluster::start_with(count, 0, 48, config).await;
    for index in 0..cluster.nodes.len() {
        cluster.nodes[index].fees = fees.clone().unwrap();
        cluster.restart(index).await;
    }
    cluster.pay(5_000_000, u64::MAX.into());
    cluster
}

impl Cluster {
    /// Sets what each further block pays.
    fn pay(&mut self, gas: u64, kept: u128) {
        self.chain.closing =
            Some(Closing { recipient: RECIPIENT, gas, kept, ..Closing::default() });
    }

    async fn cut(&self, index: u64) -> BatchRow {
        eventually("the batch is cut", async || self.nodes[0].row(index).await).await
    }

    /// Returns a transaction that posts the next batch under node 0's attempt.
    async fn next_posting(&mut self, signers: usize, bytes: usize) -> TransactionRequest {
        let index = self.tip().await + 1;
        self.blocks_with(if index == 1 { 4 } else { 3 }, 1, bytes).await;
        let row = self.cut(index).await;
        let mut signatures = Vec::new();
        for node in &self.nodes[..signers] {
            let signing = node.running.as_ref().unwrap().service.sign(request(
                &row,
                row.da,
                Bytes::new(),
                row.attempt,
            ));
            signatures.push((node.validator.key.address(), signing.await.unwrap()));
        }
        let set = self.nodes[0].store().set(Epoch(0)).await.unwrap().unwrap();
        let digest = self.chain.domain.checkpoint_digest(&row.checkpoint());
        let qc =
            QuorumCertificate::assemble(row.attempt, digest, &set.committee, &signatures).unwrap();
        let call = submitBatchWithCalldataCall {
            header: batch_header_to_sol(&row.header),
            da: da_pointer_to_sol(&row.da),
            qc: quorum_certificate_to_sol(&qc),
            skips: row.skips,
            data: row.data,
        };
        let request = TransactionRequest::default()
            .with_to(self.l1.coordinator)
            .with_input(call.abi_encode());
        request.gas_limit(2_000_000).max_fee_per_gas(100 * GWEI).max_priority_fee_per_gas(0)
    }

    /// Sends a transaction with L1 at 10 gwei. Returns its block and what it cost the sender.
    async fn send(&self, key: &ValidatorKey, request: TransactionRequest) -> (u64, u128) {
        self.l1.rpc("anvil_setNextBlockBaseFeePerGas", (U256::from(10 * GWEI),)).await;
        let (client, tip) = (self.l1.client(), self.tip().await);
        let before = client.balance(key.address()).await.unwrap();
        let hash = *self.l1.provider(key).send_transaction(request).await.unwrap().tx_hash();
        let receipt = eventually("it is mined", async || client.receipt(hash).await.unwrap()).await;
        assert_eq!(self.tip().await, tip + 1, "the batch is accepted");
        (
            receipt.block_number.unwrap(),
            (before - client.balance(key.address()).await.unwrap()).to(),
        )
    }

    /// Returns the report of these L1 blocks, after checking that all nodes read the same.
    pub async fn report(&self, first: u64, count: u64) -> Report {
        self.l1.mine(3).await;
        let newest = self.nodes[0].fees.at(u64::MAX).copied().unwrap_or_default();
        let params = FeeParams { report_blocks: count, ..newest };
        let cursor = Cursor { next_block: first, height: 1, ..Cursor::default() };
        let final_block = self.l1.client().latest_number().await.unwrap() - 2;
        let mut reports = Vec::new();
        for running in self.nodes.iter().filter_map(|node| node.running.as_ref()) {
            let bridge = Some(BridgeView::default());
            let view = L1View { bridge, final_block, ..running.view.borrow().clone() };
            let reader =
                ReportReader::new(&self.l1.client(), running.ledger.clone(), self.l1.consensus);
            reports.push(reader.read(first, &params, &cursor, &view).await.unwrap().unwrap());
        }
        assert!(reports.iter().all(|report| *report == reports[0]));
        reports.remove(0)
    }

    /// Returns the wei that a mined transaction cost.
    async fn cost_of(&self, hash: B256) -> u128 {
        let receipt = self.l1.client().receipt(hash).await.unwrap().unwrap();
        let blobs = receipt.blob_gas_used.zip(receipt.blob_gas_price);
        u128::from(receipt.gas_used) * receipt.effective_gas_price
            + blobs.map_or(0, |(gas, price)| u128::from(gas) * price)
    }

    /// Waits until the first batch is posted. Returns its L1 block and the cost of its last
    /// transaction.
    async fn first_posting(&self) -> (u64, u128) {
        let (block, hash) = eventually("the posting is known", async || {
            self.nodes[0].row(1).await.and_then(|row| row.l1_block.zip(row.l1_tx))
        })
        .await;
        (block, self.cost_of(hash).await)
    }

    /// Returns the refund of node 0 for a transaction, as a multiple of the transaction's cost.
    async fn refunded(&self, key: &ValidatorKey, request: TransactionRequest) -> f64 {
        let (block, cost) = self.send(key, request).await;
        let refunds = self.report(block, 1).await.refunds;
        assert!(refunds.iter().all(|it| it.to == self.nodes[0].validator.key.address()));
        refunds.iter().map(|it| it.amount.to::<u128>()).sum::<u128>() as f64 / cost as f64
    }
}

fn refunds(report: &Report) -> Vec<(Address, u128)> {
    report.refunds.iter().map(|it| (it.to, it.amount.to())).collect()
}

fn tagged(request: TransactionRequest, tag: Address) -> TransactionRequest {
    let input = [&request.input.input().unwrap()[..], tag.as_slice()].concat();
    request.with_input(input)
}

#[tokio::test]
async fn a_batch_waits_until_it_is_paid_for_and_names_the_proposers_recipient() {
    let mut cluster = with_fees(1, BatcherConfig { enabled: false, ..config() }).await;
    cluster.blocks(4).await;
    cluster.pay(1_000_000, 1);
    cluster.blocks(8 + 4).await;
    cluster.pay(11_000_000, 1);
    cluster.blocks(2).await;
    let headers =
        [cluster.cut(1).await, cluster.cut(2).await, cluster.cut(3).await].map(|it| it.header);
    assert_eq!(headers.map(|it| it.end_height), [Height(4), Height(12), Height(17)]);
    assert_eq!(headers.map(|it| it.fee_recipient), [RECIPIENT; 3]);
}

#[tokio::test]
async fn a_poster_that_inflates_its_cost_loses_money() {
    let mut cluster = with_fees(4, BatcherConfig { enabled: false, ..config() }).await;
    let (own, stranger) = (cluster.nodes[0].validator.key.clone(), TestValidator::new(9, "").key);
    cluster.l1.fund(stranger.address()).await;

    type Change = fn(TransactionRequest) -> TransactionRequest;
    let padded: Change = |it| {
        let input = [&it.input.input().unwrap()[..], &[1; 32]].concat();
        it.with_input(input)
    };
    let listed: Change = |it| it.access_list(AccessList(vec![AccessListItem::default()]));
    let honest: Change = |it| it;
    // Anvil sells blobs for nothing, so even this little calldata uses up the bounty.
    for (name, key, signers, bytes, change, expected) in [
        ("honest", &own, 3, 40, honest, 0.95..1.05),
        ("copied by a stranger", &stranger, 3, 40, honest, 0.95..1.05),
        ("padded", &own, 3, 40, padded, 0.0..f64::EPSILON),
        ("with an access list", &own, 3, 40, listed, 0.0..f64::EPSILON),
        ("with a needless signature", &own, 4, 40, honest, 0.0..f64::EPSILON),
        (
            "with a tip of 10 gwei",
            &own,
            3,
            40,
            |it| it.max_priority_fee_per_gas(10 * GWEI),
            0.45..0.55,
        ),
        ("in the more expensive place", &own, 3, 10_000, honest, 0.05..0.15),
    ] {
        let request = change(cluster.next_posting(signers, bytes).await);
        let ratio = cluster.refunded(key, request).await;
        println!("{name}: the refund is {ratio:.3} times the cost");
        assert!(expected.contains(&ratio), "{name}: {ratio}");
    }
    cluster.pay(5_000_000, 0);
    let request = cluster.next_posting(3, 40).await;
    let unpaid = cluster.refunded(&own, request).await;
    assert!((0.8..0.92).contains(&unpaid), "a batch that paid nothing has no bounty: {unpaid}");

    let request = cluster.next_posting(3, 40).await;
    let (block, cost) = cluster.send(&stranger, request).await;
    let timely = cluster.report(block, 1).await;
    assert_eq!(timely.baseFee.to::<u128>(), 10 * GWEI);
    assert_eq!(timely.batchCost.to::<u128>() / (10 * GWEI), 115_909, "the gas of a batch");
    cluster.l1.mine(40).await;
    cluster.l1.rpc("evm_increaseTime", (4 * 3_600,)).await;
    let late = cluster.report(block, 1).await;
    assert_eq!((late.nextBlock, late.batchCost.is_zero()), (block + 32, true));
    assert_eq!(refunds(&late), [(stranger.address(), cost)]);

    // A posting key's tag passes a late refund to its validator, and redirects no timely refund.
    for (tag, is_late) in [(stranger.address(), false), (own.address(), true)] {
        let request = tagged(cluster.next_posting(3, 40).await, tag);
        let (block, _) = cluster.send(&stranger, request).await;
        if is_late {
            cluster.l1.rpc("evm_increaseTime", (4 * 3_600,)).await;
        }
        let report = cluster.report(block, 1).await;
        assert_eq!(report.batchCost.is_zero(), is_late);
        assert_eq!(report.refunds.iter().map(|it| it.to).collect::<Vec<_>>(), [own.address()]);
    }
}

#[tokio::test]
async fn refunds_that_do_not_fit_into_a_report_are_in_the_next_one() {
    let mut cluster = with_fees(1, BatcherConfig { enabled: false, ..config() }).await;
    let (key, mut posted) = (cluster.nodes[0].validator.key.clone(), Vec::new());
    for tag in (1..=MAX_REFUNDS as u8 + 2).map(Address::repeat_byte) {
        let request = tagged(cluster.next_posting(1, 40).await, tag);
        posted.push((tag, cluster.send(&key, request).await));
    }
    cluster.l1.mine(200).await;
    cluster.l1.rpc("evm_increaseTime", (4 * 3_600,)).await;
    let (_, (first_block, _)) = posted[0];
    let first = cluster.report(first_block, 3).await;
    let second = cluster.report(first.nextBlock, 3).await;
    assert_eq!([first.refunds.len(), second.refunds.len()], [MAX_REFUNDS, 2]);
    let mut paid = [refunds(&first), refunds(&second)].concat();
    paid.sort_unstable();
    assert_eq!(paid, posted.iter().map(|(tag, (_, cost))| (*tag, *cost)).collect::<Vec<_>>());
}

#[tokio::test]
async fn batches_from_a_time_without_fees_are_not_refunded_when_fees_return() {
    let mut cluster = with_fees(1, BatcherConfig { enabled: false, ..config() }).await;
    let key = cluster.nodes[0].validator.key.clone();
    let request = cluster.next_posting(1, 40).await;
    let (in_gap, _) = cluster.send(&key, request).await;
    let back = cluster.l1.client().latest_block().await.unwrap().timestamp + 100;
    let list = json!([{ "time": 0 }, { "time": back - 999, "enabled": false }, { "time": back }]);
    cluster.nodes[0].fees = FeeSchedule::default().with_fees(&list, 0).unwrap();
    cluster.l1.rpc("evm_increaseTime", (200,)).await;
    let request = cluster.next_posting(1, 40).await;
    let (later, _) = cluster.send(&key, request).await;
    assert_eq!(cluster.report(in_gap, 1).await.refunds, []);
    assert_eq!(cluster.report(later, 1).await.refunds.len(), 1);
}

/// Returns one validator that posts nothing yet, and whose first batch has seven blobs.
async fn with_large_batch() -> Cluster {
    let (max_blobs, max_data_bytes, data) = (MAX_BLOBS, MAX_BLOB_DATA_BYTES, DataChoice::Blobs);
    let config = BatcherConfig { enabled: false, data, max_blobs, max_data_bytes, ..config() };
    let mut cluster = with_fees(1, config).await;
    cluster.blocks_with(1, 13, BLOB_DATA_BYTES / 2).await;
    cluster.blocks(3).await;
    cluster.nodes[0].config.enabled = true;
    cluster
}

#[tokio::test]
async fn blobs_that_a_posting_key_staged_are_refunded_to_its_validator_without_a_bounty() {
    let mut cluster = with_large_batch().await;
    let (client, poster) = (cluster.l1.client(), TestValidator::new(9, "").key);
    cluster.l1.fund(poster.address()).await;
    cluster.l1.mine(1).await;
    let first = client.latest_number().await.unwrap();
    let before = client.balance(poster.address()).await.unwrap();
    cluster.nodes[0].crash().await;
    cluster.nodes[0].poster = Some(poster.clone());
    cluster.restart(0).await;
    let (last, posting) = cluster.first_posting().await;
    let both: u128 = (before - client.balance(poster.address()).await.unwrap()).to();
    assert!(both > posting);
    let report = cluster.report(first, last + 1 - first).await;
    assert_eq!(refunds(&report), [(cluster.nodes[0].validator.key.address(), both + posting / 8)]);
}

#[tokio::test]
async fn staged_blobs_are_refunded_to_the_first_that_paid_for_them() {
    let mut cluster = with_large_batch().await;
    let blobs = to_blobs(&cluster.cut(1).await.data).unwrap()[..6].to_vec();
    let blobs = Arc::new(BlobBundle::compute(blobs, BlobForm::Eip4844, &|| true).unwrap());
    let input = stageBlobsCall { versionedHashes: blobs.versioned_hashes() }.abi_encode().into();
    let request =
        TxRequest { blobs: Some(blobs), ..TxRequest::call(cluster.l1.coordinator, input) };
    let dir = tempfile::tempdir().unwrap();
    let (store, mut staged) = (open_store(&cluster.l1, dir.path()).await, Vec::new());
    let mut config = TxConfig::default();
    config.fees.min_tip = 0;
    for key in [8, 9].map(|number| TestValidator::new(number, "").key) {
        cluster.l1.fund(key.address()).await;
        let sender = TxManager::new(cluster.l1.client(), store.clone(), &key, config);
        let outcome = sender.send("stage", &request).await.unwrap();
        staged.push((key.address(), cluster.cost_of(outcome.hash).await));
    }
    cluster.nodes[0].crash().await;
    cluster.restart(0).await;
    let (block, posting) = cluster.first_posting().await;
    let paid = refunds(&cluster.report(block, 1).await);
    let poster = (cluster.nodes[0].validator.key.address(), posting + posting / 8);
    assert!(paid.len() == 2 && paid.contains(&staged[0]) && paid.contains(&poster), "{paid:?}");
}

#[tokio::test]
async fn a_validator_signs_no_attempt_out_of_turn_and_no_inflated_data() {
    let mut cluster = with_fees(4, BatcherConfig { enabled: false, ..config() }).await;
    cluster.blocks(5).await;
    let first = cluster.proposer(4).await;
    let (other, signer) = ((first + 1) % 4, (first + 2) % 4);
    let ask = async |cluster: &Cluster, poster: usize, padding: usize| {
        let node = &cluster.nodes[poster];
        let mut row = eventually("the batch is cut", async || node.row(1).await).await;
        row.data = [&row.data[..], &vec![0; padding]].concat().into();
        let request = request(&row, DaPointer::calldata(&row.data), Bytes::new(), row.attempt);
        let service = &cluster.nodes[signer].wait_for_validators().await.service;
        service.checkpoint(node.validator.node.id(), request).await
    };
    let early = ask(&cluster, other, 0).await;
    std::assert_matches!(&early, Err(PeerRefusal::Unavailable(it)) if it.contains("has not come"));
    let inflated = ask(&cluster, first, 1_000).await;
    std::assert_matches!(&inflated, Err(PeerRefusal::Invalid(it)) if it.contains("needs at most"));
    ask(&cluster, first, 0).await.unwrap();

    cluster.nodes[signer].crash().await;
    cluster.nodes[signer].config.takeover = Duration::from_millis(200);
    cluster.restart(signer).await;
    eventually("the next poster's turn comes", async || ask(&cluster, other, 0).await.ok()).await;
}
