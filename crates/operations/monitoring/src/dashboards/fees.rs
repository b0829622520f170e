//! The row of the batches dashboard about fees, the fee fund and the validators' spending.

use super::{Row, lines, q};

pub(super) const ROW: Row = Row {
    title: "Fees",
    panels: &[
        lines(
            "Fee floor in gwei",
            "none",
            &[
                q("max(ande_fees_floor_wei) / 1e9", "floor"),
                q("max(ande_fees_price_wei) / 1e9", "without congestion"),
            ],
        ),
        lines(
            "Reported L1 prices in gwei",
            "none",
            &[
                q("max(ande_fees_l1_base_fee_wei) / 1e9", "base fee"),
                q("max(ande_fees_l1_blob_fee_wei) / 1e9", "blob fee"),
            ],
        ),
        lines("Age of the last fee report", "s", &[q("min(ande_fees_report_age_seconds)", "age")]),
        lines(
            "State of fees",
            "none",
            &[
                q("max(ande_fees_active)", "fees are on"),
                q("min(ande_fees_fund_missing)", "the fund is missing"),
                q("max(ande_fees_report_due)", "a report is due"),
            ],
        ),
        lines(
            "Fee fund in ether",
            "none",
            &[
                q("max(ande_fees_fund_available_wei) / 1e18", "available"),
                q("max(ande_fees_fund_debt_wei) / 1e18", "debt"),
            ],
        ),
        lines(
            "Totals of the fee fund in ether",
            "none",
            &[
                q("max(ande_fees_fund_income_wei) / 1e18", "income"),
                q("max(ande_fees_fund_refunds_wei) / 1e18", "refunds"),
            ],
        ),
        lines(
            "Total income and spending of validators in ether",
            "none",
            &[
                q(
                    "ande_fees_validator_tips_wei{instance=~\"$instance\"} / 1e18",
                    "{{instance}} tips",
                ),
                q(
                    "ande_fees_validator_refunds_wei{instance=~\"$instance\"} / 1e18",
                    "{{instance}} refunds",
                ),
                q("ande_l1_signer_spent_wei{instance=~\"$instance\"} / 1e18", "{{instance}} spent"),
            ],
        ),
        lines(
            "Uncollected refunds in ether",
            "none",
            &[
                q(
                    "ande_fees_validator_earned_wei{instance=~\"$instance\"} / 1e18",
                    "{{instance}} earned",
                ),
                q(
                    "ande_fees_validator_owed_wei{instance=~\"$instance\"} / 1e18",
                    "{{instance}} owed",
                ),
            ],
        ),
        lines(
            "Spending per day in ether",
            "none",
            &[q(
                "ande_l1_signer_daily_spending_wei{instance=~\"$instance\"} / 1e18",
                "{{instance}}",
            )],
        ),
        lines(
            "Days of runway",
            "none",
            &[
                q("ande_l1_signer_runway_seconds{instance=~\"$instance\"} / 86400", "{{instance}}"),
                q("min(ande_fees_fund_runway_seconds) / 86400", "fee fund"),
            ],
        ),
    ],
};
