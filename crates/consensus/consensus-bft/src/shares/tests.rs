use std::sync::Arc;

use alloy_primitives::{Address, B256};
use ande_consensus_api::{Parent, StartHeight, conformance::MemorySigner};
use ande_primitives::{Committee, EpochSet, Era, Height, Member, QuorumFraction, Round};
use proptest::{collection::vec, prelude::*};

use super::{coding::Unsigned, collector::ShareError, plan::Plan, *};
use crate::{
    height_sets::HeightSets,
    signing::{EngineSigner, EngineVerifier},
    test_support::{domain, key, set},
};

const FULL: usize = 750_001;

fn address(index: usize) -> Address {
    Address::with_last_byte(index as u8).create(0)
}

fn set_of(weights: &[u64], signer: impl Fn(usize) -> Address) -> EpochSet {
    let member = |(index, weight)| Member { signer: signer(index), weight, id: index as u32 + 1 };
    let members = weights.iter().copied().enumerate().map(member).collect();
    EpochSet { committee: Committee::new(members).unwrap(), ..set() }
}

/// Of the first member, who reaches all.
fn plan(weights: &[u64], length: usize) -> Option<Plan> {
    let others: Vec<Address> = (1..weights.len()).map(address).collect();
    Plan::new(&set_of(weights, address), length, &others)
}

#[test]
fn small_blocks_small_sets_and_clusters_go_whole() {
    assert!(plan(&[1; 8], FULL).is_some());
    assert_eq!(plan(&[1; 4], MAX_BLOCK_BYTES), None);
    assert_eq!(plan(&[1; 100], 40_000), None);
    let others: Vec<Address> = (1..9).map(address).collect();
    let cluster = EpochSet { quorum: QuorumFraction::MAJORITY, ..set_of(&[1; 9], address) };
    assert_eq!(Plan::new(&cluster, FULL, &others), None);
}

#[test]
fn with_equal_weights_the_proposer_sends_less_than_two_blocks() {
    for count in 7..=256 {
        let Plan { needed, relays } = plan(&vec![1_000; count], FULL).unwrap();
        assert!(relays.len() < 2 * needed, "{count}: {needed} of {}", relays.len());
    }
}

#[test]
fn needed_shares_just_above_a_power_of_two_are_rounded_down() {
    let needed = |count| plan(&vec![1_000; count], FULL).unwrap().needed;
    assert_eq!([94, 100, 110].map(needed), [62, 64, 73]);
}

/// The property below holds also where there is no plan.
#[test]
fn unequal_weights_get_shares_by_weight() {
    let weights = [100, 90, 110, 300, 1, 2, 95, 105, 100];
    let Plan { needed, relays } = plan(&weights, FULL).unwrap();
    let held = |index| relays.iter().filter(|relay| **relay == address(index)).count();
    assert_eq!((needed, std::array::from_fn(held)), (10, [0, 2, 2, 6, 0, 0, 2, 2, 2]));
}

#[test]
fn a_large_validator_among_many_small_ones_sends_shares_too() {
    for (large, small) in [(50, 96), (130, 252)] {
        let weights = [vec![large; 4], vec![1; small]].concat();
        let Plan { needed, relays } = plan(&weights, FULL).unwrap();
        let held = |index| relays.iter().filter(|relay| **relay == address(index)).count();
        let third = (weights.iter().sum::<u64>() as usize - 1) / 3;
        let (one_large, one_small) = (held(1), held(4));
        for withheld in
            [one_large + (third - large as usize) * one_small, third.min(small) * one_small]
        {
            assert!(relays.len() - withheld >= needed, "{large}: {needed} of {}", relays.len());
        }
    }
}

proptest! {
    #[test]
    fn no_third_of_the_weight_can_hold_a_block_back(
        weights in vec(prop_oneof![1..4_u64, 90..110_u64, 1..1_000_u64], 5..12),
        length in 1_000_001..=MAX_BLOCK_BYTES,
    ) {
        let Some(Plan { needed, relays }) = plan(&weights, length) else { return Ok(()) };
        prop_assert!(is_code(needed, relays.len()) && share_bytes(length, needed) <= MAX_SHARE_BYTES);
        let held = |index| {
            let address = address(index);
            relays.iter().filter(|relay| **relay == address).count()
        };
        let held: Vec<usize> = (0..weights.len()).map(held).collect();
        for faulty in 0..1_usize << weights.len() {
            let members = || (0..weights.len()).filter(|index| (faulty >> index) & 1 == 1);
            if 3 * members().map(|index| weights[index]).sum::<u64>() < weights.iter().sum() {
                let withheld: usize = members().map(|index| held[index]).sum();
                prop_assert!(relays.len() - withheld >= needed, "{faulty:b}");
            }
        }
    }
}

/// Height 1 of ten validators, and a block.
struct Scene {
    start: StartHeight,
    block: Bytes,
    plan: Plan,
}

