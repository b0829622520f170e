//! The signatures in the manual are those of the consensus contract's ABI.

#![allow(clippy::unwrap_used, clippy::panic)]

use alloy::json_abi::{ContractObject, Event, Function, JsonAbi, Param};

const PAGE: &str = include_str!("../../../../docs/reference/contract-calls.md");

fn abi() -> JsonAbi {
    let object: ContractObject =
        serde_json::from_str(include_str!("../abi/AndeConsensus.json")).unwrap();
    object.abi.unwrap()
}

/// Returns the signatures in inline code, and those that `cast` commands have in single quotes.
fn signatures() -> Vec<&'static str> {
    let of_line = |line: &'static str| {
        let quote = if line.starts_with("cast ") { '\'' } else { '`' };
        line.split(quote).skip(1).step_by(2).filter(|code| code.ends_with(')'))
    };
    PAGE.lines().flat_map(of_line).collect()
}

#[test]
fn every_signature_of_the_page_is_in_the_abi_with_its_results() {
    let (abi, signatures) = (abi(), signatures());
    assert!(signatures.len() > 20, "{signatures:?}");
    for signature in signatures {
        let is_known = if signature.starts_with(char::is_uppercase) {
            let written = Event::parse(signature).unwrap().full_signature();
            abi.events().any(|event| event.full_signature() == written)
        } else {
            let written = Function::parse(signature).unwrap().signature_with_outputs();
            abi.functions().any(|function| function.signature_with_outputs() == written)
        };
        assert!(is_known, "docs/reference/contract-calls.md: the ABI has no {signature}");
    }
}

#[test]
fn the_page_names_the_fields_of_its_tuples_in_order() {
    let (abi, page) = (abi(), PAGE.replace('\n', " ").replace("` and `", "`, `"));
    let function = |name| &abi.function(name).unwrap()[0];
    for Param { components, .. } in
        [&function("getValidator").outputs[0], &function("submitVoteEvidence").inputs[0]]
    {
        let names = Vec::from_iter(components.iter().map(|field| format!("`{}`", field.name)));
        assert!(page.contains(&names.join(", ")), "{names:?}");
    }
}
