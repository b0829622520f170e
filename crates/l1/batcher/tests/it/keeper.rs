//! Duties on the contract besides batches, against real anvil.

use std::{sync::Arc, time::Duration};

use alloy_primitives::{Address, B256, U256};
use ande_batcher::BatcherConfig;
use ande_consensus_api::{CheckpointEvidence, Evidence, SignedCheckpoint, SignedVote};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator, AndeToken, checkpoint_to_sol};
use ande_l1::{
    Finality, L1Config, L1Reader, ValidatorStatus,
    test_support::{Liar, Lie, TestValidator, eventually},
};
use ande_primitives::{Checkpoint, Epoch, EpochSet, Era, Height, Round, SignerKey, Vote, VoteKind};
use ande_store::BatchState;
use tempfile::NamedTempFile;
use tokio_util::sync::CancellationToken;
use tracing::subscriber::DefaultGuard;
use tracing_subscriber::fmt::{TestWriter, writer::MakeWriterExt as _};

use crate::common::{Cluster, ROTATION, config, log, open_store};

/// What the test's thread logs while the guard lives.
fn log_to_file() -> (NamedTempFile, DefaultGuard) {
    let said = NamedTempFile::new().unwrap();
    let writer = Arc::new(said.reopen().unwrap()).and(TestWriter::new());
    let log = tracing_subscriber::fmt().with_env_filter("info").with_writer(writer).finish();
    (said, tracing::subscriber::set_default(log))
}

impl Cluster {
    /// Two precommits of a validator for one round of height 2.
    fn contradiction(&self, offender: usize) -> Evidence {
        let key = &self.nodes[offender].validator.key;
        let signed = |hash: u8| {
            let vote = Vote {
                era: Era(0),
                epoch: Epoch(0),
                height: Height(2),
                round: Round(1),
                kind: VoteKind::Precommit,
                block_hash: B256::repeat_byte(hash),
            };
            let signature = key.sign_digest(self.chain.domain.vote_digest(&vote)).unwrap();
            SignedVote { vote, signature }
        };
        Evidence { signer: key.address(), first: signed(1), second: signed(2) }
    }

    /// Checkpoints of a validator for one batch with two contents.
    fn two_contents(&self, offender: usize) -> [(Address, SignedCheckpoint); 2] {
        let key = &self.nodes[offender].validator.key;
        [1, 2].map(|content| {
            let checkpoint = Checkpoint {
                era: Era(0),
                epoch: Epoch(0),
                batch_index: 7,
                attempt: u32::from(content),
                parent_batch_hash: B256::repeat_byte(9),
                content_hash: B256::repeat_byte(content),
                da_hash: B256::repeat_byte(content),
            };
            let digest = self.chain.domain.checkpoint_digest(&checkpoint);
            let signature = key.sign_digest(digest).unwrap();
            (key.address(), SignedCheckpoint { checkpoint, signature })
        })
    }

    /// Waits until the contract gives a validator this state.
    async fn until_status(&self, index: usize, status: ValidatorStatus) {
        let signer = self.nodes[index].validator.key.address();
        let watcher = self.nodes.iter().find_map(|node| node.running.as_ref()).unwrap();
        eventually(&format!("validator {index} is {status:?}"), async || {
            let view = watcher.view.borrow().clone();
            let known = view.validator_of(signer).map(|validator| validator.status);
            if known != Some(status) {
                self.l1.mine(1).await;
            }
            (known == Some(status)).then_some(())
        })
        .await;
    }

    /// Halts the chain, and waits until all validators have said that they are there.
    async fn halt(&self) {
        self.declare_halt().await;
        self.until_all_are_there().await;
    }

    async fn declare_halt(&self) {
        let consensus = AndeConsensus::new(self.l1.consensus, self.l1.bank());
        eventually("the chain is halted", async || {
            self.l1.rpc("evm_increaseTime", (2 * 86_400,)).await;
            self.l1.mine(1).await;
            consensus.declareHalt().call().await.ok()
        })
        .await;
        consensus.declareHalt().send().await.unwrap().get_receipt().await.unwrap();
    }

    async fn until_all_are_there(&self) {
        let consensus = AndeConsensus::new(self.l1.consensus, self.l1.bank());
        eventually("all are there", async || {
            self.l1.mine(1).await;
            let said = consensus.PresenceConfirmed_filter().from_block(0).query().await.unwrap();
            (said.len() == self.nodes.len()).then_some(())
        })
        .await;
    }

