//! The settlement chain of a test cluster: its contracts, its clock, its validators.

use std::{
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
};
use ande_client::{
    send::{Call, send},
    wait::wait_until,
};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator};
use ande_devnet::{Account, BANK_KEY, cli_binary};
use eyre::Result;

use crate::{TestCluster, run_program, wait_rising};

impl TestCluster {
    /// The settlement chain.
    ///
    /// # Errors
    /// A malformed address.
    pub fn l1(&self) -> Result<DynProvider> {
        Ok(Account::bank(&self.cluster().l1_url())?.provider().clone())
    }

    /// `AndeConsensus`.
    ///
    /// # Errors
    /// A malformed address.
    pub fn consensus(&self) -> Result<AndeConsensus::AndeConsensusInstance<DynProvider>> {
        Ok(AndeConsensus::new(self.cluster().contracts().consensus, self.l1()?))
    }

    /// `AndeSequencerCoordinator`.
    ///
    /// # Errors
    /// A malformed address.
    pub fn coordinator(
        &self,
    ) -> Result<AndeSequencerCoordinator::AndeSequencerCoordinatorInstance<DynProvider>> {
        Ok(AndeSequencerCoordinator::new(self.cluster().contracts().coordinator, self.l1()?))
    }

    /// Highest epoch whose set is frozen, also for every later call.
    ///
    /// While anvil makes a block, it answers some calls with the state after it and the next ones with
    /// the state before it. So this asks the block before the latest.
    ///
    /// # Errors
    /// When the contract does not answer.
    pub async fn last_frozen_epoch(&self) -> Result<u64> {
        let settled = self.l1()?.get_block_number().await?.saturating_sub(1);
        Ok(self.consensus()?.lastFrozenEpoch().block(settled.into()).call().await?)
    }

    /// Waits until the set of an epoch is frozen.
    ///
    /// # Errors
    /// After `limit` without a new set.
    pub async fn wait_frozen(&self, epoch: u64, limit: Duration) -> Result<()> {
        let frozen = async || self.last_frozen_epoch().await.map(Some);
        wait_rising("the last frozen epoch", epoch, limit, frozen).await
    }

    /// Whether the contract's frozen set of an epoch has this signer.
    ///
    /// # Errors
    /// When the contract does not answer, or the epoch is not frozen.
    pub async fn is_member(&self, epoch: u64, signer: Address) -> Result<bool> {
        let set = self.consensus()?.getValidatorSet(epoch).call().await?;
        Ok(set.iter().any(|member| member.signer == signer))
    }

    /// Heights of an epoch: the first, and the last.
    #[must_use]
    pub fn heights_of(&self, epoch: u64) -> (u64, u64) {
        let deployment = self.cluster().deployment();
        let length = u64::from(deployment.rotation) * u64::from(deployment.windows_per_epoch);
        (epoch * length, (epoch + 1) * length - 1)
    }

    /// A command of `ande validator`, as the owner of a node's validator gives it.
    ///
    /// # Errors
    /// With what it printed, when it fails.
    pub async fn as_owner(&self, index: usize, command: &str) -> Result<String> {
        let node = self.node(index)?;
        let config = node.config_file();
        let words =
            ["validator", command, "--config", &config.to_string_lossy()].map(str::to_owned);
        run_program(&cli_binary()?, &words, node.dir()).await
    }

    /// Moves the clock of the settlement chain, which the next block has.
    ///
    /// # Errors
    /// When it does not answer.
    pub async fn pass_on_l1(&self, time: Duration) -> Result<()> {
        let client = self.l1()?;
        let _: serde_json::Value =
            client.raw_request("evm_increaseTime".into(), (time.as_secs(),)).await?;
        let _: serde_json::Value = client.raw_request("evm_mine".into(), ()).await?;
        Ok(())
    }

    /// Gives every node so many ether to pay the settlement chain with; with none, nobody posts.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn fund_nodes(&self, ether: u64) -> Result<()> {
        let wei = U256::from(ether) * U256::from(10).pow(U256::from(18));
        for node in self.cluster().nodes() {
            let () =
                self.l1()?.raw_request("anvil_setBalance".into(), (node.address(), wei)).await?;
        }
        Ok(())
    }

    /// Starts the halted chain again, once enough validators said that they are there.
    ///
    /// # Errors
    /// `limit` has passed, or the transaction fails.
    pub async fn relaunch(&self, limit: Duration) -> Result<()> {
        let consensus = self.consensus()?;
        wait_until("enough validators are there", limit, async || {
            Ok(consensus.relaunch().call().await.is_ok().then_some(()))
        })
        .await?;
        // A further confirmation can precede the call and raise its gas, so the call needs the
        // margin that commands add.
        let call = Call::new(*consensus.address(), &AndeConsensus::relaunchCall {});
        send(&self.cluster().l1_url().parse()?, &call, &BANK_KEY.parse()?).await.map(drop)
    }

    /// Waits until the contract accepted a batch that reaches `height`.
    ///
    /// # Errors
    /// After `limit` without a new batch.
    pub async fn wait_batched(&self, height: u64, limit: Duration) -> Result<u64> {
        let coordinator = self.coordinator()?;
        let index = AtomicU64::new(0);
        let posted = async || {
            let tip = coordinator.tip().call().await.ok();
            Ok(tip.inspect(|tip| index.store(tip.batchIndex, Relaxed)).map(|tip| tip.endHeight))
        };
        wait_rising("the posted height", height, limit, posted).await?;
        Ok(index.into_inner())
    }

    /// The schedule's answer for a height, asked of the contract.
    ///
    /// # Errors
    /// When the contract does not answer.
    pub async fn proposer_at(&self, height: u64, skip: u32) -> Result<Address> {
        // Two overloads: the second takes the skip count.
        Ok(self.consensus()?.proposerAt_1(height, skip).call().await?)
    }
}
