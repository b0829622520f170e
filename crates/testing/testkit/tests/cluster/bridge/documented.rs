//! The commands for users, validators and the guardian, run as they stand.

use std::{collections::BTreeMap, fs, path::PathBuf};

use alloy::{
    primitives::{Address, U256},
    providers::Provider as _,
    signers::local::PrivateKeySigner,
    sol_types::SolError as _,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{AndeBridge, AndeToken};
use ande_deploy::genesis::{LOCAL_GAS_LIMIT, empty_genesis};
use ande_devnet::{Account, BANK_KEY, Fork, fund};
use ande_testkit::{Monitoring, TestCluster};
use eyre::{Result, ensure};

use super::{addresses, bridge, forgery::forge_root, gate, mismatches, start, tutorial};
use crate::{
    devnet::BUSY,
    documents::{can_run, contracts, fenced, path, read, run},
    eras::HOUR,
};

const TIPS: Address = Address::repeat_byte(0x71);

/// Somebody with ether and tokens on the settlement chain, and nothing on the rollup.
pub(super) struct Reader {
    pub(super) address: Address,
    pub(super) dir: PathBuf,
    pub(super) variables: BTreeMap<String, String>,
}

impl Reader {
    async fn new(cluster: &TestCluster) -> Result<Self> {
        let (l1, deployed) = (cluster.cluster().l1_url(), cluster.cluster().contracts());
        let (key, deployer) = (PrivateKeySigner::random(), PrivateKeySigner::random());
        let (bank, dir) = (Account::bank(&l1)?, cluster.dir().join("reader"));
        fund(&bank, deployed.token, key.address(), 10_000).await?;
        bank.send_ether(deployer.address(), wei(1)).await?;
        contracts(&dir)?;
        let plain = empty_genesis(Fork::LATEST, 424_242, LOCAL_GAS_LIMIT);
        fs::write(dir.join("plain.json"), plain.to_string())?;
        let variables = [
            ("L1", l1),
            ("L2", cluster.node(0)?.rpc_url()),
            ("KEY", key.to_bytes().to_string()),
            ("ME", key.address().to_string()),
            ("DEPLOYER", deployer.to_bytes().to_string()),
            ("ATTESTERS", cluster.attester(0)?.address().to_string()),
            ("ATTESTER_URLS", cluster.attester(0)?.rpc_url()),
            ("GUARDIAN", BANK_KEY.into()),
            ("OWNER", BANK_KEY.into()),
            ("TOKEN", deployed.token.to_string()),
            ("CONSENSUS", deployed.consensus.to_string()),
            ("BRIDGE", addresses(cluster)?.bridge.to_string()),
            ("GATE", addresses(cluster)?.gate.to_string()),
            ("REWARDS", addresses(cluster)?.rewards.to_string()),
            ("PATH", path()?),
        ];
        let variables = variables.into_iter().map(|(name, value)| (name.into(), value)).collect();
        run("umask 077; echo $KEY > my.key; echo $GUARDIAN > guardian.key", &variables, &dir)
            .await?;
        Ok(Self { address: key.address(), dir, variables })
    }

    pub(super) async fn run(&self, block: &str) -> Result<String> {
        run(block, &self.variables, &self.dir).await
    }
}

/// All blocks of a document.
pub(super) fn blocks<const N: usize>(document: &str) -> Result<[String; N]> {
    let blocks: Vec<String> = fenced(&read(document)?).into_iter().map(str::to_owned).collect();
    blocks.try_into().map_err(|_| eyre::eyre!("{document} has other blocks than the {N} that run"))
}

#[tokio::test]
async fn value_goes_both_ways_and_a_forged_root_takes_none_of_it() -> Result<()> {
    start()
        .await?
        .observed(async |cluster| {
            if !can_run(cluster) {
                return Ok(());
            }
            cluster.stop(1).await?;
            let tips = [("ANDE_CONSENSUS__FEE_RECIPIENT".to_owned(), TIPS.to_string())];
            cluster.processes().start_node_with(1, &tips)?;
            let (mut reader, monitoring) =
                (Reader::new(cluster).await?, Monitoring::start(cluster).await?);
            let [funding, claiming] = blocks("docs/validators/rewards.md")?;
            reader.run(&funding).await?;
            let load = cluster.load(4).await?;
            tutorial::both_ways(cluster, &mut reader).await?;
            // `documents::pages` covers the other blocks of this page.
            let [.., deploying] = blocks::<6>("docs/chain-owners/deploy-contracts.md")?;
            reader.run(&deploying).await?;
            let report = load.finish().await?;
            paid(cluster, &mut reader, &claiming).await?;
            cluster.check_invariants(&report.acknowledged).await?;
            strike_a_forged_root(cluster, &reader, monitoring).await
        })
        .await
}

async fn paid(cluster: &TestCluster, reader: &mut Reader, claiming: &str) -> Result<()> {
    let rewards = ande_contracts::AndeRewards::new(addresses(cluster)?.rewards, cluster.l1()?);
    let epoch = rewards.program(U256::ONE).call().await?.fromEpoch;
    cluster.wait_batched(cluster.heights_of(epoch + 1).0, BUSY).await?;
    reader.variables.insert("EPOCH".into(), epoch.to_string());
    reader.run(claiming).await?;
    let missed = u64::from(cluster.consensus()?.missedWindows(epoch, 1).call().await?);
    let windows = u64::from(cluster.cluster().deployment().windows_per_epoch);
    let token = AndeToken::new(cluster.cluster().contracts().token, cluster.l1()?);
    let got = token.balanceOf(cluster.node(0)?.address()).call().await?;
    let in_full = wei(150u64.saturating_sub(600 * missed / windows));
    // Blocks here take less than a second, so `fund` pays an epoch in proportion to its time.
    let earned = rewards.earned(U256::ONE, 1, epoch, 0).call().await?;
    let is_right = got == earned && got <= in_full && got.is_zero() == in_full.is_zero();
    ensure!(is_right, "{got} of {in_full}, {missed} missed");
    ensure!(!gate(cluster)?.provider().get_balance(TIPS).await?.is_zero(), "no tips");
    Ok(())
}

/// A quorum and the attesters record a forged root, which the guardian strikes within the delay.
async fn strike_a_forged_root(
    cluster: &TestCluster,
    reader: &Reader,
    monitoring: Option<Monitoring>,
) -> Result<()> {
    let alert = r#"ALERTS{alertname="AndeBridgeForged",alertstate="firing"}"#;
    if let Some(monitoring) = &monitoring {
        ensure!(monitoring.query(&format!("{alert}[10m]")).await?.is_empty(), "a false alarm");
    }
    let theft = forge_root(cluster, wei(1)).await?;
    for node in 0..cluster.size() {
        let both = async || Ok(mismatches(cluster, node).await.filter(|found| *found == 2));
        wait_until("the node has found the batch and the root", BUSY, both).await?;
    }
    let [striking, lifting] = blocks("docs/chain-owners/bridge-incident.md")?;
    let said = reader.run(&striking).await?;
    ensure!(said.contains(&format!("removed the record of batch {}", theft.batchIndex)), "{said}");
    let failure = bridge(cluster)?.call_builder(&theft).call().await.err();
    let data = failure.and_then(|it| it.as_revert_data()).unwrap_or_default();
    ensure!(data.starts_with(&AndeBridge::UnknownRoot::SELECTOR), "the theft: {data}");
    tutorial::says(reader, "status", "STRUCK").await?;
    tutorial::says(reader, "deposit 1 --key my.key --force", "the guardian struck").await?;
    tutorial::says(reader, "lift --key my.key", "only the guardian").await?;
    let said = reader.run(&lifting).await?;
    ensure!(bridge(cluster)?.struckAt().call().await? == 0, "{said}");
    if let Some(monitoring) = &monitoring {
        wait_until("the alert fires", HOUR / 60, async || Ok(monitoring.query(alert).await?.pop()))
            .await?;
    }
    Ok(())
}
