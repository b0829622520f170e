//! Alerts about the posting account's runway, the fee fund and fee reports.

use crate::{Alert, Case, Severity::*};

const SHOW_FEES: &str = "ande fees --node $OPS";
const SPONSOR: &str = "Give the fund ether on the rollup: `ande fees sponsor 1 --network \
                       network.json --node $RPC --key my.key`. The fund never returns it.";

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
            "If the fund owes this validator refunds, see AndeFundOwesRefunds.",
            "Any other transfer from the account counts as spending for a day.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_l1_signer_runway_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "600000x200",
            )],
            down: &[],
            at: "15m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeFundRunsDry",
        severity: Ticket,
        expr: "min(ande_fees_fund_runway_seconds) < 7 * 86400",
        hold: "10m",
        summary: "the fee fund runs out of ether within a week",
        meaning: "Refunds exceeded the fund's income during the last day, and at that rate the \
                  fund lasts less than seven days. An empty fund stops no block, but validators \
                  then pay for L1 themselves until it has ether again.",
        look: &[SHOW_FEES],
        act: &[
            SPONSOR,
            "A quiet chain needs a sponsor permanently. See [Choose fees](../chain-owners/fees.md).",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_fees_fund_runway_seconds", "600000x200")],
            down: &[],
            at: "15m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeFundOwesRefunds",
        severity: Ticket,
        expr: "min(ande_fees_fund_debt_wei) > 0",
        hold: "30m",
        summary: "the fee fund cannot pay the validators' refunds",
        meaning: "The fund has owed refunds for half an hour. It keeps the debts and pays them in \
                  order as ether arrives. Until then the validators' L1 balances fall.",
        look: &[SHOW_FEES],
        act: &[
            SPONSOR,
            "The next report pays up to 64 of the waiting refunds. If no report arrives, see \
             AndeFeeReportsStale.",
        ],
        hides: &["AndeFundRunsDry"],
        case: Case {
            set: &[("ande_fees_fund_debt_wei", "1e15x200")],
            down: &[],
            at: "35m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeFundMissing",
        severity: Ticket,
        expr: "min(ande_fees_fund_missing) == 1",
        hold: "10m",
        summary: "fees are scheduled, but the fee fund is not deployed",
        meaning: "The genesis file schedules fees, but the fund's address on the rollup has no \
                  code. The chain keeps running without a floor and without refunds until the fund \
                  is deployed.",
        look: &[SHOW_FEES],
        act: &[
            "Deploy the fund from any account: `ande fees deploy --network network.json --node \
             $RPC --key my.key`. If \
             the scheduled time has passed, fees apply from the next block.",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_fees_fund_missing", "1x200")],
            down: &[],
            at: "15m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeFeeReportsStale",
        severity: Ticket,
        expr: "max(ande_fees_report_due and ande_l1_up == 1) == 1 \
               unless on () (min(ande_fees_report_age_seconds) < 900)",
        hold: "15m",
        summary: "no fee report has arrived although L1 is up",
        meaning: "The L1 blocks of the next report have been final for 15 minutes, and no block \
                  has brought a report. The floor does not follow L1 prices, and validators get no \
                  refunds. Reports that are three hours late refund less.",
        look: &[SHOW_FEES, "grep 'fee report' $LOG | tail -n 5"],
        act: &[
            "Search the validators' logs for `cannot read the fee report`. A quorum must read the \
             same report from L1.",
            "Check that the L1 endpoints of those validators serve `eth_feeHistory`, logs and \
             receipts of final blocks. See AndeSettlementEndpoints.",
            "If the chain produces no blocks, see AndeChainStalled.",
        ],
        hides: &[],
        case: Case {
            set: &[
                ("ande_fees_report_due", "1x200"),
                ("ande_fees_report_age_seconds", "900+15x200"),
            ],
            down: &[],
            at: "20m",
            fires: &[&[]],
            also: &[],
        },
    },
];