    async fn tokens(&self, index: usize) -> U256 {
        let token = AndeToken::new(self.l1.token, self.l1.bank());
        token.balanceOf(self.nodes[index].validator.key.address()).call().await.unwrap()
    }
}

#[tokio::test]
async fn vote_equivocation_is_reported_once_and_pays_the_reporter() {
    log();
    let config = BatcherConfig { takeover: Duration::from_millis(700), ..config() };
    let mut cluster = Cluster::start(4, config).await;
    let evidence = cluster.contradiction(3);
    // The first in the order of height 2 is away: the next one takes over.
    let set = eventually("the set is stored", async || {
        cluster.nodes[0].store().set(Epoch(0)).await.unwrap()
    })
    .await;
    let order = set.committee.members()[2].signer;
    let away = cluster.nodes.iter().position(|node| node.validator.key.address() == order).unwrap();
    let honest: Vec<usize> = (0..3).filter(|index| *index != away).collect();
    let mut before = Vec::new();
    for index in &honest {
        before.push(cluster.tokens(*index).await);
    }
    if away != 3 {
        cluster.nodes[away].crash().await;
    }
    // The contract never had the set of an older proof, as on a chain that began without contracts.
    let unknown = EpochSet { epoch: Epoch(900), ..EpochSet::clone(&set) };
    let mut older = cluster.contradiction(2);
    for signed in [&mut older.first, &mut older.second] {
        (signed.vote.epoch, signed.vote.height) = (unknown.epoch, Height(1));
    }
    for index in &honest {
        let store = cluster.nodes[*index].store();
        store.put_set(&unknown).await.unwrap();
        for evidence in [&older, &evidence] {
            assert!(store.put_evidence(evidence).await.unwrap());
        }
    }
    cluster.until_status(3, ValidatorStatus::Tombstoned).await;
    for index in &honest {
        eventually("the proof is put away", async || {
            let open = cluster.nodes[*index].store().unreported_evidence(9).await.unwrap();
            open.is_empty().then_some(())
        })
        .await;
    }
    let mut paid = Vec::new();
    let mut reported = 0;
    for (index, before) in honest.iter().zip(before) {
        let metrics = &cluster.nodes[*index].running.as_ref().unwrap().metrics;
        reported += metrics.evidence_reported.get();
        if cluster.tokens(*index).await > before {
            paid.push((*index, metrics.evidence_reported.get()));
        }
    }
    assert_eq!(reported, 1);
    assert!(matches!(paid[..], [(_, 1)]), "{paid:?}");
    // Batches go on; the same proof changes nothing more.
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
}

#[tokio::test]
async fn checkpoint_equivocation_is_reported_once_and_pays_the_reporter() {
    log();
    let config = BatcherConfig { takeover: Duration::from_millis(700), ..config() };
    let mut cluster = Cluster::start(4, config).await;
    let offender = 2;
    // Every poster keeps whose signatures it collected; those of honest ones do not contradict.
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    let [one, two] = cluster.two_contents(offender);
    let honest: Vec<usize> = (0..4).filter(|index| *index != offender).collect();
    let mut before = Vec::new();
    for index in &honest {
        before.push(cluster.tokens(*index).await);
    }
    let mut found = Vec::new();
    for index in &honest {
        let store = cluster.nodes[*index].store();
        assert_eq!(store.unreported_checkpoints(9).await.unwrap(), []);
        assert_eq!(store.put_checkpoints(&[one]).await.unwrap(), []);
        found.extend(store.put_checkpoints(&[one, two, one, two]).await.unwrap());
        assert_eq!(store.put_checkpoints(&[two, one]).await.unwrap(), [], "known already");
    }
    let evidence = CheckpointEvidence { signer: one.0, first: one.1, second: two.1 };
    assert_eq!(found, vec![evidence; honest.len()]);
    cluster.until_status(offender, ValidatorStatus::Tombstoned).await;
    for index in &honest {
        eventually("the proof is put away", async || {
            let open = cluster.nodes[*index].store().unreported_checkpoints(9).await.unwrap();
            open.is_empty().then_some(())
        })
        .await;
    }
    let mut paid = 0;
    let mut reported = 0;
    for (index, before) in honest.iter().zip(before) {
        reported += cluster.nodes[*index].running.as_ref().unwrap().metrics.evidence_reported.get();
        paid += u32::from(cluster.tokens(*index).await > before);
    }
    assert_eq!((reported, paid), (1, 1));
    // The same evidence again reverts, and batches go on.
    let set = cluster.nodes[0].store().set(Epoch(0)).await.unwrap().unwrap();
    let again = AndeConsensus::submitCheckpointEvidenceCall {
        a: checkpoint_to_sol(cluster.chain.domain.l2_chain_id(), &one.1.checkpoint),
        b: checkpoint_to_sol(cluster.chain.domain.l2_chain_id(), &two.1.checkpoint),
        setIndex: U256::from(set.committee.index_of(one.0).unwrap()),
        sigA: one.1.signature.as_bytes().to_vec().into(),
        sigB: two.1.signature.as_bytes().to_vec().into(),
    };
    let at = alloy::eips::BlockId::latest();
    let refused = cluster.l1.client().call(cluster.l1.consensus, &again, at).await;
    assert!(refused.is_err(), "the contract would take it again");
    cluster.blocks(4).await;
    cluster.until(2, BatchState::Included).await;
}

