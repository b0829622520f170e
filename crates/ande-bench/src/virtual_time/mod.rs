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
const HASH: B256 = B256::repeat_byte(1);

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
    /// Ways over a link from the built block to its certificate: three, and four with shares.
    hops: u32,
    /// So many ways, one of them with the block.
    links_ms: f64,
}

#[derive(Debug, Serialize)]
struct Rows(Vec<Row>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Block,
    /// A share from the proposer, to be passed on.
    Handed,
    Share,
    Consensus,
}

/// The network signs and checks each message.
struct Message {
    kind: Kind,
    bytes: Vec<u8>,
    signature: NodeSignature,
}

struct Validator {
    signer: Address,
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
        let address = key.address();
        let guard = dir.join(address.to_string());
        let signer = GuardedSigner::open(key, Domain::new(1, Address::ZERO, L2_CHAIN_ID), &guard)?;
        let voter = Voter::start(Arc::new(signer), start.clone()).await?;
        all.push(Validator { signer: address, voter, clock: Duration::ZERO, decided_at: None });
    }
    Ok((all, proposer.wrap_err("no proposer")?))
}

/// The validators and what is under way between them.
struct Network {
    all: Vec<Validator>,
    proposer: usize,
    block: Vec<u8>,
    key: NodeKey,
    messages: Vec<Message>,
    links: Links,
}

impl Network {
    /// Signs a message and sends it to one, or to all.
    fn send(
        &mut self,
        from: usize,
        to: Option<usize>,
        now: impl Fn() -> Duration,
        kind: Kind,
        bytes: Vec<u8>,
    ) {
        let (message, length) = (self.messages.len(), bytes.len());
        self.messages.push(Message { kind, signature: self.key.sign(&bytes), bytes });
        match to {
            Some(to) => self.links.send(from, to, now(), message, length),
            None => self.links.publish(from, now(), message, length),
        }
    }

    /// Has a validator vote for the block.
    async fn vote(&mut self, me: usize, now: &impl Fn() -> Duration) -> Result<()> {
        for answer in self.all[me].voter.take_block(HASH).await? {
            self.send(me, None, now, Kind::Consensus, answer);
        }
        Ok(())
    }

    async fn propose(&mut self, now: &impl Fn() -> Duration) -> Result<()> {
        let me = self.proposer;
        self.vote(me, now).await?;
        let Some(shares) = self.all[me].voter.split(HASH, &self.block).await else {
            self.send(me, None, now, Kind::Block, self.block.clone());
            return Ok(());
        };
        for (relay, share) in shares {
            let to = self.all.iter().position(|it| it.signer == relay).wrap_err("no relay")?;
            self.send(me, Some(to), now, Kind::Handed, share);
        }
        Ok(())
    }

    async fn receive(
        &mut self,
        me: usize,
        message: usize,
        now: &impl Fn() -> Duration,
    ) -> Result<()> {
        let Message { kind, bytes, signature } = &self.messages[message];
        self.key.id().verify(bytes, signature)?;
        let voter = &mut self.all[me].voter;
        match kind {
            Kind::Block => self.vote(me, now).await?,
            Kind::Share if me == self.proposer => {}
            Kind::Handed | Kind::Share => {
                let block = voter.take_share(bytes)?;
                if *kind == Kind::Handed {
                    self.send(me, None, now, Kind::Share, bytes.clone());
                }
                if let Some(block) = block {
                    ensure!(block == self.block, "the shares give another block");
                    self.vote(me, now).await?;
                }
            }
            Kind::Consensus => {
                for answer in voter.take_message(bytes).await? {
                    self.send(me, None, now, Kind::Consensus, answer);
                }
            }
        }
        Ok(())
    }
}

async fn decide(count: usize, block_bytes: usize, dir: &Path) -> Result<Row> {
    let (all, proposer) = start(count, dir).await?;
    let (key, block) = (NodeKey::from_seed(&[1; 32]), (0..251).cycle().take(block_bytes).collect());
    let mut network =
        Network { all, proposer, block, key, messages: Vec::new(), links: Links::of(count) };
    let (mut next, mut busy) = (Some((Duration::ZERO, proposer, None)), Duration::ZERO);
    while let Some((at, me, message)) = next {
        let (begun, timer) = (network.all[me].clock.max(at), Instant::now());
        let now = || begun + timer.elapsed();
        match message {
            Some(message) => network.receive(me, message, &now).await?,
            None => network.propose(&now).await?,
        }
        let me = &mut network.all[me];
        me.clock = now();
        busy += me.clock - begun;
        me.decided_at = me.decided_at.or(me.voter.has_decided().then_some(me.clock));
        next = network.links.next().map(|Arrival { at, to, message }| (at, to, Some(message)));
    }
    let Network { all, messages, links, .. } = network;
    let hops = 3 + u32::from(messages.iter().any(|message| message.kind == Kind::Share));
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
        hops,
        links_ms: ms(hops * DELAY + PER_BYTE * block_bytes as u32),
    })
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "  block validators busy ms     kB messages proposer sends latency ms hops links ms"
        )?;
        for row in &self.0 {
            write!(
                f,
                "\n{:>7} {:>10} {:>7.1} {:>6} {:>8} {:>7.1} blocks {:>10.1} {:>4} {:>8.1}",
                row.block_bytes,
                row.validators,
                row.busy_ms,
                row.kilobytes,
                row.messages,
                row.proposer_blocks,
                row.latency_ms,
                row.hops,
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

    #[tokio::test]
    async fn the_proposer_of_a_full_block_sends_less_than_two() {
        let row = decide(10, 750_000, tempfile::tempdir().unwrap().path()).await.unwrap();
        assert!(row.hops == 4 && row.proposer_blocks < 2.0, "{row:?}");
    }
}
