//! Decides which node the signer serves.
//!
//! The holder keeps the lease until its connection closes, it stops claiming, or it is stuck or
//! behind a standby. A node that returns does not take the lease back from a healthy holder.

use std::time::{Duration, Instant};

use ande_signing::remote_signer::{Claim, LEASE_TIMEOUT, Position};

/// Time in which the holder must reach a position that a standby has reported.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(2_500);
/// Time in which a new holder connects to the other validators. Its position does not count yet.
const START_TIME: Duration = Duration::from_secs(5);

/// Identifies one connection to the signer.
pub(crate) type ConnectionId = u64;

/// The outcome of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Renewed,
    /// The claimant may have the lease, for this reason. Call [`Lease::grant`].
    Free(&'static str),
    Denied,
}

#[derive(Debug, Default)]
pub(crate) struct Lease(Option<Holder>);

#[derive(Debug)]
struct Holder {
    process: u64,
    granted: Instant,
    renewed: Instant,
    /// The last claim and its connection. None after a restart of the signer.
    claim: Option<(ConnectionId, Claim)>,
    is_disconnected: bool,
    /// A standby's position that the holder has not reached, and when the standby reported it.
    target: Option<(Position, Instant)>,
}

impl Lease {
    /// Continues the lease of the process that held it before the signer restarted.
    pub(crate) fn resume(process: Option<u64>, now: Instant) -> Self {
        Self(process.map(|process| Holder::new(process, None, now)))
    }

    pub(crate) fn is_held_by(&self, process: u64) -> bool {
        self.0.as_ref().is_some_and(|holder| holder.process == process)
    }

    /// Returns the name of the node that holds the lease, unless the lease has expired.
    pub(crate) fn active_node(&self, now: Instant) -> Option<&str> {
        let holder = self.0.as_ref().filter(|holder| holder.expiry(now).is_none())?;
        holder.claim.as_ref().map(|(_, claim)| claim.node.as_str())
    }

    pub(crate) fn claim(
        &mut self,
        (process, connection): (u64, ConnectionId),
        claim: &Claim,
        now: Instant,
    ) -> Verdict {
        match &mut self.0 {
            Some(holder) if holder.process == process => {
                holder.target.take_if(|(target, _)| !is_ahead(*target, claim.position));
                holder.claim = Some((connection, claim.clone()));
                (holder.renewed, holder.is_disconnected) = (now, false);
                Verdict::Renewed
            }
            _ if claim.is_renewal => Verdict::Denied,
            None => Verdict::Free("no node has held the lease"),
            Some(holder) => {
                let reason = holder.expiry(now).or_else(|| holder.lag(claim.position, now));
                reason.map_or(Verdict::Denied, Verdict::Free)
            }
        }
    }

    pub(crate) fn grant(
        &mut self,
        (process, connection): (u64, ConnectionId),
        claim: Claim,
        now: Instant,
    ) {
        self.0 = Some(Holder::new(process, Some((connection, claim)), now));
    }

    pub(crate) fn on_closed(&mut self, connection: ConnectionId) {
        if let Some(holder) = &mut self.0 {
            holder.is_disconnected |= holder.claim.as_ref().is_some_and(|it| it.0 == connection);
        }
    }
}

impl Holder {
    const fn new(process: u64, claim: Option<(ConnectionId, Claim)>, now: Instant) -> Self {
        Self { process, granted: now, renewed: now, claim, is_disconnected: false, target: None }
    }

    fn expiry(&self, now: Instant) -> Option<&'static str> {
        if self.is_disconnected {
            return Some("the previous node has disconnected");
        }
        (now - self.renewed > LEASE_TIMEOUT).then_some("the previous node does not respond")
    }

    fn lag(&mut self, standby: Position, now: Instant) -> Option<&'static str> {
        let (_, claim) = self.claim.as_ref()?;
        if !is_ahead(standby, claim.position) {
            self.target = None;
            return None;
        }
        let (_, since) = *self.target.get_or_insert((standby, now));
        (now - since > CATCH_UP_TIMEOUT && now - self.granted > START_TIME)
            .then_some("the previous node is behind, cut off or unable to vote")
    }
}

