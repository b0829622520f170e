//! Creates a pool, and deploys the factory on an L1 that lacks it.

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
    sol_types::SolConstructor as _,
};
use ande_contracts::{AndePool, AndePoolFactory, CREATE2_FACTORY};
use eyre::{Result, ensure};

use super::{
    contract::{FACTORY_SALT, factory_address},
    session::send,
};
use crate::{amount::format_tokens, send::Call, text::note, validator::Owner};

/// `AndePool.MAX_STAKE_PER_BOND`, which cannot be read before the first pool exists.
const MAX_STAKE_PER_BOND: u64 = 10;

/// Creates a pool with a term in seconds and a commission in basis points, and returns its address.
pub async fn create(operator: &Owner, bond: U256, term: u64, commission: U256) -> Result<Address> {
    let (consensus, factory) = (&operator.deployment.consensus, factory_address());
    let min_stake = U256::from(consensus.config().call().await?.minStake);
    let min_bond = min_stake.div_ceil(U256::from(MAX_STAKE_PER_BOND));
    ensure!(
        bond >= min_bond,
        "such a pool could never reach the minimum stake of {} tokens; pass a --bond of at \
         least {}",
        format_tokens(min_stake),
        format_tokens(min_bond)
    );
    let token = consensus.stakeToken().call().await?;
    operator.allow((operator.address, factory), token, bond).await?;
    let created = if consensus.provider().get_code_at(factory).await?.is_empty() {
        deploy_factory(operator).await?;
        U256::ZERO
    } else {
        let factory = AndePoolFactory::new(factory, consensus.provider());
        factory.created(operator.address).call().await?
    };
    let call = AndePoolFactory::createCall {
        consensus: *consensus.address(),
        bond,
        term: U256::from(term),
        commissionBps: commission,
    };
    let receipt = send(operator, Call::new(factory, &call)).await?;
    let event = receipt.and_then(|it| it.decoded_log::<AndePoolFactory::PoolCreated>());
    Ok(event.map_or_else(|| pool_address(operator.address, created, &call), |it| it.pool))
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
