//! Alerts about the posting account's runway, the fee fund and fee reports.

use crate::{Alert, Case, Severity::*};

const SHOW_FEES: &str = "ande fees --node $OPS";

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndePosterRunsDry",
        severity: Ticket,
        expr: "ande_l1_signer_runway_seconds < 7 * 86400",
        hold: "10m",
        summary: "the posting key of {{ $labels.instance }} runs out of ether within a week",
        meaning: "At the spending of the last day, the account that pays for this node's L1 \
                  transactions lasts less than seven days. The estimate counts on no refunds. If \
                  all validators run out of ether, the chain stalls within two epochs.",
        look: &[SHOW_FEES, "cast balance --ether $POSTER --rpc-url $L1"],
        act: &[
            "Send ether to the posting key on L1: `cast send $POSTER --value 1ether --rpc-url $L1`.",
            "With fees on, refunds arrive at the posting key after the withdrawal delay.",
            "If the fund owes this validator refunds, see AndeRefundsAtRisk.",
            "Any other transfer from the account counts as spending for a day.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_l1_signer_runway_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "600000x200",
            )],
            down: &[],
            at: "15m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4")]],
            also: &[],
        }],
    },
    Alert {
        name: "AndeRefundsAtRisk",
        severity: Ticket,
        expr: "min(ande_fees_fund_runway_seconds) < 7 * 86400 \
               or min(min_over_time(ande_fees_fund_debt_wei[15m])) > 0 \
               or min(ande_fees_fund_missing) == 1 \
               or (max(ande_fees_report_due and ande_l1_up == 1) == 1 \
               unless on () (min(ande_fees_report_age_seconds) < 900))",
        hold: "15m",
        summary: "the fee fund does not refund the validators' L1 costs, or will stop within a \
                  week",
        meaning: "The fund lasts less than seven days at the rate of the last day, already owes \
                  refunds, is not deployed although fees are scheduled, or gets no fee reports. \
                  None of these stops a block, but validators pay for L1 themselves meanwhile. \
                  Without the fund or its reports, the floor does not follow L1 prices.",
        look: &[SHOW_FEES, "grep 'fee report' $LOG | tail -n 5"],
        act: &[
            "If the fund runs low or owes refunds, give it ether on the rollup: `ande fees sponsor \
             1 --network network.json --node $RPC --key my.key`. The fund never returns that \
             ether. Each report then pays up to 64 of the waiting refunds.",
            "A quiet chain needs a sponsor permanently. See [Choose fees](../chain-owners/fees.md).",
            "If the fund is missing, deploy it from any account: `ande fees deploy --network \
             network.json --node $RPC --key my.key`. If the scheduled time has passed, fees apply \
             from the next block.",
            "If no report arrives, search the validators' logs for `cannot read the fee report`. A \
             quorum must read the same report, so their L1 endpoints must serve `eth_feeHistory`, \
             logs and receipts of final blocks. Reports that are three hours late refund less.",
            "If the chain produces no blocks, see AndeChainStalled.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[("ande_fees_fund_runway_seconds", "600000x200")],
                down: &[],
                at: "20m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_fees_fund_debt_wei", "1e15x200")],
                down: &[],
                at: "35m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_fees_fund_missing", "1x200")],
                down: &[],
                at: "20m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[
                    ("ande_fees_report_due", "1x200"),
                    ("ande_fees_report_age_seconds", "900+15x200"),
                ],
                down: &[],
                at: "20m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
];
