//! Inclusion lists with the real builder, executor and voters.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256, Bytes, TxKind, keccak256};
use ande_consensus_api::{Application as _, EnginePhase, StartHeight, Turn, Verdict, View};
use ande_net::peer::{InclusionList, PeerClient, PeerTimeouts, TransactionList};
use ande_primitives::{Block, Height, NodeId, NodeKey, Round, forks::Fork};
use ande_sequencer::SequencerConfig;
use futures::future::join_all;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use crate::{
    fixture::{Admit as _, DEADLINE, FUNDED, GWEI, L2_CHAIN, Node, candidate, certify, wallet},
    forced::{final_on, now, queue_of},
};

/// With blocks of this size, three eligible transactions can fill the quota of bytes.
const BLOCK_BYTES: usize = 60_000;
/// The listed transactions come from the wallets below this number.
const LISTING: u8 = FUNDED - 2;

/// A validator that begins to deliver its list, but reaches nobody.
struct Validator {
    node: Node,
    _delivery: AbortOnDropHandle<()>,
    _dir: TempDir,
}

fn enforcing(config: &mut SequencerConfig) {
    (config.enforces_lists, config.max_block_bytes) = (true.into(), BLOCK_BYTES.into());
}

impl Validator {
    async fn start(settings: fn(&mut SequencerConfig)) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let node = Node::with_fees(dir.path()).await.with(settings).await.with_fork(Fork::Osaka);
        let client =
            PeerClient::new(NodeKey::from_seed(&[1; 32]), L2_CHAIN, PeerTimeouts::default());
        let view = watch::channel(View { phase: EnginePhase::Idle, ..View::default() }).1;
        let nobody = watch::channel(Vec::new()).1;
        let delivery = node.chain.clone().deliver_list(Arc::new(client.unwrap()), nobody, view);
        Self { node, _delivery: AbortOnDropHandle::new(tokio::spawn(delivery)), _dir: dir }
    }

    fn listed(&self) -> Vec<B256> {
        self.node.chain.inclusion_view().borrow().listed.clone()
    }

    async fn objects(&self, start: &StartHeight, block: &Block) -> bool {
        let candidate = candidate(block.clone(), Round(0));
        assert_eq!(self.node.chain.validate(start, &candidate).await, Verdict::Valid);
        self.node.store.drop_candidates(start.height).await.unwrap();
        self.node.chain.objects(start, &candidate).await
    }

    /// Builds the block of round 0 anew, with this much time.
    async fn build(&self, time: Duration) -> (StartHeight, Block) {
        let start = self.node.chain.start_height().await.unwrap();
        self.node.store.drop_candidates(start.height).await.unwrap();
        let turn = Turn { start: start.clone(), round: Round(0) };
        (start, self.node.chain.build(&turn, Instant::now() + time).await.unwrap())
    }

    async fn receive(&self, from: u8, transactions: Vec<Bytes>) {
        let list =
            InclusionList { version: Height(1), transactions: TransactionList(transactions) };
        self.node.chain.receive_list(NodeId(B256::repeat_byte(from)), list).await.unwrap();
    }
}

