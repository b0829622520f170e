//! The checks of `network.toml` that need L1.

use std::time::Duration;

use alloy::{eips::BlockId, primitives::Address};
use ande_client::{amount::format_tokens, text::note};
use ande_config::RawData;
use ande_contracts::AndeToken;
use ande_l1::{Timing, check_timing, unless_refused};
use eyre::Result;
use url::Url;

use super::{
    source::Source,
    spec::{Spec, Token},
};
use crate::l1::L1;

/// The default of a node's `l1.poll_interval_ms`.
const NODE_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Code size of a key with an EIP-7702 delegation. A contract is longer.
const DELEGATION_BYTES: usize = 23;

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

/// Checks that the network can work on this L1.
///
/// # Errors
/// Lists every wrong value with its line.
pub(super) async fn check(l1: &L1, source: &Source, spec: &Spec) -> Result<()> {
    l1.require_deterministic_deployer().await?;
    for (index, proposer) in spec.owner.proposers.iter().enumerate() {
        if l1.client.code(*proposer).await?.len() <= DELEGATION_BYTES {
            let text = "is not a contract on L1; name a deployed multisig, such as a Safe";
            source.problem(&format!("owner.proposers[{index}]"), text);
        }
    }
    for (index, attester) in spec.bridge.iter().flat_map(|it| &it.committee.keys).enumerate() {
        if l1.client.code(*attester).await?.len() > DELEGATION_BYTES {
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
    check_epoch(l1, source, spec).await?;
    source.check()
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
