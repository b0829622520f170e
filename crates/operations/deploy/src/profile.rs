//! Chooses between the development and the production contracts for a running chain.

use std::{collections::BTreeSet, time::Duration};

use alloy::{primitives::Address, signers::local::PrivateKeySigner};
use ande_client::provider::provider;
use eyre::{Context as _, Result, ensure};
use humantime::format_duration;
use url::Url;

use crate::{development, plan::DeployPlan, running_chain};

const DAY: Duration = Duration::from_secs(86_400);
/// Time for the first batch to be cut, signed and included once the contracts have taken over.
const FIRST_BATCH_TIME: Duration = Duration::from_secs(3_600);

/// The variant of the consensus contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// `AndeConsensus`: the owner's key acts at once, and evidence expires after a day.
    Development,
    /// `AndeConsensusMainnet`, owned by a timelock.
    Production,
}

impl Profile {
    /// Returns the development profile only for a development chain.
    pub async fn for_l1(l1_rpc: &Url) -> Result<Self> {
        let is_development = ande_l1::is_development_chain(&provider(l1_rpc)?).await;
        let is_development = is_development.wrap_err("the L1 endpoint does not respond")?;
        Ok(if is_development { Self::Development } else { Self::Production })
    }

    /// Returns the addresses of the consensus contract and the coordinator that `owner` deploys.
    pub fn addresses(self, owner: Address) -> (Address, Address) {
        match self {
            Self::Development => {
                let at = development::Addresses::new(owner);
                (at.consensus, at.coordinator)
            }
            Self::Production => running_chain::addresses(owner),
        }
    }

    /// Returns the account that owns each member's stake. A voting key is always online, so it may
    /// own its stake only in the development contracts.
    pub fn stake_owners(self, given: &[Address], signers: &[Address]) -> Result<Vec<Address>> {
        if given.is_empty() && self == Self::Development {
            return Ok(signers.to_vec());
        }
        let separate = BTreeSet::from_iter(given.iter().filter(|it| !signers.contains(it)));
        ensure!(
            given.len() == signers.len() && separate.len() == given.len(),
            "--stake-owners must name {} different accounts that are not voting keys, one for each \
             member: create each with `ande keys new --keystore stake.json`",
            signers.len()
        );
        Ok(given.to_vec())
    }

    /// Deploys the contracts, or resumes an interrupted deployment. Without a `stake_token`, the
    /// deployment creates one.
    pub async fn deploy(
        self,
        l1_rpc: &Url,
        owner: &PrivateKeySigner,
        plan: &DeployPlan,
        members: &[Address],
        stake_token: Option<Address>,
    ) -> Result<()> {
        ensure!(
            stake_token.is_none() || self == Self::Production,
            "the contracts of a development L1 have their own test token; omit --stake-token"
        );
        match self {
            Self::Development => development::deploy(l1_rpc, owner, plan, None).await.map(drop),
            Self::Production => {
                running_chain::deploy(l1_rpc, owner, plan, members, stake_token).await
            }
        }
    }

    /// The contract's `haltTimeout`, which is needed before the contract exists.
    fn halt_timeout(self) -> Duration {
        match self {
            Self::Development => DAY,
            Self::Production => 5 * DAY,
        }
    }

