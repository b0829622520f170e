//! `--sets --virtual-time`: sets too large for this machine. Each validator has a clock of its own, which the time
//! that its code really takes moves on.

mod links;

use std::{
    fmt,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_consensus::{Parent, StartHeight};
use ande_consensus_bft::Voter;
use ande_devnet::L2_CHAIN_ID;
use ande_primitives::{Domain, NodeKey, NodeSignature, Round};
use ande_store::GuardedSigner;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use self::links::{Arrival, DELAY, Links, PER_BYTE};
use crate::{options::Options, validators};

/// Of 80 transfers as with real processes, and full.
const BLOCK_BYTES: [usize; 2] = [10_000, 750_000];
/// The run with the median latency counts.
const RUNS: usize = 3;

#[derive(Debug, Serialize)]
struct Row {
    validators: usize,
    block_bytes: usize,
    /// Of the mean validator; with the waits for its sign guard.
    busy_ms: f64,
    kilobytes: usize,
    messages: usize,
    /// What the proposer sends, in blocks.
    proposer_blocks: f64,
    /// From the built block until half of the validators have its certificate.
    latency_ms: f64,
    /// Three ways over a link, one of them with the block.
    links_ms: f64,
}

#[derive(Debug, Serialize)]
struct Rows(Vec<Row>);

/// The network signs and checks each message. The first message is the block.
struct Message {
    bytes: Vec<u8>,
    signature: NodeSignature,
}

struct Validator {
    voter: Voter,
    clock: Duration,
    decided_at: Option<Duration>,
}

pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let mut rows = Vec::new();
    for block_bytes in BLOCK_BYTES {
        for &count in &options.sets {
            say(&format!("{count} validators, a block of {block_bytes} bytes"));
            let mut runs = Vec::new();
            for _ in 0..RUNS {
                runs.push(
                    decide(count.into(), block_bytes, tempfile::tempdir_in(dir)?.path()).await?,
                );
            }
            runs.sort_by(|one, other| one.latency_ms.total_cmp(&other.latency_ms));
            rows.push(runs.swap_remove(RUNS / 2));
        }
    }
    options.print(&Rows(rows))
}

/// Validators at the start of a height, and which of them proposes.
async fn start(count: usize, dir: &Path) -> Result<(Vec<Validator>, usize)> {
    let (keys, set) = validators::equal(count)?;
    let start = StartHeight::after(Parent::genesis(B256::ZERO), Arc::new(set));
    let proposer = keys.iter().position(|key| key.address() == start.proposer(Round(0)));
    let mut all = Vec::new();
    for key in keys {
        let guard = dir.join(key.address().to_string());
        let signer = GuardedSigner::open(key, Domain::new(1, Address::ZERO, L2_CHAIN_ID), &guard)?;
        let voter = Voter::start(Arc::new(signer), start.clone()).await?;
        all.push(Validator { voter, clock: Duration::ZERO, decided_at: None });
    }
    Ok((all, proposer.wrap_err("no proposer")?))
}

async fn decide(count: usize, block_bytes: usize, dir: &Path) -> Result<Row> {
    let (mut all, proposer) = start(count, dir).await?;
    let (key, mut links, mut busy) =
        (NodeKey::from_seed(&[1; 32]), Links::of(count), Duration::ZERO);
    let signed = |bytes: Vec<u8>| Message { signature: key.sign(&bytes), bytes };
    let mut messages = vec![signed(vec![1; block_bytes])];
    let mut built = Some(Arrival { at: Duration::ZERO, to: proposer, message: 0 });
    while let Some(Arrival { at, to, message }) = built.take().or_else(|| links.next()) {
        let (me, Message { bytes, signature }) = (&mut all[to], &messages[message]);
        let (begun, timer) = (me.clock.max(at), Instant::now());
        key.id().verify(bytes, signature)?;
        let checked = begun + timer.elapsed();
        let answers = match message {
            0 => me.voter.take_block(B256::repeat_byte(1)).await?,
            _ => me.voter.take_message(bytes).await?,
        };
        for answer in answers {
            let (message, length) = (messages.len(), answer.len());
            messages.push(signed(answer));
            links.publish(to, begun + timer.elapsed(), message, length);
        }
        if (to, message) == (proposer, 0) {
            links.publish(to, checked, message, block_bytes);
        }
        me.clock = begun + timer.elapsed();
        busy += me.clock - begun;
        me.decided_at = me.decided_at.or(me.voter.has_decided().then_some(me.clock));
    }
    let mut decided: Vec<Duration> = all.iter().filter_map(|it| it.decided_at).collect();
    ensure!(decided.len() == count, "only {} of {count} validators have decided", decided.len());
    decided.sort();
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    Ok(Row {
        validators: count,
        block_bytes,
        busy_ms: ms(busy) / count as f64,
        kilobytes: links.uplinks.iter().map(|it| it.bytes).sum::<usize>() / count / 1_000,
        messages: links.uplinks.iter().map(|it| it.messages).sum::<usize>() / count,
        proposer_blocks: links.uplinks[proposer].bytes as f64 / block_bytes as f64,
        latency_ms: ms(decided[count / 2]),
        links_ms: ms(3 * DELAY + PER_BYTE * block_bytes as u32),
    })
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  block validators busy ms     kB messages proposer sends latency ms links ms")?;
        for row in &self.0 {
            write!(
                f,
                "\n{:>7} {:>10} {:>7.1} {:>6} {:>8} {:>7.1} blocks {:>10.1} {:>8.1}",
                row.block_bytes,
                row.validators,
                row.busy_ms,
                row.kilobytes,
                row.messages,
                row.proposer_blocks,
                row.latency_ms,
                row.links_ms
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn four_validators_decide_with_ten_messages_and_no_sooner_than_the_links_allow() {
        let row = decide(4, 1_000, tempfile::tempdir().unwrap().path()).await.unwrap();
        assert!(row.latency_ms > row.links_ms);
        // Block, proposal and eight votes; each goes to three.
        assert_eq!(row.messages, 10 * 3 / 4);
    }
}
