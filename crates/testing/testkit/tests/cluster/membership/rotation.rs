//! The only validator changes its key as the operator's guide says.

use std::collections::BTreeMap;

use ande_client::amount::wei;
use ande_devnet::Account;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

use crate::{
    devnet::BUSY,
    documents::{path, run},
};

#[tokio::test]
async fn a_validator_that_the_chain_waits_for_goes_on_with_a_new_key() -> Result<()> {
    let plan = Plan { stakes: vec![1000], rotation: 5, ..Plan::brisk() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let (dir, variables) = (cluster.node(0)?.dir().to_owned(), BTreeMap::from([("PATH".to_owned(), path()?)]));
            let rotate = "ande keys new --dir next; ande validator rotate-signer --config node.toml --new-key next/validator.key";
            let said = run(rotate, &variables, &dir).await?;
            let epoch = said.split("votes from epoch ").nth(1).and_then(|rest| rest.split(' ').next());
            let (first, _) = cluster.heights_of(epoch.wrap_err_with(|| said.clone())?.parse()?);
            let key = dir.join("next/validator.key");
            let address = ande_signing::keys::read_validator_key(&key)?.address();
            Account::bank(&cluster.cluster().l1_url())?.send_ether(address, wei(10)).await?;
            let said = run("ande doctor --config node.toml || true", &variables, &dir).await?;
            ensure!(said.contains("has replaced the key"), "{said}");
            let said = run("ANDE_KEYS__VALIDATOR=next/validator.key ande doctor --json --config node.toml || true", &variables, &dir).await?;
            let faults = ["key-", "port-taken", "endpoint-of-other"];
            ensure!(!faults.iter().any(|check| said.contains(&format!("\"{check}"))), "{said}");
            let load = cluster.load(20).await?;
            cluster.wait_batched(first - 1, BUSY).await?;
            ensure!(cluster.height().await == first - 1, "the old key went on");

            cluster.stop(0).await?;
            let files = [("VALIDATOR", key.clone()), ("GUARD", key.with_added_extension("guard"))];
            let keys = files.map(|(name, file)| (format!("ANDE_KEYS__{name}"), file.display().to_string()));
            cluster.processes().start_node_with(0, &keys)?;
            cluster.wait_batched(first, BUSY).await?;
            load.finish().await.map(drop)
        })
        .await
}
