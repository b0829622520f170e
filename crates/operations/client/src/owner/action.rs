//! Describes a call of the owner in words.

use alloy::{primitives::Address, sol_types::SolCall as _};
use ande_contracts::{
    AndeAdmin::{proposeCall, withdrawCall},
    AndeBridge::setCapCall,
    AndeConsensus::{disablePermissionedCall, setAllowedCall, setGuardianCall, setParamCall},
    AndeForks::{announceCall, announceParametersCall, cancelCall},
};

use super::parameters::{Parameter, date};
use crate::{
    amount::format_tokens,
    proposal::{self, Administered, Asset, BridgeContracts},
    send::Call,
    text::plain,
};

/// Describes a call as an imperative phrase. A call that no subcommand makes is shown in full,
/// because readers use the description to decide whether to cancel it.
pub(super) async fn describe(
    call: &Call,
    consensus: Address,
    contracts: Option<&Administered>,
) -> String {
    let Call { to, input, value, .. } = call;
    let known = match contracts {
        _ if *to == consensus => {
            describe_consensus_call(input).or_else(|| super::removal::describe(input))
        }
        Some(it) if to == it.admin.address() => describe_admin_call(it, input).await,
        Some(Administered { bridge: Some(it), .. }) if to == it.bridge.address() => {
            describe_bridge_call(it, input).await
        }
        _ => describe_forks_call(*to, input),
    };
    known.filter(|_| value.is_zero()).unwrap_or_else(|| {
        format!("call {to} with {} ether and the calldata {input}", format_tokens(*value))
    })
}

fn describe_consensus_call(input: &[u8]) -> Option<String> {
    if let Ok(call) = setParamCall::abi_decode_validate(input) {
        let parameter = Parameter::with_key(call.key)?;
        return Some(format!("set {} to {}", parameter.name, parameter.format(call.value)));
    }
    if let Ok(call) = setAllowedCall::abi_decode_validate(input) {
        let verb = if call.allowed { "allow" } else { "disallow" };
        return Some(format!("{verb} the validator owner {}", call.owner_));
    }
    if let Ok(call) = setGuardianCall::abi_decode_validate(input) {
        return Some(match call.guardian_ {
            Address::ZERO => "remove the guardian".into(),
            guardian => format!("set the guardian to {guardian}"),
        });
    }
    (input == disablePermissionedCall::SELECTOR).then(|| "open registration permanently".into())
}

async fn describe_admin_call(contracts: &Administered, input: &[u8]) -> Option<String> {
    if let Ok(call) = withdrawCall::abi_decode_validate(input) {
        return Some(format!("withdraw proposal {}", call.id));
    }
    let calls = proposeCall::abi_decode_validate(input).ok()?.calls;
    let calls = proposal::describe(contracts, &calls).await;
    let calls: Vec<_> = calls.iter().map(ToString::to_string).collect();
    Some(format!("propose: {}", calls.join("; ")))
}

async fn describe_bridge_call(bridge: &BridgeContracts, input: &[u8]) -> Option<String> {
    let call = setCapCall::abi_decode_validate(input).ok()?;
    let token = Some(call.token).filter(|token| !token.is_zero());
    let asset = Asset::read(bridge.l1(), token).await.ok()?;
    Some(format!("set the deposit cap to {}", asset.format(call.value)))
}

fn describe_forks_call(contract: Address, input: &[u8]) -> Option<String> {
    if let Ok(call) = announceCall::abi_decode_validate(input) {
        let (name, time) = (plain(&call.name), date(call.time));
        return Some(format!("announce the fork {name:?} for {time} in {contract}"));
    }
    if let Ok(call) = announceParametersCall::abi_decode_validate(input) {
        let values = ande_l1::parameter_change(call.time, &call.settings).describe().join(", ");
        let time = if call.time == 0 { "the end of the notice".into() } else { date(call.time) };
        return Some(format!("announce {values} for {time} in {contract}"));
    }
    (input == cancelCall::SELECTOR).then(|| format!("cancel the fork announced in {contract}"))
}
