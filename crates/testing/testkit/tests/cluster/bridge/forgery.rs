//! Forges roots and batch data with the keys of two thirds of the stake, without and with those of the
//! attesters.

use alloy::{
    consensus::Header,
    eips::BlockId,
    primitives::{Address, B256, Bytes, U256, keccak256},
    providers::Provider as _,
    signers::SignerSync as _,
    sol_types::{SolCall, SolError as _, SolValue as _},
};
use ande_client::wait::wait_until;
use ande_contracts::{
    AndeAttesters, AndeBridge, AndeConsensus, AndeSequencerCoordinator as Coordinator, Reverted,
    batch_header_to_sol, da_pointer_to_sol,
};
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_primitives::DaPointer;
use ande_store::BatchRow;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{arrived, bridge, deposit, invented::open_store, mismatches};
use crate::devnet::BUSY;

const THIEF: Address = Address::repeat_byte(0x66);

/// An accepted batch whose root pays a thief.
pub(super) struct Forgery {
    theft: AndeBridge::claimCall,
    record: AndeBridge::recordCall,
    claim: AndeAttesters::RootClaim,
}

#[tokio::test]
async fn true_blocks_that_are_posted_with_other_data_get_no_attestation() -> Result<()> {
    TestCluster::start(Plan { bridge: true, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            // The validators go on cutting batches, but cannot post them.
            cluster.fund_nodes(0).await?;
            deposit(cluster, 0).await?;
            arrived(cluster).await?;
            let batch = unposted_batch(cluster).await?;
            let index = batch.header.batch_index;
            post_other_data(cluster, batch_header_to_sol(&batch.header), batch.skips).await?;
            let finding = format!("the data posted with batch {index} does not encode");
            attesters_reject(cluster, index, &finding).await
        })
        .await
}

/// Waits until node 1 has cut the batch that the coordinator expects next, and returns it.
async fn unposted_batch(cluster: &mut TestCluster) -> Result<BatchRow> {
    let index = cluster.coordinator()?.tip().call().await?.batchIndex + 1;
    wait_until("the next batch is cut", BUSY, async || {
        let cut = cluster.status(1).await?["batcher"]["last_batch_number"].as_u64();
        Ok((cut >= Some(index)).then_some(()))
    })
    .await?;
    cluster.kill(1).await?;
    let store = open_store(cluster, cluster.node(1)?.dir()).await?;
    let batch = store.batch(index).await?.wrap_err("the batch is not stored")?;
    store.close().await;
    cluster.restart(1)?;
    Ok(batch)
}

/// Waits until every attester answers the request for a batch with a finding, and never signs it.
async fn attesters_reject(cluster: &TestCluster, index: u64, finding: &str) -> Result<()> {
    for attester in cluster.cluster().attesters() {
        wait_until("the attester rejects the forged batch", BUSY, async || {
            let said = attester.rpc()?.call::<Value>("ande_getAttestation", json!([index])).await;
            ensure!(!said.as_ref().is_ok_and(|it| !it.is_null()), "the attester signed {said:?}");
            Ok(format!("{said:?}").contains(finding).then_some(()))
        })
        .await?;
    }
    Ok(())
}

/// Has a root recorded that pays a thief, and returns the thief's claim. The quorum alone fails at
/// that, and succeeds only with the keys of the attesters.
pub(super) async fn forge_root(
    cluster: &TestCluster,
    amount: U256,
) -> Result<AndeBridge::claimCall> {
    let forgery = forge_batch(cluster, amount).await?;
    refuse(cluster, &forgery).await?;
    let Forgery { theft, record, claim } = forgery;
    let bridge = bridge(cluster)?;
    let committee = AndeAttesters::new(bridge.verifier().call().await?, bridge.provider());
    let digest = committee.digestOf(claim.clone()).call().await?;
    let mut signatures = Vec::new();
    for attester in 0..cluster.cluster().attesters().len() {
        signatures.push(cluster.attester_key(attester)?.sign_hash_sync(&digest)?.as_bytes().into());
    }
    ensure!(committee.attest(claim, signatures).send().await?.get_receipt().await?.status());
    ensure!(bridge.call_builder(&record).send().await?.get_receipt().await?.status());
    Ok(theft)
}

/// Shows that the attesters do not sign a settled forgery, that all nodes raise the alarm, and that
/// the bridge pays nothing although nobody strikes.
pub(super) async fn refuse(cluster: &TestCluster, forgery: &Forgery) -> Result<()> {
    let (bridge, index) = (bridge(cluster)?, forgery.theft.batchIndex);
    wait_until("the forged batch is final on L1", BUSY, async || {
        let tip = cluster.coordinator()?.tip().block(BlockId::finalized()).call().await?;
        Ok((tip.batchIndex >= index).then_some(()))
    })
    .await?;
    attesters_reject(cluster, index, "forgery detected: forged batch").await?;
    for node in 0..cluster.size() {
        let found = async || Ok(mismatches(cluster, node).await.filter(|found| *found == 1));
        wait_until("AndeBridgeForged's condition holds", BUSY, found).await?;
    }
    let unattested = revert_of(cluster, &forgery.record).await?;
    ensure!(unattested.starts_with(&AndeBridge::NotAttested::SELECTOR), "{unattested}");
    let unknown = revert_of(cluster, &forgery.theft).await?;
    ensure!(unknown.starts_with(&AndeBridge::UnknownRoot::SELECTOR), "{unknown}");
    ensure!(bridge.struckAt().call().await? == 0, "the guardian has struck");
    ensure!(bridge.provider().get_balance(THIEF).await?.is_zero());
    cluster.say(&format!("forged batch {index}, no strike: {}", Reverted::decode(unattested)));
    Ok(())
}

