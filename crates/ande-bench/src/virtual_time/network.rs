//! Validators that decide one block. The cores of each check the envelopes of messages side by side, as the tasks of a
//! node's connections do, and one at a time runs its engine.

use std::{
    borrow::Cow,
    collections::VecDeque,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_consensus_api::{Parent, StartHeight};
use ande_consensus_bft::Voter;
use ande_devnet::L2_CHAIN_ID;
use ande_peer::body_hash;
use ande_primitives::{Domain, NodeKey, NodeSignature, Round};
use ande_slashing_protection::GuardedSigner;
use bytes::Bytes;
use eyre::{ContextCompat as _, Result, ensure};

use super::links::{Event, Happens, Links, Uplink};
use crate::validators;

const HASH: B256 = B256::repeat_byte(1);
/// Bytes around a message: publisher, signature, sequence number, topic, framing and TCP.
const ENVELOPE: usize = 230;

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
    /// Of all cores together.
    pub(super) busy: Duration,
    pub(super) uplinks: Vec<Uplink>,
    pub(super) proposer: usize,
    pub(super) in_shares: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Of a block that is streamed.
    Part,
    /// A share from the proposer, to be passed on.
    Handed,
    Share,
    Consensus,
}

impl Kind {
    /// The bytes that the signature of a message's envelope covers. Shares are handed over by HTTP, which signs their hash.
    fn signed(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        match self {
            Self::Handed => body_hash(bytes).to_vec().into(),
            Self::Part | Self::Share | Self::Consensus => bytes.into(),
        }
    }
}

struct Message {
    kind: Kind,
    bytes: Vec<u8>,
    /// Of the envelope.
    signature: NodeSignature,
}

struct Validator {
    signer: Address,
    voter: Voter,
    idle_cores: usize,
    unchecked: VecDeque<usize>,
    is_engine_busy: bool,
    /// Checked messages for the engine.
    inbox: VecDeque<usize>,
    streamed: Vec<u8>,
    decided_at: Option<Duration>,
}

impl Validator {
    fn note(&mut self, happens: Happens) {
        match happens {
            Happens::Arrives(message) => return self.unchecked.push_back(message),
            Happens::CheckEnds(message) => self.inbox.push_back(message),
            Happens::EngineStepEnds => self.is_engine_busy = false,
        }
        self.idle_cores += 1;
    }
}

pub(super) async fn decide(
    count: usize,
    cores: usize,
    block_bytes: usize,
    work: Work,
    dir: &Path,
) -> Result<Decision> {
    let (all, proposer) = start(count, cores, dir).await?;
    let (key, block) = (NodeKey::from_seed(&[1; 32]), (0..251).cycle().take(block_bytes).collect());
    let mut network =
        Network { all, proposer, block, key, messages: Vec::new(), links: Links::of(count) };
    let now = work.clock(Duration::ZERO);
    network.propose(&now).await?;
    let mut busy = now();
    network.occupy(proposer, busy, Happens::EngineStepEnds);
    while let Some(Event { at, to, happens }) = network.links.next() {
        network.all[to].note(happens);
        busy += network.use_idle_cores(to, at, work).await?;
    }
    let Network { all, messages, links, .. } = network;
    let mut decided: Vec<Duration> = all.iter().filter_map(|it| it.decided_at).collect();
    ensure!(decided.len() == count, "only {} of {count} validators have decided", decided.len());
    decided.sort();
    let in_shares = messages.iter().any(|message| message.kind == Kind::Share);
    Ok(Decision { latency: decided[count / 2], busy, uplinks: links.uplinks, proposer, in_shares })
}

/// Validators at the start of a height, and which of them proposes.
async fn start(count: usize, cores: usize, dir: &Path) -> Result<(Vec<Validator>, usize)> {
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
            idle_cores: cores,
            unchecked: VecDeque::new(),
            is_engine_busy: false,
            inbox: VecDeque::new(),
            streamed: Vec::new(),
            decided_at: None,
        });
    }
    Ok((all, proposer.wrap_err("no proposer")?))
}

