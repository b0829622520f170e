//! Bodies of the peer routes.

use alloy_primitives::{Address, B256, Bytes};
use alloy_rlp::{Decodable, Encodable, Header, RlpDecodable, RlpEncodable};
use ande_primitives::{
    BatchHeader, Canonical, Checkpoint, DaKind, DaPointer, DecodeError, Era, Height,
    MAX_TRANSACTION_BYTES, NodeId, forks::ForkSchedule,
};
use serde::{Deserialize, Serialize};

use crate::peer::MAX_BODY_BYTES;

/// Maximum number of transactions in one message.
pub const MAX_TRANSACTIONS_PER_MESSAGE: usize = 4096;

/// A node introduces itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Hello {
    /// The node id, whose key signs the response.
    pub node_id: NodeId,
    /// Name that its operator gave it, also in its `x-ande-node` header. Chosen freely: read it
    /// through [`Hello::plain_name`].
    pub name: String,
    /// Address of the validator key, if the node has one.
    pub signer: Option<Address>,
    /// Where its consensus engine listens, as `host:port`.
    pub p2p_address: String,
    /// Version of the software.
    pub version: String,
    /// Chain id of the L2 that the node serves.
    pub l2_chain_id: u64,
    /// Height of its latest block.
    pub height: Height,
    /// Lowest height from which the node serves blocks with signed certificates.
    pub votes_from: Height,
    /// The node's fork schedule.
    pub forks: ForkSchedule,
    /// Number of forced transactions that are final on the node.
    pub forced: u64,
    /// The hashes of the fee reports that the node would vote for.
    pub reports: Vec<B256>,
    /// Whether the node accepts block shares. Only a node that runs consensus does.
    pub takes_shares: bool,
    /// Era of the node's latest block.
    pub era: Era,
    /// The node's clock in Unix milliseconds.
    pub time_ms: u64,
    /// Set by the requester: the two clocks differ so much that the nodes reject each other's
    /// requests.
    #[serde(skip)]
    pub clock_differs: bool,
}

impl Hello {
    /// The name, if it is one word that may stand in headers, logs and load balancer rules.
    #[must_use]
    pub fn plain_name(&self) -> Option<&str> {
        is_plain_name(&self.name).then_some(self.name.as_str())
    }
}

/// Whether a node name is 1 to 64 letters, digits, dots, dashes and underscores.
#[must_use]
pub fn is_plain_name(name: &str) -> bool {
    (1..=64).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

/// Signed transactions in EIP-2718 form.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionList(pub Vec<Bytes>);

impl Encodable for TransactionList {
    fn encode(&self, out: &mut dyn alloy_rlp::BufMut) {
        self.0.encode(out);
    }
    fn length(&self) -> usize {
        self.0.length()
    }
}

impl Decodable for TransactionList {
    fn decode(buf: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let header = Header::decode(buf)?;
        if !header.list {
            return Err(alloy_rlp::Error::UnexpectedString);
        }
        let (mut items, rest) =
            buf.split_at_checked(header.payload_length).ok_or(alloy_rlp::Error::InputTooShort)?;
        let mut transactions = Vec::new();
        // Counted while decoding: a list of one-byte items would otherwise grow thirtyfold.
        while !items.is_empty() {
            if transactions.len() == MAX_TRANSACTIONS_PER_MESSAGE {
                return Err(alloy_rlp::Error::Custom("too many transactions in one message"));
            }
            transactions.push(Bytes::decode(&mut items)?);
        }
        *buf = rest;
        Ok(Self(transactions))
    }
}

impl Canonical for TransactionList {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = MAX_BODY_BYTES;

    fn check_bounds(&self) -> Result<(), DecodeError> {
        match self.0.iter().position(|raw| raw.is_empty() || raw.len() > MAX_TRANSACTION_BYTES) {
            Some(index) => Err(DecodeError::Bounds(format!(
                "transaction {index} is empty or above {MAX_TRANSACTION_BYTES} bytes"
            ))),
            None => Ok(()),
        }
    }
}

/// The transactions that a validator requires of a proposer's next blocks.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct InclusionList {
    /// The height of the block after which the list last gained an entry. A higher one replaces it.
    pub version: Height,
    /// The signed transactions.
    pub transactions: TransactionList,
}

impl InclusionList {
    /// Maximum number of transactions.
    pub const MAX_ENTRIES: usize = 64;
    /// Maximum size of all transactions.
    pub const MAX_ENTRY_BYTES: usize = 64 << 10;
}

