//! Reads the bridge's pending changes, and decides whether funds should still enter it.

use alloy::primitives::Address;
use ande_primitives::forks::date;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use super::connection::BridgeClient;

pub(super) const ENDED: &str = "the bridge has ended; recover your funds with `ande bridge exit`";
/// A deposit needs `--force` if anyone can end the bridge within this many days.
const END_MARGIN_DAYS: u64 = 7;

/// Times are Unix seconds.
#[derive(Debug, Default, Serialize)]
pub struct Outlook {
    /// The timestamp of the latest L1 block.
    #[serde(skip)]
    now: u64,
    /// The withdrawal delay.
    pub delay_seconds: u64,
    paused_until: Option<u64>,
    successor: Option<Address>,
    moves_at: Option<u64>,
    has_moved: bool,
    pending_verifier: Option<Address>,
    verifier_changes_at: Option<u64>,
    /// `None` before the first deposit, and for a bridge without an exit.
    ends_at: Option<u64>,
    has_ended: bool,
}

impl Outlook {
    pub(super) async fn read(client: &BridgeClient) -> Result<Self> {
        let (bridge, now) = (&client.bridge, client.l1_time().await?);
        let state = bridge.state().call().await?;
        let verifier = if client.capabilities.has_verifier() {
            Some(bridge.pendingVerifier().call().await?).filter(|pending| !pending.next.is_zero())
        } else {
            None
        };
        let ends_at =
            if client.capabilities.has_exit() { Some(bridge.endsAt().call().await?) } else { None };
        Ok(Self {
            now,
            delay_seconds: state.delay,
            paused_until: Some(state.pauseEnd).filter(|end| *end > now),
            successor: Some(bridge.successor().call().await?).filter(|it| !it.is_zero()),
            moves_at: Some(bridge.movesAt().call().await?).filter(|time| *time != 0),
            has_moved: bridge.hasMoved().call().await?,
            pending_verifier: verifier.as_ref().map(|it| it.next),
            verifier_changes_at: verifier.map(|it| it.changesAt),
            ends_at: ends_at.map(|time| time.saturating_to()).filter(|time| *time != 0),
            has_ended: client.has_ended().await?,
        })
    }

    /// Rejects a deposit that the current rules may not pay back.
    pub(super) fn check_deposit(&self, force: bool) -> Result<()> {
        ensure!(!self.has_ended, ENDED);
        let soon = self.now + END_MARGIN_DAYS * 86_400;
        let risk = if let Some(time) = self.moves_at {
            format!(
                "a successor takes the bridge over at {}, and may not pay what is deposited now",
                date(time)
            )
        } else if let Some(time) = self.verifier_changes_at {
            format!(
                "another verifier replaces the current one at {}, and then decides which roots pay",
                date(time)
            )
        } else if let Some(time) = self.ends_at.filter(|time| *time <= soon) {
            format!(
                "roots are not being recorded, so anyone can end the bridge from {}, and you \
                 would need `ande bridge exit`",
                date(time)
            )
        } else {
            return Ok(());
        };
        ensure!(force, "{risk}; --force sends it anyway");
        Ok(())
    }

    /// Rejects a withdrawal that this bridge will not pay.
    pub(super) fn check_withdrawal(&self, force: bool) -> Result<()> {
        ensure!(!self.has_ended, ENDED);
        let earliest_claim = (self.now + self.delay_seconds).max(self.paused_until.unwrap_or(0));
        match self.moves_at {
            Some(time) if !force && time <= earliest_claim => bail!(
                "a successor takes the bridge over at {}, before this could be claimed, and may \
                 not pay it; --force sends it anyway",
                date(time)
            ),
            _ => Ok(()),
        }
    }

    pub(super) fn check_not_paused(&self) -> Result<()> {
        match self.paused_until {
            Some(end) => bail!("the guardian paused the bridge until {}", date(end)),
            None => Ok(()),
        }
    }

    /// Returns the rows for `ande bridge status`.
    pub fn rows(&self) -> Vec<(&'static str, String)> {
        let from = |(next, time): (Address, u64)| format!("{next} from {}", date(time));
        let ends = self.ends_at.filter(|_| !self.has_ended && !self.has_moved).map(|time| {
            format!("anyone can end the bridge from {}; new records postpone this", date(time))
        });
        let rows = [
            ("ends", ends),
            ("PAUSED", self.paused_until.map(|end| format!("until {}", date(end)))),
            ("NEXT VERIFIER", self.pending_verifier.zip(self.verifier_changes_at).map(from)),
            ("SUCCESSOR", self.successor.zip(self.moves_at).map(from)),
            ("MOVED", self.has_moved.then(|| "the successor has taken over".to_owned())),
            ("ENDED", self.has_ended.then(|| ENDED.to_owned())),
        ];
        rows.into_iter().filter_map(|(name, text)| Some((name, text?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WEEK: u64 = 7 * 86_400;

    #[test]
    fn a_deposit_needs_force_before_a_change_and_is_impossible_after_the_end() {
        let calm = || Outlook { now: 100, ends_at: Some(101 + WEEK), ..Outlook::default() };
        calm().check_deposit(false).unwrap();
        Outlook::default().check_deposit(false).unwrap();
        for (outlook, reason) in [
            (Outlook { moves_at: Some(9 * WEEK), ..calm() }, "a successor"),
            (Outlook { verifier_changes_at: Some(9 * WEEK), ..calm() }, "another verifier"),
            (Outlook { ends_at: Some(100 + WEEK), ..calm() }, "anyone can end"),
        ] {
            let error = outlook.check_deposit(false).unwrap_err().to_string();
            assert!(error.contains(reason) && error.contains("--force"), "{error}");
            outlook.check_deposit(true).unwrap();
            outlook.check_withdrawal(false).unwrap();
        }
        let ended = Outlook { has_ended: true, ..calm() };
        for checked in [ended.check_deposit(true), ended.check_withdrawal(true)] {
            assert_eq!(checked.unwrap_err().to_string(), ENDED);
        }
        assert_eq!(ended.rows(), [("ENDED", ENDED.to_owned())]);
    }
}
