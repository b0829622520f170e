//! Settings that let an outsider harm a chain cheaply. A node rejects a new chain with
//! them, and only warns on a running chain.

use std::{net::SocketAddr, time::Duration};

use ande_config::{Genesis, MIN_PROPOSE_TIMEOUT, NodeConfig};
use ande_contracts::AndeConsensus;
use ande_execution::EvmGenesis;
use ande_l1::{L1Client, L1Error};
use ande_primitives::forks::Fork;

/// Highest block gas limit at which blocks reach the EIP-1559 target, so that the base fee rises
/// under load. The target is half of it, about 2,400 transfers.
pub const REACHABLE_GAS_LIMIT: u64 = 100_000_000;
/// Highest block gas limit without Osaka's cap per transaction.
pub(crate) const UNCAPPED_GAS_LIMIT: u64 = 60_000_000;
/// Time between the deadlines of forced transactions that were queued together: `ENTRY_PACE` of the
/// contract.
pub const FORCED_PACE: Duration = Duration::from_secs(5);

/// Whether the node is a validator that others can reach. A follower proposes nothing, and a
/// validator that advertises a loopback address is part of a local network.
pub(crate) fn is_public_validator(config: &NodeConfig) -> bool {
    let advertised = &config.p2p.advertise;
    let is_local = advertised.starts_with("localhost:")
        || advertised.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback());
    !is_local && config.keys.validator.is_some()
}

/// Returns the risks of a public validator's configuration, each with its remedy.
pub(crate) fn config_risks(config: &NodeConfig) -> Vec<String> {
    if !is_public_validator(config) {
        return Vec::new();
    }
    let mut risks = Vec::new();
    // An unreadable genesis is reported elsewhere.
    if let Ok(Genesis::Evm(genesis, _)) = Genesis::read(config) {
        risks.extend(genesis_risk(&genesis));
        let limit = highest_limit_without_fees(&genesis);
        if limit > REACHABLE_GAS_LIMIT && config.pool.min_tip == 0 {
            risks.push(format!(
                "pool.min_tip is 0 and blocks do not reach half of the gasLimit of {limit}, so the base fee falls to almost \
                 nothing and anybody can fill the disks: set pool.min_tip on all validators, switch on config.fees, or use a \
                 gasLimit of at most {REACHABLE_GAS_LIMIT} (config.gasLimits on a running chain)"
            ));
        }
    }
    if config.contracts().is_some() {
        let slow = "slow forced transactions can hold up the posting of batches";
        if config.chain.block_time > FORCED_PACE {
            let most = FORCED_PACE.as_millis();
            risks.push(format!("{slow}: set chain.block_time_ms to at most {most}"));
        }
        if config.timeouts.propose < MIN_PROPOSE_TIMEOUT {
            let least = MIN_PROPOSE_TIMEOUT.as_millis();
            risks.push(format!("{slow}: set consensus.propose_timeout_ms to at least {least}"));
        }
    }
    risks
}

/// Returns the highest gas limit that is scheduled, now or later, for a time without fees.
fn highest_limit_without_fees(genesis: &EvmGenesis) -> u64 {
    let (schedule, now) = (genesis.fees(), ande_util::clock::now_ms() / 1_000);
    let changes = schedule.fee_changes().chain(schedule.gas_limit_changes());
    let times = changes.map(|(_, time)| time.max(now)).chain([now]);
    let limits = times
        .filter(|time| schedule.at(*time).is_none())
        .map(|time| schedule.target_gas_limit(time).unwrap_or(genesis.gas_limit()));
    limits.max().unwrap_or_default()
}

/// Returns the risk of a genesis that lets one transaction use the whole gas limit of a large
/// block.
#[must_use]
pub fn genesis_risk(genesis: &EvmGenesis) -> Option<String> {
    let (schedule, lacks_cap) = (genesis.fees(), |time| genesis.forks().at(time) < Fork::Osaka);
    let times = schedule.gas_limit_changes().map(|(_, time)| time).filter(|time| lacks_cap(*time));
    let scheduled = times.filter_map(|time| schedule.target_gas_limit(time));
    let limit = scheduled.fold(genesis.gas_limit(), u64::max);
    (lacks_cap(ande_util::clock::now_ms() / 1_000) && limit > UNCAPPED_GAS_LIMIT).then(|| {
        format!(
            "before Osaka one slow transaction may use the whole gasLimit of {limit} and stall the chain: activate Osaka \
             (osakaTime in the genesis), or use no gasLimit above {UNCAPPED_GAS_LIMIT}"
        )
    })
}

/// Returns the risk of the contract's parameters, if they have one.
///
/// # Errors
/// L1 cannot be read.
pub(crate) async fn contract_risk(
    client: &L1Client,
    config: &NodeConfig,
) -> Result<Option<String>, L1Error> {
    let latest = alloy::eips::BlockId::latest();
    let contract = client.call(config.l1.consensus, &AndeConsensus::configCall {}, latest).await?;
    Ok((!contract.permissioned && contract.maxWeightBps != 0).then(|| {
        format!(
            "maxWeightBps is {} and registration is open, so a party that splits its stake over many keys gains weight over \
             honest validators: have the contract's owner set maxWeightBps to 0",
            contract.maxWeightBps
        )
    }))
}

#[cfg(test)]
mod tests;
