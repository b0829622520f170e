//! Batches that a stranger takes out of the pool and submits in a way of their own.

use std::{sync::Arc, time::Duration};

use alloy::{
    consensus::Transaction as _,
    primitives::{Address, Bytes, U256},
    sol_types::SolEvent as _,
};
use ande_batch_codec::to_blobs;
use ande_batcher::{BatcherConfig, DataChoice};
use ande_contracts::AndeSequencerCoordinator::BatchRelayed;
use ande_l1::{
    BlobBundle, BlobForm, L1Client, TxConfig, TxManager, TxRequest, TxStatus,
    test_support::{L1_CHAIN_ID, Liar, Lie, TestValidator, eventually},
};
use ande_store::L1TxState;

use crate::common::{Cluster, config, derivation::derive_blocks, log, open_store};

const FORWARDER: Address = Address::repeat_byte(0xf0);
/// Where the offset of the certificate is in a call of `submitBatchWithBlobs`, and the certificate
/// with one blob.
const OFFSET: usize = 4 + 21 * 32;
const CERTIFICATE: usize = 4 + 25 * 32;

/// Code that calls the coordinator with its own input, but with attempt 0.
fn forwarder(coordinator: Address) -> Bytes {
    // CALLDATACOPY(0, 0, CALLDATASIZE); MSTORE(CERTIFICATE, 0); CALL(GAS, coordinator, 0, 0,
    // CALLDATASIZE, 0, 0)
    format!("365f5f37 5f61{CERTIFICATE:04x}52 5f5f365f5f73{coordinator:x}5af1")
        .replace(' ', "")
        .parse()
        .unwrap()
}

/// The transaction looks like the call and has a wrong certificate.
fn through_a_contract(request: &mut TxRequest) {
    let mut input = request.input.to_vec();
    input[CERTIFICATE + 31] = 7;
    (request.to, request.input) = (FORWARDER.into(), input.into());
}

/// The certificate stands behind its signatures.
fn with_a_negative_offset(request: &mut TxRequest) {
    let mut input = request.input.to_vec();
    let end = input.len();
    input.extend_from_within(CERTIFICATE..CERTIFICATE + 64);
    input.extend(U256::from(CERTIFICATE + 96).wrapping_sub(U256::from(end)).to_be_bytes::<32>());
    input[OFFSET..OFFSET + 32].copy_from_slice(&U256::from(end - 4).to_be_bytes::<32>());
    request.input = input.into();
}

/// The validator posts the batch that so many blocks complete, and the stranger comes first.
async fn relay(
    cluster: &mut Cluster,
    blocks: usize,
    stranger: &TxManager,
    change: fn(&mut TxRequest),
) {
    let index = cluster.tip().await + 1;
    cluster.l1.automine(false).await;
    cluster.blocks(blocks).await;
    let (node, client) = (&cluster.nodes[0], cluster.l1.client());
    let seen = eventually("the batch is in the pool", async || {
        let sent =
            node.store().open_l1_txs(node.validator.key.address(), 0..=u64::MAX).await.unwrap();
        let sent = sent.iter().rfind(|row| {
            row.state == L1TxState::Broadcast && row.purpose.starts_with(&format!("batch:{index}:"))
        })?;
        client.transaction(sent.hash).await.unwrap()
    })
    .await;
    let data = node.row(index).await.unwrap().data;
    cluster.nodes[0].crash().await;
    cluster.l1.rpc("anvil_dropAllTransactions", ()).await;
    cluster.l1.automine(true).await;
    let blobs = BlobBundle::compute(to_blobs(&data).unwrap(), BlobForm::Eip4844, &|| true).unwrap();
    let mut request = TxRequest {
        gas_limit: Some(1_000_000),
        blobs: Some(Arc::new(blobs)),
        ..TxRequest::call(cluster.l1.coordinator, seen.input().clone())
    };
    change(&mut request);
    let outcome = stranger.send(&format!("relay:{index}"), &request).await.unwrap();
    assert_eq!((outcome.status, cluster.tip().await), (TxStatus::Succeeded, index));
    cluster.restart(0).await;
    eventually("the validator's own transaction is out of the way", async || {
        (cluster.postings().await == index).then_some(())
    })
    .await;
    assert_eq!(cluster.report(outcome.block, 1).await.refunds, [], "it earns no refund (F8)");
}

#[tokio::test]
async fn the_chain_is_read_however_its_batches_were_submitted() {
    log();
    let mut cluster =
        Cluster::start(1, BatcherConfig { data: DataChoice::Blobs, ..config() }).await;
    cluster.l1.rpc("anvil_setCode", (FORWARDER, forwarder(cluster.l1.coordinator))).await;
    let (dir, key) = (tempfile::tempdir().unwrap(), TestValidator::new(9, "").key);
    cluster.l1.fund(key.address()).await;
    let store = open_store(&cluster.l1, dir.path()).await;
    let stranger = TxManager::new(cluster.l1.client(), store, &key, TxConfig::default());
    let ordinary = Liar::start(cluster.l1.anvil.url()).await;
    ordinary.tell(Lie::NoTraces);
    let ordinary_client =
        L1Client::new(&[ordinary.url()], L1_CHAIN_ID, Duration::from_secs(20)).unwrap();

    relay(&mut cluster, 4, &stranger, through_a_contract).await;
    relay(&mut cluster, 3, &stranger, with_a_negative_offset).await;
    assert_eq!(derive_blocks(&cluster, ordinary_client.clone(), None).await.unwrap().len(), 7);

    cluster.l1.take_from_coordinator(BatchRelayed::SIGNATURE_HASH.as_slice()).await;
    relay(&mut cluster, 3, &stranger, through_a_contract).await;
    let refused = derive_blocks(&cluster, ordinary_client, None).await.unwrap_err().to_string();
    assert!(refused.contains("batch 3") && refused.contains("add an endpoint"), "{refused}");
    assert_eq!(derive_blocks(&cluster, cluster.l1.client(), None).await.unwrap().len(), 10);
}
