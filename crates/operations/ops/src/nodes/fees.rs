//! Queries `ande_getFees` of several nodes, and merges the responses.

use alloy::primitives::Address;
use ande_client::text::plain;
use ande_rpc::Fees;
use eyre::{Result, bail};
use futures::future::join_all;
use serde_json::json;

use super::ask::{Asked, call_node};

/// Returns the figures of the first node that responds. Each validator's tips and posting account
/// come from that validator's own node.
///
/// # Errors
/// No node returns its fees.
pub async fn ask_fees(nodes: &[Asked]) -> Result<Fees> {
    let responses = join_all(nodes.iter().map(ask)).await;
    if let Some(fees) = merge(responses.iter().flatten()) {
        return Ok(fees);
    }
    let errors = nodes.iter().zip(responses).filter_map(|(node, response)| {
        response.err().map(|error| format!("{}: {error}", node.url))
    });
    bail!(
        "no node returns its fees ({}); pass --node with a running node",
        errors.collect::<Vec<_>>().join("; ")
    )
}

/// Returns a node's signer and its response.
async fn ask(node: &Asked) -> Result<(Option<Address>, Fees), String> {
    let signer = node.answer.as_ref()?.node.signer;
    let client = node.client.as_ref().ok_or("it was not queried")?;
    let fees = call_node(client, &node.url, "ande_getFees", json!([])).await?;
    let fees = serde_json::from_value(fees);
    Ok((signer, fees.map_err(|error| plain(&format!("unexpected response: {error}")))?))
}

fn merge<'a>(responses: impl Iterator<Item = &'a (Option<Address>, Fees)> + Clone) -> Option<Fees> {
    let mut merged = responses.clone().next()?.1.clone();
    for validator in &mut merged.validators {
        let signer = validator.signer;
        let own = responses.clone().find(|(of_node, _)| *of_node == Some(signer));
        let own = own.and_then(|(_, fees)| fees.validators.iter().find(|it| it.signer == signer));
        if let Some(own) = own {
            (validator.tips, validator.poster) = (own.tips, own.poster.clone());
        }
    }
    Some(merged)
}

#[cfg(test)]
mod tests {
    use alloy::primitives::U256;
    use ande_rpc::ValidatorFees;

    use super::*;
    use crate::nodes::test_support::signer;

    #[test]
    fn a_node_adds_only_the_figures_of_its_own_validator() {
        let response = |node: u8, tips: [Option<u8>; 3]| {
            let validators = (1..=3).zip(tips).map(|(id, tips)| ValidatorFees {
                signer: signer(id),
                tips: tips.map(U256::from),
                ..ValidatorFees::default()
            });
            (Some(signer(node)), Fees { validators: validators.collect(), ..Fees::default() })
        };
        let responses = [response(1, [Some(1), None, None]), response(2, [Some(2); 3])];
        assert_eq!(merge(responses.iter()), Some(response(1, [Some(1), Some(2), None]).1));
        assert_eq!(merge([].iter()), None);
    }
}
