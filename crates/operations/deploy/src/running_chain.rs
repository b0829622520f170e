//! Deploys contracts for a chain that is already running, and funds its members.

use alloy::{
    primitives::{Address, U256},
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_client::amount::wei;
use ande_contracts::{AndeConsensus, AndeToken};
use eyre::{Result, ensure};
use url::Url;

use crate::{
    deployer::Deployer,
    l1::L1,
    network::{
        core_contracts::Core,
        spec::{DAY, Token},
    },
    plan::{Contracts, DeployPlan},
    step::Step,
};

/// The ether with which a stake's owner pays for its registration: 0.05 ETH.
const REGISTRATION_ETHER: u64 = 50_000_000_000_000_000;
/// The shortest delay that the production profile accepts, in seconds.
const TIMELOCK_DELAY: u64 = 2 * DAY;
/// Whole stake tokens, all of which the owner's account receives.
const SUPPLY: u64 = 1_000_000_000;

/// Returns the addresses of the consensus contract and the coordinator that `owner` deploys.
pub(crate) fn addresses(owner: Address) -> (Address, Address) {
    let core = core(owner, None);
    (core.consensus, core.coordinator)
}

fn core(owner: Address, stake_token: Option<Address>) -> Core {
    Core::new(owner, 1, stake_token.unwrap_or(owner.create(0)), None)
}

/// Deploys the contracts with the first transactions of `owner`, which becomes the timelock's
/// proposer and the guardian. Only `members` can register. Resumes an interrupted deployment.
pub(crate) async fn deploy(
    l1_rpc: &Url,
    owner: &PrivateKeySigner,
    plan: &DeployPlan,
    members: &[Address],
    stake_token: Option<Address>,
) -> Result<()> {
    let (l1, account) = (L1::connect(l1_rpc).await?, owner.address());
    l1.require_deterministic_deployer().await?;
    let deployer = Deployer::new(&l1, owner);
    let core = core(account, stake_token);
    let consensus = core.consensus;
    let (token, mut steps) = match stake_token {
        Some(token) => {
            let decimals = AndeToken::new(token, &l1.provider).decimals().call().await;
            ensure!(
                decimals.is_ok_and(|it| it == 18),
                "--stake-token must be an ERC-20 token with 18 decimals"
            );
            // This step uses the nonce of a new token, so that the other addresses stay the same.
            (Token::Existing(token), vec![Step::send_ether(account, U256::ZERO)])
        }
        None => {
            let (name, symbol) = ("Stake Token".to_owned(), "STAKE".to_owned());
            (Token::New { name, symbol, grants: vec![(account, wei(SUPPLY))] }, Vec::new())
        }
    };
    let roles = (TIMELOCK_DELAY, vec![account], vec![Address::ZERO]);
    steps.extend(core.up_to_consensus(&token, roles));
    deployer.resume(&steps).await?;

    let contract = AndeConsensus::new(consensus, &l1.provider);
    ensure!(
        contract.stakeToken().call().await? == core.token,
        "an earlier run deployed {consensus} with another stake token; choose an unused owner key"
    );
    let config = plan.config(contract.config().call().await?);
    steps.extend(core.configure_and_bind(&config, plan.coordinator(consensus)));
    steps.extend([core.admin_without_bridge(), core.end_set_up(account, members)]);
    deployer.resume(&steps).await
}

/// Gives each unregistered member `ether` for posting, and the owner of its stake what it needs to
/// register. `members` has the voting key's address and the stake's owner of each member.
///
/// # Errors
/// A transaction fails. A later call sends only what is still missing.
pub async fn equip(
    l1_rpc: &Url,
    owner: &PrivateKeySigner,
    contracts: &Contracts,
    members: &[(Address, Address)],
    ether: U256,
) -> Result<()> {
    let l1 = L1::connect(l1_rpc).await?;
    let consensus = AndeConsensus::new(contracts.consensus, &l1.provider);
    let token = AndeToken::new(contracts.token, &l1.provider);
    let stake = U256::from(consensus.config().call().await?.minStake);
    let mut steps = Vec::new();
    for &(signer, holder) in members {
        if consensus.idOfSigner(signer).call().await? != 0 {
            continue;
        }
        if !consensus.isAllowed(holder).call().await? {
            let call = AndeConsensus::setAllowedCall::new((holder, true));
            steps.push(Step::call("setAllowed", contracts.consensus, call.abi_encode()));
        }
        if token.balanceOf(holder).call().await? < stake {
            let call = AndeToken::transferCall::new((holder, stake));
            steps.push(Step::call("transfer the stake", contracts.token, call.abi_encode()));
        }
        let gas = (holder != signer).then(|| (holder, U256::from(REGISTRATION_ETHER).min(ether)));
        for (account, ether) in [(signer, ether)].into_iter().chain(gas) {
            if l1.client.balance(account).await? < ether {
                steps.push(Step::send_ether(account, ether));
            }
        }
    }
    Deployer::new(&l1, owner).append(&steps).await
}
