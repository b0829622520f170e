//! The owner of an idle, permissioned chain replaces a dead validator.

use std::{
    fs::Permissions,
    os::unix::fs::PermissionsExt as _,
    time::{Duration, Instant},
};

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
};
use ande_client::wait::wait_until;
use ande_devnet::{Account, BANK_KEY, cli_binary, fund, register};
use ande_l1::ValidatorStatus;
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{Result, ensure};
use futures::future::try_join_all;

use super::{STAKE, former_follower};

/// Each window has one block.
const WINDOWS: u32 = 24;
/// A change takes at least two epochs, which at this heartbeat would last far longer than `LIMIT`.
const HEARTBEAT: Duration = Duration::from_secs(3);
const LIMIT: Duration = Duration::from_secs(90);
const STRANGER: Address = Address::repeat_byte(0x11);

#[tokio::test]
async fn an_idle_chain_replaces_a_dead_validator_at_the_block_time() -> Result<()> {
    let plan =
        Plan { rotation: 1, windows_per_epoch: WINDOWS, heartbeat: HEARTBEAT, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            make_permissioned(cluster).await?;
            let consensus = cluster.consensus()?;
            as_chain_owner(cluster, &format!("remove-validator 1 --successor {STRANGER}")).await?;
            let newcomer = former_follower(cluster).await?;
            wait_until("the running node confirms its presence", LIMIT, async || {
                Ok(consensus.removal().call().await?.confirmed.then_some(()))
            })
            .await?;
            as_chain_owner(cluster, "set minValidators=3").await?;
            let (l1, contracts) = (cluster.cluster().l1_url(), cluster.cluster().contracts());
            let successor = cluster.node(newcomer)?.address();
            fund(&Account::bank(&l1)?, contracts.token, successor, STAKE).await?;

            cluster.kill(3).await?;
            let died = Instant::now();
            let replace = format!("remove-validator 4 --successor {successor}");
            as_chain_owner(cluster, &replace).await?;
            approve(cluster, [0, 1, 2], 4).await?;
            let node = cluster.node(newcomer)?;
            let id = register(&l1, &contracts, node.keys(), &node.rpc_url(), STAKE).await?;
            let (registered, height) = (Instant::now(), cluster.height().await);
            let registered_ms = ande_util::clock::now_ms();
            cluster.processes().node_mut(newcomer)?.set_id(id);
            cluster.processes().start_node(newcomer)?;
            let shown = ande(cluster, 0, &format!("validator show {id}")).await?;
            let epoch = consensus.getValidator(id).call().await?.joinEpoch;
            let promise = format!("validator {id} joins with epoch {epoch}, expected at 20");
            ensure!(shown.contains(&promise), "{shown}");

            let (first, chain) = (cluster.heights_of(epoch).0, cluster.chain(0)?);
            wait_until("the newcomer's epoch begins", LIMIT, async || {
                Ok(chain.block(first).await?)
            })
            .await?;
            let joined = registered.elapsed();
            // The old validator set must still sign the last batch of its epoch.
            cluster.wait_batched(first - 1, LIMIT).await?;
            let tolerant = died.elapsed();
            let block = async |height| {
                wait_until("the next block", LIMIT, async || Ok(chain.block(height).await?)).await
            };
            let mut proposed = block(first).await?.header;
            while proposed.proposer != successor {
                ensure!(proposed.height.0 < first + u64::from(WINDOWS), "the newcomer never proposed");
                proposed = block(proposed.height.0 + 1).await?.header;
            }
            cluster.say(&format!(
                "after its registration, the newcomer had its seat in {} blocks and {joined:.1?}, \
                 and proposed in {:.1?}; full fault tolerance was back {tolerant:.1?} after the death",
                first - height,
                Duration::from_millis(proposed.timestamp_ms - registered_ms)
            ));
            for frozen in 0..=cluster.last_frozen_epoch().await? {
                let set = consensus.getValidatorSet(frozen).call().await?;
                let ids: Vec<_> = set.iter().map(|member| member.id).collect();
                ensure!(ids == [1, 2, 3, if frozen < epoch { 4 } else { id }], "{frozen}: {ids:?}");
            }

            let gap = block(first + 1).await?.header.timestamp_ms
                - block(first).await?.header.timestamp_ms;
            ensure!(Duration::from_millis(gap) > HEARTBEAT / 2, "not idle again: {gap} ms");

            // The chain survives a second death, and the nodes complete a removal without a successor.
            cluster.kill(0).await?;
            as_chain_owner(cluster, "remove-validator 1").await?;
            approve(cluster, [1, 2, newcomer], 1).await?;
            wait_until("a node completes the removal", LIMIT, async || {
                let status = ValidatorStatus::from(consensus.getValidator(1).call().await?.status);
                Ok((status == ValidatorStatus::Exiting).then_some(()))
            })
            .await?;
            cluster.wait_height(1, cluster.height().await + 2, LIMIT).await
        })
        .await
}

/// A local cluster is permissioned only in the modes of one operator, which have another quorum.
/// This sets the flag in the storage of the launched contract instead.
async fn make_permissioned(cluster: &TestCluster) -> Result<()> {
    // The slot of `RegistryState`, and the byte of its field `permissioned`.
    let (slot, flag) = (U256::from(3), U256::from(1) << (8 * 5));
    let (l1, consensus) = (cluster.l1()?, cluster.consensus()?);
    wait_until("registration is permissioned", LIMIT, async || {
        let word = B256::from(l1.get_storage_at(*consensus.address(), slot).await? | flag);
        let params = (*consensus.address(), slot, word);
        l1.raw_request::<_, bool>("anvil_setStorageAt".into(), params).await?;
        // While anvil makes a block, it can respond with the state before this write.
        let settled = l1.get_block_number().await?.saturating_sub(1);
        Ok(consensus.config().block(settled.into()).call().await?.permissioned.then_some(()))
    })
    .await
}

/// Runs `ande` with the configuration of a node.
async fn ande(cluster: &TestCluster, node: usize, line: &str) -> Result<String> {
    let words: Vec<_> = line.split(' ').chain(["--config", "node.toml"]).collect();
    run_program(&cli_binary()?, &words, cluster.node(node)?.dir()).await
}

async fn as_chain_owner(cluster: &TestCluster, task: &str) -> Result<String> {
    let key = cluster.node(1)?.dir().join("owner.key");
    std::fs::write(&key, BANK_KEY)?;
    std::fs::set_permissions(key, Permissions::from_mode(0o600))?;
    ande(cluster, 1, &format!("owner {task} --key owner.key")).await
}

async fn approve(cluster: &TestCluster, nodes: [usize; 3], removed: u32) -> Result<()> {
    let line = format!("validator approve-removal {removed}");
    try_join_all(nodes.map(|node| ande(cluster, node, &line))).await.map(drop)
}