#[tokio::test]
async fn a_proposer_that_misses_its_windows_is_jailed() {
    log();
    let windows = 8;
    let mut cluster = Cluster::start_with(4, 4, windows, config()).await;
    let absent = 1;
    cluster.chain.absent = Some(absent);
    cluster.use_posting_key(absent).await;
    let last = ROTATION * windows + 5;
    for _ in 0..last {
        cluster.blocks(1).await;
        // The set of the next epoch is frozen by a batch and counts when that is final.
        cluster.l1.mine(1).await;
    }
    cluster.until_status(absent, ValidatorStatus::Jailed).await;
    let view = cluster.nodes[0].running.as_ref().unwrap().view.borrow().clone();
    for node in cluster.nodes.iter().filter(|node| node.index != absent) {
        let other = view.validator_of(node.validator.key.address()).unwrap();
        assert_eq!(other.status, ValidatorStatus::Active);
    }
    // Judged once: the transactions of all keepers together are one, and no batch was lost.
    let call = ande_contracts::AndeConsensus::skippedWindowsCall { epoch: 0 };
    let at = alloy::eips::BlockId::latest();
    let skipped = cluster.l1.client().call(cluster.l1.consensus, &call, at).await.unwrap();
    assert_eq!(skipped, 2);

    // A call that the contract would reject costs the posting key nothing.
    let voting = cluster.nodes[absent].validator.key.address();
    assert!(cluster.l1.client().balance(voting).await.unwrap().is_zero());

    // After a halt it confirms its presence and leaves jail, although its voting key has no ether. A
    // node that lacks the set for settling downtime confirms too.
    cluster.nodes[2].lose_data().await;
    cluster.declare_halt().await;
    cluster.l1.mine(5).await;
    cluster.restart(2).await;
    cluster.until_all_are_there().await;
    cluster.until_status(absent, ValidatorStatus::Active).await;
}

#[tokio::test]
async fn a_node_that_missed_the_halt_confirms_its_presence_after_the_relaunch() {
    log();
    let mut cluster = Cluster::start(4, config()).await;
    cluster.nodes[3].crash().await;
    cluster.declare_halt().await;
    let consensus = AndeConsensus::new(cluster.l1.consensus, cluster.l1.bank());
    eventually("a quorum has confirmed", async || {
        cluster.l1.mine(1).await;
        consensus.relaunch().call().await.ok()
    })
    .await;
    consensus.relaunch().send().await.unwrap().get_receipt().await.unwrap();
    assert_eq!(consensus.getValidatorSet(0).call().await.unwrap().len(), 4);
    cluster.l1.mine(20).await;
    cluster.restart(3).await;
    cluster.until_all_are_there().await;
}