    /// Requires that an idle chain, which makes a block per `heartbeat`, makes `blocks` and posts a
    /// batch before anyone can halt the contracts. The halt timeout runs from their launch.
    pub fn check_wait(self, blocks: u64, heartbeat: Duration) -> Result<()> {
        let wait = heartbeat.saturating_mul(u32::try_from(blocks).unwrap_or(u32::MAX));
        ensure!(
            wait <= self.halt_timeout() - FIRST_BATCH_TIME,
            "an idle chain needs {} to reach the contracts' first height, but anyone can halt them \
             after {} without a batch: lower --in or --windows-per-epoch",
            format_duration(wait),
            format_duration(self.halt_timeout())
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloy::{eips::BlockId, primitives::B256, providers::Provider as _};
    use ande_client::{amount::wei, proposal::Administered};
    use ande_config::Mode;
    use ande_contracts::AndeConsensus;
    use ande_l1::test_support::Anvil;

    use super::*;
    use crate::upgrade::Upgrade;

    #[test]
    fn an_idle_chain_must_post_before_the_halt_timeout() {
        // Six hours at the default block time of two seconds.
        let check = |profile: Profile, blocks| profile.check_wait(blocks, Duration::from_secs(10));
        let error = check(Profile::Development, 10_800).unwrap_err().to_string();
        assert!(error.contains("needs 1day 6h") && error.contains("lower --in"), "{error}");
        check(Profile::Production, 10_800).unwrap();
        assert!(check(Profile::Production, 5 * 8_640).is_err());
    }

    #[test]
    fn each_member_needs_its_own_stake_owner_in_production() {
        let [a, b, x, y] = [1, 2, 3, 4].map(Address::repeat_byte);
        assert_eq!(Profile::Development.stake_owners(&[], &[a, b]).unwrap(), [a, b]);
        assert_eq!(Profile::Production.stake_owners(&[y, x], &[a, b]).unwrap(), [y, x]);
        for given in [&[][..], &[x], &[x, x], &[x, a], &[x, y, a]] {
            assert!(Profile::Production.stake_owners(given, &[a, b]).is_err(), "{given:?}");
        }
    }

    #[tokio::test]
    async fn each_profile_deploys_once_and_has_the_expected_halt_timeout() {
        let anvil = Anvil::start().await;
        let (url, l1) = (anvil.url(), provider(&anvil.url()).unwrap());
        let set = async |method: &'static str, account: Address, value| {
            l1.raw_request::<_, serde_json::Value>(method.into(), (account, value)).await.unwrap();
        };
        let plan = DeployPlan {
            l2_chain_id: 424_242,
            genesis_hash: B256::repeat_byte(1),
            rotation: 10,
            windows_per_epoch: 10,
            min_validators: 1,
            mode: Mode::Raft,
            first_height: 200,
            first_era: 5,
        };
        let members = [Address::repeat_byte(2)];
        // The second production deployment finds the parts that all deployments share.
        for profile in [Profile::Production, Profile::Production, Profile::Development] {
            let owner = PrivateKeySigner::random();
            set("anvil_setBalance", owner.address(), wei(10)).await;
            profile.deploy(&url, &owner, &plan, &members, None).await.unwrap();
            let sent = l1.get_transaction_count(owner.address()).await.unwrap();
            profile.deploy(&url, &owner, &plan, &members, None).await.unwrap();
            assert_eq!(l1.get_transaction_count(owner.address()).await.unwrap(), sent);

            let (consensus, coordinator) = profile.addresses(owner.address());
            let client = crate::l1::L1::connect(&url).await.unwrap().client;
            let start = ande_l1::read_beginning(&client, coordinator, BlockId::latest()).await;
            assert_eq!(start.unwrap().map(|(height, era)| (height.0, era.0)), Some((200, 5)));
            let administered = Administered::find(&l1, consensus, None).await.unwrap();
            assert_eq!(administered.is_some(), profile == Profile::Production);
            if let Some(contracts) = administered {
                assert_eq!(
                    contracts.parts.last(),
                    Some(&(plan.coordinator(consensus), coordinator))
                );
                let upgrade = Upgrade::find(&url, None, &contracts).await.unwrap();
                assert!(upgrade.replacements.is_empty(), "{:?}", upgrade.replacements);
            }
            let consensus = AndeConsensus::new(consensus, &l1);
            assert_eq!(consensus.coordinator().call().await.unwrap(), coordinator);
            let config = consensus.config().call().await.unwrap();
            assert_eq!(u64::from(config.haltTimeout), profile.halt_timeout().as_secs());
        }
        let [first, second] = [(); 2].map(|()| PrivateKeySigner::random());
        let deploy = async |owner: &PrivateKeySigner, token| {
            set("anvil_setBalance", owner.address(), wei(10)).await;
            Profile::Production.deploy(&url, owner, &plan, &members, token).await
        };
        deploy(&first, None).await.unwrap();
        let token = first.address().create(0);
        let no_token = deploy(&second, Some(members[0])).await.unwrap_err();
        assert!(no_token.to_string().contains("18 decimals"), "{no_token}");
        deploy(&second, Some(token)).await.unwrap();
        let consensus = AndeConsensus::new(Profile::Production.addresses(second.address()).0, &l1);
        assert_eq!(consensus.stakeToken().call().await.unwrap(), token);
        assert!(deploy(&second, None).await.is_err(), "a second run changed the token");

        let used = PrivateKeySigner::random();
        set("anvil_setNonce", used.address(), alloy::primitives::U256::from(3)).await;
        let used =
            Profile::Production.deploy(&url, &used, &plan, &members, None).await.unwrap_err();
        assert!(used.to_string().contains("unused owner key"), "{used}");
    }
}
