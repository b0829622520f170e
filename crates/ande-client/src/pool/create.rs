//! `ande pool create`, which also deploys the factory on an L1 that lacks it.

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
    sol_types::SolConstructor as _,
};
use ande_client::{
    amount::{format_tokens, parse_tokens, parse_units},
    send::Call,
    text::note,
};
use ande_contracts::{AndePool, AndePoolFactory, CREATE2_FACTORY};
use clap::Args;
use eyre::{Result, ensure};

use super::{
    contract::{FACTORY_SALT, factory_address},
    session::{Done, send},
};
use crate::{
    commands::validator::owner::{Owner, OwnerKey},
    deployment::ChainArgs,
    output::Output,
    voting_key,
};

pub(super) const DAY_SECONDS: u64 = 86_400;
/// A percentage with this many decimals is a whole number of basis points.
pub(super) const PERCENT_DECIMALS: u8 = 2;
/// `AndePool.MAX_STAKE_PER_BOND`, which cannot be read before the first pool exists.
const MAX_STAKE_PER_BOND: u64 = 10;

#[derive(Debug, Args)]
pub(crate) struct CreateArgs {
    #[command(flatten)]
    key: OwnerKey,
    /// The operator's own stake in tokens (not wei); a slash takes it first
    #[arg(long, value_name = "TOKENS", value_parser = parse_tokens)]
    bond: U256,
    /// Days from the launch until anyone may end the pool, at most 730
    #[arg(long, value_name = "DAYS", default_value_t = 180)]
    term_days: u16,
    /// The operator's commission on the delegators' rewards, for example 10 or 7.5
    #[arg(long, value_name = "PERCENT", default_value = "10", value_parser = basis_points)]
    commission: U256,
}

fn basis_points(percent: &str) -> Result<U256, &'static str> {
    if percent == "0" {
        return Ok(U256::ZERO);
    }
    let points = parse_units(percent, PERCENT_DECIMALS).ok().filter(|it| *it <= U256::from(10_000));
    points.ok_or("give a number from 0 to 100 with at most two decimals, such as 10 or 7.5")
}

impl CreateArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let operator = Owner::open(chain, &self.key).await?;
        // The operator may be unable to read the node's key.
        if let Some(voting) = chain.node()?.and_then(|node| voting_key::address(&node).ok()) {
            operator.require_apart(voting).await?;
        }
        let (consensus, factory) = (&operator.deployment.consensus, factory_address());
        let min_stake = U256::from(consensus.config().call().await?.minStake);
        let min_bond = min_stake.div_ceil(U256::from(MAX_STAKE_PER_BOND));
        ensure!(
            self.bond >= min_bond,
            "such a pool could never reach the minimum stake of {} tokens; pass a --bond of at \
             least {}",
            format_tokens(min_stake),
            format_tokens(min_bond)
        );
        let token = consensus.stakeToken().call().await?;
        operator.allow((operator.address, factory), token, self.bond).await?;
        let created = if consensus.provider().get_code_at(factory).await?.is_empty() {
            deploy_factory(&operator).await?;
            U256::ZERO
        } else {
            let factory = AndePoolFactory::new(factory, consensus.provider());
            factory.created(operator.address).call().await?
        };
        let call = AndePoolFactory::createCall {
            consensus: *consensus.address(),
            bond: self.bond,
            term: U256::from(u64::from(self.term_days) * DAY_SECONDS),
            commissionBps: self.commission,
        };
        let receipt = send(&operator, Call::new(factory, &call)).await?;
        let event = receipt.and_then(|it| it.decoded_log::<AndePoolFactory::PoolCreated>());
        let pool =
            event.map_or_else(|| pool_address(operator.address, created, &call), |it| it.pool);
        let done = Done::new(operator, pool).await?;
        if done.dry_run {
            note(&format!("the pool's address will be {pool}"));
        } else if !output.json {
            output.text(&format!("pool {pool}\n"))?;
        }
        done.show(output)
    }
}

async fn deploy_factory(operator: &Owner) -> Result<()> {
    let l1 = operator.deployment.consensus.provider();
    ensure!(
        !l1.get_code_at(CREATE2_FACTORY).await?.is_empty(),
        "L1 lacks the deterministic deployer at {CREATE2_FACTORY}; create it with its presigned \
         transaction (github.com/Arachnid/deterministic-deployment-proxy), and run this command \
         again"
    );
    note("this is the first pool on this L1, so one transaction deploys the pool factory");
    let input = [FACTORY_SALT.as_slice(), &AndePoolFactory::BYTECODE].concat();
    send(operator, Call::raw(CREATE2_FACTORY, input.into())).await.map(drop)
}

/// Computes the address of the pool that `call` creates for an operator with `created` earlier pools.
fn pool_address(operator: Address, created: U256, call: &AndePoolFactory::createCall) -> Address {
    let arguments = AndePool::constructorCall {
        consensus_: call.consensus,
        operator_: operator,
        bond_: call.bond,
        term_: call.term,
        commissionBps_: call.commissionBps,
    };
    let initcode = [&AndePool::BYTECODE[..], &arguments.abi_encode()].concat();
    factory_address().create2_from_code(B256::from(created), initcode)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commission_is_a_percentage_with_two_decimals() {
        for (percent, points) in [("0", 0), ("7.5", 750), ("0.01", 1), ("100", 10_000)] {
            assert_eq!(basis_points(percent), Ok(U256::from(points)));
        }
        for percent in ["100.01", "0.001", "-1", "10%", ""] {
            assert!(basis_points(percent).is_err(), "{percent}");
        }
    }
}
