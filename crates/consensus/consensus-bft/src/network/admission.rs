//! Admission control: which gossip messages reach Malachite and are relayed.
//!
//! The checks run from cheap to expensive: the encoding, the height, the sender's membership in the
//! validator set of that height, the sender's quota, and last the signatures. So a peer without a
//! seat causes no signature recovery, and a member causes a bounded number. A message of a later
//! height is held until the validator set of that height is known.

use std::{collections::HashMap, time::Instant};

use alloy_primitives::Address;
use ande_consensus_api::StartHeight;
use ande_primitives::{EpochSet, Height, MAX_BLOCK_BYTES, MAX_COMMITTEE, Round};
use ande_util::clock::TokenBucket;
use bytes::Bytes;
use libp2p::PeerId;
use malachitebft_network::Channel;

use super::{message::Message, rates::Rates, rejection::Rejection, roster::Roster};
use crate::{assembly::HEIGHT_WINDOW, signing::EngineVerifier};

/// Votes and proposals of one account that are admitted before the first round of their height
/// starts.
const EARLY_BALLOTS: usize = 16;
/// Capacity that Malachite's queue for one height needs to hold the early ballots of all accounts.
pub(crate) const QUEUED_PER_HEIGHT: usize = EARLY_BALLOTS * 3 * MAX_COMMITTEE;
/// Block data of one account for each round of a height. A proposer that publishes all shares
/// itself sends 2.5 blocks.
const BLOCK_DATA_PER_ROUND: usize = 4 * MAX_BLOCK_BYTES;
/// Minimum size that a message with block data counts with.
const MIN_BLOCK_DATA: usize = 4 << 10;

/// How far consensus is on this node.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The highest height whose validator set is known.
    pub start: StartHeight,
    /// The current round of that height; none until Malachite has started the height.
    pub round: Option<Round>,
}

/// A gossip message whose envelope is signed by `author`, and which `from` has sent to this node.
#[derive(Clone, Debug)]
pub struct Envelope {
    /// The gossip topic.
    pub channel: Channel,
    /// The peer that published the message.
    pub author: PeerId,
    /// The peer that delivered the message.
    pub from: PeerId,
    /// The encoded message.
    pub data: Bytes,
}

/// The result of admission control for one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Deliver the message to Malachite and relay it.
    Accept,
    /// Ask again when this height is the current one.
    Hold(Height),
    /// Drop the message.
    Reject(Rejection),
}

/// Decides on gossip messages. Tests of the transport use a policy that accepts all bytes.
pub(super) trait Admit: Send {
    fn admit(
        &mut self,
        envelope: &Envelope,
        roster: &Roster,
        progress: Option<&Progress>,
        now: Instant,
    ) -> Decision;
}

/// How a message came from the member that is charged for it. Each route has an account of its own,
/// so that a peer that replays a member's old envelopes cannot use up the quota of that member's
/// own connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Route {
    /// The member is the author and has sent the message itself.
    Direct,
    /// The member is the author, and another peer has relayed the message.
    Relayed,
    /// The member has relayed the message of an author that this node does not know to be a member.
    Vouched,
}

#[derive(Debug)]
struct Account {
    messages: TokenBucket,
    early_ballots: usize,
    block_data: usize,
}

/// Verifies gossip messages and charges them to each validator's quota for the current height.
pub(super) struct Admission {
    verifier: EngineVerifier,
    rates: Rates,
    /// The height that the accounts count for.
    height: Height,
    accounts: HashMap<(Address, Route), Account>,
}

impl Admit for Admission {
    fn admit(
        &mut self,
        envelope: &Envelope,
        roster: &Roster,
        progress: Option<&Progress>,
        now: Instant,
    ) -> Decision {
        let Some(message) = Message::decode(envelope.channel, envelope.data.clone()) else {
            return Decision::Reject(Rejection::Malformed);
        };
        let height = message.height();
        let Some(progress) = progress else { return Decision::Hold(height) };
        match height.0.saturating_sub(progress.start.height.0) {
            0 => match self.check(&message, envelope, roster, progress, now) {
                Ok(()) => Decision::Accept,
                Err(rejection) => Decision::Reject(rejection),
            },
            1..=HEIGHT_WINDOW => Decision::Hold(height),
            _ => Decision::Reject(Rejection::Height),
        }
    }
}

impl Admission {
    pub(super) fn new(verifier: EngineVerifier, rates: Rates) -> Self {
        Self { verifier, rates, height: Height(0), accounts: HashMap::new() }
    }

    /// Checks a message of the current height or of an earlier height.
    fn check(
        &mut self,
        message: &Message,
        envelope: &Envelope,
        roster: &Roster,
        progress: &Progress,
        now: Instant,
    ) -> Result<(), Rejection> {
        let (height, current) = (message.height(), &progress.start);
        let set = self.verifier.height_sets().get(height);
        let set = set.filter(|_| height == current.height || message.is_ballot());
        let set = set.ok_or(Rejection::Height)?;
        let payer = payer(envelope, roster, &set).ok_or(Rejection::NotMember)?;
        // Where a majority decides, the members trust each other, and a proposer repeats its call
        // many times in a round.
        if !set.quorum.is_majority() {
            self.account(payer, current.height, now).charge(message, envelope, progress, now)?;
        }
        message.verify(&self.verifier, &set, current)
    }

    fn account(&mut self, payer: (Address, Route), height: Height, now: Instant) -> &mut Account {
        if std::mem::replace(&mut self.height, height) != height {
            self.accounts.retain(|_, account| {
                (account.early_ballots, account.block_data) = (0, 0);
                !account.messages.is_full(now)
            });
        }
        let messages = self.rates.author(now);
        let fresh = Account { messages, early_ballots: 0, block_data: 0 };
        let account = self.accounts.entry(payer).or_insert(fresh);
        account.messages.follow(messages);
        account
    }
}

/// The account that a message is charged to; none if no member has published or relayed the
/// message.
fn payer(envelope: &Envelope, roster: &Roster, set: &EpochSet) -> Option<(Address, Route)> {
    match roster.member(&envelope.author, set) {
        Some(author) if envelope.author == envelope.from => Some((author, Route::Direct)),
        // Gossipsub drops later copies as duplicates, so the first copy must count whoever has
        // relayed it.
        Some(author) => Some((author, Route::Relayed)),
        None => Some((roster.member(&envelope.from, set)?, Route::Vouched)),
    }
}

impl Account {
    fn charge(
        &mut self,
        message: &Message,
        envelope: &Envelope,
        progress: &Progress,
        now: Instant,
    ) -> Result<(), Rejection> {
        if message.is_block_data() {
            let rounds = progress.round.map_or(1, |round| round.0 as usize + 1);
            let size = envelope.data.len().max(MIN_BLOCK_DATA);
            return add_within(&mut self.block_data, size, rounds * BLOCK_DATA_PER_ROUND);
        }
        if !self.messages.take(now) {
            return Err(Rejection::Rate);
        }
        let is_early = progress.round.is_none() && message.height() == progress.start.height;
        if is_early && message.is_ballot() {
            return add_within(&mut self.early_ballots, 1, EARLY_BALLOTS);
        }
        Ok(())
    }
}

fn add_within(used: &mut usize, more: usize, quota: usize) -> Result<(), Rejection> {
    if *used + more > quota {
        return Err(Rejection::Quota);
    }
    *used += more;
    Ok(())
}