fn is_ahead(one: Position, other: Position) -> bool {
    !one.is_stuck && (other.is_stuck || (one.era, one.next) > (other.era, other.next))
}

#[cfg(test)]
mod tests {
    use ande_primitives::Height;

    use super::*;

    const FIRST: (u64, ConnectionId) = (1, 10);
    const STANDBY: (u64, ConnectionId) = (2, 20);

    fn at(next: u64) -> Claim {
        let position = Position { next: Height(next), ..Position::default() };
        Claim { node: "node".into(), is_renewal: false, position }
    }

    fn held() -> (Lease, impl Fn(u64) -> Instant) {
        let (mut lease, start) = (Lease::default(), Instant::now());
        assert!(matches!(lease.claim(FIRST, &at(1), start), Verdict::Free(_)));
        lease.grant(FIRST, at(1), start);
        (lease, move |ms| start + Duration::from_millis(ms))
    }

    /// Both nodes claim every 200 ms for a minute. Returns when the standby may take over.
    fn takeover(holder: impl Fn(u64) -> Claim, standby: impl Fn(u64) -> Claim) -> Option<u64> {
        let (mut lease, time) = held();
        (0..60_000).step_by(200).find(|ms| {
            assert_eq!(lease.claim(FIRST, &holder(*ms), time(*ms)), Verdict::Renewed);
            lease.claim(STANDBY, &standby(*ms), time(*ms)) != Verdict::Denied
        })
    }

    #[test]
    fn silence_or_a_closed_connection_frees_the_lease() {
        let (mut lease, time) = held();
        assert_eq!(lease.claim(STANDBY, &at(1), time(1_500)), Verdict::Denied);
        assert!(matches!(lease.claim(STANDBY, &at(1), time(1_501)), Verdict::Free(_)));

        let (mut lease, time) = held();
        lease.on_closed(STANDBY.1);
        assert_eq!(lease.active_node(time(1)), Some("node"));
        lease.on_closed(FIRST.1);
        assert!(matches!(lease.claim(STANDBY, &at(1), time(1)), Verdict::Free(_)));
        assert_eq!(lease.claim((FIRST.0, 11), &at(1), time(2)), Verdict::Renewed);
        assert_eq!(lease.claim(STANDBY, &at(1), time(3)), Verdict::Denied);
    }

    #[test]
    fn a_node_cannot_renew_after_another_node_has_held_the_lease() {
        let (mut lease, time) = held();
        lease.grant(STANDBY, at(1), time(2_000));
        let renewal = Claim { is_renewal: true, ..at(1) };
        assert_eq!(lease.claim(FIRST, &renewal, time(60_000)), Verdict::Denied);
        let mut restarted = Lease::resume(Some(STANDBY.0), time(0));
        assert_eq!(restarted.claim(FIRST, &renewal, time(1)), Verdict::Denied);
        assert_eq!(restarted.claim(FIRST, &at(9), time(1)), Verdict::Denied);
        assert_eq!(restarted.claim(STANDBY, &renewal, time(2)), Verdict::Renewed);
    }

    #[test]
    fn a_holder_that_falls_behind_or_is_cut_off_loses_the_lease() {
        let chain = |ms: u64| at(ms / 200);
        assert_eq!(takeover(|ms| chain(ms.saturating_sub(1_000)), chain), None);
        assert_eq!(takeover(|ms| chain(ms.min(10_000)), chain), Some(12_800));
        assert_eq!(takeover(|_| at(0), chain), Some(5_200), "a new holder gets time to start");
        let cut_off = |ms| {
            let mut claim = at(1);
            claim.position.is_stuck = ms >= 10_000;
            claim
        };
        assert_eq!(takeover(cut_off, |_| at(1)), Some(12_600));
        assert_eq!(takeover(cut_off, cut_off), None);
    }
}
