//! Reads from L1 everything that receipts and proofs are verified against.

use alloy::{
    eips::BlockId,
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::Header,
};
use ande_contracts::{
    AndeSequencerCoordinator, AndeSponsor::AndeSponsorInstance, committee, quorum_fraction,
};
use ande_primitives::{Committee, Domain, Epoch, Era};
use ande_rpc::delay::{ChainFacts, Delay, DelayProof, ProofError, Terms};
use eyre::{Context as _, ContextCompat as _, Result, ensure};

use crate::{deployment::Deployment, send::refused};

/// A chain's consensus contract.
#[derive(Debug)]
pub struct L1 {
    /// The connection to the contract.
    pub deployment: Deployment,
    /// The contract's signing domain.
    pub domain: Domain,
}

/// A chain's sponsor contract.
#[derive(Debug)]
pub struct Sponsor {
    /// The chain that the sponsor belongs to.
    pub l1: L1,
    pub(super) contract: AndeSponsorInstance<DynProvider>,
    /// The delay that a proof must show, and a proof's maximum age.
    pub terms: Terms,
}

/// Reads the address of a sponsor's consensus contract.
pub async fn consensus_of(sponsor: &AndeSponsorInstance<DynProvider>) -> Result<Address> {
    sponsor.consensus().call().await.wrap_err_with(|| {
        format!("cannot read AndeSponsor at {}; check --sponsor and --l1-rpc", sponsor.address())
    })
}

impl L1 {
    /// Checks that a proof is for this chain.
    pub fn check_chain(&self, proof: &DelayProof) -> Result<(), ProofError> {
        let (l1_chain_id, consensus) = (proof.l1_chain_id, proof.consensus);
        let is_own = Domain::new(l1_chain_id, consensus, self.domain.l2_chain_id()) == self.domain;
        if is_own { Ok(()) } else { Err(ProofError::OtherChain { l1_chain_id, consensus }) }
    }

    /// Returns the header of the latest L1 block.
    pub(super) async fn latest(&self) -> Result<Header> {
        let latest = self.deployment.consensus.provider().get_block(BlockId::latest()).await?;
        Ok(latest.wrap_err("the L1 endpoint returned no latest block")?.header)
    }

    /// Returns the coordinator, and the current fee of its forced queue.
    pub(super) async fn forced_queue(&self) -> Result<(Address, U256)> {
        let consensus = &self.deployment.consensus;
        let address = consensus.coordinator().call().await.map_err(refused)?;
        let coordinator = AndeSequencerCoordinator::new(address, consensus.provider());
        Ok((address, coordinator.forcedState().call().await.map_err(refused)?.fee))
    }

    /// Returns the current era and validator set.
    pub async fn current_set(&self) -> Result<(Era, Committee)> {
        let consensus = &self.deployment.consensus;
        let epoch = consensus.currentEpoch().call().await.map_err(refused)?;
        let members = consensus.getValidatorSet(epoch).call().await.map_err(refused)?;
        Ok((Era(consensus.era().call().await.map_err(refused)?), committee(&members)?))
    }
}

impl Sponsor {
    /// Connects to the sponsor at `address`, which must belong to this chain.
    pub async fn open(l1: L1, address: Address) -> Result<Self> {
        let consensus = &l1.deployment.consensus;
        let contract = AndeSponsorInstance::new(address, consensus.provider().clone());
        ensure!(
            consensus_of(&contract).await? == *consensus.address(),
            "the sponsor {address} belongs to another chain; check --sponsor"
        );
        let terms = contract.terms().call().await.map_err(refused)?;
        let terms =
            Terms { delay: terms.delay, delay_blocks: terms.delayBlocks, max_age: terms.maxAge };
        Ok(Self { l1, contract, terms })
    }

    /// Reads the facts for a proof whose block is in `epoch`, all at the latest L1 block.
    pub async fn facts(&self, Epoch(epoch): Epoch) -> Result<ChainFacts> {
        let consensus = &self.l1.deployment.consensus;
        let latest = self.l1.latest().await?;
        let at = BlockId::hash(latest.hash);
        let set = consensus.quorumContext(epoch).block(at).call().await.map_err(refused)?;
        let members = consensus.getValidatorSet(epoch).block(at).call().await.map_err(refused)?;
        Ok(ChainFacts {
            l1_chain_id: consensus.provider().get_chain_id().await?,
            consensus: *consensus.address(),
            l2_chain_id: self.l1.domain.l2_chain_id(),
            era: Era(set.era),
            committee: committee(&members)?,
            quorum: quorum_fraction(set.quorumNum, set.quorumDen)?,
            epoch_closed_at: consensus.epochClosedAt(epoch).block(at).call().await?,
            now: latest.timestamp,
            terms: self.terms,
        })
    }

    /// Verifies a proof locally. The outer error means that L1 cannot be read.
    pub async fn verify(&self, proof: &DelayProof) -> Result<Result<Delay, ProofError>> {
        // This chain may not have the epoch of another chain's proof.
        if let Err(error) = self.l1.check_chain(proof) {
            return Ok(Err(error));
        }
        let Ok(block) = proof.block() else { return Ok(Err(ProofError::BadBlock)) };
        let facts = self.facts(block.epoch).await;
        Ok(proof.verify(&facts.wrap_err("cannot read the validator set of the proof's block")?))
    }

    /// Whether the sponsor has already paid for the sender and nonce of a proof.
    pub async fn has_paid(&self, delay: &Delay) -> Result<bool> {
        self.contract.isSponsored(delay.sender, delay.nonce).call().await.map_err(refused)
    }
}
