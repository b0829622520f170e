//! Sets the metrics of fees and of the posting account at each scrape.

use std::time::Duration;

use alloy_primitives::U256;
use ande_util::telemetry::Metrics;
use tracing::debug;

use crate::{Fees, Poster, ValidatorFees, context::Context, methods::fee_summary};

/// A slow state database must not hold up the other metrics for longer.
const READ_TIMEOUT: Duration = Duration::from_secs(1);
const SECONDS_PER_DAY: f64 = 86_400.0;

/// The gauges of fees keep their values if the state cannot be read.
pub(super) async fn update(context: &Context) {
    let services = &context.services;
    export_poster(&services.metrics, services.finances.borrow().poster.as_ref());
    let own = services.info.signer.map(|signer| ValidatorFees { signer, ..Default::default() });
    match tokio::time::timeout(READ_TIMEOUT, fee_summary(context, Vec::from_iter(own))).await {
        Ok(Ok(fees)) => export_fees(&services.metrics, &fees),
        Ok(Err(error)) => debug!(%error, "cannot read the fees for the metrics"),
        Err(_) => debug!("reading the fees for the metrics timed out"),
    }
}

/// NaN prevents alerts before the first read, and on nodes that do not post.
fn export_poster(metrics: &Metrics, poster: Option<&Poster>) {
    let wei = |amount: Option<U256>| amount.map_or(f64::NAN, f64::from);
    metrics.l1_signer_balance.set(wei(poster.map(|it| it.balance)));
    metrics.l1_signer_spent.set(wei(poster.map(|it| it.spent)));
    metrics.l1_signer_daily_spending.set(wei(poster.and_then(|it| it.daily_spending)));
    metrics.l1_signer_runway.set(seconds(poster.and_then(|it| it.runway_days)));
}

fn export_fees(metrics: &Metrics, fees: &Fees) {
    let (pricing, report, fund) = (fees.pricing.as_ref(), fees.report.as_ref(), fees.fund.as_ref());
    let own = fees.validators.first();
    metrics.fees_active.set_flag(pricing.is_some());
    metrics.fees_fund_missing.set_flag(fees.fund_missing);
    metrics.fees_report_due.set_flag(report.is_some_and(|it| it.is_due));
    metrics
        .fees_report_age
        .set(report.and_then(|it| it.age_seconds).map_or(f64::NAN, |it| it as f64));
    metrics.fees_fund_runway.set(seconds(fund.and_then(|it| it.runway_days)));
    for (gauge, amount) in [
        (&metrics.fees_floor, pricing.map(|it| it.floor)),
        (&metrics.fees_price, pricing.map(|it| it.price)),
        (&metrics.fees_l1_base_fee, report.map(|it| it.l1_base_fee)),
        (&metrics.fees_l1_blob_fee, report.map(|it| it.l1_blob_fee)),
        (&metrics.fees_fund_available, fund.map(|it| it.available)),
        (&metrics.fees_fund_debt, fund.map(|it| it.debt)),
        (&metrics.fees_fund_income, fund.map(|it| it.income)),
        (&metrics.fees_fund_refunds, fund.map(|it| it.refunds)),
        (&metrics.fees_validator_tips, own.and_then(|it| it.tips)),
        (&metrics.fees_validator_refunds, own.and_then(|it| it.refunds)),
        (&metrics.fees_validator_earned, own.and_then(|it| it.earned)),
        (&metrics.fees_validator_owed, own.and_then(|it| it.owed)),
    ] {
        gauge.set(amount.map_or(0.0, f64::from));
    }
}

fn seconds(days: Option<f64>) -> f64 {
    days.map_or(f64::NAN, |days| days * SECONDS_PER_DAY)
}
