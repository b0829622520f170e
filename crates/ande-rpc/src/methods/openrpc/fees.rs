//! The OpenRPC description of `ande_getFees`.

use serde_json::{Value, json};

use super::{component, hex, list, method, object};

pub(super) fn get_fees() -> Value {
    let summary = "Returns the fee floor, the fee fund, and the validators' income and spending";
    method("ande_getFees", summary, &[], component("Fees"))
}

pub(super) fn schemas() -> Vec<(&'static str, Value)> {
    let number = || json!({ "type": "integer", "minimum": 0 });
    let wei = |description| hex(description, "^0x[0-9a-f]+$");
    let flag = |description| json!({ "type": "boolean", "description": description });
    let days = || json!({ "type": "number", "description": "Null if the loss is unknown or zero" });
    let schema = |name, description, fields| (name, object(description, fields));
    vec![
        schema(
            "Fees",
            "Amounts are in wei. `pricing` and `report` are null while fees are off",
            vec![
                ("blockNumber", number(), true),
                ("fundMissing", flag("Fees are scheduled, and the fund is not deployed"), true),
                ("pricing", component("FeePricing"), false),
                ("report", component("LastReport"), false),
                ("scheduled", list(component("ScheduledChange")), true),
                ("fund", component("FeeFund"), false),
                ("validators", list(component("ValidatorFees")), true),
            ],
        ),
        schema(
            "FeePricing",
            "The prices of the next block",
            vec![
                ("floor", wei("The lowest tip per gas"), true),
                ("price", wei("The floor without congestion"), true),
                ("suggestedTip", wei("The result of eth_maxPriorityFeePerGas"), true),
                ("transferCost", wei("The cost of 21,000 gas at eth_gasPrice"), true),
                ("congestionMs", number(), true),
                ("announced", component("AnnouncedPrice"), false),
            ],
        ),
        schema(
            "AnnouncedPrice",
            "A price that applies from a later Unix time",
            vec![("price", wei("The floor without congestion"), true), ("from", number(), true)],
        ),
        schema(
            "LastReport",
            "The last reported L1 prices, and the progress of reports",
            vec![
                ("l1BaseFee", wei("The mean base fee"), true),
                ("l1BlobFee", wei("The mean blob base fee"), true),
                ("nextL1Block", number(), true),
                ("ageSeconds", number(), false),
                ("isDue", flag("The L1 blocks of the next report are final"), true),
            ],
        ),
        schema(
            "ScheduledChange",
            "A future entry of a list in the genesis file",
            vec![
                ("time", number(), true),
                ("list", json!({ "type": "string", "enum": ["fees", "gasLimits"] }), true),
                ("minFee", wei("Null in an entry that switches fees off"), false),
                ("gasLimit", number(), false),
            ],
        ),
        schema(
            "FeeFund",
            "The totals of the fee fund",
            vec![
                ("address", component("Address"), true),
                ("available", wei("The ether that can pay refunds"), true),
                ("debt", wei("The refunds that wait for ether"), true),
                ("income", wei("All tips that the fund has kept"), true),
                ("refunds", wei("All reported refunds"), true),
                ("surplus", hex("Signed and decimal", "^-?[0-9]+$"), true),
                ("dailyLoss", wei("Refunds less income per day; null if unknown"), false),
                ("runwayDays", days(), false),
            ],
        ),
        schema(
            "ValidatorFees",
            "Only a validator's own node knows `tips` and `poster`",
            vec![
                ("id", number(), true),
                ("signer", component("Address"), true),
                ("refunds", wei("All reported refunds"), false),
                ("earned", wei("The refunds that the validator can collect"), false),
                ("owed", wei("The refunds that wait until the fund has ether"), false),
                ("tips", wei("All tips of the validator's fee recipient"), false),
                ("poster", component("Poster"), false),
            ],
        ),
        schema(
            "Poster",
            "The account that pays for a validator's L1 transactions",
            vec![
                ("address", component("Address"), true),
                ("balance", wei("The balance on L1"), true),
                ("needed", wei("The balance that a transaction rejected by L1 needed"), false),
                ("spent", wei("All decreases of the balance that the node has seen"), true),
                ("dailySpending", wei("Null if unknown"), false),
                ("runwayDays", days(), false),
            ],
        ),
    ]
}
