//! Proof files of `ande tx`.

use ande_primitives::{Committee, Era, Member, QuorumFraction};
use ande_rpc::delay::{ChainFacts, DelayProof, Terms};
use serde_json::Value;

const VECTOR: &str = include_str!("../../../../contracts/test/vectors/delay-proof.json");

/// Verifies the input against the seed's validator set, so that mutations reach the last check.
pub(crate) fn run(input: &[u8]) -> bool {
    let Ok(proof) = DelayProof::parse(input) else { return false };
    let vector: Value = serde_json::from_str(VECTOR).unwrap();
    let members = (1..).zip(vector["validators"].as_array().unwrap()).map(|(id, it)| Member {
        signer: it["signer"].as_str().unwrap().parse().unwrap(),
        weight: it["weight"].as_u64().unwrap(),
        id,
    });
    let facts = ChainFacts {
        l1_chain_id: proof.l1_chain_id,
        consensus: proof.consensus,
        l2_chain_id: vector["l2ChainId"].as_u64().unwrap(),
        era: Era(0),
        committee: Committee::new(members.collect()).unwrap(),
        quorum: QuorumFraction::TWO_THIRDS,
        epoch_closed_at: 0,
        now: 0,
        terms: Terms { delay: 1, delay_blocks: 1, max_age: u32::MAX },
    };
    proof.verify(&facts).is_ok()
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    vec![serde_json::from_str::<Value>(VECTOR).unwrap()["proof"].to_string().into_bytes()]
}
