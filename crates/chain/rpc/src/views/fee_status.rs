//! The `fees` section of the status: a summary of `ande_getFees`, and why refunds are late.

use std::time::Duration;

use alloy_primitives::U256;
use serde::{Deserialize, Serialize};

use super::{Fees, delay::Delay};
use crate::{context::Context, methods::fee_summary};

/// A slow state database must not hold up the rest of the status for longer.
const READ_TIMEOUT: Duration = Duration::from_millis(500);
/// The limits of the alert `AndeRefundsAtRisk`.
const LATE_REPORT_SECONDS: u64 = 900;
const SHORT_RUNWAY_DAYS: f64 = 7.0;

/// The prices and the fee fund. Amounts are in wei, and prices in wei per gas.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FeeStatus {
    /// The lowest tip of a mempool transaction. Null while fees are off.
    pub floor: Option<U256>,
    /// The floor without congestion. Null while fees are off.
    pub price: Option<U256>,
    /// The age of the last report of L1 prices and costs, if known.
    pub report_age_seconds: Option<u64>,
    /// The ether that can pay refunds. Null without a fund.
    pub fund_available: Option<U256>,
    /// The days that this ether lasts. Null if the fund's loss is unknown or zero.
    pub runway_days: Option<f64>,
    /// Why fees, reports or refunds are late.
    pub delays: Vec<Delay>,
}

impl FeeStatus {
    /// Returns `None` if the state cannot be read in time.
    pub(super) async fn read(context: &Context) -> Option<Self> {
        let fees = tokio::time::timeout(READ_TIMEOUT, fee_summary(context, Vec::new())).await;
        let reads_l1 = context.services.l1.borrow().is_up();
        let mut status = Self::new(&fees.ok()?.ok()?, context.started.elapsed(), reads_l1);
        if status.floor.is_some() && context.evm().is_ok_and(|evm| evm.next_base_fee() == 0) {
            let what = "the base fee is zero, so some tools offer no tip and are rejected";
            status.delays.push(Delay::new(what, "run `ande fees raise-base-fee`"));
        }
        Some(status)
    }

    fn new(fees: &Fees, uptime: Duration, reads_l1: bool) -> Self {
        let (pricing, fund) = (fees.pricing.as_ref(), fees.fund.as_ref());
        let mut delays = Vec::new();
        if fees.fund_missing {
            let what = "the scheduled fees have no effect, because the fee fund is not deployed";
            delays.push(Delay::new(what, "run `ande fees deploy`"));
        }
        // Without a report, the node knows only that none has arrived since its start.
        let due = fees.report.as_ref().filter(|report| report.is_due && reads_l1);
        let waited = due.map(|report| report.age_seconds.unwrap_or(uptime.as_secs()));
        if let Some(seconds) = waited.filter(|seconds| *seconds >= LATE_REPORT_SECONDS) {
            let what = format!(
                "prices and refunds have not followed L1 for {} minutes: the next report's L1 \
                 blocks are final, but no quorum has put that report into a block",
                seconds / 60
            );
            let remedy =
                "check the validators' L1 endpoints; see docs/runbooks/AndeRefundsAtRisk.md";
            delays.push(Delay::new(what, remedy));
        }
        let (runway_days, sponsor) =
            (fund.and_then(|it| it.runway_days), "run `ande fees sponsor`");
        if fund.is_some_and(|fund| !fund.debt.is_zero()) {
            let what = "the validators' refunds wait, because the fee fund has too little ether";
            delays.push(Delay::new(what, sponsor));
        } else if let Some(days) = runway_days.filter(|days| *days < SHORT_RUNWAY_DAYS) {
            let what = format!("refunds exceed income, and the fee fund lasts only {days:.1} days");
            delays.push(Delay::new(what, sponsor));
        }
        Self {
            floor: pricing.map(|it| it.floor),
            price: pricing.map(|it| it.price),
            report_age_seconds: fees.report.as_ref().and_then(|it| it.age_seconds),
            fund_available: fund.map(|it| it.available),
            runway_days,
            delays,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LastReport;

    #[test]
    fn a_report_is_late_only_if_it_is_due_and_the_last_one_is_old() {
        let is_late = |age_seconds, is_due, uptime, reads_l1| {
            let (l1_base_fee, l1_blob_fee) = (U256::ZERO, U256::ZERO);
            let report =
                LastReport { l1_base_fee, l1_blob_fee, next_l1_block: 1, age_seconds, is_due };
            let fees = Fees { report: Some(report), ..Fees::default() };
            !FeeStatus::new(&fees, Duration::from_secs(uptime), reads_l1).delays.is_empty()
        };
        assert!(is_late(Some(900), true, 0, true) && is_late(None, true, 900, true));
        assert!(!is_late(Some(899), true, 900, true) && !is_late(None, true, 899, true));
        assert!(!is_late(Some(900), false, 0, true) && !is_late(Some(900), true, 0, false));
    }
}