#[tokio::test]
async fn a_new_node_gets_the_present_sets_while_those_of_an_ended_era_cannot_be_read() {
    log();
    let mut cluster = Cluster::start(4, config()).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    cluster.halt().await;
    let l1 = &cluster.l1;
    let consensus = AndeConsensus::new(l1.consensus, l1.bank());
    consensus.relaunch().send().await.unwrap().get_receipt().await.unwrap();
    l1.mine(20).await;
    let (endpoint, dir) = (Liar::start(l1.anvil.url()).await, tempfile::tempdir().unwrap());
    endpoint.tell(Lie::Forgetful(10));
    let config = L1Config { rpc_urls: vec![endpoint.url()], ..l1.config(Finality::Finalized) };
    let (store, shutdown) = (open_store(l1, dir.path()).await, CancellationToken::new());
    let (_view, reader) = L1Reader::connect(config).unwrap().spawn(store.clone(), shutdown.clone());
    let set_of = async |era| store.set_in(Era(era), Epoch(0)).await.unwrap();
    eventually("the present set is stored", async || set_of(1).await).await;
    assert_eq!(set_of(0).await, None);

    endpoint.tell(Lie::None);
    l1.register(&TestValidator::new(5, "http://127.0.0.1:1")).await;
    l1.mine(2).await;
    eventually("the set of the ended era is stored", async || set_of(0).await).await;
    shutdown.cancel();
    reader.await.unwrap().unwrap();
}

