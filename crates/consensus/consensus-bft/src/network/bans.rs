//! Decides when a peer has misbehaved enough to be disconnected, and for how long.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use ande_util::clock::TokenBucket;
use libp2p::PeerId;

/// How long a banned peer can neither connect nor be dialled.
pub(super) const BAN: Duration = Duration::from_secs(30);
/// Invalid messages that a peer may send at once, and per second. An honest peer sends some while
/// it is in another era than this node, because its signatures then cover that era.
pub(super) const TOLERATED_BURST: u32 = 256;
const TOLERATED_PER_SECOND: u32 = 16;

/// Each peer's remaining tolerance for invalid messages, and the expiry of its ban.
#[derive(Debug, Default)]
pub struct Bans {
    tolerance: HashMap<PeerId, TokenBucket>,
    until: HashMap<PeerId, Instant>,
}

impl Bans {
    /// Counts an invalid message. Returns whether the peer has used up its tolerance.
    pub fn strike(&mut self, peer: PeerId, now: Instant) -> bool {
        let fresh = TokenBucket::new(TOLERATED_PER_SECOND, TOLERATED_BURST, now);
        !self.tolerance.entry(peer).or_insert(fresh).take(now)
    }

    /// Returns false if the peer is banned already.
    pub fn ban(&mut self, peer: PeerId, now: Instant) -> bool {
        self.until.insert(peer, now + BAN).is_none()
    }

    /// Whether the peer's ban has not been lifted yet.
    #[must_use]
    pub fn is_banned(&self, peer: &PeerId) -> bool {
        self.until.contains_key(peer)
    }

    /// Lifts the bans that have expired, and returns their peers.
    pub fn expire(&mut self, now: Instant) -> Vec<PeerId> {
        self.tolerance.retain(|_, tolerance| !tolerance.is_full(now));
        self.until.extract_if(|_, until| *until <= now).map(|(peer, _)| peer).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trickle_of_invalid_messages_is_tolerated_and_a_flood_is_not() {
        let (start, peer, mut bans) = (Instant::now(), PeerId::random(), Bans::default());
        let pause = Duration::from_secs(1) / TOLERATED_PER_SECOND;
        assert!((0..1_000).all(|step| !bans.strike(peer, start + pause * step)));
        let later = start + pause * 1_000;
        let tolerated = (0..1_000).take_while(|_| !bans.strike(peer, later)).count();
        assert_eq!(tolerated, TOLERATED_BURST as usize);
        assert!(!bans.strike(PeerId::random(), later));
    }

    #[test]
    fn a_ban_expires() {
        let (start, peer, mut bans) = (Instant::now(), PeerId::random(), Bans::default());
        assert!(bans.ban(peer, start) && !bans.ban(peer, start));
        assert!(bans.expire(start + BAN / 2).is_empty() && bans.is_banned(&peer));
        assert_eq!(bans.expire(start + BAN), [peer]);
        assert!(!bans.is_banned(&peer));
    }
}
