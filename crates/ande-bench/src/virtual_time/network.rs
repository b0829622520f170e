//! Validators that decide one block. Each has two clocks, as a node has two tasks: one for its network, which checks the
//! envelope of each message, and one for its engine.

use std::{
    collections::VecDeque,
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

use super::links::{Event, Links, Uplink};
use crate::validators;

const HASH: B256 = B256::repeat_byte(1);

/// What moves the clocks beside the links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    /// The time that the code really takes.
    Measured,
    Free,
}

impl Work {
    /// A clock that begins at this time.
    fn clock(self, begun: Duration) -> impl Fn() -> Duration {
        let timer = Instant::now();
        move || if self == Self::Measured { begun + timer.elapsed() } else { begun }
    }
}

/// How a block was decided.
pub(super) struct Decision {
    /// From the built block until half of the validators have its certificate.
    pub(super) latency: Duration,
    /// Of all clocks together.
    pub(super) busy: Duration,
    pub(super) uplinks: Vec<Uplink>,
    pub(super) proposer: usize,
    pub(super) in_shares: bool,
}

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
    network_free_at: Duration,
    engine_free_at: Duration,
    /// Messages for the engine, and from when on each is checked. It has heard of the first so many.
    inbox: VecDeque<(Duration, usize)>,
    heard: usize,
    decided_at: Option<Duration>,
}

pub(super) async fn decide(
    count: usize,
    block_bytes: usize,
    work: Work,
    dir: &Path,
) -> Result<Decision> {
    let (all, proposer) = start(count, dir).await?;
    let (key, block) = (NodeKey::from_seed(&[1; 32]), (0..251).cycle().take(block_bytes).collect());
    let mut network =
        Network { all, proposer, block, key, messages: Vec::new(), links: Links::of(count) };
    let now = work.clock(Duration::ZERO);
    network.propose(&now).await?;
    let mut busy = now();
    network.all[proposer].engine_free_at = busy;
    while let Some(Event { at, to, message }) = network.links.next() {
        busy += match message {
            Some(message) => network.check(to, message, at, work)?,
            None => network.take_next(to, at, work).await?,
        };
    }
    let Network { all, messages, links, .. } = network;
    let mut decided: Vec<Duration> = all.iter().filter_map(|it| it.decided_at).collect();
    ensure!(decided.len() == count, "only {} of {count} validators have decided", decided.len());
    decided.sort();
    let in_shares = messages.iter().any(|message| message.kind == Kind::Share);
    Ok(Decision { latency: decided[count / 2], busy, uplinks: links.uplinks, proposer, in_shares })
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
        all.push(Validator {
            signer: address,
            voter,
            network_free_at: Duration::ZERO,
            engine_free_at: Duration::ZERO,
            inbox: VecDeque::new(),
            heard: 0,
            decided_at: None,
        });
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

    /// Has a validator's network check a message; returns how long that took.
    fn check(&mut self, me: usize, message: usize, at: Duration, work: Work) -> Result<Duration> {
        let (validator, Message { bytes, signature, .. }) =
            (&mut self.all[me], &self.messages[message]);
        let begun = validator.network_free_at.max(at);
        let now = work.clock(begun);
        self.key.id().verify(bytes, signature)?;
        let done = now();
        validator.network_free_at = done;
        if validator.inbox.is_empty() {
            self.links.wake(me, done.max(validator.engine_free_at));
        }
        validator.inbox.push_back((done, message));
        Ok(done - begun)
    }

    /// Has its engine take the next one; returns how long that took.
    async fn take_next(&mut self, me: usize, at: Duration, work: Work) -> Result<Duration> {
        let now = work.clock(at);
        let Validator { voter, inbox, heard, .. } = &mut self.all[me];
        for (_, message) in inbox.iter().skip(*heard).take_while(|(checked, _)| *checked <= at) {
            if let Message { kind: Kind::Consensus, bytes, .. } = &self.messages[*message] {
                voter.hear(bytes);
            }
            *heard += 1;
        }
        let (_, message) = inbox.pop_front().wrap_err("nothing waits")?;
        *heard -= 1;
        self.receive(me, message, &now).await?;
        let (validator, done) = (&mut self.all[me], now());
        validator.engine_free_at = done;
        validator.decided_at =
            validator.decided_at.or(validator.voter.has_decided().then_some(done));
        if let Some((checked, _)) = validator.inbox.front() {
            self.links.wake(me, done.max(*checked));
        }
        Ok(done - at)
    }

    async fn receive(
        &mut self,
        me: usize,
        message: usize,
        now: &impl Fn() -> Duration,
    ) -> Result<()> {
        let Message { kind, bytes, .. } = &self.messages[message];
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
