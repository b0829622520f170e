//! Collects a quorum of checkpoint signatures for a batch.
//!
//! A validator signs only one content per batch number. So the poster requests signatures only
//! after a quorum has confirmed that it cut the same batch. Otherwise validators with different
//! settings would permanently lock themselves to different batches.

use std::{collections::BTreeMap, fmt::Write as _, sync::Arc};

use alloy_primitives::{Address, B256, Bytes};
use ande_batch_codec::compact::beginning;
use ande_consensus_api::ConsensusSigner;
use ande_l1::L1View;
use ande_net::peer::{CheckpointRequest, PeerClient, PeerError, PeerRefusal, PeerTarget};
use ande_primitives::{BatchHeader, EpochSet, Member, QuorumCertificate, Signature};
use ande_store::BatchRow;
use futures::{StreamExt as _, future, stream::FuturesUnordered};
use tracing::debug;

use crate::{BatcherError, CheckpointService, seen_checkpoints::SeenCheckpoints};

/// Size in bytes at which the list of rejections in an error stops growing.
const MAX_REFUSALS: usize = 600;

/// The result of collecting signatures for one attempt.
#[derive(Debug)]
pub(crate) enum Certified {
    /// A quorum signed.
    Quorum(QuorumCertificate),
    /// A validator has signed this attempt with different data. The next attempt may succeed.
    OtherAttempt(String),
}

/// The responses of the validators that agreed, and the reasons of those that did not.
struct Answers<T> {
    given: BTreeMap<Address, T>,
    refusals: String,
    conflict: Option<String>,
}

/// Asks this node first, then all other validators concurrently, until a quorum has agreed.
pub(crate) struct Collector<'a> {
    pub(crate) service: &'a CheckpointService,
    pub(crate) signer: &'a Arc<dyn ConsensusSigner>,
    pub(crate) peers: &'a PeerClient,
    pub(crate) view: &'a L1View,
    pub(crate) set: &'a EpochSet,
    pub(crate) seen_checkpoints: &'a SeenCheckpoints,
}

