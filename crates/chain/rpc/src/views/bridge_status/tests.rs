use std::time::{Duration, Instant};

use ande_contracts::AndeBridge::Record;
use ande_l1::{AttesterCommittee, BridgeGuard};

use super::*;
use crate::Unrecorded;

const START: u64 = 1_000 * DAY;

/// A bridge with a committee of 2 of 3, whose record of block 70 is ready at `START`.
fn bridge() -> BridgeView {
    let committee = AttesterCommittee {
        keys: (1..=3).map(Address::repeat_byte).collect(),
        endpoints: vec!["https://attester.example".into(); 3],
        threshold: 2,
    };
    let mut bridge = BridgeView { delay: DAY, records: vec![record(7, START)], ..<_>::default() };
    let ends_at = START + bridge.capabilities.ends_after();
    bridge.guard = Some(BridgeGuard { ends_at, committee: Some(committee), ..<_>::default() });
    bridge
}

fn record(batch: u64, ready_at: u64) -> Record {
    let index = batch.try_into().unwrap();
    Record { batchIndex: index, height: 10 * batch, readyAt: ready_at, ..Record::default() }
}

fn facts<'a>(bridge: &'a BridgeView, progress: &'a BridgeProgress) -> BridgeFacts<'a> {
    BridgeFacts {
        bridge,
        progress,
        now: START,
        reads_l1: true,
        finalized: 100,
        batch_problem: None,
        audience: Audience::Operator,
    }
}

fn delays(facts: &BridgeFacts<'_>) -> String {
    Vec::from_iter(facts.status().delays.into_iter().map(|delay| delay.what)).join("\n")
}

fn waiting(hours: u64) -> BridgeProgress {
    let since = Instant::now().checked_sub(Duration::from_secs(hours * HOUR + 1)).unwrap();
    BridgeProgress { unrecorded: Some(Unrecorded { since, height: 90 }), ..<_>::default() }
}

#[test]
fn a_healthy_bridge_shows_its_records_and_no_delay() {
    let mut bridge = bridge();
    bridge.records.insert(0, record(8, START + 1));
    let status = facts(&bridge, &waiting(2)).status();
    assert_eq!((status.state.as_str(), status.threshold), ("open", Some(2)));
    assert_eq!((status.last_record.unwrap().batch, status.ready_record.unwrap().height), (8, 70));
    assert!(status.attesters.iter().all(|it| it.state == AttesterState::Unknown));
    assert_eq!(status.delays, []);
}

#[test]
fn waiting_withdrawals_name_the_first_step_that_is_missing() {
    let (bridge, mut progress) = (bridge(), waiting(3));
    progress.rejection = Some((7, "an earlier error".into()));
    assert_eq!(
        delays(&facts(&bridge, &progress)),
        "withdrawals have waited 3 hours for a record: a batch is settled, but no validator has \
         recorded it"
    );
    progress.rejection = Some((9, "minValidators is 4".into()));
    let base = || facts(&bridge, &progress);
    assert!(delays(&base()).ends_with("rejects the record of batch 9: minValidators is 4"));
    let unsettled = BridgeFacts { finalized: 90, batch_problem: Some("batch 9 is late"), ..base() };
    assert!(delays(&unsettled).ends_with("after 90 is final on L1, because batch 9 is late"));
    assert!(delays(&BridgeFacts { reads_l1: false, ..base() }).contains("cannot read L1"));
}

#[test]
fn old_records_name_the_end_until_a_new_one_is_ready() {
    let (mut bridge, progress, now) = (bridge(), BridgeProgress::default(), START + 5 * DAY);
    let text = delays(&BridgeFacts { now, ..facts(&bridge, &progress) });
    assert!(
        text.starts_with("the newest ready record is 5 days old, and anyone can end"),
        "{text}"
    );
    bridge.records.insert(0, record(8, now + 1));
    assert!(delays(&BridgeFacts { now, ..facts(&bridge, &progress) }).contains("have resumed"));
}

#[test]
fn attesters_delay_records_only_below_the_threshold() {
    let (bridge, mut progress) = (bridge(), BridgeProgress::default());
    progress.attesters.insert(Address::repeat_byte(1), (AttesterState::Behind, None));
    assert_eq!(delays(&facts(&bridge, &progress)), "");
    progress.attesters.insert(Address::repeat_byte(2), (AttesterState::Unreachable, None));
    assert!(delays(&facts(&bridge, &progress)).contains("2 of 3 attesters do not sign and 2 must"));
}

#[test]
fn every_stop_has_a_state_and_a_reason() {
    let ended = Some(BridgeGuard { ended: true, ..BridgeGuard::default() });
    for (bridge, state, count) in [
        (BridgeView { struck_at: Some(DAY), ..bridge() }, "struck", 2),
        (BridgeView { paused_until: START + 1, ..bridge() }, "paused", 2),
        (BridgeView { error: Some("timeout".into()), ..bridge() }, "unreadable", 2),
        (BridgeView { guard: ended, ..bridge() }, "ended", 1),
        (BridgeView { moved: true, ..bridge() }, "moved", 1),
    ] {
        let status = facts(&bridge, &waiting(3)).status();
        assert_eq!((status.state.as_str(), status.delays.len()), (state, count));
        assert!(status.delays.get(1).is_none_or(|it| it.what.ends_with(state)), "{status:?}");
    }
}