/// The revert data of a call to the bridge, which is empty if the call succeeds.
async fn revert_of(cluster: &TestCluster, call: &impl SolCall) -> Result<Bytes> {
    let failure = bridge(cluster)?.call_builder(call).call_raw().await.err();
    Ok(failure.and_then(|it| it.as_revert_data()).unwrap_or_default())
}

/// Has the coordinator accept a batch whose root pays a thief.
pub(super) async fn forge_batch(cluster: &TestCluster, amount: U256) -> Result<Forgery> {
    let message =
        AndeBridge::Message { number: 99, from: THIEF, to: THIEF, amount, payload: Bytes::new() };
    let root = keccak256((message.number, THIEF, THIEF, amount, keccak256([])).abi_encode());
    let execution = alloy::rlp::encode(Header { mix_hash: root, ..Header::default() });
    let block = keccak256(&execution);

    // Nobody else posts, and honest nodes have a block of the next height.
    cluster.fund_nodes(0).await?;
    cluster.wait_height(0, cluster.height().await + 2, BUSY).await?;
    let (header, skips) = next_header(cluster, keccak256(block)).await?;
    let batch_index = header.batchIndex;
    let batch = AndeBridge::BatchHeader::abi_decode(&header.abi_encode())?;
    let batch_hash = keccak256(header.abi_encode());
    post_other_data(cluster, header, skips).await?;
    Ok(Forgery {
        theft: AndeBridge::claimCall { message, batchIndex: batch_index, proof: Vec::new() },
        record: AndeBridge::recordCall {
            batch,
            consensusHeader: block.into(),
            executionHeader: execution.into(),
        },
        claim: AndeAttesters::RootClaim {
            batchHash: batch_hash,
            stateRoot: Header::default().state_root,
            messageRoot: root,
        },
    })
}

/// Has a quorum certify and post a header with data that encodes no blocks.
async fn post_other_data(
    cluster: &TestCluster,
    header: Coordinator::BatchHeader,
    skips: Bytes,
) -> Result<()> {
    let (data, batch_index) = (Bytes::from_static(b"data"), header.batchIndex);
    let da = DaPointer::calldata(&data);
    let checkpoint = AndeConsensus::Checkpoint {
        l2ChainId: L2_CHAIN_ID,
        era: header.era,
        epoch: header.epoch,
        batchIndex: batch_index,
        attempt: 0,
        parentBatchHash: header.parentBatchHash,
        contentHash: keccak256(header.abi_encode()),
        daHash: da.da_hash(),
    };
    let digest = cluster.consensus()?.checkpointDigest(checkpoint).call().await?;
    let mut signatures = Vec::new();
    for node in &cluster.cluster().nodes()[1..] {
        signatures.extend(node.keys().validator.sign_hash_sync(&digest)?.as_erc2098());
    }
    let qc = Coordinator::QuorumCert {
        attempt: 0,
        signers: U256::from(0b1110),
        signatures: signatures.into(),
    };
    let coordinator = cluster.coordinator()?;
    let posting =
        coordinator.submitBatchWithCalldata(header, da_pointer_to_sol(&da), qc, skips, data);
    ensure!(posting.send().await?.get_receipt().await?.status());
    Ok(())
}

/// Of a batch with one block, and its skips.
async fn next_header(
    cluster: &TestCluster,
    block: B256,
) -> Result<(Coordinator::BatchHeader, Bytes)> {
    let (consensus, coordinator) = (cluster.consensus()?, cluster.coordinator()?);
    let (tip, queue) = (coordinator.tip().call().await?, coordinator.forcedState().call().await?);
    let height = tip.endHeight + 1;
    let window = consensus.windowOf(height).call().await?;
    let term = coordinator.lastTerm().call().await?.max(window << 16) + 1;
    let skips = (window, u32::from(term as u16)).abi_encode_packed();
    let header = Coordinator::BatchHeader {
        version: 1,
        epoch: consensus.epochOf(height).call().await?,
        batchIndex: tip.batchIndex + 1,
        startHeight: height,
        endHeight: height,
        term,
        forcedUpTo: queue.tail,
        forcedAcc: coordinator.forcedEntry(queue.tail - 1).call().await?.acc,
        parentBatchHash: coordinator.batchHash(tip.batchIndex).call().await?,
        lastBlockHash: block,
        skipsHash: keccak256(&skips),
        ..Default::default()
    };
    Ok((header, skips.into()))
}
