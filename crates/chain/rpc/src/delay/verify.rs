//! The six checks of `docs/spec/delay-proofs.md`, in the order of the contract.

use std::collections::BTreeSet;

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_trie::{
    Nibbles, TrieAccount,
    proof::{ProofVerificationError, verify_proof},
};
use ande_primitives::{
    Acceptance, Canonical as _, Certificate, Committee, Domain, Era, Header, Height,
    QuorumFraction, Vote,
};
use serde::Serialize;

use crate::delay::DelayProof;

/// The terms of the chain's `AndeSponsor` that decide whether a proof is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// Minimum number of seconds between each acceptance and the block.
    pub delay: u32,
    /// Minimum number of heights between each acceptance and the block.
    pub delay_blocks: u32,
    /// Number of seconds after which a proof expires.
    pub max_age: u32,
}

impl Terms {
    /// Returns the lowest height and timestamp, in milliseconds, of a block that proves a delay.
    #[must_use]
    pub fn earliest_block(&self, acceptance: &Acceptance) -> (Height, u64) {
        let height = acceptance.height.0.saturating_add(self.delay_blocks.into());
        (Height(height), acceptance.timestamp_ms.saturating_add(u64::from(self.delay) * 1000))
    }

    /// Whether the block is late enough after the acceptance.
    #[must_use]
    pub fn is_delayed(&self, acceptance: &Acceptance, block: &Header) -> bool {
        let (height, timestamp_ms) = self.earliest_block(acceptance);
        block.height >= height && block.timestamp_ms >= timestamp_ms
    }
}

/// The facts that a verifier reads from L1 for the epoch of a proof's block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainFacts {
    /// The chain ID of L1.
    pub l1_chain_id: u64,
    /// The `AndeConsensus` contract.
    pub consensus: Address,
    /// The chain ID of the L2.
    pub l2_chain_id: u64,
    /// The current era.
    pub era: Era,
    /// The validator set of the epoch.
    pub committee: Committee,
    /// The quorum of that set.
    pub quorum: QuorumFraction,
    /// The time at which the epoch closed in Unix seconds, or 0.
    pub epoch_closed_at: u64,
    /// The time of L1, in Unix seconds.
    pub now: u64,
    /// The sponsor's terms.
    pub terms: Terms,
}

impl ChainFacts {
    /// Returns the signing domain.
    #[must_use]
    pub fn domain(&self) -> Domain {
        Domain::new(self.l1_chain_id, self.consensus, self.l2_chain_id)
    }
}

/// The content of a valid proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Delay {
    /// The hash of the transaction.
    pub transaction: B256,
    /// Its sender.
    pub sender: Address,
    /// Its nonce.
    pub nonce: u64,
    /// The weight of the validators that accepted it.
    pub signed_weight: u64,
    /// The weight of the validator set.
    pub total_weight: u64,
    /// The block that had still not included it.
    pub height: Height,
    /// Milliseconds between the last acceptance and that block.
    pub delay_ms: u64,
    /// The last L1 time at which the proof is valid, in Unix seconds.
    pub expires_at: u64,
}

/// The defect of an invalid proof. Except for the first, the variants are errors of the contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum ProofError {
    #[error("it is for the contract {consensus} on L1 chain {l1_chain_id}, which is another chain")]
    OtherChain { l1_chain_id: u64, consensus: Address },
    #[error("its block is malformed or belongs to another chain")]
    BadBlock,
    #[error("its block is from era {got}, and the chain is in era {current}")]
    WrongEra { current: Era, got: Era },
    #[error("it expired at Unix time {0}")]
    ProofExpired(u64),
    #[error("vote {0} is forged, repeated, or not from the validator set")]
    BadVote(usize),
    #[error("its votes have weight {signed} of {total}, which is below the quorum")]
    QuorumNotReached { signed: u64, total: u64 },
    #[error(
        "acceptance {0} is forged, repeated, for another transaction, or not from the validator set"
    )]
    BadAcceptance(usize),
    #[error("its acceptances have weight {signed} of {total}, and more than a third is needed")]
    TooFewAcceptances { signed: u64, total: u64 },
    #[error("it is premature: its block is too soon after acceptance {0}")]
    Premature(usize),
    #[error("its Merkle proof does not show the sender's account in the block's state")]
    BadProof,
    #[error("the sender's next nonce is {0} in its block, so the transaction was not waiting")]
    NonceNotNext(u64),
    #[error(
        "the transaction could not pay in its block, with a balance of {balance} wei and a base \
         fee of {base_fee} wei"
    )]
    CannotPay { balance: U256, base_fee: u64 },
}

/// Whether acceptances with the weight `signed` are enough for a proof: more than a third.
#[must_use]
pub fn is_enough(signed: u64, total: u64) -> bool {
    QuorumFraction { num: 1, den: 3 }.is_reached(signed, total)
}

impl DelayProof {
    /// Decodes the header, whose epoch selects the [`ChainFacts`].
    ///
    /// # Errors
    /// [`ProofError::BadBlock`].
    pub fn block(&self) -> Result<Header, ProofError> {
        Header::from_canonical(&self.header).or(Err(ProofError::BadBlock))
    }