impl Canonical for InclusionList {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = Self::MAX_ENTRY_BYTES + 1_024;

    fn check_bounds(&self) -> Result<(), DecodeError> {
        if self.transactions.0.len() > Self::MAX_ENTRIES {
            let most = Self::MAX_ENTRIES;
            return Err(DecodeError::Bounds(format!(
                "an inclusion list has at most {most} entries"
            )));
        }
        self.transactions.check_bounds()
    }
}

/// Asks a validator to check a batch and to sign its checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct CheckpointRequest {
    /// The checkpoint to sign.
    pub checkpoint: Checkpoint,
    /// Header of the batch; its hash is the checkpoint's content hash.
    pub header: BatchHeader,
    /// Pointer to the data; its hash is the checkpoint's data hash.
    pub da: DaPointer,
    /// Encoded skip records; their hash is in the header.
    pub skips: Bytes,
    /// The batch data that the pointer commits to, or only its beginning. The validator takes the
    /// rest from its own batch.
    pub data: Bytes,
    /// Commitment and proof of each of its blobs, 96 bytes each; empty when it is not in blobs.
    pub proofs: Bytes,
}

impl Canonical for CheckpointRequest {
    const VERSION: u8 = 2;
    const MAX_BYTES: usize = MAX_BODY_BYTES;
}

impl CheckpointRequest {
    /// Whether the request carries all of the data.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.data.len() >= self.da.size as usize
    }

    /// Checks that the parts hash to the values in the checkpoint and the header. The caller checks
    /// the content against its own chain.
    ///
    /// # Errors
    /// Names the first part that does not match.
    pub fn check_hashes(&self) -> Result<(), &'static str> {
        let Self { checkpoint, header, da, skips, data, proofs } = self;
        if checkpoint.content_hash != header.content_hash() {
            return Err("the content hash does not match the header");
        }
        if checkpoint.da_hash != da.da_hash() {
            return Err("the data hash does not match the data pointer");
        }
        if (checkpoint.era, checkpoint.epoch, checkpoint.batch_index, checkpoint.parent_batch_hash)
            != (header.era, header.epoch, header.batch_index, header.parent_batch_hash)
        {
            return Err("checkpoint and header name different batches");
        }
        if header.skips_hash != alloy_primitives::keccak256(skips) {
            return Err("the skip records do not match the header");
        }
        if da.kind != DaKind::Blobs && !proofs.is_empty() {
            return Err("the request has blob proofs but no blobs");
        }
        if data.len() > da.size as usize {
            return Err("the data is larger than the pointer says");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_words_are_names() {
        for good in ["node-1", "a", "Validator_7.example.org"] {
            assert!(is_plain_name(good), "{good:?}");
        }
        for bad in ["", "a b", "a\r\nx: y", "é", "a;b", &"x".repeat(65)] {
            assert!(!is_plain_name(bad), "{bad:?}");
        }
    }

    #[test]
    fn transaction_lists_round_trip_and_are_bounded() {
        let list = TransactionList(vec![Bytes::from_static(b"one"), Bytes::from(vec![2; 300])]);
        let bytes = list.to_canonical();
        assert_eq!(TransactionList::from_canonical(&bytes), Ok(list));
        let many =
            TransactionList(vec![Bytes::from_static(b"x"); MAX_TRANSACTIONS_PER_MESSAGE + 1]);
        assert!(TransactionList::from_canonical(&many.to_canonical()).is_err());
        let long = TransactionList(vec![Bytes::from(vec![1; MAX_TRANSACTION_BYTES + 1])]);
        assert!(TransactionList::from_canonical(&long.to_canonical()).is_err());
        let empty = TransactionList(vec![Bytes::new()]);
        assert!(TransactionList::from_canonical(&empty.to_canonical()).is_err());
    }

    #[test]
    fn damaged_lists_never_panic_and_never_decode_to_the_original() {
        let list = TransactionList(vec![Bytes::from(vec![7; 60]), Bytes::from(vec![8; 5])]);
        let bytes = list.to_canonical();
        for cut in 0..bytes.len() {
            assert!(TransactionList::from_canonical(&bytes[..cut]).is_err(), "cut at {cut}");
        }
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            if let Ok(other) = TransactionList::from_canonical(&flipped) {
                assert_ne!(other, list, "bit {bit}");
            }
        }
        let mut trailing = bytes;
        trailing.push(0);
        assert!(TransactionList::from_canonical(&trailing).is_err());
    }
}
