//! The proof file.

use alloy_primitives::{Address, Bytes};
use ande_contracts::AndeSponsor;
use ande_primitives::{MAX_COMMITTEE, Round, Signature, SignedAcceptance};
use serde::{Deserialize, Serialize};

/// The version of the format.
pub const PROOF_VERSION: u32 = 1;
/// Maximum size of a proof file. The largest transaction with the largest validator set takes half.
pub const MAX_PROOF_BYTES: usize = 1 << 20;
/// Maximum number of trie nodes on the path to an account: one for each nibble, and the leaf.
const MAX_TRIE_NODES: usize = 65;

/// A proof that validators accepted a transaction, and that a later block had not included it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DelayProof {
    /// [`PROOF_VERSION`].
    pub version: u32,
    /// The chain ID of L1.
    pub l1_chain_id: u64,
    /// The `AndeConsensus` contract.
    pub consensus: Address,
    /// The signed transaction.
    pub transaction: Bytes,
    /// The validators' acceptances of the transaction.
    pub acceptances: Vec<SignedAcceptance>,
    /// The canonical consensus header of the later block.
    pub header: Bytes,
    /// The RLP of that block's Ethereum header.
    pub execution: Bytes,
    /// The round of the block's certificate.
    pub round: Round,
    /// The precommits of the certificate.
    pub votes: Vec<Signature>,
    /// The Merkle proof of the sender's account in the block's state.
    pub account_proof: Vec<Bytes>,
}

/// An error in reading a proof file.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file exceeds [`MAX_PROOF_BYTES`].
    #[error("it exceeds the limit of {MAX_PROOF_BYTES} bytes")]
    TooLarge,
    /// The file has another version.
    #[error("it has version {0}, and this binary reads version {PROOF_VERSION}")]
    Version(u32),
    /// A list is longer than in any valid proof.
    #[error("it has more than {1} {0}")]
    TooMany(&'static str, usize),
    /// The file is not JSON of the right form.
    #[error(transparent)]
    Malformed(#[from] serde_json::Error),
}

impl DelayProof {
    /// Parses an untrusted proof file. [`verify`](Self::verify) checks its content.
    ///
    /// # Errors
    /// The file is too large, has another version, or is malformed.
    pub fn parse(file: &[u8]) -> Result<Self, FileError> {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        if file.len() > MAX_PROOF_BYTES {
            return Err(FileError::TooLarge);
        }
        let Versioned { version } = serde_json::from_slice(file)?;
        if version != PROOF_VERSION {
            return Err(FileError::Version(version));
        }
        let proof: Self = serde_json::from_slice(file)?;
        let lists = [
            ("acceptances", proof.acceptances.len(), MAX_COMMITTEE),
            ("votes", proof.votes.len(), MAX_COMMITTEE),
            ("trie nodes", proof.account_proof.len(), MAX_TRIE_NODES),
        ];
        match lists.into_iter().find(|(_, length, limit)| length > limit) {
            Some((name, _, limit)) => Err(FileError::TooMany(name, limit)),
            None => Ok(proof),
        }
    }
}

/// The contract takes the fields that all acceptances share from the first one.
impl From<DelayProof> for AndeSponsor::DelayProof {
    fn from(proof: DelayProof) -> Self {
        let shared = proof.acceptances.first().map(|it| it.acceptance).unwrap_or_default();
        let acceptances = proof.acceptances.iter().map(|signed| AndeSponsor::SignedAcceptance {
            height: signed.acceptance.height.0,
            timestampMs: signed.acceptance.timestamp_ms,
            signature: signed.signature.as_bytes().to_vec().into(),
        });
        Self {
            transaction: proof.transaction,
            sender: shared.sender,
            nonce: shared.nonce,
            maxFeePerGas: shared.max_fee_per_gas,
            maxCost: shared.max_cost,
            acceptances: acceptances.collect(),
            header: proof.header,
            execution: proof.execution,
            round: proof.round.0,
            votes: proof.votes.iter().map(|vote| vote.as_bytes().to_vec().into()).collect(),
            accountProof: proof.account_proof,
        }
    }
}
