//! Finds the posting accounts that cannot pay for their L1 transactions.

use ande_client::{amount::format_tokens, text::plain};
use ande_rpc::Poster;

use crate::nodes::NodeStatus;

/// Describes each unfunded posting account, with the remedy.
pub(super) fn unfunded(nodes: &[&NodeStatus]) -> Option<String> {
    let describe = |node: &&NodeStatus| {
        let poster = node.poster.as_ref().filter(|poster| poster.is_unfunded())?;
        let mut text = format!(
            "the posting account {} of {} has {} ether",
            poster.address,
            plain(&node.node.name),
            format_tokens(poster.balance)
        );
        text.extend(poster.needed.map(|wei| format!(" and needs {} ether", format_tokens(wei))));
        Some(text)
    };
    let accounts: Vec<String> = nodes.iter().filter_map(describe).collect();
    (!accounts.is_empty()).then(|| format!("{} (send ether on L1)", accounts.join(", ")))
}

/// Whether no known posting account can pay. One funded validator would post for the others.
pub(super) fn block_posting(nodes: &[&NodeStatus]) -> bool {
    nodes.iter().filter_map(|node| node.poster.as_ref()).all(Poster::is_unfunded)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::{
        diagnosis::{cause::Cause, diagnose},
        nodes::test_support::{asked, signer},
    };

    /// Diagnoses two nodes whose posting accounts have these balances and need 0.001 ether.
    fn diagnosed(phase: &str, balances: [&str; 2]) -> (Cause, String) {
        let node = |id: u8| -> Value {
            json!({
                "node": { "name": format!("node-{id}") },
                "consensus": { "phase": phase },
                "l1": { "up": true, "launched": true },
                "posting": { "pending": 4 },
                "poster": {
                    "address": signer(id), "balance": balances[usize::from(id) - 1],
                    "needed": "0x38d7ea4c68000", "spent": "0x0",
                },
            })
        };
        let diagnosis = diagnose(&[asked(1, node(1)), asked(2, node(2))], 10_000);
        (diagnosis.cause, diagnosis.reason)
    }

    #[test]
    fn an_unfunded_account_is_named_while_batches_wait_and_after_the_stall() {
        let (dust, ether) = ("0x5af3107a4000", "0xde0b6b3a7640000");
        let named = format!("{} of node-1 has 0.0001 ether and needs 0.001 ether", signer(1));
        for (phase, other, expected) in [
            ("idle", dust, Cause::NotStalled),
            ("waiting_for_set", dust, Cause::PosterUnfunded),
            ("waiting_for_set", ether, Cause::WaitingForSet),
        ] {
            let (cause, reason) = diagnosed(phase, [dust, other]);
            assert!(cause == expected && reason.contains(&named), "{reason}");
        }
        assert!(!diagnosed("idle", [ether; 2]).1.contains("posting account"));
    }
}
