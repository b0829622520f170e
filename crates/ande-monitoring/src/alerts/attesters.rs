//! Alerts about the committee that attests the bridge's roots.

use crate::{Alert, Case, Severity::*};

const FIRST: &[(&str, &str)] = &[("attester", "0xA1")];
const LOG: &str = "grep 'an attester does not sign' $LOG | tail -n 5";

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeAttesterLate",
        severity: Ticket,
        expr: "max by (attester) (ande_bridge_attester_up) == 0",
        hold: "10m",
        summary: "attester {{ $labels.attester }} has not signed settled batches for ten minutes",
        meaning: "No monitored validator gets a valid signature from this attester. The attester is \
                  down, unreachable or behind. Withdrawals continue while enough others sign.",
        look: &[LOG],
        act: &[
            "Send the reason in the log to the attester's operator, who finds the remedies in \
             [Run an attester](../operators/attester.md#troubleshooting).",
            "If the key is lost, the owner must name a new committee now, because that change takes \
             60 days.",
        ],
        hides: &[],
        case: Case {
            set: &[
                (
                    "ande_bridge_attester_up{job=\"sequencer\",instance=\"node-1\",attester=\"0xA1\"}",
                    "0x60",
                ),
                (
                    "ande_bridge_attester_up{job=\"sequencer\",instance=\"node-2\",attester=\"0xA1\"}",
                    "0x60",
                ),
                (
                    "ande_bridge_attester_up{job=\"sequencer\",instance=\"node-3\",attester=\"0xA1\"}",
                    "0x60",
                ),
                (
                    "ande_bridge_attester_up{job=\"sequencer\",instance=\"node-4\",attester=\"0xA1\"}",
                    "0x60",
                ),
            ],
            down: &[],
            at: "12m",
            fires: &[FIRST],
            also: &[],
        },
    },
    Alert {
        name: "AndeTooFewAttesters",
        severity: Page,
        expr: "sum(max by (attester) (ande_bridge_attester_up)) < max(ande_bridge_attester_threshold)",
        hold: "10m",
        summary: "too few attesters sign, so the bridge records no roots",
        meaning: "Fewer attesters than the threshold have signed for ten minutes. New withdrawals \
                  wait, and after 30 days without a record anyone can end the bridge.",
        look: &[LOG, "promtool query instant $PROM 'max by (attester) (ande_bridge_attester_up)'"],
        act: &[
            "If an attester disagrees, see AndeAttesterDisagrees first.",
            "If no attester can be reached, check the validators' outgoing HTTP connections.",
            "Otherwise alert the operators of the missing attesters: see AndeAttesterLate. Validators \
             resume recording automatically.",
        ],
        hides: &["AndeWithdrawalsWait"],
        case: Case {
            set: &[("ande_bridge_attester_threshold", "4x60")],
            down: &[],
            at: "12m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeAttesterDisagrees",
        severity: Page,
        expr: "max by (attester) (ande_bridge_attester_disagrees) > 0",
        hold: "0s",
        summary: "attester {{ $labels.attester }} disagrees with the validators' chain",
        meaning: "The attester reports a forgery, or signed other roots than a validator has for the \
                  same batch. Either the validators or this attester are faulty or compromised.",
        look: &[LOG],
        act: &[
            "Check the chain with `ande verify-l1`. If that fails, or other attesters disagree too, \
             see AndeBridgeForged.",
            "Otherwise ask the attester's operator to compare its version, genesis and `[batcher]` \
             settings with the validators'.",
            "If the attester has signed a false root, treat its key as compromised: the owner must \
             name a new committee.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_bridge_attester_disagrees{job=\"sequencer\",instance=\"node-2\",attester=\"0xA1\"}",
                "1x40",
            )],
            down: &[],
            at: "1m",
            fires: &[FIRST],
            also: &[],
        },
    },
    Alert {
        name: "AndeAttesterOutsideCommittee",
        severity: Ticket,
        expr: "ande_attester_outside_committee > 0",
        hold: "10m",
        summary: "the attester key of {{ $labels.instance }} is not in the bridge's committee",
        meaning: "The node signs, but the bridge's current verifier does not count its signatures.",
        look: &["grep 'committee' $LOG | tail -n 3", "ande bridge status --node $RPC --l1-rpc $L1"],
        act: &[
            "Compare the address in the log with the committee, and correct `attester.key`.",
            "If the key belongs to a pending committee, silence the alert until that committee takes \
             effect.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_attester_outside_committee{job=\"sequencer\",instance=\"node-2\"}",
                "1x60",
            )],
            down: &[],
            at: "12m",
            fires: &[&[("job", "sequencer"), ("instance", "node-2")]],
            also: &[],
        },
    },
];
