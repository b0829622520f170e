//! A block without what executing it gives.

use alloy_primitives::{Address, B256, Bytes, keccak256};
use alloy_rlp::{PayloadView, decode_exact};
use ande_primitives::{Block, Header, Transactions};

/// Places in an Ethereum header. It has the last from Prague on.
const BENEFICIARY: usize = 2;
const EXTRA_DATA: usize = 12;
const REQUESTS_HASH: usize = 20;

/// What the proposer of a block chose. With the chain before it, that gives the block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outline {
    /// Its header, with zero for the hashes of parent and execution header.
    pub header: Header,
    /// Who gets the tips.
    pub fee_recipient: Address,
    /// What became of the forced entries: the `extraData`.
    pub outcomes: Bytes,
    /// Its transactions.
    pub transactions: Transactions,
}

impl Outline {
    /// Returns `None` for a block before Prague. Its batch has format 1, and every node must cut the
    /// same batches that the chain has already signed.
    #[must_use]
    pub fn from_block(block: &Block) -> Option<Self> {
        let PayloadView::List(fields) =
            alloy_rlp::Header::decode_raw(&mut &block.execution[..]).ok()?
        else {
            return None;
        };
        fields.get(REQUESTS_HASH)?;
        Some(Self {
            header: Header {
                parent_hash: B256::ZERO,
                execution_hash: B256::ZERO,
                ..block.header.clone()
            },
            fee_recipient: decode_exact(fields[BENEFICIARY]).ok()?,
            outcomes: decode_exact(fields[EXTRA_DATA]).ok()?,
            transactions: block.transactions.clone(),
        })
    }

    /// The block on this parent, with the execution header that came out.
    #[must_use]
    pub fn complete(&self, parent_hash: B256, execution: Bytes) -> Block {
        let header =
            Header { parent_hash, execution_hash: keccak256(&execution), ..self.header.clone() };
        Block { header, execution, transactions: self.transactions.clone() }
    }
}
