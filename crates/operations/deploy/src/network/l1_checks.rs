//! The checks of `network.toml` that need L1.

use std::time::Duration;

use alloy::{eips::BlockId, primitives::Address};
use ande_client::{amount::format_tokens, provider::unless_failed, text::note};
use ande_config::RawData;
use ande_contracts::AndeToken;
use ande_l1::{Timing, check_timing, is_development_chain, unless_refused};
use eyre::Result;
use url::Url;

use super::{
    bridge::USUAL_DECIMALS,
    safety,
    source::Source,
    spec::{Spec, Token},
    steps::Addresses,
};
use crate::l1::L1;

/// The default of a node's `l1.poll_interval_ms`.
const NODE_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Connects to L1, and requires the chain ID that the file names.
pub(super) async fn connect(url: &Url, source: &Source, spec: &Spec) -> Result<L1> {
    let l1 = L1::connect(url).await?;
    let served = l1.client.chain_id();
    if served != spec.l1_chain_id {
        let text = format!("differs from chain {served}, which --l1-rpc serves; correct one");
        source.problem("l1.chain_id", text);
    }
    source.check().map(|()| l1)
}

/// Checks that the network can work on this L1, and that it is safe unless L1 is a development
/// chain. Returns the warnings of a development chain.
///
/// # Errors
/// Lists every wrong value with its line.
pub(super) async fn check(l1: &L1, source: &Source, spec: &Spec) -> Result<Vec<String>> {
    l1.require_deterministic_deployer().await?;
    for (index, proposer) in spec.owner.proposers.iter().enumerate() {
        if !l1.is_contract(*proposer).await? {
            let text = "is not a contract on L1; name a deployed multisig, such as a Safe";
            source.problem(&format!("owner.proposers[{index}]"), text);
        }
    }
    for (index, attester) in spec.bridge.iter().flat_map(|it| &it.committee.keys).enumerate() {
        if l1.is_contract(*attester).await? {
            let text = "is a contract; name the key with which the attester's node signs";
            source.problem(&format!("bridge.attesters[{index}].address"), text);
        }
    }
    if let Token::Existing(token) = spec.token {
        check_token(l1, source, spec, token).await?;
    }
    if !l1.has_blobs && spec.settings.batch_data != RawData::Calldata {
        source.problem("batches.data", "must be \"calldata\", because this L1 has no blobs");
    }
    check_token_caps(l1, source, spec).await?;
    check_epoch(l1, source, spec).await?;
    let risks = safety::risks(l1, spec).await?;
    if is_development_chain(&l1.provider).await? {
        let warnings = risks.iter().map(|(key, text)| format!("{key} {text}"));
        return source.check().map(|()| warnings.collect());
    }
    for (key, text) in risks {
        source.problem(key, text);
    }
    source.check().map(|()| Vec::new())
}

/// Returns the decimals that a token has on the rollup.
pub(super) async fn decimals_of(l1: &L1, token: Address) -> Result<u8> {
    let decimals = AndeToken::new(token, &l1.provider).decimals().call().await;
    Ok(unless_failed(decimals)?.unwrap_or(USUAL_DECIMALS))
}

async fn check_token_caps(l1: &L1, source: &Source, spec: &Spec) -> Result<()> {
    for (index, cap) in spec.bridge.iter().flat_map(|it| &it.token_caps).enumerate() {
        let key = format!("bridge.token_caps[{index}]");
        // A new stake token does not exist yet.
        if cap.token != Addresses::new(spec).core.token && !l1.has_code(cap.token).await? {
            source.problem(&format!("{key}.address"), "is not a contract on L1; check the address");
            continue;
        }
        let decimals = decimals_of(l1, cap.token).await?;
        if decimals != cap.decimals {
            let text = format!("is a token with {decimals} decimals; set decimals = {decimals}");
            source.problem(&key, text);
        }
    }
    Ok(())
}

async fn check_token(l1: &L1, source: &Source, spec: &Spec, token: Address) -> Result<()> {
    let (key, latest) = ("stake_token.address", BlockId::latest());
    if !l1.has_code(token).await? {
        source.problem(key, "is not a contract on L1; check the address");
        return Ok(());
    }
    let decimals = l1.client.call(token, &AndeToken::decimalsCall {}, latest).await;
    let supply = l1.client.call(token, &AndeToken::totalSupplyCall {}, latest).await;
    match (decimals, supply) {
        (Ok(18), Ok(supply)) if supply >= spec.launch_stake() => {}
        (Ok(18), Ok(supply)) => source.problem(
            key,
            format!(
                "has a supply of {}, but the validators need {}; lower validators.min_stake",
                format_tokens(supply),
                format_tokens(spec.launch_stake())
            ),
        ),
        (Ok(decimals), Ok(_)) => {
            source.problem(key, format!("has {decimals} decimals; name a token with 18"));
        }
        (Err(error), _) | (_, Err(error)) => {
            source.problem(key, format!("must be an ERC-20 token: {error}"));
        }
    }
    note("the stake token must not rebase or charge a fee on transfers, which is not checked");
    Ok(())
}

/// Applies the check with which a node rejects epochs that are too short for L1's finality.
async fn check_epoch(l1: &L1, source: &Source, spec: &Spec) -> Result<()> {
    let (settings, finality) = (&spec.settings, spec.settings.l1_finality);
    let tag = finality.tag(l1.client.latest_number().await?);
    if unless_refused(l1.client.block(tag).await)?.flatten().is_none() {
        source.problem("l1.finality", "names a block that L1 lacks; use { depth = BLOCKS }");
    }
    let timing = Timing::at_best(
        Duration::from_millis(settings.block_time_ms),
        Duration::from_millis(settings.batch_interval_ms),
        NODE_POLL_INTERVAL,
    );
    let epoch = u64::from(spec.rotation_interval) * u64::from(spec.windows_per_epoch);
    if let Err(error) = check_timing(epoch, &timing.measured(&l1.client, finality).await?) {
        source.problem("chain.windows_per_epoch", format!("is too low: {error}"));
    }
    Ok(())
}