impl Collector<'_> {
    /// `proofs` holds the KZG proofs of the batch's blobs, and is empty for calldata.
    pub(crate) async fn collect(
        &self,
        row: &BatchRow,
        proofs: Bytes,
    ) -> Result<Certified, BatcherError> {
        let (header, index) = (&row.header, row.header.batch_index);
        let not_here = |refusal: PeerRefusal| BatcherError::OwnSignature {
            index,
            reason: refusal.to_string(),
        };
        self.service.compare(header).await.map_err(not_here)?;
        if self.signer.may_have_signed(header).await? {
            self.check_needed(header).await?;
        }
        let same = self.gather(header, (), |member| self.compare_at(member, header)).await;
        if !self.is_quorum(&same) {
            return Err(self.no_quorum(header, same));
        }
        let request = request_of(row, proofs);
        let digest = self.signer.domain().checkpoint_digest(&request.checkpoint);
        let own = match self.service.sign(request.clone()).await {
            Ok(signature) => signature,
            Err(PeerRefusal::Conflict(reason)) => return Ok(Certified::OtherAttempt(reason)),
            Err(refusal) => return Err(not_here(refusal)),
        };
        let signed =
            self.gather(header, own, |member| self.signature_of(member, &request, digest)).await;
        let signatures: Vec<_> = signed.given.iter().map(|(signer, it)| (*signer, *it)).collect();
        // This node's own signature stays private unless it becomes part of a certificate.
        let others = signatures.iter().copied().filter(|entry| entry.0 != self.signer.address());
        self.seen_checkpoints.saw(request.checkpoint, others).await?;
        if self.is_quorum(&signed) {
            return QuorumCertificate::assemble(
                row.attempt,
                digest,
                &self.set.committee,
                &signatures,
            )
            .map(Certified::Quorum)
            .map_err(|source| BatcherError::Certificate { index, source });
        }
        match signed.conflict {
            Some(reason) => Ok(Certified::OtherAttempt(reason)),
            None => Err(self.no_quorum(header, signed)),
        }
    }

    /// A node with incomplete records may have signed other content for this batch, before the cut
    /// rules changed. So it signs only if the others cannot post without it, and none of them has
    /// another batch.
    async fn check_needed(&self, header: &BatchHeader) -> Result<(), BatcherError> {
        let members = self.set.committee.members().iter().copied();
        let others = members.filter(|member| member.signer != self.signer.address());
        let compare = async |member| (member, self.compare_at(member, header).await);
        let refuse = |reason| BatcherError::OwnSignature { index: header.batch_index, reason };
        let mut weight = 0;
        for (member, answer) in future::join_all(others.map(compare)).await {
            match answer {
                Ok(()) => weight += member.weight,
                Err(NoAnswer::Peer(PeerError::Refused(
                    reason @ (PeerRefusal::Invalid(_) | PeerRefusal::Conflict(_)),
                ))) => {
                    return Err(refuse(format!(
                        "its slashing protection is incomplete, and validator {} disagrees: {reason}",
                        member.id
                    )));
                }
                Err(_) => {}
            }
        }
        if self.set.quorum.is_reached(weight, self.set.committee.total_weight()) {
            return Err(refuse(
                "its slashing protection is incomplete, and the others can post the batch".into(),
            ));
        }
        Ok(())
    }

    async fn gather<T, Answer: Future<Output = Result<T, NoAnswer>>>(
        &self,
        header: &BatchHeader,
        own: T,
        ask: impl Fn(Member) -> Answer,
    ) -> Answers<T> {
        let me = self.signer.address();
        let mut asked = FuturesUnordered::new();
        for &member in self.set.committee.members() {
            if member.signer != me {
                asked.push(future::join(future::ready(member), ask(member)));
            }
        }
        let mut answers =
            Answers { given: [(me, own)].into(), refusals: String::new(), conflict: None };
        while !self.is_quorum(&answers) {
            let Some((member, answer)) = asked.next().await else { break };
            match answer {
                Ok(given) => drop(answers.given.insert(member.signer, given)),
                Err(reason) => {
                    debug!(batch = header.batch_index, validator = member.id, %reason, "no checkpoint signature");
                    if answers.refusals.len() < MAX_REFUSALS {
                        let _ = write!(answers.refusals, "validator {}: {reason}; ", member.id);
                    }
                    if matches!(
                        reason,
                        NoAnswer::Peer(PeerError::Refused(PeerRefusal::Conflict(_)))
                    ) {
                        answers.conflict = Some(reason.to_string());
                    }
                }
            }
        }
        answers
    }

    fn target(&self, member: &Member) -> Result<PeerTarget, NoAnswer> {
        let info = self.view.endpoint_of(member).ok_or(NoAnswer::NotRegistered)?;
        Ok(PeerTarget::new(info.node_id, &info.rpc_endpoint)?)
    }

    async fn compare_at(&self, member: Member, header: &BatchHeader) -> Result<(), NoAnswer> {
        Ok(self.peers.compare_batch(&self.target(&member)?, header).await?)
    }

    async fn signature_of(
        &self,
        member: Member,
        request: &CheckpointRequest,
        digest: B256,
    ) -> Result<Signature, NoAnswer> {
        let target = self.target(&member)?;
        // The peer already has the rest of the data, unless it adopted the batch without data or
        // compresses differently.
        let short = beginning(&request.data, self.set)
            .map(|data| CheckpointRequest { data, ..request.clone() });
        let signature =
            match self.peers.request_checkpoint(&target, short.as_ref().unwrap_or(request)).await {
                Err(PeerError::Refused(PeerRefusal::Invalid(_))) if short.is_some() => {
                    self.peers.request_checkpoint(&target, request).await?
                }
                answer => answer?,
            };
        // The response proves only the node key, but the certificate needs the validator key.
        match signature.recover(digest) {
            Ok(signer) if signer == member.signer => Ok(signature),
            _ => Err(NoAnswer::WrongSigner),
        }
    }

    fn weight<T>(&self, answers: &Answers<T>) -> u64 {
        let members = self.set.committee.members().iter();
        members.filter(|member| answers.given.contains_key(&member.signer)).map(|m| m.weight).sum()
    }

    fn is_quorum<T>(&self, answers: &Answers<T>) -> bool {
        self.set.quorum.is_reached(self.weight(answers), self.set.committee.total_weight())
    }

    fn no_quorum<T>(&self, header: &BatchHeader, answers: Answers<T>) -> BatcherError {
        BatcherError::NoQuorum {
            index: header.batch_index,
            weight: self.weight(&answers),
            total: self.set.committee.total_weight(),
            answers: answers.refusals,
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum NoAnswer {
    #[error("not among the registered validators")]
    NotRegistered,
    #[error("the signature is not from this validator")]
    WrongSigner,
    #[error(transparent)]
    Peer(#[from] PeerError),
}

/// Builds the checkpoint request for a stored batch.
fn request_of(row: &BatchRow, proofs: Bytes) -> CheckpointRequest {
    CheckpointRequest {
        checkpoint: row.checkpoint(),
        header: row.header,
        da: row.da,
        skips: row.skips.clone(),
        data: row.data.clone(),
        proofs,
    }
}
