//! Each check of the specification, on the vector that the contract's tests accept.

use alloy_primitives::{Address, B256, U256, keccak256};
use alloy_trie::EMPTY_ROOT_HASH;
use ande_primitives::{
    Acceptance, Canonical as _, Certificate, Committee, Era, Header, Member, QuorumFraction,
    ValidatorKey,
};
use ande_rpc::delay::{ChainFacts, DelayProof, FileError, MAX_PROOF_BYTES, ProofError, Terms};
use serde_json::{Value, from_value, json};

const VECTOR: &str = include_str!("../../../../../../contracts/test/vectors/delay-proof.json");

#[derive(Clone)]
struct Case {
    proof: DelayProof,
    facts: ChainFacts,
}

fn vector() -> Case {
    let vector: Value = serde_json::from_str(VECTOR).unwrap();
    let number = |pointer| vector.pointer(pointer).unwrap().as_u64().unwrap();
    let proof = DelayProof::parse(vector["proof"].to_string().as_bytes()).unwrap();
    let members = (1..).zip(vector["validators"].as_array().unwrap()).map(|(id, it)| Member {
        signer: from_value(it["signer"].clone()).unwrap(),
        weight: it["weight"].as_u64().unwrap(),
        id,
    });
    let facts = ChainFacts {
        l1_chain_id: proof.l1_chain_id,
        consensus: proof.consensus,
        l2_chain_id: number("/l2ChainId"),
        era: Era(number("/era") as u32),
        committee: Committee::new(members.collect()).unwrap(),
        quorum: QuorumFraction::TWO_THIRDS,
        epoch_closed_at: 0,
        now: number("/l1Time"),
        terms: Terms {
            delay: number("/terms/delay") as u32,
            delay_blocks: number("/terms/delayBlocks") as u32,
            max_age: number("/terms/maxAge") as u32,
        },
    };
    Case { proof, facts }
}

/// Verifies the vector after a change.
fn verdict(change: impl FnOnce(&mut Case)) -> Option<ProofError> {
    let mut case = vector();
    change(&mut case);
    case.proof.verify(&case.facts).err()
}

impl Case {
    /// Changes the acceptances and the execution header, and has a new set sign everything again.
    fn resign(
        &mut self,
        accept: impl Fn(usize, &mut Acceptance),
        execute: impl FnOnce(&mut alloy_consensus::Header),
    ) {
        let keys = [1, 2].map(|byte| ValidatorKey::from_bytes(&[byte; 32]).unwrap());
        let members =
            (1..).zip(&keys).map(|(id, key)| Member { signer: key.address(), weight: 1, id });
        self.facts.committee = Committee::new(members.collect()).unwrap();
        let (proof, domain) = (&mut self.proof, self.facts.domain());
        for (index, (signed, key)) in proof.acceptances.iter_mut().zip(&keys).enumerate() {
            accept(index, &mut signed.acceptance);
            signed.signer = key.address();
            signed.signature = key.sign_digest(signed.acceptance.digest(&domain)).unwrap();
        }
        let mut execution = alloy_rlp::decode_exact(&proof.execution).unwrap();
        execute(&mut execution);
        proof.execution = alloy_rlp::encode(execution).into();
        let block =
            Header { execution_hash: keccak256(&proof.execution), ..proof.block().unwrap() };
        let vote = Certificate::without_votes(&block).vote();
        (proof.header, proof.round) = (block.to_canonical().into(), vote.round);
        proof.votes = keys.map(|key| key.sign_digest(domain.vote_digest(&vote)).unwrap()).into();
    }
}

#[test]
fn the_shared_vector_is_valid_and_keeps_its_form() {
    let Case { proof, facts } = vector();
    let delay = proof.verify(&facts).unwrap();
    assert_eq!((delay.transaction, delay.nonce), (keccak256(&proof.transaction), 7));
    assert_eq!((delay.signed_weight, delay.total_weight), (5_000, 12_000));
    let written = serde_json::from_str::<Value>(&VECTOR.to_lowercase()).unwrap();
    let rewritten = serde_json::to_string(&proof).unwrap().to_lowercase();
    assert_eq!(serde_json::from_str::<Value>(&rewritten).unwrap(), written["proof"]);
}

#[test]
fn the_block_must_be_of_this_chain_and_era() {
    let other = verdict(|it| it.facts.consensus = Address::ZERO);
    assert!(matches!(other, Some(ProofError::OtherChain { .. })));
    let bad_block = Some(ProofError::BadBlock);
    assert_eq!(verdict(|it| it.facts.l2_chain_id += 1), bad_block);
    assert_eq!(verdict(|it| it.proof.header.truncate(40)), bad_block);
    let other_header = alloy_rlp::encode(alloy_consensus::Header::default());
    assert_eq!(verdict(|it| it.proof.execution = other_header.into()), bad_block);
    let wrong_era = ProofError::WrongEra { current: Era(1), got: Era(0) };
    assert_eq!(verdict(|it| it.facts.era = Era(1)), Some(wrong_era));
}

