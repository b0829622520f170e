//! Reads the bridge's strike and pending changes, and decides whether funds should still enter it.

use alloy::primitives::Address;
use ande_client::provider::call_bounded;
use ande_contracts::AndeAdmin;
use ande_l1::{BridgeGuard, BridgeView};
use ande_primitives::forks::date;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use super::connection::BridgeClient;

pub(super) const ENDED: &str = "the bridge has ended; recover your funds with `ande bridge exit`";
/// The owner's open proposal. Times are Unix seconds.
#[derive(Debug, Default, Serialize)]
struct Proposal {
    id: u64,
    proposed_at: u64,
    /// The time from which it can be executed; `None` while it lacks the approvals.
    due_at: Option<u64>,
    lapses_at: u64,
}

impl Proposal {
    async fn read(BridgeClient { bridge, .. }: &BridgeClient) -> Result<Option<Self>> {
        let admin = AndeAdmin::new(bridge.admin().call().await?, bridge.provider());
        let open = call_bounded(admin.openProposal()).await?;
        Ok((open.proposal.id != 0).then(|| Self {
            id: open.proposal.id,
            proposed_at: open.proposal.proposedAt,
            due_at: Some(open.dueAt.saturating_to()).filter(|time| *time != 0),
            lapses_at: open.lapsesAt.saturating_to(),
        }))
    }

    fn words(&self) -> String {
        let due = self.due_at.map(|time| format!("can be executed from {}", date(time)));
        format!(
            "{}, made at {}, {} and lapses at {}; see `ande proposal show`",
            self.id,
            date(self.proposed_at),
            due.as_deref().unwrap_or("awaits approval"),
            date(self.lapses_at)
        )
    }
}

/// Times are Unix seconds.
#[derive(Debug, Default, Serialize)]
pub struct Outlook {
    /// The timestamp of the latest L1 block.
    #[serde(skip)]
    now: u64,
    /// The withdrawal delay.
    pub delay_seconds: u64,
    struck_at: Option<u64>,
    proposal: Option<Proposal>,
    paused_until: Option<u64>,
    successor: Option<Address>,
    moves_at: Option<u64>,
    has_moved: bool,
    pending_verifier: Option<Address>,
    verifier_changes_at: Option<u64>,
    /// `None` before the first deposit, and for a bridge without an exit.
    ends_at: Option<u64>,
    /// Whether records are overdue by more than 21 days.
    is_overdue: bool,
    has_ended: bool,
}

impl Outlook {
    pub(super) async fn read(client: &BridgeClient) -> Result<Self> {
        let (bridge, now) = (&client.bridge, client.l1_time().await?);
        let state = bridge.state().call().await?;
        let ends_at =
            if client.capabilities.has_exit() { Some(bridge.endsAt().call().await?) } else { None };
        let ends_at = ends_at.map(|time| time.saturating_to::<u64>()).filter(|time| *time != 0);
        // Nodes apply the same rule to new transactions.
        let view = BridgeView {
            capabilities: client.capabilities,
            guard: ends_at.map(|ends_at| BridgeGuard { ends_at, ..BridgeGuard::default() }),
            ..BridgeView::default()
        };
        let common = Self {
            now,
            delay_seconds: state.delay,
            ends_at,
            is_overdue: view.stall(now).is_some(),
            has_ended: client.has_ended().await?,
            ..Self::default()
        };
        let Some(limited) = client.limited() else {
            let struck_at = Some(state.strikeTime).filter(|time| *time != 0);
            return Ok(Self { struck_at, proposal: Proposal::read(client).await?, ..common });
        };
        let verifier = if client.capabilities.has_verifier() {
            Some(limited.pendingVerifier().call().await?).filter(|pending| !pending.next.is_zero())
        } else {
            None
        };
        Ok(Self {
            // Such a bridge returns the end of its last pause in place of a strike.
            paused_until: Some(state.strikeTime).filter(|end| *end > now),
            successor: Some(limited.successor().call().await?).filter(|it| !it.is_zero()),
            moves_at: Some(limited.movesAt().call().await?).filter(|time| *time != 0),
            has_moved: limited.hasMoved().call().await?,
            pending_verifier: verifier.as_ref().map(|it| it.next),
            verifier_changes_at: verifier.map(|it| it.changesAt),
            ..common
        })
    }

