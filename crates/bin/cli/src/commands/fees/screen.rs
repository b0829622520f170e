//! Formats the text output of `ande fees`, and a validator's figures in `ande validator show`.

use alloy::primitives::U256;
use ande_client::{
    amount::{format_tokens, format_units},
    text::table,
};
use ande_ops::diagnosis::time;
use ande_primitives::forks::date;
use ande_rpc::{FeeFund, FeePricing, Fees, LastReport, ScheduledChange, ValidatorFees};

const UNKNOWN: &str = "unknown";
/// Amounts are cut to this many significant digits.
const DIGITS: usize = 4;

/// A label and its text.
type Line = (&'static str, String);

pub(super) fn screen(fees: &Fees) -> String {
    let mut all = match &fees.pricing {
        Some(pricing) => prices(pricing),
        None => {
            vec![("fees", "off: users pay nothing for L1, and validators get no refunds".into())]
        }
    };
    if fees.fund_missing {
        all.push(("fund", "missing, so the scheduled fees wait: run `ande fees deploy`".into()));
    }
    all.extend(fees.report.iter().map(|report| ("L1", l1(report))));
    all.extend(fees.scheduled.iter().map(|change| ("scheduled", scheduled(change))));
    all.extend(fees.fund.iter().flat_map(fund));
    format!("{}\nValidators, in ether:\n{}", lines(&all), validators(fees))
}

/// Formats one line for each figure of a validator.
pub(crate) fn validator_lines(validator: &ValidatorFees) -> String {
    let with_unit =
        |wei: Option<U256>| wei.map_or(UNKNOWN.into(), |wei| format!("{} ether", ether(wei)));
    let mut all = Vec::new();
    if validator.refunds.is_some() {
        all.extend(income(validator).map(|(label, wei)| (label, with_unit(wei))));
    }
    match &validator.poster {
        Some(poster) => all.extend([
            ("poster", format!("{} has {} ether on L1", poster.address, ether(poster.balance))),
            ("spent", with_unit(Some(poster.spent))),
            ("per day", with_unit(poster.daily_spending)),
            ("runway", runway(poster.daily_spending, poster.runway_days)),
        ]),
        None => all.push(("poster", "unknown: the node does not respond or does not post".into())),
    }
    lines(&all)
}

fn lines(all: &[Line]) -> String {
    all.iter().map(|(label, text)| format!("{label:10}{text}\n")).collect()
}

fn prices(pricing: &FeePricing) -> Vec<Line> {
    let congestion = match pricing.congestion_ms {
        0 => "no congestion".to_owned(),
        millis => format!("{} of congestion", time(millis)),
    };
    let price = gwei(pricing.price);
    let mut all = vec![
        (
            "floor",
            format!(
                "{} gwei per gas: a price of {price} gwei, and {congestion}",
                gwei(pricing.floor)
            ),
        ),
        ("tip", format!("{} gwei suggested", gwei(pricing.suggested_tip))),
        ("transfer", format!("{} ether", ether(pricing.transfer_cost))),
    ];
    all.extend(pricing.announced.iter().map(|next| {
        ("announced", format!("a price of {} gwei from {}", gwei(next.price), date(next.from)))
    }));
    all
}

fn l1(report: &LastReport) -> String {
    if report.next_l1_block == 0 {
        return "no report yet".to_owned();
    }
    let age = report.age_seconds.map(|seconds| time(seconds.saturating_mul(1_000)));
    format!(
        "base fee {} gwei, blob fee {} gwei; last report up to block {}, age {}",
        gwei(report.l1_base_fee),
        gwei(report.l1_blob_fee),
        report.next_l1_block - 1,
        age.as_deref().unwrap_or(UNKNOWN)
    )
}

fn scheduled(change: &ScheduledChange) -> String {
    let what = match (change.gas_limit, change.min_fee) {
        (Some(limit), _) => format!("the gas limit moves to {limit}"),
        (None, Some(min_fee)) => format!("fees with a minFee of {} gwei", gwei(min_fee)),
        (None, None) => "fees off".to_owned(),
    };
    format!("{what} from {}", date(change.time))
}

fn fund(fund: &FeeFund) -> [Line; 3] {
    let sign = if fund.surplus.is_negative() { "-" } else { "" };
    let (available, debt) = (ether(fund.available), ether(fund.debt));
    let (income, refunds) = (ether(fund.income), ether(fund.refunds));
    let surplus = ether(fund.surplus.unsigned_abs());
    [
        ("fund", format!("{} has {available} ether available, and owes {debt}", fund.address)),
        ("totals", format!("income {income}, refunds {refunds}, surplus {sign}{surplus} ether")),
        ("runway", runway(fund.daily_loss, fund.runway_days)),
    ]
}

const fn income(validator: &ValidatorFees) -> [(&'static str, Option<U256>); 4] {
    let ValidatorFees { tips, refunds, earned, owed, .. } = *validator;
    [("tips", tips), ("refunds", refunds), ("earned", earned), ("owed", owed)]
}

fn validators(fees: &Fees) -> String {
    let cell = |wei: Option<U256>| wei.map_or(UNKNOWN.to_owned(), ether);
    let row = |validator: &ValidatorFees| {
        let poster = validator.poster.as_ref();
        let daily = poster.and_then(|it| it.daily_spending);
        let mut row = vec![validator.id.to_string()];
        if fees.fund.is_some() {
            row.extend(income(validator).map(|(_, wei)| cell(wei)));
        }
        row.extend([poster.map(|it| it.balance), poster.map(|it| it.spent), daily].map(cell));
        row.push(runway(daily, poster.and_then(|it| it.runway_days)));
        row.push(poster.map_or(UNKNOWN.to_owned(), |it| it.address.to_string()));
        row
    };
    let mut head = vec!["ID"];
    if fees.fund.is_some() {
        head.extend(["TIPS", "REFUNDS", "EARNED", "OWED"]);
    }
    head.extend(["L1 BALANCE", "SPENT", "PER DAY", "RUNWAY", "POSTER"]);
    table(&head, &fees.validators.iter().map(row).collect::<Vec<_>>())
}

fn runway(daily_loss: Option<U256>, days: Option<f64>) -> String {
    match (daily_loss, days) {
        (_, Some(days)) => format!("{days:.1} days"),
        (Some(_), None) => "not falling".to_owned(),
        (None, None) => UNKNOWN.to_owned(),
    }
}

pub(crate) fn ether(wei: U256) -> String {
    format_tokens(significant(wei))
}

pub(crate) fn gwei(wei: U256) -> String {
    format_units(significant(wei), 9)
}

fn significant(wei: U256) -> U256 {
    let dropped = wei.to_string().len().saturating_sub(DIGITS);
    wei - wei % U256::from(10).pow(U256::from(dropped))
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;
    use serde_json::{Value, json};

    use super::*;

    fn shown(mut fees: Value) -> String {
        let poster = json!({
            "address": Address::ZERO, "balance": "2500000000000000000", "spent": "0",
            "dailySpending": "500000000000000000", "runwayDays": 5.0,
        });
        fees["blockNumber"] = json!(1);
        fees["validators"] = json!([
            { "id": 1, "signer": Address::ZERO, "owed": "7", "poster": poster },
            { "id": 2, "signer": Address::ZERO },
        ]);
        let screen = screen(&serde_json::from_value(fees).unwrap());
        screen.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_chain_without_fees_shows_its_posters_and_invents_nothing() {
        let scheduled = json!([{ "time": 0, "list": "fees", "minFee": "10000000" }]);
        let text = shown(json!({ "fundMissing": true, "scheduled": scheduled }));
        for words in [
            "fees off:",
            "ande fees deploy",
            "minFee of 0.01 gwei",
            "1 2.5 0 0.5 5.0 days",
            "2 unknown unknown",
        ] {
            assert!(text.contains(words), "{words:?} in {text}");
        }
        assert!(!text.contains("REFUNDS"), "{text}");
    }

    #[test]
    fn a_chain_with_fees_shows_prices_and_the_fund() {
        let text = shown(json!({
            "fundMissing": false, "scheduled": [],
            "pricing": {
                "floor": "20362608", "price": "10181304", "suggestedTip": "24435130",
                "transferCost": "513137877000", "congestionMs": 120_000,
            },
            "report": {
                "l1BaseFee": "1000000000", "l1BlobFee": "1", "nextL1Block": 64, "ageSeconds": 12,
                "isDue": false,
            },
            "fund": {
                "address": Address::ZERO, "available": "0", "debt": "7", "income": "0",
                "refunds": "0", "surplus": "-1000000000000000000", "dailyLoss": "0",
            },
        }));
        for words in [
            "floor 0.02036 gwei per gas: a price of 0.01018 gwei, and 120 s of congestion",
            "transfer 0.0000005131 ether",
            "base fee 1 gwei, blob fee 0.000000001 gwei; last report up to block 63, age 12 s",
            "surplus -1 ether runway not falling",
            "0.000000000000000007 2.5",
        ] {
            assert!(text.contains(words), "{words:?} in {text}");
        }
    }
}
