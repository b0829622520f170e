use alloy_primitives::{Address, B256};
use ande_consensus_api::{SignError, SignedVote, SlashingProtection as _};
use ande_primitives::{
    BatchHeader, Certificate, CommitSignature, Committee, Domain, Epoch, Member, QuorumFraction,
    Round, ScheduleMode, ScheduleRules, Signature, Term, ValidatorKey, Vote, VoteKind,
};
use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::{task::JoinHandle, time::timeout};

use super::*;
use crate::slashing_protection::{GuardedSigner, RecordStorage, StoredRecord};

fn key(id: u32) -> ValidatorKey {
    ValidatorKey::from_bytes(&[id as u8 + 1; 32]).unwrap()
}

fn domain() -> Domain {
    Domain::new(1, Address::repeat_byte(1), 6174)
}

fn vote(height: u64, round: u32) -> Vote {
    let (height, round, block_hash) = (Height(height), Round(round), B256::repeat_byte(1));
    Vote { era: Era(0), epoch: Epoch(0), height, round, kind: VoteKind::Precommit, block_hash }
}

/// A vote of validator `id`. The validator under test is 0.
fn signed(id: u32, height: u64) -> SignedVote {
    let vote = vote(height, 0);
    SignedVote { vote, signature: key(id).sign_digest(domain().vote_digest(&vote)).unwrap() }
}

fn batch(end: u64) -> BatchHeader {
    BatchHeader {
        era: Era(0),
        epoch: Epoch(0),
        batch_index: 1,
        start_height: Height(1),
        end_height: Height(end),
        term: Term(0),
        forced_up_to: 0,
        tx_count: 0,
        parent_batch_hash: B256::ZERO,
        last_block_hash: B256::ZERO,
        state_root: B256::ZERO,
        tx_root: B256::ZERO,
        forced_acc: B256::ZERO,
        skips_hash: B256::ZERO,
        fee_recipient: Address::ZERO,
    }
}

fn report(tip: u64, vote: Option<SignedVote>) -> Option<PeerReport> {
    Some(PeerReport { tip: (Era(0), Height(tip)), vote, has_twin: false })
}

#[derive(Debug)]
struct NoDisk;

impl RecordStorage for NoDisk {
    fn is_blocking(&self) -> bool {
        false
    }

    fn needs_rewrite(&self) -> bool {
        false
    }

    fn append(&mut self, _: StoredRecord) -> std::io::Result<()> {
        Ok(())
    }

    fn rewrite(&mut self, _: Vec<StoredRecord>) -> std::io::Result<()> {
        Ok(())
    }
}

struct Scene {
    latest: u64,
    age: Duration,
    is_last_block_own: bool,
    wal: Option<Height>,
    quorum: QuorumFraction,
    posted: Posted,
    has_sources: bool,
    /// The response at each member's endpoint.
    reports: Vec<Option<PeerReport>>,
    shown: Option<Wait>,
}

struct Node(Mutex<Scene>);

#[async_trait]
impl Host for Node {
    type Error = SignError;

    fn latest(&self) -> Height {
        Height(self.0.lock().latest)
    }

    fn era_of(&self, _: Height) -> Era {
        Era(0)
    }

    async fn last_block(&self) -> Result<Option<LastBlock>, SignError> {
        let scene = self.0.lock();
        let id = u32::from(!scene.is_last_block_own);
        let SignedVote { vote, signature } = signed(id, scene.latest);
        let Vote { era, epoch, height, round, block_hash, .. } = vote;
        let signatures = vec![CommitSignature { signer: key(id).address(), signature }];
        let certificate = Certificate { era, epoch, height, round, block_hash, signatures };
        Ok(Some(LastBlock { certificate, age: scene.age }))
    }

    async fn set_at(&self, _: Height) -> Result<Option<Arc<EpochSet>>, SignError> {
        self.last_set().await
    }

    async fn last_set(&self) -> Result<Option<Arc<EpochSet>>, SignError> {
        let scene = self.0.lock();
        let member = |id| Member { signer: key(id).address(), weight: 1, id: id + 1 };
        Ok(Some(Arc::new(EpochSet {
            era: Era(0),
            epoch: Epoch(0),
            set_id: 1,
            seed: B256::ZERO,
            rules: ScheduleRules::new(ScheduleMode::RoundRobin, 100, 4, 10).unwrap(),
            quorum: scene.quorum,
            committee: Committee::new((0..scene.reports.len() as u32).map(member).collect())
                .unwrap(),
            l1_block: 1,
        })))
    }

    fn recover_wal(&self, _: Option<(Height, Signature)>) -> Result<Option<Height>, SignError> {
        Ok(self.0.lock().wal)
    }

    fn remove_wal(&self) -> Result<(), SignError> {
        self.0.lock().wal = None;
        Ok(())
    }

    async fn drop_candidates(&self) -> Result<(), SignError> {
        Ok(())
    }

    fn posted(&self) -> Posted {
        self.0.lock().posted
    }

    fn has_block_sources(&self) -> bool {
        self.0.lock().has_sources
    }

    async fn ask(&self, member: Member) -> Option<PeerReport> {
        self.0.lock().reports[member.id as usize - 1]
    }

