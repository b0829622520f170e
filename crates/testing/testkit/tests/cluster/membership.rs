//! Validators join the set, leave it, or go offline.

mod coalition;
mod downtime;
mod exits;
mod replacement;
mod rotation;

use std::{collections::BTreeSet, time::Duration};

use ande_client::{amount::wei, wait::wait_until};
use ande_devnet::{Account, foundry_binary, fund};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use tokio::process::Command;

const STAKE: u64 = 1000;

/// A node that follows, stopped with the data that it got and given its keys.
async fn former_follower(cluster: &mut TestCluster) -> Result<usize> {
    let node = cluster.processes().add_follower(&[])?;
    cluster.processes().start_node(node)?;
    cluster.wait_height(node, cluster.height().await, Duration::from_secs(30)).await?;
    cluster.stop(node).await?;
    cluster.processes().give_keys(node)?;
    Ok(node)
}

#[tokio::test]
async fn fifth_validator_registers_with_cast_and_votes_from_the_epoch_the_contract_says()
-> Result<()> {
    // Epochs of 30 blocks: the newcomer's first one comes soon.
    let plan = Plan { rotation: 5, ..Plan::brisk() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let load = cluster.load(2).await?;
            let pids: Vec<_> = cluster.cluster().nodes().iter().map(|node| node.pid()).collect();
            let newcomer = former_follower(cluster).await?;
            let node = &cluster.cluster().nodes()[newcomer];
            let (address, endpoint, peer) = (node.address(), node.rpc_url(), node.keys().node_id());
            let key_file = node.dir().join(ande_signing::keys::VALIDATOR_KEY_FILE);
            let contracts = cluster.cluster().contracts();
            let l1 = cluster.cluster().l1_url();
            fund(&Account::bank(&l1)?, contracts.token, address, STAKE).await?;
            let key = format!("0x{}", std::fs::read_to_string(key_file)?.trim());
            let stake = wei(STAKE).to_string();
            for (to, call, args) in [
                (
                    contracts.token,
                    "approve(address,uint256)",
                    vec![contracts.consensus.to_string(), stake.clone()],
                ),
                (
                    contracts.consensus,
                    "registerValidator(bytes32,string,uint256)",
                    vec![peer.to_string(), endpoint, stake.clone()],
                ),
            ] {
                let output = Command::new(foundry_binary("cast")?)
                    .args(["send", "--rpc-url", &l1, "--private-key", &key, &to.to_string(), call])
                    .args(&args)
                    .output()
                    .await?;
                ensure!(
                    output.status.success(),
                    "cast send {call}: {}",
                    String::from_utf8_lossy(&output.stderr)
                );
            }
            let consensus = cluster.consensus()?;
            let id = consensus.idOfSigner(address).call().await?;
            let promised = consensus.getValidator(id).call().await?.joinEpoch;
            cluster.processes().node_mut(newcomer)?.set_id(id);
            cluster.processes().start_node(newcomer)?;
            cluster.say(&format!("validator {id} registered, may join from epoch {promised} on"));

            // The first set with the newcomer, as frozen by the contract.
            let epoch = wait_until(
                "a set with the newcomer is frozen",
                Duration::from_secs(60),
                async || {
                    let last = cluster.last_frozen_epoch().await?;
                    for epoch in 0..=last {
                        if cluster.is_member(epoch, address).await? {
                            return Ok(Some(epoch));
                        }
                    }
                    Ok(None)
                },
            )
            .await?;
            ensure!(epoch >= promised, "joined in epoch {epoch}, promised {promised}");
            let (first, last) = cluster.heights_of(epoch);
            let length = last + 1 - first;
            cluster.say(&format!("its first epoch is {epoch}: heights {first} to {last}"));
            cluster.wait_height(newcomer, last, Duration::from_secs(120)).await?;
            load.finish().await?;

            let chain = cluster.chain(newcomer)?;
            let mut voted = Vec::new();
            let mut proposed = BTreeSet::new();
            for height in 1..=last {
                let block = chain.block(height).await?.wrap_err("block lost")?;
                if block.signatures.iter().any(|entry| entry.signer == address) {
                    voted.push(height);
                }
                if height >= first {
                    proposed.insert(block.header.proposer);
                }
            }
            let first_vote = *voted.first().wrap_err("the newcomer never voted")?;
            ensure!(first_vote >= first, "voted at {first_vote}, before its epoch from {first}");
            ensure!(
                first_vote < first + length / 2,
                "voted first at {first_vote}, its epoch began at {first}"
            );
            ensure!(proposed.contains(&address), "the newcomer never proposed in epoch {epoch}");
            cluster.say(&format!(
                "voted first at height {first_vote}, in {} of {} certificates of its first epoch",
                voted.iter().filter(|height| **height >= first).count(),
                length
            ));
            let now: Vec<_> = cluster.cluster().nodes().iter().map(|node| node.pid()).collect();
            ensure!(now[..pids.len()] == pids[..], "a node was restarted");
            cluster.wait_in_sync(Duration::from_secs(20)).await?;
            cluster.check_invariants(&[]).await.map(|_| ())
        })
        .await
}