/// Commits empty blocks of the censor until the canary, which is the youngest transaction of the
/// `voters`, is due. Returns the censor's next block. An objection would trigger the brake, because the
/// censor has all the stake, so a further voter finds out.
async fn censor(voters: &[&Validator], others: &[&Validator]) -> (StartHeight, Block) {
    let (censor, canary) = tokio::join!(Validator::start(enforcing), Validator::start(enforcing));
    canary.node.pool.admit(wallet(0).tip(0, 1)).await.unwrap();
    let (since, mut is_due) = (Instant::now(), false);
    loop {
        let (start, block) = censor.build(DEADLINE).await;
        if is_due {
            return (start, block);
        }
        is_due = canary.objects(&start, &block).await;
        for it in voters.iter().chain(others).chain(&[&censor, &canary]) {
            let candidate = candidate(block.clone(), Round(0));
            assert_eq!(it.node.chain.adopt(&start, &candidate).await, Verdict::Valid);
            it.node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
        }
        assert!(since.elapsed() < 5 * DEADLINE, "no entry became due");
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}

/// Returns a transfer, a large one, or a creation that burns all its gas. Some are too large to list.
fn random_transaction(random: &mut StdRng, sender: u8, nonce: u64) -> Bytes {
    wallet(sender).raw(|tx| {
        (tx.nonce, tx.max_priority_fee_per_gas) = (nonce, random.random_range(1..=4) * GWEI);
        match random.random_range(0..5) {
            0 => {}
            1 | 2 => {
                let bytes = *[4_000, 9_500, 9_500, 25_000].choose(random).unwrap();
                (tx.input, tx.gas_limit) = (vec![0; bytes].into(), 300_000);
            }
            _ => {
                let gas = *[2_000_000, 5_500_000, 5_500_000, 16_000_000].choose(random).unwrap();
                (tx.to, tx.input, tx.gas_limit) = (TxKind::Create, vec![0xfe].into(), gas);
            }
        }
    })
}

/// Returns how many listed transactions the blocks of one seed have included, and how many they have
/// omitted.
async fn honest_blocks_get_no_objection(seed: u64) -> [usize; 2] {
    let random = &mut StdRng::seed_from_u64(seed);
    let [proposer, first, second] = [(); 3].map(|()| Validator::start(enforcing));
    let (proposer, first, second) = tokio::join!(proposer, first, second);
    // The senders give each voter another transaction with the same nonce.
    let (voters, mut raws) = ([&first, &second], HashMap::new());
    for voter in voters {
        for sender in 0..LISTING {
            let raw = random_transaction(random, sender, 0);
            voter.node.pool.admit(raw.clone()).await.unwrap();
            raws.insert(keccak256(&raw), raw);
        }
    }
    let (start, empty) = censor(&voters, &[&proposer]).await;
    for (from, voter) in (1..).zip(voters) {
        proposer
            .receive(from, voter.listed().iter().map(|hash| raws[hash].clone()).collect())
            .await;
    }
    let mut counts = [0; 2];
    for step in 0..16 {
        let (sender, nonce) = (random.random_range(0..FUNDED), random.random_range(0..2));
        let raw = match step % 4 {
            // An authorization uses up the nonce of a listed transaction.
            1 => wallet(LISTING).delegate_with(&wallet(sender % LISTING), L2_CHAIN, step / 4, 9),
            _ => random_transaction(random, sender, nonce),
        };
        if step == 12 {
            // With every other seed the forced transaction is also a listed one.
            let raw = if seed.is_multiple_of(2) { &raws[&first.listed()[0]] } else { &raw };
            let forced = queue_of([(Address::ZERO, raw)], now());
            join_all([&proposer, &first, &second].map(|it| final_on(&it.node, &forced))).await;
        }
        if step % 4 == 2 {
            let false_list = vec![raw.clone(), Bytes::from_static(b"junk"), wallet(0).tip(0, 0)];
            proposer.receive(10 + step as u8, false_list).await;
        } else {
            // The mempool rejects a replacement that pays too little.
            drop(proposer.node.pool.admit(raw).await);
        }
        let time = *[Duration::ZERO, Duration::ZERO, DEADLINE].choose(random).unwrap();
        let (_, block) = proposer.build(time).await;
        for voter in voters {
            assert!(!voter.objects(&start, &block).await, "seed {seed}, step {step}");
            for hash in voter.listed() {
                counts[usize::from(!block.transactions.hashes().contains(&hash))] += 1;
            }
        }
    }
    assert!(first.objects(&start, &empty).await, "the entries were not due with seed {seed}");
    counts
}

#[tokio::test(flavor = "multi_thread")]
async fn the_builder_satisfies_the_voters_whatever_its_time_its_mempool_and_the_lists() {
    let counts = join_all((0..4).map(honest_blocks_get_no_objection)).await;
    assert!(counts.iter().all(|[included, omitted]| *included > 0 && *omitted > 0), "{counts:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_quota_of_equal_or_higher_tips_excuses_a_censor() {
    let [censor_with_filler, counting, cheap, dear] =
        [enforcing, |_: &mut SequencerConfig| (), enforcing, enforcing].map(Validator::start);
    let (filler, counting, cheap, dear) = tokio::join!(censor_with_filler, counting, cheap, dear);
    let victim = wallet(1).tip(0, 3);
    for (voter, raw) in [(&counting, &victim), (&dear, &victim), (&cheap, &wallet(1).tip(0, 2))] {
        voter.node.pool.admit(raw.clone()).await.unwrap();
    }
    let (start, _) = censor(&[&counting, &cheap, &dear], &[&filler]).await;
    let burner = wallet(2).raw(|tx| {
        (tx.to, tx.input, tx.gas_limit) = (TxKind::Create, vec![0xfe].into(), 12_000_000);
        tx.max_priority_fee_per_gas = 2 * GWEI;
    });
    filler.node.pool.admit(burner).await.unwrap();
    let (_, block) = filler.build(DEADLINE).await;
    assert!(!cheap.objects(&start, &block).await && dear.objects(&start, &block).await);
    assert!(!counting.objects(&start, &block).await, "the parameter is off");
    for voter in [&counting, &dear] {
        let view = voter.node.chain.inclusion_view().borrow().clone();
        assert_eq!((view.objections[&1], view.omitted_by(keccak256(&victim))), (1, vec![1]));
        assert_eq!(voter.node.metrics.inclusion_abandoned.get(), 1, "the censor has all the stake");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proposer_includes_the_latest_list_of_a_member_whatever_arrives_last() {
    let proposer = Validator::start(enforcing).await;
    let [late, latest] = [1, 2].map(|sender| wallet(sender).tip(0, 1));
    for (version, raw) in [(2, &latest), (1, &late)] {
        let transactions = TransactionList(vec![raw.clone()]);
        let list = InclusionList { version: Height(version), transactions };
        proposer.node.chain.receive_list(NodeId(B256::ZERO), list).await.unwrap();
    }
    let (_, block) = proposer.build(DEADLINE).await;
    assert_eq!([late, latest].map(|it| block.transactions.contains(&it)), [false, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_lists_nothing_while_posting_is_behind() {
    let throttled = Validator::start(|config| config.max_unposted_bytes = 1).await;
    let other = Validator::start(enforcing).await;
    for voter in [&throttled, &other] {
        voter.node.pool.admit(wallet(1).tip(0, 1)).await.unwrap();
    }
    censor(&[&throttled, &other], &[]).await;
    assert_eq!([throttled, other].map(|it| it.listed().len()), [0, 1]);
}
