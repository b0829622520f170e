//! The delay, jitter and loss between each pair of validators.

use std::{
    str::FromStr,
    time::{Duration, Instant},
};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

const MAX_DELAY_MS: u16 = 1_000;
const MAX_LOSS_PERCENT: f64 = 50.0;
/// One-way delays in milliseconds between seven places on five continents. Each row has the delays
/// to the places before it.
const WORLD_MS: [&[u16]; 7] = [
    &[],
    &[8],
    &[45, 38],
    &[72, 65, 33],
    &[100, 95, 58, 88],
    &[115, 110, 75, 50, 130],
    &[145, 135, 100, 70, 150, 55],
];

/// The properties of a link, which are the same in both directions.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Link {
    pub(super) delay_ms: u16,
    pub(super) jitter_ms: u16,
    pub(super) loss_percent: f64,
}

/// The link between two validators, as the command line names it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct PairLink {
    /// The indices of the validators, from 0.
    pair: [usize; 2],
    link: Link,
}

pub(super) fn milliseconds(text: &str) -> Result<u16, String> {
    let value = text.parse().ok().filter(|value| *value <= MAX_DELAY_MS);
    value.ok_or_else(|| format!("expected 0 to {MAX_DELAY_MS} milliseconds"))
}

pub(super) fn percent(text: &str) -> Result<f64, String> {
    let value = text.parse().ok().filter(|value| (0.0..=MAX_LOSS_PERCENT).contains(value));
    value.ok_or_else(|| format!("expected 0 to {MAX_LOSS_PERCENT} percent"))
}

impl FromStr for PairLink {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let fields: Vec<_> = text.split(['-', '=', ',']).collect();
        let [one, other, delay, jitter, loss] = fields[..] else {
            return Err("write it like 1-3=120,5,0.5".into());
        };
        let index = |number: &str| {
            let index = number.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
            index.ok_or("validators have the numbers 1, 2 and so on")
        };
        let (delay_ms, jitter_ms) = (milliseconds(delay)?, milliseconds(jitter)?);
        let link = Link { delay_ms, jitter_ms, loss_percent: percent(loss)? };
        Ok(Self { pair: [index(one)?, index(other)?], link })
    }
}

/// All links of a network. The random choices are seeded.
#[derive(Debug)]
pub(super) struct Links {
    /// Each link by sender and receiver, with the arrival time of its last packet.
    directions: Vec<Vec<(Link, Instant)>>,
    random: StdRng,
}

impl Links {
    /// Returns the same link for all pairs.
    pub(super) fn equal(validators: usize, link: Link) -> Self {
        let directions = vec![vec![(link, Instant::now()); validators]; validators];
        Self { directions, random: StdRng::seed_from_u64(0) }
    }

    /// Returns seven validators at unequal distances, with 5 ms of jitter and 1 % loss.
    pub(super) fn world() -> Self {
        let link = |delay_ms| Link { delay_ms, jitter_ms: 5, loss_percent: 1.0 };
        let mut links = Self::equal(WORLD_MS.len(), link(0));
        for (one, delays) in WORLD_MS.iter().enumerate() {
            for (other, delay) in delays.iter().enumerate() {
                links = links.with(&[PairLink { pair: [one, other], link: link(*delay) }]);
            }
        }
        links
    }

    /// Replaces the links of these pairs, if the network has both validators.
    pub(super) fn with(mut self, pairs: &[PairLink]) -> Self {
        for &PairLink { pair: [one, other], link } in pairs {
            if one.max(other) < self.validators() {
                self.directions[one][other].0 = link;
                self.directions[other][one].0 = link;
            }
        }
        self
    }

    pub(super) const fn validators(&self) -> usize {
        self.directions.len()
    }

    /// Returns when a packet arrives, or `None` if the link drops it. Jitter does not reorder packets,
    /// because TCP would treat that as loss.
    pub(super) fn arrival(&mut self, from: usize, to: usize, sent: Instant) -> Option<Instant> {
        let (link, last) = &mut self.directions[from][to];
        if self.random.random_bool(link.loss_percent / 100.0) {
            return None;
        }
        let jitter = Duration::from_millis(link.jitter_ms.into()).mul_f64(self.random.random());
        *last = (sent + Duration::from_millis(link.delay_ms.into()) + jitter).max(*last);
        Some(*last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pair_has_its_own_delay_jitter_and_loss_and_keeps_the_order() {
        let link = Link { delay_ms: 50, jitter_ms: 0, loss_percent: 0.0 };
        let mut links = Links::equal(3, link).with(&["1-3=120,5,10".parse().unwrap()]);
        let (sent, millis) = (Instant::now(), Duration::from_millis);
        assert_eq!(links.arrival(0, 1, sent), Some(sent + millis(50)));
        let arrivals: Vec<_> = (0..1_000).filter_map(|_| links.arrival(2, 0, sent)).collect();
        assert!((850..950).contains(&arrivals.len()) && arrivals.is_sorted());
        assert!(arrivals.iter().all(|it| (millis(120)..=millis(125)).contains(&(*it - sent))));
    }

    #[test]
    fn a_malformed_link_is_rejected() {
        for text in ["", "1-2=50", "0-1=50,0,0", "1-2=50,0,nan", "1-2=5000,0,0"] {
            assert!(text.parse::<PairLink>().is_err(), "{text}");
        }
    }
}
