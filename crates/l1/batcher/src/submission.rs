//! The input of the call that submits a batch.

use alloy::{
    primitives::{B256, Bytes, U256},
    sol_types::{SolCall as _, SolValue as _},
};
use ande_contracts::{
    AndeSequencerCoordinator::{
        self as Coordinator, submitBatchCall, submitBatchWithBlobsCall, submitBatchWithCalldataCall,
    },
    batch_header_from_sol, batch_header_to_sol, da_pointer_from_sol, da_pointer_to_sol,
    quorum_certificate_from_sol, quorum_certificate_to_sol,
};
use ande_primitives::{BatchHeader, DaKind, DaPointer, QuorumCertificate};
use ande_store::BatchRow;

const WORD: usize = 32;
/// Where the arguments begin, and where the offsets of those behind header and pointer do.
const ARGUMENTS: usize = 4;
const OFFSETS: usize = ARGUMENTS + (16 + 4) * WORD;

/// A batch as the contract gets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Submission {
    pub(crate) header: BatchHeader,
    pub(crate) da: DaPointer,
    pub(crate) qc: QuorumCertificate,
    pub(crate) skips: Bytes,
    pub(crate) data: SubmittedData,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SubmittedData {
    Calldata(Bytes),
    /// Versioned hashes that the contract compares.
    Blobs(Vec<B256>),
    /// Where the pointer says.
    Layer,
}

impl Submission {
    /// Of a batch, with the versioned hashes of its blobs if it has any. None without a certificate.
    pub(crate) fn new(row: &BatchRow, hashes: Option<Vec<B256>>) -> Option<Self> {
        let data = match hashes {
            Some(hashes) => SubmittedData::Blobs(hashes),
            None if row.da.kind == DaKind::Celestia => SubmittedData::Layer,
            None => SubmittedData::Calldata(row.data.clone()),
        };
        Some(Self {
            header: row.header,
            da: row.da,
            qc: row.qc.clone()?,
            skips: row.skips.clone(),
            data,
        })
    }

    pub(crate) fn encode(self) -> Vec<u8> {
        let (header, da) = (batch_header_to_sol(&self.header), da_pointer_to_sol(&self.da));
        let (qc, skips) = (quorum_certificate_to_sol(&self.qc), self.skips);
        match self.data {
            SubmittedData::Calldata(data) => {
                submitBatchWithCalldataCall { header, da, qc, skips, data }.abi_encode()
            }
            SubmittedData::Blobs(hashes) => {
                submitBatchWithBlobsCall { header, da, versionedHashes: hashes, qc, skips }
                    .abi_encode()
            }
            SubmittedData::Layer => submitBatchCall { header, da, qc, skips }.abi_encode(),
        }
    }

    /// Whether an input names one of the functions that submit, whatever its arguments are.
    pub(crate) fn is_called_by(input: &[u8]) -> bool {
        [
            submitBatchWithCalldataCall::SELECTOR,
            submitBatchWithBlobsCall::SELECTOR,
            submitBatchCall::SELECTOR,
        ]
        .iter()
        .any(|selector| input.starts_with(selector))
    }

    /// Reads an input as the contract does; none when it is another call. Whoever relays a batch chooses the encoding,
    /// and Solidity takes some that alloy refuses: the offset of the signatures may be negative.
    pub(crate) fn decode(input: &[u8]) -> Option<Self> {
        let argument = |place: usize| follow(input, ARGUMENTS, OFFSETS + place * WORD);
        let bytes = |at: usize| Some(Bytes::copy_from_slice(array(input, at, 1)?));
        let (data, first) = match *input.first_chunk()? {
            submitBatchWithCalldataCall::SELECTOR => {
                (SubmittedData::Calldata(bytes(argument(2)?)?), 0)
            }
            submitBatchWithBlobsCall::SELECTOR => {
                let (hashes, _) = array(input, argument(0)?, WORD)?.as_chunks::<WORD>();
                (SubmittedData::Blobs(hashes.iter().map(B256::from).collect()), 1)
            }
            submitBatchCall::SELECTOR => (SubmittedData::Layer, 0),
            _ => return None,
        };
        let fixed = input.get(ARGUMENTS..OFFSETS)?;
        let (header, da) =
            <(Coordinator::BatchHeader, Coordinator::DaPointer)>::abi_decode_params(fixed).ok()?;
        let at = argument(first)?;
        let qc = Coordinator::QuorumCert {
            attempt: word(input, at)?.try_into().ok()?,
            signers: word(input, at + WORD)?,
            signatures: bytes(follow(input, at, at + 2 * WORD)?)?,
        };
        Some(Self {
            header: batch_header_from_sol(&header).ok()?,
            da: da_pointer_from_sol(&da).ok()?,
            qc: quorum_certificate_from_sol(&qc),
            skips: bytes(argument(first + 1)?)?,
            data,
        })
    }
}

fn word(input: &[u8], at: usize) -> Option<U256> {
    Some(U256::from_be_bytes(*input.get(at..)?.first_chunk::<WORD>()?))
}

/// Where the offset at a place leads from `base`.
fn follow(input: &[u8], base: usize, at: usize) -> Option<usize> {
    U256::from(base).wrapping_add(word(input, at)?).try_into().ok()
}

/// The elements behind the length at a place.
fn array(input: &[u8], at: usize, element_bytes: usize) -> Option<&[u8]> {
    let length = usize::try_from(word(input, at)?).ok()?.checked_mul(element_bytes)?;
    input[at + WORD..].get(..length)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn submission() -> impl Strategy<Value = Submission> {
        let bytes = || prop::collection::vec(any::<u8>(), 0..200).prop_map(Bytes::from);
        let hashes = prop::collection::vec(any::<[u8; WORD]>().prop_map(B256::from), 0..17);
        let data = prop_oneof![
            bytes().prop_map(SubmittedData::Calldata),
            hashes.prop_map(SubmittedData::Blobs),
            Just(SubmittedData::Layer),
        ];
        (any::<(u32, u64)>(), bytes(), bytes(), data).prop_map(
            |((attempt, number), signatures, skips, data)| {
                let header = Coordinator::BatchHeader {
                    version: 1,
                    batchIndex: number,
                    ..Default::default()
                };
                let qc =
                    Coordinator::QuorumCert { attempt, signers: U256::from(number), signatures };
                Submission {
                    header: batch_header_from_sol(&header).unwrap(),
                    da: DaPointer::calldata(&skips),
                    qc: quorum_certificate_from_sol(&qc),
                    skips,
                    data,
                }
            },
        )
    }

    proptest! {
        #[test]
        fn what_alloy_encodes_is_read(submission in submission()) {
            prop_assert_eq!(Submission::decode(&submission.clone().encode()), Some(submission));
        }

        #[test]
        fn no_word_and_no_end_makes_it_panic(
            submission in submission(),
            place: prop::sample::Index,
            distance in 0u64..2_000,
            from in prop::sample::select(vec![U256::ZERO, U256::from(u64::MAX)]),
        ) {
            let mut input = submission.encode();
            prop_assert_eq!(Submission::decode(&input[..place.index(OFFSETS + 2 * WORD)]), None);
            let (words, _) = input[OFFSETS..].as_chunks_mut::<WORD>();
            *place.get_mut(words) = from.wrapping_sub(U256::from(distance)).to_be_bytes();
            if let Some(read) = Submission::decode(&input) {
                prop_assert_eq!(Submission::decode(&read.clone().encode()), Some(read));
            }
        }
    }
}
