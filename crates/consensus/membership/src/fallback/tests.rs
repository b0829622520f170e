use ande_config::{RawCluster, RawConfig, usable};
use ande_primitives::{Committee, Epoch, EpochSet, Member};
use ande_store::{EraStart, Store};
use futures::FutureExt as _;
use tempfile::TempDir;

use super::*;
use crate::{
    phases::present,
    test_support::{self, certified, chain, cluster, keys, set},
};

fn key(seed: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[seed; 32]).unwrap()
}

fn owner() -> ValidatorKey {
    key(9)
}

/// The only validator of epoch 1.
fn successor() -> ValidatorKey {
    key(8)
}

/// The data directory of a stopped node.
struct Stopped(TempDir);

impl Stopped {
    /// Blocks 1 to 4 are of epoch 0 and block 5 is of epoch 1. Block 2 is finalized.
    async fn new(owner: Option<Address>) -> Self {
        let node = Self(tempfile::tempdir().unwrap());
        let store =
            Store::open(&node.0.path().join("data"), test_support::identity()).await.unwrap();
        let member = Member { signer: successor().address(), weight: 1, id: 5 };
        let committee = Committee::new(vec![member]).unwrap();
        store.put_set(&set()).await.unwrap();
        store.put_set(&EpochSet { epoch: Epoch(1), committee, ..set() }).await.unwrap();
        let mut commits = chain(5);
        commits[4].block.header.epoch = Epoch(1);
        commits[4] = certified(commits[4].block.clone(), &[successor()]);
        for commit in &commits {
            store.commit(commit).await.unwrap();
        }
        store.set_settled(Height(2), Height(2)).await.unwrap();
        let owner = serde_json::json!(owner).to_string();
        store.put_meta("contract_owner", owner.as_bytes()).await.unwrap();
        store.close().await;
        node
    }

    fn config(&self, clusters: &[ClusterConfig]) -> NodeConfig {
        let ande_store::ChainIdentity { consensus, coordinator, .. } = test_support::identity();
        let mut raw = RawConfig { chain: toml::from_str("executor = 'none'").unwrap(), ..usable() };
        raw.l1.consensus = Some(consensus.to_string());
        raw.l1.coordinator = Some(coordinator.to_string());
        raw.cluster = clusters.iter().map(RawCluster::from).collect();
        NodeConfig::check(raw, self.0.path(), None).unwrap()
    }

    /// A fallback that names `owner` and has these signatures.
    fn file(
        &self,
        (first, epoch): (u64, u64),
        owner: &ValidatorKey,
        signers: &[ValidatorKey],
    ) -> ClusterConfig {
        let (contract_era, epoch, owner) = (Era(0), Epoch(epoch), owner.address());
        let fallback = Some(Fallback { contract_era, epoch, owner, signatures: Vec::new() });
        let unsigned = ClusterConfig { era: Era(64), fallback, ..cluster(first, Mode::Raft, &[1]) };
        let config = self.config(&[]);
        let sign = |file, key| sign_fallback(&config, file, key).now_or_never().unwrap().unwrap();
        signers.iter().fold(unsigned, |file, key| sign(file, key))
    }

    /// Signed by the owner and three of the four validators of epoch 0.
    fn signed(&self, first: u64, epoch: u64) -> ClusterConfig {
        self.file((first, epoch), &owner(), &[&keys()[..3], &[owner()]].concat())
    }

    /// Whether the node has left its contract after a start with these sections.
    async fn start(&self, clusters: &[ClusterConfig], is_trusted: bool) -> Result<bool, String> {
        let config = present(self.config(clusters)).await.unwrap();
        let started = begin_fallback(config, is_trusted, |_| Ok(())).await;
        started.map(|config| config.l1.consensus.is_zero()).map_err(|error| error.to_string())
    }
}

