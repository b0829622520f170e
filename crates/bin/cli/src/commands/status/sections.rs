//! Chooses and formats the bridge and the fees for `ande status`.

use std::time::Duration;

use ande_client::text::{plain, printable, table};
use ande_ops::{
    diagnosis::time,
    nodes::{Asked, NodeStatus},
};
use ande_primitives::forks::date;
use ande_rpc::{AttesterState, AttesterStatus, BridgeStatus, Delay, FeeStatus};
use humantime::format_duration;

use crate::commands::fees::{ether, gwei};

fn responses(nodes: &[Asked]) -> impl Iterator<Item = &NodeStatus> {
    nodes.iter().filter_map(|asked| asked.answer.as_ref().ok())
}

/// Returns the bridge as the best informed node sees it. Only validators ask the attesters, and only
/// an ops listener shows their errors.
pub(super) fn bridge_of(nodes: &[Asked]) -> Option<&BridgeStatus> {
    let bridges = responses(nodes).filter_map(|node| Some((node, node.bridge.as_ref()?)));
    let best = bridges.max_by_key(|(node, bridge)| {
        let is_current = node.l1.as_ref().is_some_and(|l1| l1.up);
        let has_asked = bridge.attesters.iter().any(|it| it.state != AttesterState::Unknown);
        let has_errors = bridge.attesters.iter().any(|it| it.error.is_some());
        (is_current, has_asked, has_errors, bridge.delays.len(), node.chain.latest)
    });
    best.map(|(_, bridge)| bridge)
}

/// Returns the fees at the highest block.
pub(super) fn fees_of(nodes: &[Asked]) -> Option<&FeeStatus> {
    let best = responses(nodes).filter(|it| it.fees.is_some()).max_by_key(|it| it.chain.latest);
    best?.fees.as_ref()
}

pub(super) fn bridge(bridge: &BridgeStatus) -> String {
    let delay = format_duration(Duration::from_secs(bridge.delay_seconds));
    let mut text = format!("bridge {}, withdrawal delay {delay}", plain(&bridge.state));
    text.extend(bridge.unrecorded_seconds.map(|seconds| {
        format!("; withdrawals have waited {} for a record", time(seconds.saturating_mul(1_000)))
    }));
    text += &match (bridge.last_record, bridge.ready_record) {
        (None, _) => "\n  no record yet\n".to_owned(),
        (Some(last), ready) if ready == Some(last) => {
            format!("\n  last record: batch {} to height {}, ready\n", last.batch, last.height)
        }
        (Some(last), ready) => format!(
            "\n  last record: batch {} to height {}, ready at {}; {}\n",
            last.batch,
            last.height,
            date(last.ready_at),
            ready.map_or("none is ready".into(), |it| format!("ready to height {}", it.height))
        ),
    };
    text.extend(bridge.proposal.map(|proposal| {
        let outlook = proposal.due_at.map_or("waits for approvals".into(), |time| {
            format!("can be executed from {}", date(time))
        });
        format!("  the owner's proposal {} {outlook} (run `ande proposal show`)\n", proposal.id)
    }));
    text += &delays(&bridge.delays);
    text.extend(bridge.threshold.map(|threshold| attesters(&bridge.attesters, threshold)));
    text
}

fn attesters(members: &[AttesterStatus], threshold: usize) -> String {
    let count = |state| members.iter().filter(|it| it.state == state).count();
    let signing = match count(AttesterState::Unknown) == members.len() {
        true => "no validator has reported on them yet".to_owned(),
        false => format!("{} sign", count(AttesterState::Signs)),
    };
    let row = |it: &AttesterStatus| {
        let error = it.error.as_deref().map(|error| format!(": {}", plain(error)));
        let state = format!("{}{}", it.state.name(), error.unwrap_or_default());
        vec![String::new(), it.address.to_string(), plain(&it.endpoint), state]
    };
    let rows =
        table(&["", "ATTESTER", "ENDPOINT", "STATE"], &Vec::from_iter(members.iter().map(row)));
    format!("attesters {}, threshold {threshold}; {signing}\n{rows}", members.len())
}

pub(super) fn fees(fees: &FeeStatus) -> String {
    let mut text = match fees.floor.zip(fees.price) {
        Some((floor, price)) => {
            format!("fees: floor {} gwei, without congestion {} gwei", gwei(floor), gwei(price))
        }
        None => "fees off".to_owned(),
    };
    let age = fees.report_age_seconds.map(|seconds| time(seconds.saturating_mul(1_000)));
    text.extend(age.map(|age| format!("; last report {age} ago")));
    text.extend(fees.fund_available.map(|wei| format!("; fund {} ether", ether(wei))));
    text.extend(fees.runway_days.map(|days| format!(", for {days:.1} days")));
    format!("{text}\n{}", delays(&fees.delays))
}

fn delays(delays: &[Delay]) -> String {
    let line =
        |it: &Delay| format!("  LATE: {} ({})\n", printable(&it.what), printable(&it.remedy));
    delays.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_bridge_shows_records_attesters_and_reasons_without_control_characters() {
        let member = |state, error: Option<&str>| json!({ "address": Address::ZERO, "endpoint": "http://a\x1b", "state": state, "error": error });
        let status = json!({
            "state": "open",
            "delay_seconds": 86_400,
            "last_record": { "batch": 8, "height": 80, "ready_at": 86_400 },
            "ready_record": { "batch": 7, "height": 70, "ready_at": 1 },
            "threshold": 2,
            "attesters": [member("signs", None), member("unreachable", Some("timeout\x1b")), member("new", None)],
            "proposal": { "id": 3, "due_at": null },
            "delays": [{ "what": "too few\x1b", "remedy": "call" }],
        });
        let text = bridge(&from_value(status).unwrap());
        for part in [
            "bridge open, withdrawal delay 1day\n",
            "batch 8 to height 80, ready at 86400 (Fri, 02 Jan 1970 00:00:00 GMT); ready to height 70",
            "proposal 3 waits for approvals",
            "LATE: too few",
            "attesters 3, threshold 2; 1 sign\n",
            "unreachable: timeout",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains('\x1b') && text.ends_with("unknown\n"), "{text}");
    }

    #[test]
    fn fees_take_one_line_and_one_for_each_reason() {
        assert_eq!(fees(&FeeStatus::default()), "fees off\n");
        let status = json!({
            "floor": "20000000", "price": "10000000", "report_age_seconds": 30,
            "fund_available": "500000000000000000", "runway_days": 2.0,
            "delays": [{ "what": "the fund is low", "remedy": "sponsor it" }],
        });
        assert_eq!(
            fees(&from_value(status).unwrap()),
            "fees: floor 0.02 gwei, without congestion 0.01 gwei; last report 30 s ago; fund 0.5 \
             ether, for 2.0 days\n  LATE: the fund is low (sponsor it)\n"
        );
    }
}