    /// Verifies the proof like the contract's `verify`.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, facts: &ChainFacts) -> Result<Delay, ProofError> {
        let Self { l1_chain_id, consensus, .. } = *self;
        if (l1_chain_id, consensus) != (facts.l1_chain_id, facts.consensus) {
            return Err(ProofError::OtherChain { l1_chain_id, consensus });
        }
        let (block, execution) = self.check_block(facts)?;
        let expires_at = check_age(&block, facts)?;
        self.check_votes(&block, facts)?;
        let (last, signed_weight) = self.check_acceptances(&block, facts)?;
        self.check_state(&execution, &last)?;
        Ok(Delay {
            transaction: last.tx_hash,
            sender: last.sender,
            nonce: last.nonce,
            signed_weight,
            total_weight: facts.committee.total_weight(),
            height: block.height,
            delay_ms: block.timestamp_ms.saturating_sub(last.timestamp_ms),
            expires_at,
        })
    }

    fn check_block(
        &self,
        facts: &ChainFacts,
    ) -> Result<(Header, alloy_consensus::Header), ProofError> {
        let block = self.block()?;
        if (block.l2_chain_id, block.execution_hash)
            != (facts.l2_chain_id, keccak256(&self.execution))
        {
            return Err(ProofError::BadBlock);
        }
        if block.era != facts.era {
            return Err(ProofError::WrongEra { current: facts.era, got: block.era });
        }
        Ok((block, alloy_rlp::decode_exact(&self.execution).or(Err(ProofError::BadBlock))?))
    }

    fn check_votes(&self, block: &Header, facts: &ChainFacts) -> Result<(), ProofError> {
        let vote = Vote { round: self.round, ..Certificate::without_votes(block).vote() };
        let (digest, mut tally) = (facts.domain().vote_digest(&vote), Tally::new(&facts.committee));
        for (index, signature) in self.votes.iter().enumerate() {
            if !signature.recover(digest).is_ok_and(|signer| tally.add(signer)) {
                return Err(ProofError::BadVote(index));
            }
        }
        let (signed, total) = (tally.weight, facts.committee.total_weight());
        if !facts.quorum.is_reached(signed, total) {
            return Err(ProofError::QuorumNotReached { signed, total });
        }
        Ok(())
    }

    /// Returns the latest acceptance, and the weight of all.
    fn check_acceptances(
        &self,
        block: &Header,
        facts: &ChainFacts,
    ) -> Result<(Acceptance, u64), ProofError> {
        let (domain, mut tally) = (facts.domain(), Tally::new(&facts.committee));
        let (era, tx_hash) = (block.era, keccak256(&self.transaction));
        for (index, signed) in self.acceptances.iter().enumerate() {
            let Acceptance { height, timestamp_ms, .. } = signed.acceptance;
            let first = self.acceptances[0].acceptance;
            let expected = Acceptance { era, tx_hash, height, timestamp_ms, ..first };
            if signed.acceptance != expected
                || !signed.is_authentic(&domain)
                || !tally.add(signed.signer)
            {
                return Err(ProofError::BadAcceptance(index));
            }
            if !facts.terms.is_delayed(&signed.acceptance, block) {
                return Err(ProofError::Premature(index));
            }
        }
        let (signed, total) = (tally.weight, facts.committee.total_weight());
        let last = self.acceptances.iter().map(|it| it.acceptance).max_by_key(|it| it.timestamp_ms);
        match last {
            Some(last) if is_enough(signed, total) => Ok((last, signed)),
            _ => Err(ProofError::TooFewAcceptances { signed, total }),
        }
    }

    fn check_state(
        &self,
        execution: &alloy_consensus::Header,
        accepted: &Acceptance,
    ) -> Result<(), ProofError> {
        let account = proven_account(execution.state_root, accepted.sender, &self.account_proof);
        let TrieAccount { nonce, balance, .. } = account.ok_or(ProofError::BadProof)?;
        if nonce != accepted.nonce {
            return Err(ProofError::NonceNotNext(nonce));
        }
        let base_fee = execution.base_fee_per_gas.unwrap_or_default();
        if balance < accepted.max_cost || U256::from(base_fee) > accepted.max_fee_per_gas {
            return Err(ProofError::CannotPay { balance, base_fee });
        }
        Ok(())
    }
}

/// Returns the time at which the proof expires.
fn check_age(block: &Header, facts: &ChainFacts) -> Result<u64, ProofError> {
    let since = match facts.epoch_closed_at {
        0 => block.timestamp_ms / 1000,
        closed_at => closed_at.min(block.timestamp_ms / 1000),
    };
    let expires_at = since + u64::from(facts.terms.max_age);
    if facts.now > expires_at { Err(ProofError::ProofExpired(expires_at)) } else { Ok(expires_at) }
}

/// Returns the account that a Merkle proof shows under `root`. An absent account is empty.
fn proven_account(root: B256, address: Address, nodes: &[Bytes]) -> Option<TrieAccount> {
    let verify = |value| verify_proof(root, Nibbles::unpack(keccak256(address)), value, nodes);
    // A failed proof of absence names a candidate value, without decoding an unauthenticated node.
    match verify(None) {
        Ok(()) => Some(TrieAccount::default()),
        Err(ProofVerificationError::ValueMismatch { got: Some(value), .. }) => {
            verify(Some(value.to_vec())).ok()?;
            alloy_rlp::decode_exact(value).ok()
        }
        Err(_) => None,
    }
}

/// Sums the weight of different members of a validator set.
struct Tally<'a> {
    committee: &'a Committee,
    counted: BTreeSet<Address>,
    weight: u64,
}

impl<'a> Tally<'a> {
    const fn new(committee: &'a Committee) -> Self {
        Self { committee, counted: BTreeSet::new(), weight: 0 }
    }

    /// Returns false if the signer is not a member or is already counted.
    fn add(&mut self, signer: Address) -> bool {
        let member = self.committee.get(signer).filter(|_| self.counted.insert(signer));
        member.map(|member| self.weight += member.weight).is_some()
    }
}