#[tokio::test]
async fn an_invalid_fallback_is_rejected_by_node_and_tools_even_when_trusted() {
    let node = Stopped::new(Some(owner().address())).await;
    let impostor = key(7);
    let by_impostor = [&keys()[..], std::slice::from_ref(&impostor)].concat();
    let twice = [keys()[0].clone(), keys()[0].clone(), keys()[1].clone(), owner()];
    for (file, words) in [
        (node.file((2, 999_999), &owner(), &[]), "the owner has not signed"),
        (node.file((5, 0), &owner(), &keys()), "the owner has not signed"),
        (node.file((5, 0), &owner(), &twice), "2 of 4"),
        (node.file((5, 0), &impostor, &by_impostor), "the contract's owner is"),
        (node.signed(5, 999_999), "epoch 999999 of era 0, which this node does not know"),
        (node.signed(2, 0), "finalized up to block 2"),
        (node.file((1, 0), &owner(), &[]), "before the contract's first block"),
        // The validators of epoch 0 no longer count after block 5.
        (node.signed(6, 0), "0 of 1"),
        (node.signed(900, 0), "0 of 1"),
    ] {
        let file = [file];
        let rejected = node.start(&file, true).await;
        assert!(rejected.as_ref().is_err_and(|it| it.contains(words)), "{words}: {rejected:?}");
        let checked = check_fallback(&node.config(&file)).await;
        assert_eq!(checked.map_err(|error| error.to_string()), rejected.map(drop));
    }
}

#[tokio::test]
async fn the_owner_and_a_current_quorum_end_the_contract() {
    let by_successor = [owner(), successor()];
    // The file may name an earlier epoch or a later one than that of the last block.
    for (position, is_due) in [((6, 0), true), ((4, 1), true), ((900, 1), false)] {
        let node = Stopped::new(Some(owner().address())).await;
        let file = node.file(position, &owner(), &by_successor);
        assert_eq!(node.start(&[file], false).await, Ok(is_due), "{position:?}");
    }
    let node = Stopped::new(Some(owner().address())).await;
    assert_eq!(node.start(&[node.signed(3, 0)], false).await, Ok(true));
}

#[tokio::test]
async fn what_cannot_be_verified_needs_the_flag_once_it_is_due() {
    let node = Stopped::new(None).await;
    let later = node.file((900, 1), &owner(), &[owner(), successor()]);
    assert_eq!(node.start(&[later], false).await, Ok(false));
    let file = [node.signed(5, 0)];
    assert!(
        node.start(&file, false).await.unwrap_err().contains("never read the contract's owner")
    );
    assert_eq!(node.start(&file, true).await, Ok(true));

    let node = Stopped::new(Some(owner().address())).await;
    let with_unsigned = [node.signed(5, 0), cluster(5, Mode::Raft, &[6])];
    assert!(node.start(&with_unsigned, false).await.unwrap_err().contains("do not cover"));

    let empty = Stopped(tempfile::tempdir().unwrap());
    assert_eq!(empty.start(&[empty.signed(5, 0)], false).await, Ok(false));
}

/// Otherwise the node would finalize those blocks, drop them, and wait for them permanently.
#[tokio::test]
async fn a_fallback_does_not_build_on_blocks_that_a_new_era_has_reorged_out() {
    for (era_first, is_due) in [(3, false), (4, true)] {
        let node = Stopped::new(Some(owner().address())).await;
        let store =
            Store::open(&node.config(&[]).data_dir, test_support::identity()).await.unwrap();
        let era = EraStart { era: Era(1), first: Height(era_first), forced_up_to: 0, l1_block: 1 };
        store.put_eras(&[era]).await.unwrap();
        store.close().await;
        assert_eq!(node.start(&[node.signed(4, 0)], false).await, Ok(is_due), "{era_first}");
    }
}

/// Released versions obeyed files that this one rejects.
#[tokio::test]
async fn a_chain_that_has_left_its_contract_starts_without_a_check() {
    let node = Stopped::new(None).await;
    let file = [node.file((2, 999_999), &owner(), &[])];
    let config = node.config(&file);
    end_contract(&config.data_dir, &test_support::identity(), Height(2), Era(64)).await.unwrap();
    assert_eq!(node.start(&file, false).await, Ok(true));
    check_fallback(&config).await.unwrap();
}

#[test]
fn the_digest_covers_the_chain_and_the_cluster() {
    let (consensus, genesis) = (Address::repeat_byte(1), B256::repeat_byte(2));
    let proposed = cluster(50, Mode::Raft, &[1, 2]);
    for other in [
        statement(Address::ZERO, genesis, &proposed),
        statement(consensus, B256::ZERO, &proposed),
        statement(consensus, genesis, &ClusterConfig { first: Height(51), ..proposed.clone() }),
        statement(consensus, genesis, &ClusterConfig { era: Era(7), ..proposed.clone() }),
        statement(consensus, genesis, &ClusterConfig { mode: Mode::Single, ..proposed.clone() }),
        statement(consensus, genesis, &ClusterConfig { members: Vec::new(), ..proposed.clone() }),
    ] {
        assert_ne!(other, statement(consensus, genesis, &proposed));
    }
}