#[tokio::test]
async fn nodes_learn_a_new_halt_timeout_and_after_a_halt_ask_for_the_key_that_will_be_seated() {
    let (said, _log) = log_to_file();
    let mut cluster = Cluster::start(4, config()).await;
    let owner = AndeConsensus::new(cluster.l1.consensus, cluster.l1.bank());
    let set = owner.setParam(B256::right_padding_from(b"haltTimeout"), U256::from(7_200));
    set.send().await.unwrap().get_receipt().await.unwrap();
    let view = cluster.nodes[0].running.as_ref().unwrap().view.clone();
    eventually("the parameter is known", async || {
        cluster.blocks(1).await;
        cluster.l1.mine(1).await;
        view.borrow().config.filter(|it| it.halt_timeout.as_secs() == 7_200)
    })
    .await;

    let (old, new) = (&cluster.nodes[3].validator, TestValidator::new(9, "").key);
    let consensus = AndeConsensus::new(cluster.l1.consensus, cluster.l1.provider(&old.key));
    let proof = SignerKey {
        owner: old.key.address(),
        signer: new.address(),
        p2p_peer_id: old.node.id().0,
        nonce: consensus.nonces(old.key.address()).call().await.unwrap(),
        deadline: U256::MAX,
    };
    let signature = new.sign_digest(cluster.chain.domain.signer_key_digest(&proof)).unwrap();
    let id = consensus.idOfSigner(proof.owner).call().await.unwrap();
    // The node sends with that key too.
    cluster.nodes[3].crash().await;
    let signature = signature.as_bytes().to_vec().into();
    let rotate = consensus.rotateSigner(id, proof.signer, proof.deadline, signature);
    rotate.send().await.unwrap().get_receipt().await.unwrap();
    cluster.restart(3).await;
    cluster.declare_halt().await;
    eventually("the node asks for the new key", async || {
        cluster.l1.mine(1).await;
        let said = std::fs::read_to_string(&said).unwrap();
        let asks =
            |line: &str| line.contains("new key") && line.contains(&proof.signer.to_string());
        said.lines().any(asks).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_halt_is_advised_while_validators_that_exited_a_month_ago_still_certify() {
    let (said, _log) = log_to_file();
    let mut cluster = Cluster::start(4, config()).await;
    for index in [2, 3] {
        // The node sends with that key too.
        cluster.nodes[index].crash().await;
        let key = &cluster.nodes[index].validator.key;
        let consensus = AndeConsensus::new(cluster.l1.consensus, cluster.l1.provider(key));
        let id = consensus.idOfSigner(key.address()).call().await.unwrap();
        consensus.requestExit(id).send().await.unwrap().get_receipt().await.unwrap();
        cluster.restart(index).await;
    }
    cluster.l1.rpc("evm_increaseTime", (30 * 86_400,)).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    // A node that starts looks at once.
    cluster.nodes[0].crash().await;
    cluster.restart(0).await;
    eventually("the node advises", async || {
        cluster.l1.mine(1).await;
        let said = std::fs::read_to_string(&said).unwrap();
        let advises =
            |line: &str| line.contains("stake is unbonding") && line.contains("recover halt");
        said.lines().any(advises).then_some(())
    })
    .await;
}

/// Halts the chain, and returns the advice that a node logs when it starts afterwards.
async fn advice_after_a_halt(cluster: &mut Cluster, said: &NamedTempFile) -> String {
    cluster.halt().await;
    let consensus = AndeConsensus::new(cluster.l1.consensus, cluster.l1.bank());
    consensus.relaunch().call().await.expect("the contract would take a relaunch");
    cluster.nodes[0].crash().await;
    let before = std::fs::read_to_string(said).unwrap().len();
    cluster.restart(0).await;
    eventually("there is advice", async || {
        let said = std::fs::read_to_string(said).unwrap();
        said[before..].lines().find(|line| line.contains("ande recover")).map(str::to_owned)
    })
    .await
}

#[tokio::test]
async fn no_escape_is_advised_while_the_validators_can_work_off_the_queue() {
    let (said, _log) = log_to_file();
    let mut cluster = Cluster::start(4, config()).await;
    cluster.l1.force(&[1, 2, 3]).await;
    let advice = advice_after_a_halt(&mut cluster, &said).await;
    assert!(advice.contains("recover relaunch"), "{advice}");
}

#[tokio::test]
async fn an_escape_is_advised_when_the_recovery_of_a_forced_transaction_is_over() {
    let (said, _log) = log_to_file();
    let mut cluster = Cluster::start(4, config()).await;
    cluster.l1.force(&[1, 2, 3]).await;
    // The first batch omits the transaction, and so starts its recovery.
    cluster.l1.rpc("evm_increaseTime", (26 * 3_600,)).await;
    cluster.l1.mine(1).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    cluster.l1.rpc("evm_increaseTime", (7 * 86_400,)).await;
    let advice = advice_after_a_halt(&mut cluster, &said).await;
    assert!(advice.contains("recover escape"), "{advice}");

    // What an escape consumed is owed also after a later halt.
    let coordinator = AndeSequencerCoordinator::new(cluster.l1.coordinator, cluster.l1.bank());
    for _ in 0..2 {
        coordinator.escapeBatch().gas(2_000_000).send().await.unwrap().get_receipt().await.unwrap();
        cluster.l1.rpc("evm_increaseTime", (3_600,)).await;
    }
    let consensus = AndeConsensus::new(cluster.l1.consensus, cluster.l1.bank());
    consensus.relaunch().send().await.unwrap().get_receipt().await.unwrap();
    cluster.declare_halt().await;
    let store = cluster.nodes[0].store();
    eventually("the third era is final", async || {
        cluster.l1.mine(1).await;
        (store.era() == Era(3)).then_some(())
    })
    .await;
    assert_eq!(store.escaped_up_to(Height(5)), 1);
}

/// The contract leaves freezing to its users from the 17th candidate on, while the running set
/// still has four.
#[tokio::test]
async fn the_set_of_many_newcomers_is_frozen_once_though_the_first_keeper_is_down() {
    let (said, _log) = log_to_file();
    let config = BatcherConfig { takeover: Duration::from_millis(700), ..config() };
    let mut cluster = Cluster::start(4, config).await;
    for number in 5..=17 {
        cluster.l1.register(&TestValidator::new(number, "http://127.0.0.1:1")).await;
    }
    // Epoch 1 is the last frozen one, so member 1 is the first to freeze the next.
    cluster.nodes[1].crash().await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    eventually("the set of epoch 2 is frozen", async || {
        let call = AndeConsensus::lastFrozenEpochCall {};
        let at = alloy::eips::BlockId::latest();
        let last = cluster.l1.client().call(cluster.l1.consensus, &call, at).await.unwrap();
        if last < 2 {
            cluster.l1.mine(1).await;
        }
        (last == 2).then_some(())
    })
    .await;
    // Its keeper goes on with other duties, and does not freeze again.
    let evidence = cluster.contradiction(1);
    for node in cluster.nodes.iter().filter(|node| node.running.is_some()) {
        assert!(node.store().put_evidence(&evidence).await.unwrap());
    }
    cluster.until_status(1, ValidatorStatus::Tombstoned).await;
    let said = std::fs::read_to_string(&said).unwrap();
    assert_eq!(said.matches("validator set of the epoch frozen").count(), 1);
}
