//! Alerts about the committee that attests the bridge's roots.

use crate::{Alert, Case, Severity::*};

const FIRST: &[(&str, &str)] = &[("attester", "0xA1")];
const LOG: &str = "grep 'an attester does not sign' $LOG | tail -n 5";

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeAttesterLate",
        severity: Ticket,
        expr: "max by (attester) (ande_bridge_attester_up) == 0 or ande_attester_outside_committee > 0 \
               or count(max by (attester) (ande_bridge_attester_up)) - max(ande_bridge_attester_threshold) < 2",
        hold: "10m",
        summary: "an attester's signatures are missing or do not count, or too few attesters are spare",
        meaning: "No monitored validator gets a valid signature from the attester in the label \
                  `attester`, or the key of the node in the label `instance` is not in the \
                  bridge's committee. Without either label, the committee has fewer than two \
                  members above its threshold, so two lost keys would stop withdrawals. \
                  Withdrawals continue while enough attesters sign.",
        look: &[
            LOG,
            "grep 'committee' $LOG | tail -n 3",
            "ande bridge status --node $RPC --l1-rpc $L1",
        ],
        act: &[
            "Send the reason in the log to the attester's operator, who finds the remedies in \
             [Run an attester](../operators/attester.md#troubleshooting).",
            "If the key is lost, the other attesters give its seat to a new key with `ande \
             attester replace`, which takes effect at once.",
            "If too few members are spare, the owner [proposes a larger \
             committee](../chain-owners/repair.md) with `ande owner replace-attesters`.",
            "If your key is outside the committee, compare the address in the log with the \
             committee, and correct `attester.key`. If the key is about to get a seat, \
             silence the alert until it has.",
        ],
        hides: &[],
        cases: &[
            Case {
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
            Case {
                set: &[(
                    "ande_attester_outside_committee{job=\"sequencer\",instance=\"node-2\"}",
                    "1x60",
                )],
                down: &[],
                at: "12m",
                fires: &[&[("job", "sequencer"), ("instance", "node-2")]],
                also: &[],
            },
            Case {
                set: &[("ande_bridge_attester_threshold", "4x60")],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
        ],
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
            "If the attester has signed a false root, treat its key as compromised: the other \
             attesters must take its seat away with `ande attester replace`.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_bridge_attester_disagrees{job=\"sequencer\",instance=\"node-2\",attester=\"0xA1\"}",
                "1x40",
            )],
            down: &[],
            at: "1m",
            fires: &[FIRST],
            also: &[],
        }],
    },
];