impl Scene {
    fn new() -> Self {
        let set = set_of(&[1; 10], |index| key(index as u8).address());
        let start = StartHeight::after(Parent::genesis(B256::ZERO), Arc::new(set));
        let all = start.set.committee.members().iter().map(|member| member.signer);
        let others: Vec<Address> = all.filter(|it| *it != start.proposer(Round(0))).collect();
        let plan = Plan::new(&start.set, FULL, &others).unwrap();
        Self { start, block: (0..251).cycle().take(FULL).collect(), plan }
    }

    fn height_sets(&self) -> HeightSets {
        let height_sets = HeightSets::default();
        (1..=2).for_each(|height| height_sets.insert(Height(height), self.start.set.clone()));
        height_sets
    }

    fn verifier(&self) -> EngineVerifier {
        EngineVerifier::new(domain(), self.height_sets())
    }

    async fn shares(&self, signer: Address, height: u64, hash: B256) -> Vec<Share> {
        let key = (0..10).map(key).find(|key| key.address() == signer).unwrap();
        let (signer, faults) =
            (MemorySigner::new(key, domain()), tokio::sync::mpsc::unbounded_channel());
        let signer = EngineSigner::new(Arc::new(signer), self.height_sets(), faults.0);
        let unsigned = Unsigned::new(Height(height), hash, &self.block, &self.plan).unwrap();
        unsigned.sign(&signer).await.unwrap()
    }

    async fn honest(&self) -> Vec<Share> {
        self.shares(self.start.proposer(Round(0)), 1, B256::repeat_byte(1)).await
    }

    fn collector(&self) -> Collector {
        Collector::new(self.start.clone(), self.plan.relays[0])
    }
}

#[tokio::test]
async fn any_needed_shares_give_the_block_once() {
    let scene = Scene::new();
    let mut shares = scene.honest().await;
    assert!(shares.iter().all(Share::is_in_bounds));
    for _ in 0..shares.len() {
        let mut collector = scene.collector();
        let twice = shares.iter().flat_map(|share| [share, share]);
        let taken =
            twice.map(|share| collector.take(&scene.verifier(), share, Way::Published).unwrap());
        let blocks = taken.enumerate().filter_map(|(at, taken)| Some((at, taken.enough?.join())));
        let expected = [(2 * (scene.plan.needed - 1), Ok(scene.block.to_vec()))];
        assert!(blocks.eq(expected), "from share {} on", shares[0].index);
        shares.rotate_left(1);
    }
}

#[tokio::test]
async fn forged_shares_are_refused_and_spoil_nothing() {
    let scene = Scene::new();
    let (honest, proposer) = (scene.honest().await, scene.start.proposer(Round(0)));
    let mut collector = scene.collector();
    let mut refusal = |share: &Share| collector.take(&scene.verifier(), share, Way::Handed).err();
    let hash = B256::repeat_byte(1);
    let stranger = scene.shares(scene.plan.relays[1], 1, hash).await;
    assert_eq!(refusal(&stranger[0]), Some(ShareError::Manifest));
    assert_eq!(refusal(&scene.shares(proposer, 2, hash).await[0]), Some(ShareError::Manifest));
    let mut fewer = honest[0].clone();
    fewer.manifest.needed -= 1;
    assert_eq!(refusal(&fewer), Some(ShareError::Manifest));
    let bytes = honest[1].bytes.clone();
    assert_eq!(refusal(&Share { bytes, ..honest[0].clone() }), Some(ShareError::Proof));
    assert_eq!(refusal(&Share { index: 1, ..honest[0].clone() }), Some(ShareError::Proof));
    let second = scene.shares(proposer, 1, B256::repeat_byte(2)).await;
    assert_eq!(refusal(&second[0]), Some(ShareError::Manifest));
    let mut taken =
        honest.iter().map(|share| collector.take(&scene.verifier(), share, Way::Published));
    let enough = taken.find_map(|taken| taken.unwrap().enough).unwrap();
    assert!(enough.join().unwrap() == scene.block);
}

#[tokio::test]
async fn a_validator_publishes_what_it_is_handed_once_and_no_more_than_its_quota() {
    let scene = Scene::new();
    let (shares, mut collector) = (scene.honest().await, scene.collector());
    let mut publishes = |share, way| collector.take(&scene.verifier(), share, way).unwrap().publish;
    assert!(shares.iter().all(|share| !publishes(share, Way::Published)));
    assert!(publishes(&shares[0], Way::Handed), "also when it has the block");
    assert!(!publishes(&shares[0], Way::Handed));
    let published = 1 + shares.iter().filter(|share| publishes(share, Way::Handed)).count();
    assert_eq!((published, shares.len()), (8, 18));
}

#[tokio::test]
async fn the_manifest_of_an_earlier_era_does_not_displace_the_current_one() {
    let old = Scene::new();
    let mut new = Scene::new();
    new.start.set = Arc::new(EpochSet { era: Era(1), ..EpochSet::clone(&old.start.set) });
    let (mut collector, verifier) = (new.collector(), new.verifier());
    let replayed = collector.take(&verifier, &old.honest().await[0], Way::Published);
    assert_eq!(replayed.err(), Some(ShareError::Manifest));
    collector.take(&verifier, &new.honest().await[0], Way::Published).unwrap();
}