#[test]
fn a_proof_expires_after_its_block_or_the_close_of_its_epoch() {
    let Case { proof, facts } = vector();
    let made = proof.block().unwrap().timestamp_ms / 1000;
    for (closed_at, since) in [(0, made), (made + 9, made), (made - 9, made - 9)] {
        let end = since + u64::from(facts.terms.max_age);
        let at = |now| verdict(|it| (it.facts.now, it.facts.epoch_closed_at) = (now, closed_at));
        assert_eq!((at(end), at(end + 1)), (None, Some(ProofError::ProofExpired(end))));
    }
}

#[test]
fn votes_count_once_and_must_reach_the_quorum() {
    assert_eq!(verdict(|it| it.proof.votes.reverse()), None);
    assert_eq!(verdict(|it| it.proof.round.0 += 1), Some(ProofError::BadVote(0)));
    assert_eq!(verdict(|it| it.proof.votes[1] = it.proof.votes[0]), Some(ProofError::BadVote(1)));
    let short = verdict(|it| it.proof.votes.truncate(1));
    assert!(matches!(short, Some(ProofError::QuorumNotReached { total: 12_000, .. })));
}

#[test]
fn acceptances_count_once_and_must_agree() {
    let bad = |index| Some(ProofError::BadAcceptance(index));
    assert_eq!(verdict(|it| it.proof.acceptances[1] = it.proof.acceptances[0]), bad(1));
    assert_eq!(verdict(|it| it.proof.acceptances[1].acceptance.height.0 -= 1), bad(1));
    assert_eq!(verdict(|it| it.proof.transaction.truncate(9)), bad(0));
    let changes: [fn(&mut Acceptance); 6] = [
        |it| it.era = Era(1),
        |it| it.tx_hash = B256::ZERO,
        |it| it.sender = Address::ZERO,
        |it| it.nonce += 1,
        |it| it.max_fee_per_gas += U256::ONE,
        |it| it.max_cost += U256::ONE,
    ];
    for change in changes {
        let second = |index, it: &mut _| {
            if index == 1 {
                change(it)
            }
        };
        assert_eq!(verdict(|it| it.resign(second, |_| {})), bad(1));
    }
    for (kept, signed) in [(0, 0), (1, 2_000)] {
        let too_few = ProofError::TooFewAcceptances { signed, total: 12_000 };
        assert_eq!(verdict(|it| it.proof.acceptances.truncate(kept)), Some(too_few));
    }
    assert!(
        !ande_rpc::delay::is_enough(4_000, 12_000) && ande_rpc::delay::is_enough(4_001, 12_000)
    );
}

#[test]
fn the_block_must_be_late_enough_in_time_and_in_height() {
    let Case { proof, facts } = vector();
    let block = proof.block().unwrap();
    let height = block.height.0 - u64::from(facts.terms.delay_blocks);
    let time = block.timestamp_ms - u64::from(facts.terms.delay) * 1000;
    let at = |height, time| {
        let sign = |_, it: &mut Acceptance| (it.height.0, it.timestamp_ms) = (height, time);
        verdict(|it| it.resign(sign, |_| {}))
    };
    assert_eq!(at(height, time), None);
    for (height, time) in [(height + 1, time), (height, time + 1), (u64::MAX, u64::MAX)] {
        assert_eq!(at(height, time), Some(ProofError::Premature(0)));
    }
}

#[test]
fn the_state_must_show_that_the_transaction_could_still_execute() {
    let with = |accept: fn(&mut Acceptance), execute: fn(&mut alloy_consensus::Header)| {
        verdict(|case| case.resign(|_, it| accept(it), execute))
    };
    assert_eq!(with(|it| it.nonce = 6, |_| {}), Some(ProofError::NonceNotNext(7)));
    let poor = with(|it| it.max_cost = U256::MAX, |_| {});
    let underpriced = with(|_| {}, |it| it.base_fee_per_gas = Some(2_000_000_001));
    assert!([poor, underpriced].iter().all(|it| matches!(it, Some(ProofError::CannotPay { .. }))));
    assert_eq!(with(|_| {}, |it| it.base_fee_per_gas = Some(2_000_000_000)), None);
    let bad_proof = Some(ProofError::BadProof);
    assert_eq!(with(|_| {}, |it| it.state_root = B256::ZERO), bad_proof);
    assert_eq!(verdict(|it| drop(it.proof.account_proof.pop())), bad_proof);
    // On a chain without fees, a sender can be absent from the state.
    let absent = verdict(|case| {
        let free = |_, it: &mut Acceptance| (it.nonce, it.max_cost) = (0, U256::ZERO);
        case.resign(free, |it| it.state_root = EMPTY_ROOT_HASH);
        case.proof.account_proof.clear();
    });
    assert_eq!(absent, None);
}

#[test]
fn a_file_of_another_version_or_beyond_a_limit_is_rejected() {
    let parse = |file: Value| DelayProof::parse(file.to_string().as_bytes()).unwrap_err();
    let mut proof = vector().proof;
    assert!(matches!(parse(json!({ "version": 2 })), FileError::Version(2)));
    assert!(matches!(parse(json!({ "version": 1 })), FileError::Malformed(_)));
    assert!(matches!(parse(json!("x".repeat(MAX_PROOF_BYTES))), FileError::TooLarge));
    proof.votes.resize(257, proof.votes[0]);
    assert!(matches!(parse(json!(proof)), FileError::TooMany("votes", 256)));
}
