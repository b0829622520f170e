//! What two thirds of the stake can do with their keys.

use alloy::{
    consensus::Header,
    primitives::{Address, B256, Bytes, U256, keccak256},
    signers::SignerSync as _,
    sol_types::SolValue as _,
};
use ande_contracts::{
    AndeBridge, AndeConsensus, AndeSequencerCoordinator as Coordinator, da_pointer_to_sol,
};
use ande_devnet::L2_CHAIN_ID;
use ande_primitives::DaPointer;
use ande_testkit::TestCluster;
use eyre::{Result, ensure};

use super::bridge;
use crate::devnet::BUSY;

const THIEF: Address = Address::repeat_byte(0x66);

/// Has a batch accepted and recorded whose root pays a thief; returns the thief's claim.
pub(super) async fn forge_root(
    cluster: &TestCluster,
    amount: U256,
) -> Result<AndeBridge::claimCall> {
    let message =
        AndeBridge::Message { number: 99, from: THIEF, to: THIEF, amount, payload: Bytes::new() };
    let root = keccak256((message.number, THIEF, THIEF, amount, keccak256([])).abi_encode());
    let execution = alloy::rlp::encode(Header { mix_hash: root, ..Header::default() });
    let block = keccak256(&execution);

    // Nobody else posts, and honest nodes have a block of the next height.
    cluster.fund_nodes(0).await?;
    cluster.wait_height(0, cluster.height().await + 2, BUSY).await?;
    let (header, skips) = next_header(cluster, keccak256(block)).await?;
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
    let batch = AndeBridge::BatchHeader::abi_decode(&header.abi_encode())?;
    let (coordinator, bridge) = (cluster.coordinator()?, bridge(cluster)?);
    let posting =
        coordinator.submitBatchWithCalldata(header, da_pointer_to_sol(&da), qc, skips, data);
    ensure!(posting.send().await?.get_receipt().await?.status());
    let recording = bridge.record(batch, block.into(), execution.into());
    ensure!(recording.send().await?.get_receipt().await?.status());
    Ok(AndeBridge::claimCall { message, batchIndex: batch_index, proof: Vec::new() })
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