    fn show(&self, wait: &Wait) {
        self.0.lock().shown = Some(*wait);
    }
}

/// A validator whose chain and records end at height 10.
struct Validator {
    node: Arc<Node>,
    guard: Arc<GuardedSigner>,
    gate: Arc<GatedSigner>,
    start_up: Option<JoinHandle<Result<(), SignError>>>,
}

impl Validator {
    /// `peers` has the responses of the other members.
    async fn with(peers: &[Option<PeerReport>]) -> Self {
        let guard = Arc::new(GuardedSigner::with_storage(key(0), domain(), NoDisk, []));
        guard.sign_vote(&vote(10, 0)).await.unwrap();
        let scene = Scene {
            latest: 10,
            age: Duration::ZERO,
            is_last_block_own: false,
            wal: None,
            quorum: QuorumFraction::TWO_THIRDS,
            posted: Posted::UpTo(Height(5)),
            has_sources: false,
            reports: [&[None], peers].concat(),
            shown: None,
        };
        let gate = Arc::new(GatedSigner::new(guard.clone()));
        Self { node: Arc::new(Node(Mutex::new(scene))), guard, gate, start_up: None }
    }

    fn change(&self, change: impl FnOnce(&mut Scene)) {
        change(&mut self.node.0.lock());
    }

    fn restart(&mut self) {
        (self.gate, self.start_up) = (Arc::new(GatedSigner::new(self.guard.clone())), None);
    }

    /// Runs the start-up for some milliseconds, and returns what it still waits for.
    async fn after(&mut self, milliseconds: u64) -> Option<Wait> {
        let (node, gate) = (self.node.clone(), self.gate.clone());
        let start = || tokio::spawn(async move { start_up(&node, &gate).await });
        let task = self.start_up.get_or_insert_with(start);
        match timeout(Duration::from_millis(milliseconds), task).await {
            Ok(ended) => ended.unwrap().map(|()| None).unwrap(),
            Err(_) => Some(self.node.0.lock().shown.expect("a wait has a reason")),
        }
    }

    async fn signs(&self, height: u64, round: u32) -> bool {
        self.gate.sign_vote(&vote(height, round)).await.is_ok()
    }
}

