//! Deploys the production contracts for a chain that is already running, for `ande cluster settle`.

use alloy::{
    primitives::{Address, Bytes},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    sol_types::SolValue as _,
};
use ande_client::amount::wei;
use ande_contracts::{AndeConsensus, CREATE2_FACTORY, RunningChainCoordinator};
use ande_devnet::{Account, DeployPlan};
use eyre::{Result, ensure};

use super::{
    spec::{DAY, Token},
    steps::{Step, configure_and_bind, end_set_up, token_timelock_consensus},
};

/// The shortest delay that the production profile accepts, in seconds.
const TIMELOCK_DELAY: u64 = 2 * DAY;
/// Whole stake tokens, all of which the owner's account receives.
const SUPPLY: u64 = 1_000_000_000;

/// Returns the addresses of the consensus contract and the coordinator that `owner` deploys.
pub(crate) fn addresses(owner: Address) -> (Address, Address) {
    (owner.create(3), owner.create(6))
}

/// Deploys the contracts with the first transactions of `owner`, which becomes the timelock's
/// proposer and the guardian. Only `members` can register. Resumes an interrupted deployment.
pub(crate) async fn deploy(owner: &Account, plan: &DeployPlan, members: &[Address]) -> Result<()> {
    let (l1, account) = (owner.provider(), owner.address());
    ensure!(
        !l1.get_code_at(CREATE2_FACTORY).await?.is_empty(),
        "L1 lacks the deterministic deployer at {CREATE2_FACTORY}; create it with its presigned \
         transaction (github.com/Arachnid/deterministic-deployment-proxy)"
    );
    let (timelock, (consensus, coordinator)) = (account.create(1), addresses(account));
    let (name, symbol) = ("Stake Token".to_owned(), "STAKE".to_owned());
    let token = Token::New { name, symbol, grants: vec![(account, wei(SUPPLY))] };
    let roles = (TIMELOCK_DELAY, vec![account], vec![Address::ZERO]);
    let mut steps =
        token_timelock_consensus(&token, roles, [account.create(0), timelock, consensus])?;
    send_remaining(owner, &steps).await?;

    let config = plan.config(AndeConsensus::new(consensus, l1).config().call().await?);
    let arguments = (consensus, plan.first_height, plan.first_era).abi_encode_params();
    let code = &RunningChainCoordinator::BYTECODE;
    let coordinator = Step::create("RunningChainCoordinator", coordinator, code, arguments);
    steps.extend(configure_and_bind((timelock, consensus), &config, coordinator)?);
    steps.push(end_set_up((timelock, consensus), account, members));
    send_remaining(owner, &steps).await
}

/// Sends the steps whose nonces the account has not used yet.
async fn send_remaining(owner: &Account, steps: &[Step]) -> Result<()> {
    let (l1, account, done) = (owner.provider(), owner.address(), owner.nonce().await?);
    let has_code = async |address| eyre::Ok(!l1.get_code_at(address).await?.is_empty());
    for (nonce, step) in (0..).zip(steps) {
        if nonce < done {
            for contract in &step.contracts {
                ensure!(
                    has_code(contract.address).await?,
                    "{account} has been used for other transactions; choose an unused owner key"
                );
            }
            continue;
        }
        // Repeating a pending step would shift the addresses of the later contracts.
        ensure!(
            l1.get_transaction_count(account).pending().await? == nonce,
            "another transaction from {account} is pending: try again once it is included"
        );
        let (to, input) = match step.shared() {
            // The addresses of the later contracts depend on this nonce being used.
            Some(shared) if has_code(shared).await? => (Some(account), Bytes::new()),
            _ => (step.to, step.input.clone()),
        };
        let request = TransactionRequest { to: Some(to.into()), ..TransactionRequest::default() };
        owner.send(&step.title, request.nonce(nonce).input(input.into())).await?;
    }
    Ok(())
}
