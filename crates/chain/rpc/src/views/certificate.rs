//! A certificate with everything that a client needs to verify it.

use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::{
    Canonical as _, Certificate, Commit, Domain, Header, Height, Signature, Vote,
};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};

use crate::{schema, services::NodeInfo};

/// One precommit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Signature")]
pub(crate) struct SignatureView {
    /// Address that signed.
    #[schemars(with = "schema::Address")]
    pub(crate) signer: Address,
    /// `r || s || v`, as `ecrecover` takes it.
    #[schemars(with = "schema::Bytes")]
    pub(crate) signature: Signature,
}

/// Header and certificate of a block.
///
/// To verify: `keccak256(headerBytes) == blockHash`; `header.executionHash` is the hash of the
/// Ethereum block; `voteDigest` is the EIP-712 digest of `typedData`; every signature recovers to
/// its signer; the signers are in the set that the contract froze for `header.epoch` in `header.era` and have more
/// than its quorum of its weight. A node that was restored from L1 has no
/// signatures for older blocks: the signatures of the next signed block prove those blocks through
/// `header.parentHash`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "Certificate")]
pub(crate) struct CertificateView {
    /// Height of the block.
    #[schemars(with = "u64")]
    pub(crate) height: Height,
    /// The hash of the consensus header, on which validators vote.
    #[schemars(with = "schema::Hash")]
    pub(crate) block_hash: B256,
    /// Hash of the Ethereum block.
    #[schemars(with = "schema::Hash")]
    pub(crate) execution_hash: B256,
    /// The consensus header.
    #[schemars(with = "schema::Header")]
    pub(crate) header: Header,
    /// The header's canonical bytes, whose Keccak-256 is `blockHash`.
    #[schemars(with = "schema::Bytes")]
    pub(crate) header_bytes: Bytes,
    /// The vote that every signer signed.
    #[schemars(with = "schema::Object")]
    pub(crate) vote: Vote,
    /// The EIP-712 digest of the vote.
    #[schemars(with = "schema::Hash")]
    pub(crate) vote_digest: B256,
    /// The signed EIP-712 message in the form that wallets take.
    #[schemars(with = "schema::Object")]
    pub(crate) typed_data: Value,
    /// The precommits, ascending by signer.
    pub(crate) signatures: Vec<SignatureView>,
}

impl CertificateView {
    pub(crate) fn new(commit: Commit, info: &NodeInfo) -> Self {
        let header = commit.block.header;
        let certificate = commit.certificate;
        let vote = certificate.vote();
        let present = (info.l1_chain_id, info.consensus);
        let domain = signed_for(&certificate, info.l2_chain_id, present, info.former_contract);
        Self {
            height: header.height,
            block_hash: header.hash(),
            execution_hash: header.execution_hash,
            header_bytes: header.to_canonical().into(),
            vote_digest: Domain::new(domain.0, domain.1, info.l2_chain_id).vote_digest(&vote),
            typed_data: typed_data(&vote, domain, info.l2_chain_id),
            vote,
            header,
            signatures: certificate
                .signatures
                .into_iter()
                .map(|entry| SignatureView { signer: entry.signer, signature: entry.signature })
                .collect(),
        }
    }
}

/// Id of a settlement chain, and the consensus contract on it.
type Contract = (u64, Address);

/// A block may be of the time before the contracts, or with those that the chain has left.
fn signed_for(
    certificate: &Certificate,
    l2_chain_id: u64,
    present: Contract,
    former: Option<Contract>,
) -> Contract {
    let Some(first) = certificate.signatures.first() else { return present };
    let fits = |(chain, address): &Contract| {
        let digest = Domain::new(*chain, *address, l2_chain_id).vote_digest(&certificate.vote());
        first.signature.recover(digest) == Ok(first.signer)
    };
    [present, (0, Address::ZERO)].into_iter().chain(former).find(fits).unwrap_or(present)
}

fn typed_data(vote: &Vote, (l1_chain_id, consensus): Contract, l2_chain_id: u64) -> Value {
    let field = |name: &str, kind: &str| json!({ "name": name, "type": kind });
    json!({
        "types": {
            "EIP712Domain": [
                field("name", "string"),
                field("version", "string"),
                field("chainId", "uint256"),
                field("verifyingContract", "address"),
            ],
            "Vote": [
                field("l2ChainId", "uint64"),
                field("era", "uint32"),
                field("epoch", "uint64"),
                field("height", "uint64"),
                field("round", "uint32"),
                field("kind", "uint8"),
                field("blockHash", "bytes32"),
            ],
        },
        "primaryType": "Vote",
        "domain": {
            "name": "AndeSequencer",
            "version": "1",
            "chainId": l1_chain_id,
            "verifyingContract": consensus,
        },
        "message": {
            "l2ChainId": l2_chain_id,
            "era": vote.era,
            "epoch": vote.epoch,
            "height": vote.height,
            "round": vote.round,
            "kind": vote.kind as u8,
            "blockHash": vote.block_hash,
        },
    })
}

#[cfg(test)]
mod tests {
    use ande_primitives::{CommitSignature, Epoch, Era, Round, ValidatorKey};

    use super::*;

    #[test]
    fn a_block_of_an_earlier_phase_is_shown_with_what_was_signed_then() {
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let [present, former] = [1, 2].map(|byte| (u64::from(byte), Address::repeat_byte(byte)));
        for contract in [present, former, (0, Address::ZERO)] {
            let mut certificate = Certificate {
                era: Era(0),
                epoch: Epoch(0),
                height: Height(1),
                round: Round(0),
                block_hash: B256::repeat_byte(7),
                signatures: Vec::new(),
            };
            let digest = Domain::new(contract.0, contract.1, 9).vote_digest(&certificate.vote());
            let signature = key.sign_digest(digest).unwrap();
            certificate.signatures.push(CommitSignature { signer: key.address(), signature });
            assert_eq!(signed_for(&certificate, 9, present, Some(former)), contract);
        }
    }
}
