//! Alerts about the validator sets on L1.

use crate::{Alert, Case, Severity::*, alerts::NODE_4};

pub(super) const WAITING_FOR_SET: Alert = Alert {
    name: "AndeWaitingForSet",
    severity: Page,
    expr: "ande:chain:waiting_for_set == 1 \
           or (max(ande_l1_frozen_epoch) <= max(ande_consensus_epoch) and max(ande_l1_endpoints) > 0)",
    hold: "1m",
    summary: "the next epoch has no final validator set, so the chain has stalled or will \
              stall",
    meaning: "The next validator set is not final on L1. The chain stalls at the end of the \
              last epoch whose set is known, because no validator may propose. The chain \
              resumes automatically once the set is final.",
    look: &[
        "curl -s $OPS/status | jq '.l1 | {latest, final, last_frozen_epoch}'",
        "cast call $CONSENSUS 'lastFrozenEpoch()(uint64)' --rpc-url $L1",
        "cast call $COORDINATOR 'tip()((uint64,uint64,uint64,uint64))' --rpc-url $L1",
    ],
    act: &[
        "Run `ande why-stalled`. If the contract is halted, there is no new set until someone \
         runs `ande recover relaunch`. See [Halt and relaunch](../chain-owners/halt-and-relaunch.md).",
        "If batches are late, see AndeBatchLag. The contract freezes the set of epoch N when \
         it accepts the first batch of epoch N - 2.",
        "If batches are accepted but not final, see AndeSettlementNotFinal.",
        "If the set is due but not frozen, freeze it from any account: `cast send $CONSENSUS \
         'freezeEpoch(uint64)' $EPOCH --rpc-url $L1`.",
    ],
    hides: &[],
    cases: &[
        Case {
            set: &[
                (
                    "ande_consensus_waiting_for_set{job=\"sequencer\",instance=\"node-1\"}",
                    "0x20 1x180",
                ),
                (
                    "ande_consensus_waiting_for_set{job=\"sequencer\",instance=\"node-2\"}",
                    "0x20 1x180",
                ),
                ("ande_chain_block_height", "0+5x20 100x180"),
            ],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
        Case {
            set: &[("ande_l1_frozen_epoch", "3x200")],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    ],
};

pub(super) const VALIDATOR_JAILED: Alert = Alert {
    name: "AndeValidatorJailed",
    severity: Ticket,
    expr: "max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"}) \
           > max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"} offset 10m) \
           or (ande_consensus_is_validator == 0 and ande_consensus_is_validator offset 10m == 1 \
           unless ande_signer_standby == 1 unless ande_signer_down == 1)",
    hold: "1m",
    summary: "a validator was jailed or tombstoned, or has left the validator set",
    meaning: "A jailed validator gets no turns to propose because of its downtime. A \
              tombstoned validator is permanently excluded from the validator set because it \
              equivocated. A monitored node that has left the set still follows the chain but \
              does not vote.",
    look: &[
        "cast call $CONSENSUS 'getValidators(uint32,uint32)((uint32,address,address,bytes32,string,uint256,uint256,uint8,uint64,uint64,uint64,uint256)[])' 1 100 --rpc-url $L1",
        "promtool query instant $PROM 'ande_l1_validators'",
        "cast call $CONSENSUS 'isActiveSigner(address)(bool)' $SIGNER --rpc-url $L1",
        "curl -s $OPS/status | jq .node.signer",
    ],
    act: &[
        "Look up the validator's status in the contract. A planned exit needs no action.",
        "If your validator is jailed, repair its node. The node then unjails the validator \
         automatically. If the contract lets only the validator's owner unjail, the owner must \
         run `ande validator unjail`.",
        "If your validator is tombstoned, its key can never validate again. See \
         AndeEquivocation.",
    ],
    hides: &[],
    cases: &[
        Case {
            set: &[(
                "ande_l1_validators{job=\"sequencer\",instance=\"node-4\",status=\"jailed\"}",
                "0x60 1x140",
            )],
            down: &[],
            at: "20m",
            fires: &[&[("status", "jailed")]],
            also: &[],
        },
        Case {
            set: &[(
                "ande_consensus_is_validator{job=\"sequencer\",instance=\"node-4\"}",
                "1x60 0x140",
            )],
            down: &[],
            at: "20m",
            fires: &[NODE_4],
            also: &[],
        },
    ],
};