    /// Rejects a deposit that the current rules may not pay back.
    pub(super) fn check_deposit(&self, force: bool) -> Result<()> {
        ensure!(!self.has_ended, ENDED);
        let risk = if let Some(Proposal { id, .. }) = self.proposal {
            format!(
                "proposal {id} is open, and may change the bridge before you can withdraw again: \
                 review it with `ande proposal show`"
            )
        } else if let Some(time) = self.moves_at {
            format!(
                "a successor takes the bridge over at {}, and may not pay what is deposited now",
                date(time)
            )
        } else if let Some(time) = self.verifier_changes_at {
            format!(
                "another verifier replaces the current one at {}, and then decides which roots pay",
                date(time)
            )
        } else if let Some(time) = self.ends_at.filter(|_| self.is_overdue) {
            format!(
                "records are overdue by more than 21 days, so anyone can end the bridge from {}, \
                 and you would need `ande bridge exit`",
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

    /// Rejects a deposit while the guardian has stopped the bridge.
    pub(super) fn check_open(&self) -> Result<()> {
        match (self.struck_at, self.paused_until) {
            (Some(time), _) => bail!(
                "the guardian struck at {}, which stops deposits; try again once it has lifted the \
                 strike",
                date(time)
            ),
            (_, Some(end)) => bail!("the guardian paused the bridge until {}", date(end)),
            (None, None) => Ok(()),
        }
    }

    /// Returns the rows for `ande bridge status`.
    pub fn rows(&self) -> Vec<(&'static str, String)> {
        let from = |(next, time): (Address, u64)| format!("{next} from {}", date(time));
        let ends = self.ends_at.filter(|_| !self.has_ended && !self.has_moved).map(|time| {
            format!("anyone can end the bridge from {}; new records postpone this", date(time))
        });
        let overdue = (self.is_overdue && ends.is_some())
            .then(|| "records are overdue by more than 21 days".to_owned());
        let struck = self.struck_at.filter(|_| !self.has_ended).map(|time| {
            format!("at {}; no deposits or records until the guardian lifts the strike", date(time))
        });
        let rows = [
            ("ends", ends),
            ("OVERDUE", overdue),
            ("STRUCK", struck),
            ("PROPOSAL", self.proposal.as_ref().map(Proposal::words)),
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
    use alloy::{
        primitives::{Bytes, U256},
        sol_types::SolCall as _,
    };

    use super::*;
    use crate::client::test_support::Responses;

    const DAY: u64 = 86_400;
    const WEEK: u64 = 7 * DAY;

    /// Reads a bridge whose newest ready record dates from day 100, and that was struck on day 101.
    async fn read_at(now: u64) -> Outlook {
        let l1 = Responses::default();
        let open = AndeAdmin::openProposalReturn {
            proposal: AndeAdmin::Proposal::default(),
            dueAt: U256::ZERO,
            lapsesAt: U256::ZERO,
        };
        l1.block_at(now).returns((Address::ZERO, 20u64, 101 * DAY, 1u64));
        l1.returns(190 * DAY).returns(false).returns(Address::ZERO);
        l1.json(Bytes::from(AndeAdmin::openProposalCall::abi_encode_returns(&open)));
        Outlook::read(&l1.client(&Responses::default())).await.unwrap()
    }

    #[tokio::test]
    async fn a_strike_holds_and_records_are_overdue_after_21_days() {
        let names = |outlook: &Outlook| Vec::from_iter(outlook.rows().into_iter().map(|row| row.0));
        let (in_time, late) = (read_at(121 * DAY).await, read_at(121 * DAY + 1).await);
        assert_eq!(names(&in_time), ["ends", "STRUCK"]);
        assert_eq!(names(&late), ["ends", "OVERDUE", "STRUCK"]);
        assert!(late.check_open().unwrap_err().to_string().contains("the guardian struck"));
    }

    #[test]
    fn a_deposit_needs_force_before_a_change_and_is_impossible_after_the_end() {
        let calm = || Outlook { now: 100, ends_at: Some(12 * WEEK), ..Outlook::default() };
        calm().check_deposit(false).unwrap();
        Outlook::default().check_deposit(false).unwrap();
        for (outlook, reason) in [
            (Outlook { moves_at: Some(9 * WEEK), ..calm() }, "a successor"),
            (Outlook { verifier_changes_at: Some(9 * WEEK), ..calm() }, "another verifier"),
            (Outlook { proposal: Some(Proposal::default()), ..calm() }, "ande proposal show"),
            (Outlook { is_overdue: true, ..calm() }, "anyone can end"),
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
