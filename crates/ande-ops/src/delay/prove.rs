//! `ande tx prove`: adds a later block to the receipts.

use std::{
    cmp::Reverse,
    path::PathBuf,
    time::{Duration, Instant},
};

use alloy::{
    eips::BlockNumberOrTag,
    primitives::Bytes,
    rpc::types::{EIP1186AccountProofResponse, Header as RpcHeader},
};
use ande_client::text::note;
use ande_delay::{ChainFacts, Delay, DelayProof, PROOF_VERSION, ProofError, is_enough};
use ande_primitives::{
    Canonical as _, CommitSignature, Header, MAX_COMMITTEE, SignedAcceptance, Vote,
};
use clap::Args;
use eyre::{Result, bail, ensure, eyre};
use humantime::parse_duration;
use serde::Deserialize;
use serde_json::json;

use super::{
    files,
    l1::{L1Args, Sponsor},
    receipts::Receipts,
    sources::{Source, SourceArgs, Sources},
    transaction::{self, Named},
    verify::describe,
};
use crate::output::Output;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of polls of the user's node, after which the validators are polled in turn with it.
const NODE_POLLS: usize = 5;
/// Interval between progress notes.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("subject").required(true)))]
pub(super) struct ProveArgs {
    #[arg(help = transaction::HELP, group = "subject")]
    transaction: Option<Named>,
    /// Use the receipts in this file: that of `ande tx receipts --out`, or an expired proof
    #[arg(long, value_name = "FILE", group = "subject")]
    receipts: Option<PathBuf>,
    /// Write the proof to this new file
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Maximum time to wait for a block, after the sponsor's delay has passed
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    timeout: Duration,
    #[command(flatten)]
    sources: SourceArgs,
    #[command(flatten)]
    l1: L1Args,
}

impl ProveArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        files::check_new(&self.out)?;
        let sponsor = self.l1.open_sponsor().await?;
        let sources = Sources::new(&self.sources, &sponsor.l1)?;
        let receipts = match (self.transaction, &self.receipts) {
            (Some(named), _) => Receipts::collect(&sources, named).await?,
            (None, Some(file)) => Receipts::read(&sponsor.l1, file).await?,
            (None, None) => bail!("pass a transaction or --receipts"),
        };
        ensure!(receipts.are_enough(), receipts.shortfall());
        wait_for_delay(&sponsor, &receipts).await;
        let (proof, delay) = wait_for_proof(&sponsor, &sources, &receipts, self.timeout).await?;
        files::write(&self.out, &proof)?;
        output.show(&delay, describe)?;
        note(&format!("next: ande tx force --proof {}", self.out.display()));
        Ok(())
    }
}

/// Waits until the oldest acceptance is old enough. The clocks of validators are untrusted, so the
/// wait never exceeds the sponsor's delay.
async fn wait_for_delay(Sponsor { terms, .. }: &Sponsor, receipts: &Receipts) {
    let earliest = receipts.acceptances.iter().map(|it| terms.earliest_block(&it.acceptance).1);
    let wait = earliest.min().unwrap_or_default().saturating_sub(ande_clock::now_ms());
    let mut left = Duration::from_millis(wait).min(Duration::from_secs(terms.delay.into()));
    while !left.is_zero() {
        note(&format!("waiting {} s for the sponsor's delay", left.as_millis().div_ceil(1000)));
        let pause = left.min(PROGRESS_INTERVAL);
        tokio::time::sleep(pause).await;
        left -= pause;
    }
}

/// Polls one node at a time until its latest block gives a valid proof.
async fn wait_for_proof(
    sponsor: &Sponsor,
    sources: &Sources<'_>,
    receipts: &Receipts,
    timeout: Duration,
) -> Result<(DelayProof, Delay)> {
    let (began, mut noted, mut polls) = (Instant::now(), Instant::now(), 0);
    loop {
        let mut nodes = Vec::from_iter(&sources.node);
        if polls >= NODE_POLLS || nodes.is_empty() {
            nodes.extend(sources.validators().await?);
        }
        ensure!(!nodes.is_empty(), "no validator's endpoint responds; pass --node");
        let node = nodes[polls % nodes.len()];
        let problem = match build(sponsor, node, receipts).await {
            Ok((proof, facts)) => match proof.verify(&facts) {
                Ok(delay) => return Ok((proof, delay)),
                // The state is certified, so another node would say the same.
                Err(ProofError::NonceNotNext(next)) => bail!(
                    "the sender's next nonce is now {next}: the transaction was included or \
                     replaced, so there is no delay to prove; see `ande tx {}`",
                    receipts.transaction.hash
                ),
                Err(error) => eyre!("the proof from {} is invalid: {error}", node.url),
            },
            Err(error) => error,
        };
        ensure!(
            began.elapsed() < timeout,
            "no block proves the delay: {problem:#}. Raise --timeout, or pay for forced inclusion \
             yourself with `ande tx force TRANSACTION`"
        );
        if noted.elapsed() >= PROGRESS_INTERVAL {
            note(&format!("still waiting: {problem:#}"));
            noted = Instant::now();
        }
        polls += 1;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The used members of the result of `ande_getCertificate`.
#[derive(Deserialize)]
struct Certified {
    header: Header,
    vote: Vote,
    signatures: Vec<CommitSignature>,
}

/// Builds an unverified proof from a node's latest block.
async fn build(
    sponsor: &Sponsor,
    node: &Source,
    receipts: &Receipts,
) -> Result<(DelayProof, ChainFacts)> {
    let Certified { header, vote, signatures } =
        node.call("ande_getCertificate", json!(["latest"])).await?;
    let facts = sponsor.facts(header.epoch).await?;
    let Some(acceptances) = select(&receipts.acceptances, &header, &facts) else {
        bail!(
            "block {} of {} is not yet {} s and {} blocks after enough receipts of its validators",
            header.height,
            node.url,
            facts.terms.delay,
            facts.terms.delay_blocks
        );
    };
    let (sender, number) = (receipts.transaction.sender, BlockNumberOrTag::Number(header.height.0));
    let account: EIP1186AccountProofResponse =
        node.call("eth_getProof", json!([sender, [], number])).await?;
    let execution: RpcHeader = node.call("eth_getBlockByNumber", json!([number, false])).await?;
    let proof = DelayProof {
        version: PROOF_VERSION,
        l1_chain_id: facts.l1_chain_id,
        consensus: facts.consensus,
        transaction: receipts.transaction.raw.clone(),
        acceptances,
        header: header.to_canonical().into(),
        execution: Bytes::from(alloy::rlp::encode(&execution.inner)),
        round: vote.round,
        votes: signatures.iter().take(MAX_COMMITTEE).map(|it| it.signature).collect(),
        account_proof: account.account_proof,
    };
    Ok((proof, facts))
}

/// Selects the fewest acceptances that prove a delay at `block`, because each costs L1 gas.
fn select(
    acceptances: &[SignedAcceptance],
    block: &Header,
    facts: &ChainFacts,
) -> Option<Vec<SignedAcceptance>> {
    let mut usable: Vec<_> = acceptances
        .iter()
        .filter(|it| facts.terms.is_delayed(&it.acceptance, block))
        .filter_map(|it| Some((facts.committee.get(it.signer)?.weight, *it)))
        .collect();
    usable.sort_by_key(|(weight, _)| Reverse(*weight));
    let mut signed = 0;
    let last = usable.iter().position(|(weight, _)| {
        signed += weight;
        is_enough(signed, facts.committee.total_weight())
    })?;
    Some(usable[..=last].iter().map(|(_, it)| *it).collect())
}
