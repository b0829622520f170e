//! Checks that `ande cluster settle` runs before it sends a transaction.

use alloy::{primitives::Address, providers::Provider as _};
use ande_config::{ClusterConfig, Mode, NodeConfig};
use ande_execution::BridgeLink;
use ande_ops::{
    cluster::{REQUEST_TIMEOUT, provider_of, rpc},
    nodes::{ask_one, direct_client},
};
use eyre::{Result, bail, ensure, eyre};
use futures::future::join_all;
use serde_json::Value;
use url::Url;

/// Requires the configured genesis to be that of the running node, because contracts bind it
/// permanently.
pub(super) async fn check_genesis(config: &NodeConfig) -> Result<()> {
    let own = ask_one(&direct_client(REQUEST_TIMEOUT)?, rpc(config)?.as_str()).await;
    let own = own.map_err(|error| eyre!("the local node does not respond: {error}"))?;
    let genesis = ande_config::genesis_hash(config)?;
    ensure!(
        own.chain.l2_chain_id == config.chain.l2_chain_id && own.chain.genesis_hash == genesis,
        "{} names the genesis or chain ID of another chain than the local node runs",
        config.file.display()
    );
    Ok(())
}

/// Number of the owner's nonces that are compared with the bridge's address. It exceeds the number of
/// transactions that the command sends for the largest cluster.
const OWNER_NONCES: u64 = 1_024;

/// Requires that the bridge of the genesis can still be deployed after the contracts. The genesis
/// fixes its chain and address, and nodes that settle do not start without it.
pub(super) fn check_bridge(link: BridgeLink, l1_chain_id: u64, owner: Address) -> Result<()> {
    ensure!(
        link.l1_chain_id == l1_chain_id,
        "the genesis has its bridge on chain {}, but --l1-rpc serves chain {l1_chain_id}",
        link.l1_chain_id
    );
    ensure!(
        (0..OWNER_NONCES).all(|nonce| owner.create(nonce) != link.bridge),
        "--owner-key is the key that must deploy the bridge {}, and this command would use up its \
         nonce; choose another owner key",
        link.bridge
    );
    Ok(())
}

/// Requires a node that still has block 1. The blocks from before the contracts are never posted.
pub(super) async fn check_history(nodes: impl Iterator<Item = Url>) -> Result<()> {
    let has_first_block = nodes.map(async |url| {
        let provider = provider_of(url).ok()?;
        let block = provider.client().request::<_, Value>("eth_getBlockByNumber", ("0x1", false));
        let block = tokio::time::timeout(REQUEST_TIMEOUT, block).await.ok()?.ok()?;
        Some(!block.is_null())
    });
    ensure!(
        join_all(has_first_block).await.contains(&Some(true)),
        "no member has the first blocks of the chain, and blocks from before the contracts are \
         never posted, so `ande restore` and `ande verify-l1` could not rebuild the chain from L1; \
         pass --allow-missing-history if an archive node or a snapshot has those blocks, or to \
         accept this"
    );
    Ok(())
}

/// Requires the members to register in the order of the list, in the modes where that order is the
/// leader priority: the contracts rank validators by registration.
pub(super) fn check_order(
    cluster: &ClusterConfig,
    registered: &[Address],
    own: Address,
) -> Result<()> {
    let mut waiting = cluster.members.iter().filter(|it| !registered.contains(&it.signer));
    if matches!(cluster.mode, Mode::Health | Mode::Raft)
        && let Some(next) = waiting.next()
        && waiting.any(|it| it.signer == own)
    {
        bail!(
            "the order of registration becomes the leader priority: run this command on the \
             machine of {} first, or pass --any-order to change the priority",
            next.endpoint
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ande_config::ClusterMember;
    use ande_l1::test_support::Anvil;
    use ande_primitives::{Era, Height, NodeId};

    use super::*;

    #[tokio::test]
    async fn one_node_must_have_the_first_block() {
        let node = Anvil::start().await;
        let error = check_history([node.url()].into_iter()).await.unwrap_err();
        assert!(error.to_string().contains("`ande restore`"), "{error}");
        let provider = provider_of(node.url()).unwrap();
        provider.client().request_noparams::<Value>("evm_mine").await.unwrap();
        check_history([node.url()].into_iter()).await.unwrap();
    }

    #[test]
    fn the_bridge_of_the_genesis_must_remain_deployable() {
        let link = BridgeLink { l1_chain_id: 1, bridge: Address::repeat_byte(1).create(0) };
        check_bridge(link, 1, Address::repeat_byte(2)).unwrap();
        let error = |chain_id, owner| check_bridge(link, chain_id, owner).unwrap_err().to_string();
        assert!(error(5, Address::repeat_byte(2)).contains("serves chain 5"));
        assert!(error(1, Address::repeat_byte(1)).contains("choose another owner key"));
    }

    #[test]
    fn members_register_in_the_order_of_their_priority() {
        let member = |id: u8| ClusterMember {
            signer: Address::repeat_byte(id),
            node_id: NodeId([id; 32].into()),
            endpoint: format!("http://node-{id}").parse().unwrap(),
        };
        let cluster = |mode| ClusterConfig {
            first: Height(1),
            era: Era(0),
            mode,
            rotation_interval: None,
            members: [1, 2, 3].map(member).into(),
            fallback: None,
        };
        for mode in [Mode::Health, Mode::Raft] {
            for (registered, own, next) in
                [(0, 1, None), (0, 3, Some(1)), (1, 3, Some(2)), (2, 3, None), (1, 1, None)]
            {
                let registered: Vec<_> = (1..=registered).map(Address::repeat_byte).collect();
                let refusal =
                    check_order(&cluster(mode), &registered, Address::repeat_byte(own)).err();
                assert_eq!(refusal.is_some(), next.is_some(), "{refusal:?}");
                if let Some((refusal, next)) = refusal.zip(next) {
                    assert!(refusal.to_string().contains(&format!("node-{next}/ first")));
                }
            }
            assert!(
                check_order(&cluster(mode), &[], Address::repeat_byte(9)).is_ok(),
                "a follower"
            );
        }
        assert!(check_order(&cluster(Mode::Rotating), &[], Address::repeat_byte(3)).is_ok());
    }
}
