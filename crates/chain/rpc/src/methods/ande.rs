//! `ande_*`: what Ethereum's methods cannot say.

use std::sync::Arc;

use alloy::eips::BlockNumberOrTag;
use alloy_primitives::B256;
use ande_consensus_api::Parent;
use ande_primitives::{Epoch, EpochSet, Era, Height, Skip, inclusion_proof};
use serde_json::Value;

use super::args::{Args, missing};
use crate::{
    RpcError,
    chain::{Reference, locate},
    context::Context,
    views::{BatchView, CertificateView, CommitteeView, ScheduleEntry, TransactionProof, status},
};

/// Numbers above this are in no database.
pub(crate) const MAX_STORED: u64 = i64::MAX as u64;
/// Most entries of one schedule answer.
const MAX_SCHEDULE: u64 = 1000;
/// Most batches of one answer.
const MAX_BATCHES: u64 = 100;
/// Bytes of blocks read at once to prove an inclusion.
const PROOF_CHUNK_BYTES: usize = 8 << 20;
/// Most transactions of a batch for which a proof is made here.
const MAX_PROOF_TRANSACTIONS: u32 = 1 << 20;

pub(crate) async fn get_status(context: Arc<Context>, _: Args) -> Result<Value, RpcError> {
    Ok(status(&context, context.audience).await)
}

pub(crate) async fn get_certificate(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<CertificateView>, RpcError> {
    let reference = args.reference(0)?.unwrap_or(Reference::Block(BlockNumberOrTag::Latest));
    let Some(height) = context.height_of(reference).await? else { return Ok(None) };
    // Genesis has no certificate.
    let commit = context.commit_at(height).await?;
    Ok(commit.map(|commit| CertificateView::new(commit, &context.services.info)))
}

pub(crate) async fn get_validators(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<CommitteeView>, RpcError> {
    let store = &context.services.store;
    let set = match (args.number(0)?, args.number(1)?.map(u32::try_from)) {
        (Some(epoch), _) if epoch > MAX_STORED => None,
        (Some(epoch), None) => store.set(Epoch(epoch)).await?,
        (Some(epoch), Some(Ok(era))) => store.set_in(Era(era), Epoch(epoch)).await?,
        (Some(_), Some(Err(_))) => None,
        (None, None) => context.current_set().await?,
        (None, Some(_)) => return Err(missing(0)),
    };
    Ok(set.map(|set| CommitteeView::from(&*set)))
}

/// Scheduled proposers from a height on, as far as the sets are known. Passed-over proposers are
/// counted in the window of the latest block; in other windows the schedule itself is given.
pub(crate) async fn get_schedule(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<ScheduleEntry>, RpcError> {
    let store = &context.services.store;
    let latest = context.heads().latest;
    let from = Height(args.number(0)?.unwrap_or(latest.next().0));
    let count = args.number(1)?.unwrap_or(1).min(MAX_SCHEDULE);
    if from.0 > MAX_STORED - MAX_SCHEDULE {
        return Ok(Vec::new());
    }
    let tip = context.commit_at(latest).await?.map(|tip| Parent::from_header(&tip.block.header));
    let mut known: Option<Arc<EpochSet>> = None;
    let mut entries = Vec::new();
    for height in (from.0..from.0.saturating_add(count)).map(Height) {
        if !known
            .as_ref()
            .is_some_and(|set| set.era == store.era_of(height) && set.contains(height))
        {
            known = store.set_at(height).await?;
        }
        let Some(set) = &known else { break };
        let skip =
            tip.filter(|_| height > latest).map_or(Skip(0), |tip| tip.skip_base(set, height));
        let member = set.proposer(height, skip);
        entries.push(ScheduleEntry {
            height,
            epoch: set.epoch,
            window: set.rules.window_of(height),
            skip,
            proposer: member.signer,
            validator_id: member.id,
        });
    }
    Ok(entries)
}

pub(crate) async fn get_batch(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<BatchView>, RpcError> {
    let store = &context.services.store;
    let row = match args.required_reference(0)? {
        Reference::Hash(hash) => store.batch_by_content_hash(hash).await?,
        Reference::Block(BlockNumberOrTag::Number(index)) if index > MAX_STORED => None,
        Reference::Block(BlockNumberOrTag::Number(index)) => store.batch_summary(index).await?,
        Reference::Block(BlockNumberOrTag::Latest) => store.last_batch().await?,
        Reference::Block(tag) => {
            return Err(RpcError::InvalidParams(format!(
                "invalid argument 0: {tag} names no batch"
            )));
        }
    };
    Ok(row.map(BatchView::from))
}

pub(crate) async fn get_batches(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<BatchView>, RpcError> {
    let from = args.number(0)?.unwrap_or(1).min(MAX_STORED);
    let limit = args.number(1)?.unwrap_or(20).min(MAX_BATCHES);
    let rows = context.services.store.batches(from, limit as usize).await?;
    Ok(rows.into_iter().map(BatchView::from).collect())
}

pub(crate) async fn get_transaction_proof(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<TransactionProof>, RpcError> {
    let tx_hash: B256 = args.required(0)?;
    let located = locate(&context, tx_hash).await?.map(|it| (it.height, it.index));
    let Some((height, index)) = located else { return Ok(None) };
    let store = &context.services.store;
    let Some(row) = store.batch_of_height(height).await? else { return Ok(None) };
    let header = row.header;
    if header.tx_count > MAX_PROOF_TRANSACTIONS {
        return Err(RpcError::TooLarge("the batch has too many transactions".into()));
    }
    // All blocks of the batch are needed.
    context.commit_at(header.start_height).await?;
    let _block = context.block_reads.acquire().await;
    let (mut hashes, mut position) = (Vec::new(), None);
    let mut next = header.start_height;
    while next <= header.end_height {
        let commits = store.commits(next..=header.end_height, PROOF_CHUNK_BYTES).await?;
        let Some(last) = commits.last() else { return Ok(None) };
        next = last.block.height().next();
        let hash_blocks = move || {
            for commit in commits {
                if commit.block.height() == height {
                    position = Some(hashes.len() + index as usize);
                }
                hashes.extend_from_slice(commit.block.transactions.hashes());
            }
            Ok((hashes, position))
        };
        (hashes, position) = context.heavy_reads.run(hash_blocks).await?;
    }
    let prove =
        move || Ok(position.and_then(|index| Some((index, inclusion_proof(&hashes, index)?))));
    let proof = context.heavy_reads.run(prove).await?;
    Ok(proof.map(|(index, proof)| TransactionProof {
        batch_index: header.batch_index,
        batch_hash: header.content_hash(),
        tx_root: header.tx_root,
        tx_count: header.tx_count,
        index: u32::try_from(index).unwrap_or(u32::MAX),
        tx_hash,
        proof,
    }))
}
