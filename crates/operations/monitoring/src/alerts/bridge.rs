//! Alerts about the bridge between L1 and the rollup.

use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeBridgeForged",
        severity: Page,
        expr: "max(ande_bridge_mismatches_total) > 0 \
               or min(min_over_time(ande_bridge_unverified_roots[20s]) and ande_l1_up == 1) > 0",
        hold: "0s",
        summary: "validators may have forged a batch, a root or a deposit, so alert the guardian",
        meaning: "An accepted batch or a recorded withdrawal root does not match this chain, a \
                  block contains a deposit that was never made on L1 or omits a forced transaction \
                  that it consumed, or no monitored node has the block of a recorded root. The \
                  cause is a forgery by two thirds of the stake, or a bug. Attesters do not sign a \
                  forged root, so the bridge pays it only if their keys are compromised too.",
        look: &[
            "grep 'forgery detected' $LOG",
            "curl -s $OPS/metrics | grep -e ande_bridge_mismatches_total -e ande_bridge_unverified_roots",
            "ande bridge status --node $RPC --l1-rpc $L1",
        ],
        act: &[
            "If `ande_bridge_mismatches_total` is 0, check whether all monitored nodes are \
             catching up. That also raises the alert, which then clears once one node has caught \
             up.",
            "If the log says `forged root`, or a root stays unverified, that root was attested and \
             recorded. The guardian must run `ande bridge strike` before that record's delay ends. \
             A bridge with a daily limit has no strike that holds, so its guardian must strike \
             again whenever somebody records the root anew, or pause a bridge without attesters.",
            "Otherwise no forged root is recorded, and no strike is needed. Keep the attesters \
             running with their data, and do not restart the node.",
            "In both cases follow the [bridge incident procedure](../chain-owners/bridge-incident.md).",
        ],
        hides: &[],
        cases: &[Case {
            set: &[("ande_bridge_mismatches_total{job=\"sequencer\",instance=\"node-2\"}", "1x40")],
            down: &[],
            at: "1m",
            fires: &[&[]],
            also: &[],
        }],
    },
    Alert {
        name: "AndeWithdrawalsWait",
        severity: Page,
        expr: "max(ande_bridge_unrecorded_age_seconds) > 3 * 3600 \
               or sum(max by (attester) (ande_bridge_attester_up)) < max(ande_bridge_attester_threshold) \
               or max(ande_bridge_strike_timestamp_seconds) > 0 \
               or min(ande_bridge_unreadable and ande_l1_up == 1) > 0",
        hold: "10m",
        summary: "withdrawals wait because the bridge records no roots",
        meaning: "The guardian's strike holds, fewer attesters than the threshold sign, no node can \
                  read the bridge, or withdrawals have waited three hours for a root to be recorded \
                  on L1. The withdrawal delay starts only with that record. After 21 days without \
                  records nodes reject transactions, and later anyone can end the bridge.",
        look: &[
            "ande doctor --config node.toml",
            "curl -s $OPS/status | jq .settlement",
            "grep 'an attester does not sign' $LOG | tail -n 5",
            "promtool query instant $PROM 'max by (attester) (ande_bridge_attester_up)'",
        ],
        act: &[
            "If `ande doctor` reports a strike, ask the guardian for the reason, and follow the \
             [bridge incident procedure](../chain-owners/bridge-incident.md). Records and deposits \
             resume after `ande bridge lift`. `ande bridge status` shows a pause.",
            "If it cannot read the bridge after an upgrade, the owner must \
             [propose a repair](../chain-owners/repair.md). Blocks and batches continue meanwhile.",
            "If batches are not being accepted, see AndeBatchLag.",
            "If an attester disagrees, see AndeAttesterDisagrees first.",
            "If no attester can be reached, check the validators' outgoing HTTP connections.",
            "If some attesters do not sign, alert their operators: see AndeAttesterLate. \
             Validators resume recording automatically.",
            "Otherwise run `ande bridge claim`, which records the root with any funded key.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[(
                    "ande_bridge_unrecorded_age_seconds{job=\"sequencer\",instance=\"node-2\"}",
                    "11000x60",
                )],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_bridge_attester_threshold", "6x60")],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_bridge_strike_timestamp_seconds", "1800000000x60")],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_bridge_unreadable", "1x60")],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeBridgeEndsSoon",
        severity: Page,
        expr: "max(ande_bridge_record_age_seconds) > 10 * 86400",
        hold: "5m",
        summary: "the bridge's newest ready record is more than ten days old",
        meaning: "At 21 days nodes reject every transaction that is not forced. At 90 days, or at 30 \
                  if the bridge has a daily limit, anyone can end the bridge permanently. Holders \
                  then exit with their balances at the exit block, and all later blocks are \
                  disregarded.",
        look: &[
            "ande bridge status --node $RPC --l1-rpc $L1",
            "curl -s $OPS/status | jq .exitBlock",
            "grep 'cannot record a root' $LOG | tail -n 3",
        ],
        act: &[
            "Restore records: see AndeWithdrawalsWait. After an outage validators record two or \
             more roots in a row. The alert clears, and nodes accept transactions again, when the \
             withdrawal delay of the second has passed without a strike.",
            "If the attesters are gone, the owner must [replace them](../chain-owners/repair.md) \
             now, because that takes 14 days.",
            "Tell exchanges that payments after the exit block [are at \
             risk](../explanation/finality.md#the-end-of-the-bridge).",
            "If the chain cannot be recovered in time, tell users to prepare their exit.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[("ande_bridge_record_age_seconds", "870000x40")],
            down: &[],
            at: "7m",
            fires: &[&[]],
            also: &[],
        }],
    },
    Alert {
        name: "AndeBridgeChangePending",
        severity: Page,
        expr: "count_values(\"proposal\", max(ande_bridge_open_proposal) > 0) \
               or max(ande_bridge_verifier_change_timestamp_seconds \
               + ande_bridge_successor_timestamp_seconds) > 0",
        hold: "1m",
        summary: "the owner has proposed a change of the contracts, which needs your review",
        meaning: "A proposal can replace the contracts' code or the attesters, and so take all funds \
                  and all stake. It takes effect after 2 days if the validators and the attesters approve, and \
                  after 14 days if one of them approves and the other does not oppose. Silence \
                  therefore counts as absence. A chain without a bridge has \
                  [other delays](../explanation/contracts.md#without-a-bridge). The label `proposal` has its number. Without that \
                  label, the owner of a bridge with a daily limit has named a verifier or a \
                  successor, which takes effect after 60 days without a pause.",
        look: &["ande doctor --config node.toml", "ande bridge status --node $RPC --l1-rpc $L1"],
        act: &[
            "Read the calls with `ande proposal show`. Confirm them with the owner over another \
             channel, and [review them](../chain-owners/repair.md).",
            "If you cannot verify the proposal, run `ande proposal veto` today, with your \
             validator's owner account or voting key, or with your attester key. A party opposes \
             while more of it has vetoed than approved, and you can change your vote later. \
             Otherwise run `ande proposal approve`.",
            "Check that the other members of your party have seen the proposal. Announce it and \
             its date, so that users who distrust it can withdraw.",
            "After your vote, silence the alert only for this value of `proposal`, because the \
             owner can replace the proposal, and votes do not carry over.",
            "The owner takes a proposal back with `ande owner withdraw-proposal`, and a verifier or \
             a successor by calling `setVerifier` or `setSuccessor` with the zero address.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[("ande_bridge_open_proposal", "3x40")],
                down: &[],
                at: "5m",
                fires: &[&[("proposal", "3")]],
                also: &[],
            },
            Case {
                set: &[("ande_bridge_successor_timestamp_seconds", "5184000x40")],
                down: &[],
                at: "5m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
];