#[tokio::test(start_paused = true)]
async fn an_ordinary_restart_votes_at_once_where_three_of_four_are_needed() {
    let seen = report(14, Some(signed(0, 10)));
    let mut it = Validator::with(&[seen, seen, None]).await;
    assert!(!it.signs(15, 0).await);
    assert_eq!(it.after(1).await, None);
    assert!(it.signs(10, 0).await, "the WAL's replay asks for this vote again");
    assert!(!it.signs(14, 0).await && it.signs(15, 0).await);
    assert!(!it.gate.may_have_signed(&batch(8)).await.unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_node_waits_for_a_quorum_and_no_liar_stops_it() {
    let liar = report(u64::MAX - 1, Some(signed(1, 99)));
    let liar = liar.map(|it| PeerReport { has_twin: true, ..it });
    let mut it = Validator::with(&[None, report(10, None), None]).await;
    assert_eq!(it.after(600_000).await, Some(Wait::Peers));
    it.change(|scene| scene.reports[1] = liar);
    assert!(it.after(5_000).await.is_some());
    it.change(|scene| scene.reports[3] = report(10, None));
    assert_eq!(it.after(600).await, None);
    assert!(it.signs(11, 0).await);
}

#[tokio::test(start_paused = true)]
async fn a_restored_node_lets_a_height_pass_and_signs_no_earlier_batch() {
    let mut it = Validator::with(&[report(20, Some(signed(0, 21))); 3]).await;
    assert_eq!(it.after(10_000).await, Some(Wait::Block(Height(22))));
    it.change(|scene| scene.latest = 22);
    assert_eq!(it.after(600).await, None);
    assert!(!it.signs(21, 1).await && it.signs(23, 0).await);
    it.restart();
    it.change(|scene| scene.wal = Some(Height(23)));
    assert_eq!(it.after(1).await, None);
    assert!(it.gate.may_have_signed(&batch(22)).await.unwrap());
    assert!(!it.gate.may_have_signed(&batch(23)).await.unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_restored_node_that_the_chain_needs_votes_unless_it_has_voted_for_that_height() {
    for (voted, votes) in [(20, true), (21, false)] {
        let peers = [report(20, Some(signed(0, voted))), report(20, None), None];
        let mut it = Validator::with(&peers).await;
        assert_eq!(it.after(16_000).await, None);
        assert_eq!(it.signs(21, 1).await, votes);
    }
}

#[tokio::test(start_paused = true)]
async fn a_copy_waits_for_as_long_as_the_key_votes_elsewhere() {
    let mut it = Validator::with(&[None; 3]).await;
    for height in 11..30 {
        it.change(|scene| {
            scene.latest = height;
            scene.reports[1..].fill(report(height, Some(signed(0, height))));
        });
        assert_eq!(it.after(10_000).await, Some(Wait::Block(Height(height + 1))));
    }
}

#[tokio::test(start_paused = true)]
async fn a_fresh_copy_waits_while_the_original_is_connected_or_holds_the_endpoint() {
    let twin = report(10, None).map(|it| PeerReport { has_twin: true, ..it });
    for places in [0..1, 1..4] {
        let mut it = Validator::with(&[report(10, None); 3]).await;
        it.change(|scene| scene.reports[places.clone()].fill(twin));
        assert_eq!(it.after(600_000).await, Some(Wait::Twin));
        it.change(|scene| scene.reports[places].fill(report(10, None)));
        assert_eq!(it.after(600).await, None);
    }
}

#[tokio::test(start_paused = true)]
async fn a_vote_from_another_process_stops_all_signing() {
    let mut it = Validator::with(&[report(10, None); 3]).await;
    assert_eq!(it.after(1).await, None);
    assert!(it.signs(11, 0).await);
    let notices = async |it: &Validator, height| {
        it.change(|scene| scene.reports[2] = report(10, Some(signed(0, height))));
        timeout(Duration::from_secs(10), watch_key(&*it.node, &it.gate)).await.is_ok()
    };
    assert!(!notices(&it, 11).await && notices(&it, 12).await);
    assert!(!it.signs(13, 0).await);
    it.gate.may_have_signed(&batch(13)).await.unwrap_err();
    it.restart();
    it.change(|scene| scene.reports[2] = None);
    assert_eq!(it.after(5_000).await, Some(Wait::Block(Height(12))));
}

#[tokio::test(start_paused = true)]
async fn a_restored_sole_validator_needs_the_newest_blocks_from_a_follower() {
    let mut it = Validator::with(&[]).await;
    it.change(|scene| scene.posted = Posted::UpTo(Height(20)));
    assert_eq!(it.after(600_000).await, Some(Wait::PostedBlocks(Height(20))));
    it.change(|scene| (scene.latest, scene.is_last_block_own) = (20, true));
    assert_eq!(it.after(600_000).await, Some(Wait::NoWitness((&vote(20, 0)).into())));
    it.change(|scene| (scene.latest, scene.has_sources) = (25, true));
    assert_eq!(it.after(16_000).await, None);
    assert!(!it.signs(25, 1).await && it.signs(26, 0).await);
}

#[tokio::test(start_paused = true)]
async fn only_a_validator_with_an_old_chain_waits_out_an_l1_outage() {
    let peers = [report(10, None); 3];
    for (peers, age, wait) in [
        (&peers[..], 20, None),
        (&peers[..], 3_600, Some(Wait::L1)),
        (&[], 20, None),
        (&[], 3_600, Some(Wait::L1)),
    ] {
        let mut it = Validator::with(peers).await;
        it.change(|scene| (scene.posted, scene.age) = (Posted::Unknown, Duration::from_secs(age)));
        assert_eq!(it.after(4_000).await, Some(Wait::L1));
        assert_eq!(it.after(2_000).await, wait);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_majority_quorum_closes_an_open_height_whose_lock_is_lost() {
    let (majority, two_thirds) = (QuorumFraction::MAJORITY, QuorumFraction::TWO_THIRDS);
    for (quorum, peers, wal, votes_again) in [
        (majority, 2, Some(11), true),
        (majority, 2, Some(9), false),
        (majority, 2, None, false),
        (majority, 0, None, true),
        (two_thirds, 3, None, true),
    ] {
        let mut it = Validator::with(&vec![report(10, None); peers]).await;
        it.guard.sign_vote(&vote(11, 0)).await.unwrap();
        it.change(|scene| (scene.quorum, scene.wal) = (quorum, wal.map(Height)));
        assert_eq!(it.after(1).await, None);
        assert_eq!(it.node.0.lock().wal.is_some(), wal == Some(11));
        assert_eq!(it.signs(11, 1).await, votes_again, "{quorum:?} {peers} {wal:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_signer_that_keeps_the_lock_votes_on_under_a_majority() {
    let mut it = Validator::with(&[report(10, None); 2]).await;
    let guard = GuardedSigner::with_storage(key(0), domain(), NoDisk, []);
    it.guard = Arc::new(guard.recording_whole_votes());
    it.guard.sign_vote(&vote(11, 0)).await.unwrap();
    it.restart();
    it.change(|scene| scene.quorum = QuorumFraction::MAJORITY);
    assert_eq!(it.after(1).await, None);
    assert!(it.signs(11, 1).await);
}

#[tokio::test(start_paused = true)]
async fn a_new_file_beside_a_chain_skips_the_open_height() {
    assert_eq!(unknown_height(Height(0), |_| Era(0)), None);
    let (era, height) = unknown_height(Height(10), |_| Era(0)).unwrap();
    let mut it = Validator::with(&[report(10, None); 3]).await;
    it.guard = Arc::new(GuardedSigner::with_storage(key(0), domain(), NoDisk, []));
    it.guard.close_votes(era, height).await.unwrap();
    it.restart();
    assert_eq!(it.after(5_000).await, Some(Wait::Block(Height(11))));
    it.change(|scene| scene.latest = 11);
    assert_eq!(it.after(600).await, None);
    assert!(!it.signs(11, 0).await && it.signs(12, 0).await);
}
