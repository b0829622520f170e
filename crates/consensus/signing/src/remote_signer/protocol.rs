//! The messages between a node and its signer. The node sends a request, and the signer responds.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes};
use ande_consensus_api::{SignError, VoteHistory};
use ande_primitives::{
    BatchHeader, Checkpoint, Domain, Era, Height, KeyError, Signature, ValidatorKey, Vote,
};
use serde::{Deserialize, Serialize};
use zeroize::Zeroize as _;

use crate::remote_signer::Statement;

/// Interval between a node's claims.
pub const CLAIM_INTERVAL: Duration = Duration::from_millis(200);
/// Time after the last claim of its holder at which the lease expires.
pub const LEASE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// A call, with the key and the chain that the node expects the signer to have.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// A random number that identifies the sending process.
    pub process: u64,
    /// Address of the validator key.
    pub validator: Address,
    /// The L2 chain ID of the signing domain.
    pub l2_chain_id: u64,
    /// The separator of the signing domain.
    pub domain: B256,
    /// The action that the node asks for.
    pub call: Call,
}

impl Request {
    /// Creates a request.
    #[must_use]
    pub const fn new(process: u64, validator: Address, domain: &Domain, call: Call) -> Self {
        let (l2_chain_id, domain) = (domain.l2_chain_id(), domain.separator());
        Self { process, validator, l2_chain_id, domain, call }
    }
}

/// Everything that a signer does.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Call {
    /// Describes the signer.
    Status,
    /// Acquires or renews the lease.
    Claim(Claim),
    /// Returns the latest recorded votes.
    History,
    /// Returns the votes of the highest height.
    EarlierVotes,
    /// Returns the checkpoints that were signed for a batch.
    SignedCheckpoints(Box<BatchHeader>),
    /// Forbids votes up to a height of an era. Needs the lease.
    CloseVotes(Era, Height),
    /// Signs a vote or a proposal. Needs the lease.
    Vote(Vote),
    /// Signs a checkpoint. Needs the lease.
    Checkpoint(Checkpoint),
    /// Signs a message of the consensus engine, which no contract accepts. Needs the lease.
    Engine {
        /// The kind of the message.
        tag: String,
        /// The message, which the signer hashes under its own prefix.
        message: Bytes,
    },
    /// Signs a statement.
    Statement(Statement),
    /// Checks that an import of the request's key would succeed, and changes nothing.
    CheckImport,
    /// Stores a key and its slashing protection records.
    Import(KeyBundle),
    /// Stops signing, and returns the key and its records. The signer's operator must allow this.
    Export,
    /// Deletes the key after an export.
    Forget,
}

/// A node's request for the lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The name of the node, for logs and status.
    pub node: String,
    /// Whether the node holds the lease. A renewal fails if another node has held it since.
    pub is_renewal: bool,
    /// The node's progress.
    pub position: Position,
}

/// The facts by which a signer decides whether a standby would do better than the lease holder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The era of the next block.
    pub era: Era,
    /// The height of the next block.
    pub next: Height,
    /// Whether the node cannot help to decide that block: it reaches none of the other validators,
    /// or it cannot continue from the votes of the validator's previous node.
    pub is_stuck: bool,
}

/// The signer's response to a [`Request`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The call succeeded and has no result. After a claim, the node holds the lease.
    Done,
    /// The result of [`Call::Status`].
    Status(Status),
    /// The result of [`Call::History`].
    History(VoteHistory),
    /// The result of [`Call::EarlierVotes`].
    Votes(Vec<Vote>),
    /// The result of [`Call::SignedCheckpoints`].
    Checkpoints(Vec<Checkpoint>),
    /// The result of a call that signs.
    Signature(Signature),
    /// The result of [`Call::Export`].
    Key(KeyBundle),
    /// The call needs the lease, which the node with this name holds or has held last.
    Standby(String),
    /// Slashing protection or the signer's policy forbids the signature.
    Rejected {
        /// Description of the message.
        what: String,
        /// The rule that forbids the signature.
        reason: String,
    },
    /// The signer cannot serve the request now, for this reason.
    Failed(String),
}

impl Response {
    /// Returns the signature, if its key has the address `validator`.
    pub(crate) fn signature(
        self,
        digest: B256,
        validator: Address,
    ) -> Result<Signature, SignError> {
        match self {
            Self::Signature(signature) if signature.recover(digest) == Ok(validator) => {
                Ok(signature)
            }
            other => Err(other.into_error()),
        }
    }

    /// Converts a response that is not the expected result.
    #[must_use]
    pub fn into_error(self) -> SignError {
        match self {
            Self::Rejected { what, reason } => SignError::Refused { what, reason },
            Self::Failed(reason) => SignError::Unavailable(reason),
            Self::Standby(holder) => SignError::Unavailable(format!("the signer serves {holder}")),
            _ => SignError::Unavailable("the signer's response does not fit the request".into()),
        }
    }
}

/// A signer's description of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The version of the signer.
    pub version: String,
    /// Address of the validator key, if the signer has one.
    pub validator: Option<Address>,
    /// Where the key is stored: `file`, `keystore` or `pkcs11`.
    pub key_store: String,
    /// The name of the node that holds the lease.
    pub active_node: Option<String>,
    /// Why the signer cannot sign with the requested key for the requested chain, apart from having
    /// no key yet.
    pub problem: Option<String>,
}

/// A validator key with its slashing protection records.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyBundle {
    /// The private key.
    pub key: SecretKey,
    /// The exported records, each with the separator of its signing domain.
    pub records: Vec<(B256, Bytes)>,
}

/// A private key in transit. It is never printed, and is zeroed when dropped.
#[derive(Clone, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SecretKey(B256);

impl SecretKey {
    /// Copies a key.
    #[must_use]
    pub fn from_key(key: &ValidatorKey) -> Self {
        Self(B256::new(key.signing_key().to_bytes().into()))
    }

    /// Returns the key.
    ///
    /// # Errors
    /// The bytes are not a secp256k1 private key.
    pub fn key(&self) -> Result<ValidatorKey, KeyError> {
        ValidatorKey::from_bytes(&self.0.0)
    }
}

impl Drop for SecretKey {
    fn drop(&mut self) {
        self.0.0.zeroize();
    }
}

impl std::fmt::Debug for SecretKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SecretKey(..)")
    }
}
