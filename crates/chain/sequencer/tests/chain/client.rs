//! A chain whose proposer has an execution client that builds.

use std::{
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{B256, Bytes};
use ande_consensus_api::{Application as _, Turn, Verdict};
use ande_execution::{
    Attributes, EmbeddedExecutor, ExecHead, ExecutionError, Executor, FeeReport, ForcedInput,
    Payload, PayloadStatus, Recovery, TimeLimit,
};
use ande_primitives::{Round, Transactions};
use ande_sequencer::SequencerConfig;
use async_trait::async_trait;
use tokio::sync::Mutex;

use crate::{
    fixture::{Admit as _, L2_CHAIN, Node, candidate, courier, wallet},
    forced::{final_on, now, queue},
};

/// What the client builds.
pub enum Answer {
    Nothing,
    /// Nothing, and the first transaction takes the EVM all of its time.
    Slow,
    /// Like `Slow`, but the time really passes, and the reserve never runs out.
    Crowded,
    /// Nothing, and the EVM's time limit is recorded.
    Timed(Duration),
    /// A block of these transactions in this order, changed.
    Of(Vec<Bytes>, fn(&mut Payload)),
}

/// The embedded EVM beside a builder that does as it is told.
struct WithBuilder {
    evm: EmbeddedExecutor,
    answer: Arc<Mutex<Answer>>,
}

#[async_trait]
impl Executor for WithBuilder {
    fn genesis(&self) -> Payload {
        self.evm.genesis()
    }

    async fn head(&self) -> ExecHead {
        self.evm.head().await
    }

    async fn propose_within(
        &self,
        limit: TimeLimit,
        attributes: Attributes,
        forced: Vec<ForcedInput>,
        transactions: Transactions,
        report: Option<FeeReport>,
    ) -> Result<Payload, ExecutionError> {
        let limit = match &mut *self.answer.lock().await {
            Answer::Slow => Duration::ZERO.into(),
            Answer::Crowded => {
                tokio::time::sleep(limit.time).await;
                TimeLimit { time: Duration::ZERO, reserve: Duration::MAX, ..limit }
            }
            Answer::Timed(recorded) => {
                *recorded = limit.time;
                limit
            }
            _ => limit,
        };
        self.evm.propose_within(limit, attributes, forced, transactions, report).await
    }

    async fn client_block(
        &self,
        attributes: &Attributes,
        _: &[Bytes],
    ) -> Result<Option<Payload>, ExecutionError> {
        match &*self.answer.lock().await {
            Answer::Nothing | Answer::Slow | Answer::Crowded | Answer::Timed(_) => {
                Err(ExecutionError::Unavailable("the client is late".into()))
            }
            Answer::Of(transactions, change) => {
                let mut payload = self.evm.propose(*attributes, transactions.clone()).await?;
                assert_eq!(payload.transactions, *transactions);
                change(&mut payload);
                Ok(Some(payload))
            }
        }
    }

    async fn validate_forced(
        &self,
        attributes: &Attributes,
        forced: Vec<ForcedInput>,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        self.evm.validate_forced(attributes, forced, payload).await
    }

    async fn adopt(
        &self,
        attributes: &Attributes,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        self.evm.adopt(attributes, payload).await
    }

    async fn commit(&self, hash: B256) -> Result<(), ExecutionError> {
        self.evm.commit(hash).await
    }

    async fn recover(&self, tip: Option<&Payload>) -> Result<Recovery, ExecutionError> {
        self.evm.recover(tip).await
    }
}

/// A proposer with a client, and a validator without.
pub struct Pair {
    pub proposer: Node,
    pub validator: Node,
    pub answer: Arc<Mutex<Answer>>,
    round: u32,
}

impl Pair {
    pub async fn open(dir_a: &Path, dir_b: &Path) -> Self {
        let answer = Arc::new(Mutex::new(Answer::Nothing));
        let builder = answer.clone();
        let proposer = Node::bridged(dir_a, |evm| Arc::new(WithBuilder { evm, answer: builder }));
        let validator = Node::bridged(dir_b, |evm| Arc::new(evm)).await;
        Self { proposer: proposer.await, validator, answer, round: 0 }
    }

    /// What is proposed when the client gives this; the validator always agrees.
    async fn proposes(&mut self, answer: Answer) -> Vec<Bytes> {
        *self.answer.lock().await = answer;
        let round = Round(self.round);
        self.round += 1;
        let (start, block) = self.proposer.build(round).await;
        let transactions = block.transactions.to_vec();
        let verdict = self.validator.chain.validate(&start, &candidate(block, round)).await;
        assert_eq!(verdict, Verdict::Valid);
        transactions
    }

    /// Blocks taken, built again, and built without the client.
    fn counts(&self) -> [u64; 3] {
        let metrics = &self.proposer.metrics;
        [
            &metrics.client_blocks_taken,
            &metrics.client_blocks_rebuilt,
            &metrics.client_builds_failed,
        ]
        .map(ande_util::telemetry::Counter::get)
    }
}

fn of(transactions: &[&Bytes]) -> Answer {
    changed(transactions, |_| {})
}

fn changed(transactions: &[&Bytes], change: fn(&mut Payload)) -> Answer {
    Answer::Of(transactions.iter().copied().cloned().collect(), change)
}

fn change_header(payload: &mut Payload, change: impl FnOnce(&mut alloy::consensus::Header)) {
    let mut header = payload.decode_header().unwrap();
    change(&mut header);
    *payload = Payload::new(&header, payload.transactions.clone());
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_client_chooses_is_proposed_in_the_order_of_the_chain() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut pair = Pair::open(dir_a.path(), dir_b.path()).await;
    let [low, high, unknown] = [(0, 1), (1, 9), (2, 5)].map(|(who, tip)| wallet(who).tip(0, tip));
    for raw in [&low, &high] {
        pair.proposer.pool.admit(raw.clone()).await.unwrap();
    }
    let ordered = [&high, &unknown, &low].map(Clone::clone);
    // A transaction that only the client had is as good as any.
    assert_eq!(pair.proposes(of(&[&high, &unknown, &low])).await, ordered);
    assert_eq!(pair.counts(), [1, 0, 0]);
    // Fewer than there are: what gets in is for the builder to say.
    assert_eq!(pair.proposes(of(&[&unknown])).await, std::slice::from_ref(&unknown));
    assert_eq!(pair.counts(), [2, 0, 0]);
    // Another order, as clients have it among equal tips.
    assert_eq!(pair.proposes(of(&[&low, &unknown, &high])).await, ordered);
    assert_eq!(pair.counts(), [2, 1, 0]);
    // Headers that this chain does not have.
    let headers: [fn(&mut Payload); 4] = [
        |payload| change_header(payload, |header| header.extra_data = "geth".into()),
        |payload| change_header(payload, |header| header.gas_limit += 1),
        |payload| change_header(payload, |header| header.state_root = B256::ZERO),
        |payload| change_header(payload, |header| header.base_fee_per_gas = Some(8)),
    ];
    for (index, change) in (2..).zip(headers) {
        assert_eq!(pair.proposes(changed(&[&high, &unknown, &low], change)).await, ordered);
        assert_eq!(pair.counts(), [2, index, 0]);
    }
    assert_eq!(pair.proposer.decide().await.block.transactions, ordered);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_the_client_omits_twice_is_included_by_the_embedded_evm() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut pair = Pair::open(dir_a.path(), dir_b.path()).await;
    let (low, high) = (wallet(0).tip(0, 1), wallet(1).tip(0, 9));
    for raw in [&low, &high] {
        pair.proposer.pool.admit(raw.clone()).await.unwrap();
    }
    assert_eq!(pair.proposes(of(&[&high])).await, std::slice::from_ref(&high));
    assert_eq!(pair.proposes(of(&[&high])).await, [high, low]);
    assert_eq!(pair.counts(), [1, 0, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_block_of_use_the_embedded_evm_builds() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut pair = Pair::open(dir_a.path(), dir_b.path()).await;
    // Without transactions an empty block is right.
    assert!(pair.proposes(of(&[])).await.is_empty());
    assert_eq!(pair.counts(), [1, 0, 0]);
    let (low, high) = (wallet(0).tip(0, 1), wallet(1).tip(0, 9));
    for raw in [&low, &high] {
        pair.proposer.pool.admit(raw.clone()).await.unwrap();
    }
    let useless: [fn(&mut Payload); 4] = [
        |payload| payload.transactions = Vec::new().into(),
        |payload| payload.transactions = vec![Bytes::from_static(b"\x02nonsense")].into(),
        |payload| payload.transactions = vec![Bytes::from(vec![0; 5 << 20])].into(),
        |payload| payload.header = Bytes::from_static(b"nonsense"),
    ];
    let mut failed = 0;
    for change in useless {
        assert_eq!(pair.proposes(changed(&[&high], change)).await, [high.clone(), low.clone()]);
        failed += 1;
        assert_eq!(pair.counts(), [1, 0, failed]);
    }
    assert_eq!(pair.proposes(Answer::Nothing).await, [high, low]);
    assert_eq!(pair.counts(), [1, 0, failed + 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_begins_with_forced_transactions_is_not_left_to_the_client() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut pair = Pair::open(dir_a.path(), dir_b.path()).await;
    let (forced, pooled) = (wallet(1).tip(0, 1), wallet(2).tip(0, 1));
    let entries = queue(std::slice::from_ref(&forced), now());
    for node in [&pair.proposer, &pair.validator] {
        final_on(node, &entries).await;
    }
    pair.proposer.pool.admit(pooled.clone()).await.unwrap();
    assert_eq!(pair.proposes(of(&[&pooled])).await, [forced, pooled]);
    assert_eq!(pair.counts(), [0, 0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_of_the_client_loses_what_the_courier_signed() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut pair = Pair::open(dir_a.path(), dir_b.path()).await;
    let honest = wallet(1).tip(0, 2);
    let answer = changed(&[&honest], |payload| {
        payload.transactions = vec![payload.transactions[0].clone(), courier().tip(0, 1)].into();
        let root = payload.transactions.root();
        change_header(payload, |header| header.transactions_root = root);
    });
    assert_eq!(pair.proposes(answer).await, [honest]);
    assert_eq!(pair.counts(), [0, 1, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_ends_when_its_time_is_up_and_the_rest_stays_in_the_pool() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Pair { proposer, validator, answer, .. } = Pair::open(dir_a.path(), dir_b.path()).await;
    *answer.lock().await = Answer::Slow;
    let raws = [wallet(0).tip(0, 2), wallet(1).tip(0, 1)];
    for raw in &raws {
        proposer.pool.admit(raw.clone()).await.unwrap();
    }
    // So often that a transaction which the EVM refuses would be dropped.
    for round in [0, 1, 2].map(Round) {
        let (start, block) = proposer.build(round).await;
        assert_eq!(block.transactions, raws[..1]);
        let verdict = validator.chain.validate(&start, &candidate(block, round)).await;
        assert_eq!(verdict, Verdict::Valid);
    }
    assert_eq!(proposer.pool.status().pending, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_distant_deadline_does_not_stretch_the_execution_beyond_the_block_time() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Pair { proposer, answer, .. } = Pair::open(dir_a.path(), dir_b.path()).await;
    let block_time = SequencerConfig::new(L2_CHAIN).block_time.now();
    let execution_time = async |round| {
        *answer.lock().await = Answer::Timed(Duration::ZERO);
        let turn = Turn { start: proposer.chain.start_height().await.unwrap(), round };
        proposer.chain.build(&turn, Instant::now() + Duration::from_secs(3_600)).await.unwrap();
        let Answer::Timed(time) = *answer.lock().await else { unreachable!() };
        time
    };
    // The first round of a sole validator counts the time from the start of its turn.
    let first = execution_time(Round(0)).await;
    assert!((block_time / 2..block_time).contains(&first), "{first:?}");
    assert_eq!(execution_time(Round(1)).await, block_time);
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_block_that_took_too_long_the_next_are_smaller_and_grow_again() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Pair { proposer, answer, .. } = Pair::open(dir_a.path(), dir_b.path()).await;
    let fitting = SequencerConfig::new(L2_CHAIN).max_block_bytes.now() / 120_200;
    for nonce in 0..2 * fitting as u64 {
        let large = wallet(0).raw(|tx| {
            (tx.nonce, tx.gas_limit, tx.input) = (nonce, 600_000, vec![0; 120_000].into());
        });
        proposer.pool.admit(large).await.unwrap();
    }
    let turn = Turn { start: proposer.chain.start_height().await.unwrap(), round: Round(0) };
    let stall = answer.lock().await;
    let deadline = Instant::now() + Duration::from_millis(200);
    let building = proposer.chain.build(&turn, deadline);
    tokio::time::timeout_at(deadline.into(), building).await.unwrap_err();
    drop(stall);
    let smaller = proposer.decide().await.block.transactions.len();
    // A sole validator plans three quarters of its time, and aims at three quarters of that.
    assert!((1..=fitting * 9 / 16).contains(&smaller), "{smaller} of {fitting}");
    assert!(proposer.decide().await.block.transactions.len() > smaller);
}