/// The validators and what is under way between them.
struct Network {
    all: Vec<Validator>,
    proposer: usize,
    block: Bytes,
    key: NodeKey,
    messages: Vec<Message>,
    links: Links,
}

impl Network {
    /// Sends a message in its envelope to one, or to all.
    fn send(
        &mut self,
        from: usize,
        to: Option<usize>,
        now: impl Fn() -> Duration,
        kind: Kind,
        bytes: Vec<u8>,
    ) {
        let signature = self.key.sign(&kind.signed(&bytes));
        let (message, length) = (self.messages.len(), bytes.len() + ENVELOPE);
        self.messages.push(Message { kind, bytes, signature });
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

    /// As in a node, proposal and block do not wait for the proposer's vote.
    async fn propose(&mut self, now: &impl Fn() -> Duration) -> Result<()> {
        let me = self.proposer;
        let (proposal, shares) = self.all[me].voter.propose(HASH, self.block.clone()).await?;
        self.send(me, None, now, Kind::Consensus, proposal);
        if let Some(shares) = shares.await {
            for (relay, share) in shares {
                let to = self.all.iter().position(|it| it.signer == relay).wrap_err("no relay")?;
                self.send(me, Some(to), now, Kind::Handed, share);
            }
        } else {
            for part in self.block.clone().chunks(Voter::PART_BYTES) {
                self.send(me, None, now, Kind::Part, part.to_vec());
            }
        }
        self.vote(me, now).await
    }

    /// Takes a core of a validator until something ends.
    fn occupy(&mut self, me: usize, until: Duration, end: Happens) {
        self.all[me].idle_cores -= 1;
        self.all[me].is_engine_busy |= end == Happens::EngineStepEnds;
        self.links.schedule(me, until, end);
    }

    /// Begins what waits at a validator, the engine first; returns how long all of it takes.
    async fn use_idle_cores(&mut self, me: usize, at: Duration, work: Work) -> Result<Duration> {
        let mut busy = Duration::ZERO;
        while self.all[me].idle_cores > 0 {
            let (validator, now) = (&mut self.all[me], work.clock(at));
            let end = if !validator.is_engine_busy && !validator.inbox.is_empty() {
                self.take_next(me, &now).await?;
                Happens::EngineStepEnds
            } else if let Some(message) = validator.unchecked.pop_front() {
                let Message { kind, bytes, signature } = &self.messages[message];
                self.key.id().verify(&kind.signed(bytes), signature)?;
                Happens::CheckEnds(message)
            } else {
                break;
            };
            let done = now();
            self.occupy(me, done, end);
            busy += done - at;
        }
        Ok(busy)
    }

    /// Has a validator's engine take the next message.
    async fn take_next(&mut self, me: usize, now: &impl Fn() -> Duration) -> Result<()> {
        let message = self.all[me].inbox.pop_front().wrap_err("nothing waits")?;
        self.receive(me, message, now).await?;
        let Validator { voter, decided_at, .. } = &mut self.all[me];
        *decided_at = decided_at.or(voter.has_decided().then(now));
        Ok(())
    }

    async fn receive(
        &mut self,
        me: usize,
        message: usize,
        now: &impl Fn() -> Duration,
    ) -> Result<()> {
        let Message { kind, bytes, .. } = &self.messages[message];
        let Validator { voter, streamed, .. } = &mut self.all[me];
        match kind {
            Kind::Part => {
                streamed.extend_from_slice(bytes);
                if streamed.len() == self.block.len() {
                    self.vote(me, now).await?;
                }
            }
            Kind::Share if me == self.proposer => {}
            Kind::Handed | Kind::Share => {
                let block = voter.take_share(bytes)?;
                if *kind == Kind::Handed {
                    self.send(me, None, now, Kind::Share, bytes.clone());
                }
                if let Some(block) = block {
                    self.vote(me, now).await?;
                    ensure!(*block == *self.block, "the shares give another block");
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
