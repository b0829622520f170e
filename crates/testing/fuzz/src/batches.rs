//! Both batch formats, their encoding in blobs, and the L1 calldata that submits a batch.

use std::sync::LazyLock;

use alloy::{
    primitives::{Address, B256, Bytes},
    sol_types::SolCall as _,
};
use ande_batch_codec::{
    BATCH_FORMAT_VERSION, BLOB_BYTES, BatchContent, BatchLimits, BatchTip, Blob, Built, CODEC_ZSTD,
    Claim, compact::OutlinedBatch, from_blobs, to_blobs,
};
use ande_batcher::fuzzing::reencode_submission;
use ande_contracts::{
    AndeSequencerCoordinator::{
        QuorumCert, submitBatchCall, submitBatchWithBlobsCall, submitBatchWithCalldataCall,
    },
    batch_header_to_sol, da_pointer_to_sol,
};
use ande_primitives::DaPointer;
use unsigned_varint::{decode, encode};

use crate::{
    compress, decompress, join,
    sample::{CHAIN_ID, SAMPLE},
    split,
};

/// Format, round and signature count, then the seat and the signature of the sample's only validator.
const CERTIFICATE_BYTES: usize = 3 + 65;

/// The sample chain as a batch of format 2.
pub(crate) static BATCH: LazyLock<Built> = LazyLock::new(|| {
    let limits = BatchLimits::default();
    ande_batch_codec::build(&previous(), &SAMPLE.commits, &SAMPLE.set, Address::ZERO, &limits)
        .unwrap()
});

fn previous() -> BatchTip {
    BatchTip::genesis(CHAIN_ID, SAMPLE.identity.genesis_hash)
}

fn data_v1() -> Bytes {
    let blocks = SAMPLE.commits.iter().map(|commit| commit.block.clone()).collect();
    let certificate = SAMPLE.commits[1].certificate.clone();
    ande_batch_codec::encode(&BatchContent { blocks, certificate }).unwrap()
}

/// The input is batch data of either format, as it is posted.
pub(crate) fn run_data(data: &[u8]) -> bool {
    let da = DaPointer::calldata(data);
    let claim = Claim { header: &BATCH.header, da: &da, skips: &BATCH.skips, data };
    match OutlinedBatch::read(&claim, &previous(), &SAMPLE.set, &SAMPLE.domain) {
        Ok(Some(_)) => true,
        Ok(None) => {
            ande_batch_codec::verify(&claim, &previous(), &SAMPLE.set, &SAMPLE.domain).is_ok()
        }
        Err(_) => false,
    }
}

pub(crate) fn seeds_data() -> Vec<Vec<u8>> {
    vec![data_v1().to_vec(), BATCH.data.to_vec()]
}

/// The input is the uncompressed body of a batch of format 1.
pub(crate) fn run_v1(body: &[u8]) -> bool {
    let data = [&[BATCH_FORMAT_VERSION, CODEC_ZSTD], &compress(body)[..]].concat();
    let Ok(content) = ande_batch_codec::decode(&data) else { return false };
    assert_eq!(decompress(&ande_batch_codec::encode(&content).unwrap()[2..]), body);
    run_data(&data);
    true
}

pub(crate) fn seeds_v1() -> Vec<Vec<u8>> {
    vec![decompress(&data_v1()[2..])]
}

/// The input is the uncompressed columns and the incompressible bytes of a batch of format 2.
pub(crate) fn run_v2(input: &[u8]) -> bool {
    let (random, columns) = split(input);
    let (frame, mut buffer) = (compress(columns), encode::usize_buffer());
    let length = encode::usize(frame.len(), &mut buffer);
    run_data(&[&BATCH.data[..CERTIFICATE_BYTES], length, &frame, random].concat())
}

pub(crate) fn seeds_v2() -> Vec<Vec<u8>> {
    let (length, rest) = decode::usize(&BATCH.data[CERTIFICATE_BYTES..]).unwrap();
    let (frame, random) = rest.split_at(length);
    vec![join(random, &decompress(frame))]
}

/// The input is both data to encode and the start of a blob to decode.
pub(crate) fn run_blob(input: &[u8]) -> bool {
    let mut blob = vec![Blob::ZERO];
    let length = input.len().min(BLOB_BYTES);
    blob[0][..length].copy_from_slice(&input[..length]);
    if let Ok(data) = from_blobs(&blob, length) {
        assert_eq!(to_blobs(&data).unwrap(), blob);
    }
    let Ok(blobs) = to_blobs(input) else { return false };
    assert_eq!(from_blobs(&blobs, input.len()).unwrap(), input);
    true
}

pub(crate) fn run_submission(calldata: &[u8]) -> bool {
    let Some(encoded) = reencode_submission(calldata) else { return false };
    assert_eq!(reencode_submission(&encoded), Some(encoded));
    true
}

pub(crate) fn seeds_submission() -> Vec<Vec<u8>> {
    let arguments = || {
        let qc = QuorumCert { signatures: vec![1; 65].into(), ..Default::default() };
        (batch_header_to_sol(&BATCH.header), da_pointer_to_sol(&BATCH.da), qc, BATCH.skips.clone())
    };
    let (header, da, qc, skips) = arguments();
    let calldata = submitBatchWithCalldataCall { header, da, qc, skips, data: vec![1; 40].into() };
    let (header, da, qc, skips) = arguments();
    let hashes = vec![B256::repeat_byte(1)];
    let blobs = submitBatchWithBlobsCall { header, da, versionedHashes: hashes, qc, skips };
    let (header, da, qc, skips) = arguments();
    let layer = submitBatchCall { header, da, qc, skips };
    vec![calldata.abi_encode(), blobs.abi_encode(), layer.abi_encode()]
}
