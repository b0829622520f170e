//! A node without engine and network.

use std::{
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy::{
    consensus::{SignableTransaction, Signed, TxEip1559, TxEip7702, TxEnvelope},
    eips::{
        eip2718::Encodable2718 as _,
        eip7702::{Authorization, SignedAuthorization},
    },
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use alloy_primitives::{Address, B256, Bytes, Signature, TxKind, U256, keccak256};
use ande_consensus_api::{Application as _, BatchRoom, Candidate, StartHeight, SubmitError, Turn};
use ande_execution::{
    BridgeLink, EmbeddedExecutor, EvmConfig, EvmGenesis, EvmReader, Executor, NoneExecutor,
    NoneGenesis, state::StateOptions,
};
use ande_l1::L1View;
use ande_net::peer::{PeerClient, PeerTimeouts};
use ande_primitives::{
    Block, Certificate, Commit, CommitSignature, Committee, Domain, Epoch, EpochSet, Era, Height,
    Member, NodeKey, QuorumFraction, Round, ScheduleMode, ScheduleRules, ValidatorKey,
    fees::{AndeFees, FUND},
    forks::{Fork, ForkOutlook, ForkSchedule},
};
use ande_sequencer::{
    Chain, ChainParts, EvmAccounts, Gossip, GossipPace, Ingress, InsertOutcome, Ordering,
    SenderCache, SequencerConfig, StoreIndex, TransactionPool,
};
use ande_store::{ChainIdentity, Store};
use ande_txpool::{AccountSource, Pool, PoolLimits, UnknownAccounts};
use ande_util::telemetry::Metrics;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub const L2_CHAIN: u64 = 6174;
pub const DEADLINE: Duration = Duration::from_secs(20);
pub const GWEI: u128 = 1_000_000_000;
/// Wallets below have 1,000 ether each.
pub const FUNDED: u8 = 10;
/// This one has ether and code.
pub const WITH_CODE: u8 = 99;

pub const BRIDGE: Address = Address::repeat_byte(0xb1);
/// Who gets the tips from Prague on.
pub const TIPS: Address = Address::repeat_byte(0x71);

pub fn key() -> ValidatorKey {
    ValidatorKey::from_bytes(&[0x42; 32]).unwrap()
}

fn domain() -> Domain {
    Domain::new(31337, Address::repeat_byte(1), L2_CHAIN)
}

pub struct Wallet(PrivateKeySigner);

pub fn wallet(number: u8) -> Wallet {
    Wallet(PrivateKeySigner::from_slice(keccak256([number]).as_slice()).unwrap())
}

pub fn courier() -> Wallet {
    Wallet(PrivateKeySigner::from_bytes(&keccak256("ANDE courier")).unwrap())
}

impl Wallet {
    pub fn address(&self) -> Address {
        self.0.address()
    }

    /// A signed transfer of 1 wei with a tip of 1 gwei, changed as wanted.
    pub fn raw(&self, change: impl FnOnce(&mut TxEip1559)) -> Bytes {
        let mut tx = TxEip1559 {
            chain_id: L2_CHAIN,
            gas_limit: 21_000,
            max_fee_per_gas: 100 * GWEI,
            max_priority_fee_per_gas: GWEI,
            to: TxKind::Call(Address::repeat_byte(3)),
            value: U256::from(1),
            ..Default::default()
        };
        change(&mut tx);
        self.sign(tx)
    }

    pub fn sign<T: SignableTransaction<Signature>>(&self, tx: T) -> Bytes
    where
        TxEnvelope: From<Signed<T>>,
    {
        let signature = self.0.sign_hash_sync(&tx.signature_hash()).unwrap();
        TxEnvelope::from(tx.into_signed(signature)).encoded_2718().into()
    }

    /// The account's authorization for every chain, at nonce 0.
    pub fn authorization(&self) -> SignedAuthorization {
        let it = Authorization { chain_id: U256::ZERO, address: Address::repeat_byte(3), nonce: 0 };
        let signature = self.0.sign_hash_sync(&it.signature_hash()).unwrap();
        it.into_signed(signature)
    }

    /// Its first transaction on a chain, which delegates an account that has sent none.
    pub fn delegate(&self, account: &Self, chain_id: u64) -> Bytes {
        self.delegate_with(account, chain_id, 0, 2)
    }

    /// The same with a nonce and a tip in gwei.
    pub fn delegate_with(&self, account: &Self, chain_id: u64, nonce: u64, tip: u128) -> Bytes {
        self.sign(TxEip7702 {
            chain_id,
            nonce,
            gas_limit: 50_000,
            max_fee_per_gas: 100 * GWEI,
            max_priority_fee_per_gas: tip * GWEI,
            authorization_list: vec![account.authorization()],
            ..Default::default()
        })
    }

    pub fn tip(&self, nonce: u64, tip: u128) -> Bytes {
        self.raw(|tx| (tx.nonce, tx.max_priority_fee_per_gas) = (nonce, tip * GWEI))
    }
}

/// Brings a transaction to a pool; tells its hash and whether it is new there.
pub trait Admit {
    fn admit(&self, raw: Bytes) -> impl Future<Output = Result<(B256, bool), SubmitError>> + Send;
}

impl Admit for TransactionPool {
    async fn admit(&self, raw: Bytes) -> Result<(B256, bool), SubmitError> {
        let (hash, outcome) = self.take(vec![raw]).await.remove(0)?;
        Ok((hash, outcome != InsertOutcome::Known))
    }
}

/// The set of one validator; epochs of 6 heights.
pub fn set(epoch: u64) -> EpochSet {
    EpochSet {
        era: Era(0),
        epoch: Epoch(epoch),
        set_id: 1,
        seed: B256::repeat_byte(9),
        rules: ScheduleRules::new(ScheduleMode::RoundRobin, 3, 2, 10).unwrap(),
        quorum: QuorumFraction::TWO_THIRDS,
        committee: Committee::new(vec![Member { signer: key().address(), weight: 5, id: 1 }])
            .unwrap(),
        l1_block: 1,
    }
}

/// `more` has further accounts. With the fee fund among them, fees are on.
fn evm_genesis(more: &str) -> EvmGenesis {
    evm_genesis_at(more, GWEI)
}

fn evm_genesis_at(more: &str, base_fee: u128) -> EvmGenesis {
    let funded = (0..FUNDED)
        .map(|number| {
            format!(r#""{}": {{"balance": "0x3635c9adc5dea00000"}}"#, wallet(number).address())
        })
        .collect::<Vec<_>>()
        .join(",");
    let with_code = wallet(WITH_CODE).address();
    let fees = r#", "pragueTime": 0, "osakaTime": 0, "fees": [{"time": 0}]"#;
    let fees = if more.contains(&FUND.to_string()) { fees } else { "" };
    EvmGenesis::from_json(&format!(
        r#"{{
            "config": {{
                "chainId": {L2_CHAIN}, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0,
                "eip158Block": 0, "byzantiumBlock": 0, "constantinopleBlock": 0,
                "petersburgBlock": 0, "istanbulBlock": 0, "berlinBlock": 0, "londonBlock": 0,
                "mergeNetsplitBlock": 0, "terminalTotalDifficulty": 0, "shanghaiTime": 0,
                "cancunTime": 0{fees}
            }},
            "nonce": "0x0", "timestamp": "0x0", "extraData": "0x", "gasLimit": "0x1c9c380",
            "difficulty": "0x0", "coinbase": "0x0000000000000000000000000000000000000000",
            "baseFeePerGas": "{base_fee:#x}",
            "alloc": {{
                {more}{funded},
                "{with_code}": {{"balance": "0x3635c9adc5dea00000", "code": "0x00"}}
            }}
        }}"#
    ))
    .unwrap()
}

fn gate() -> String {
    let link = BridgeLink { l1_chain_id: 1, bridge: BRIDGE };
    let accounts = link.accounts(ande_contracts::rollup::gate_accounts());
    let entry = |(address, it)| format!(r#""{address}": {},"#, serde_json::json!(it));
    accounts.into_iter().map(entry).collect::<Vec<_>>().concat()
}

pub struct Node {
    pub store: Store,
    pub pool: Arc<TransactionPool>,
    pub chain: Arc<Chain>,
    pub executor: Arc<dyn Executor>,
    pub senders: Arc<SenderCache>,
    pub l1: watch::Sender<L1View>,
    pub forks: watch::Sender<ForkOutlook>,
    pub batch_room: watch::Sender<Option<BatchRoom>>,
    pub reports: watch::Sender<ande_sequencer::NextReports>,
    pub evm: Option<EvmReader>,
    pub metrics: Metrics,
}

impl Node {
    /// With the executor that executes nothing.
    pub async fn open(dir: &Path) -> Self {
        Self::open_with(dir, |_| ()).await
    }

    /// The same for a chain whose blocks are a second or more apart.
    pub async fn slow_with_sets(dir: &Path) -> Self {
        Self::open_with(dir, |config| config.own_second = true.into()).await.and_sets().await
    }

    async fn open_with(dir: &Path, change: fn(&mut SequencerConfig)) -> Self {
        let genesis = NoneGenesis::new(L2_CHAIN);
        let store = open_store(dir, genesis.hash()).await;
        let index = Arc::new(StoreIndex(store.clone()));
        let executor = Arc::new(NoneExecutor::new(genesis, index));
        let pool = Pool::new(PoolLimits::default(), Arc::new(UnknownAccounts));
        Self::assemble(store, executor, pool, Arc::default(), change, None).await
    }

    pub async fn with_sets(dir: &Path) -> Self {
        Self::open(dir).await.and_sets().await
    }

    /// With the embedded EVM.
    pub async fn open_evm(dir: &Path) -> Self {
        Self::open_evm_with(dir, evm_genesis(""), PoolLimits::default(), |evm| Arc::new(evm)).await
    }

    /// With the embedded EVM inside of something, and a pool with these limits.
    async fn open_evm_with(
        dir: &Path,
        genesis: EvmGenesis,
        limits: PoolLimits,
        wrap: impl FnOnce(EmbeddedExecutor) -> Arc<dyn Executor>,
    ) -> Self {
        let store = open_store(dir, genesis.hash()).await;
        let senders = Arc::new(SenderCache::new());
        let config = EvmConfig { genesis, dir: dir.join("state"), state: StateOptions::default() };
        let executor = EmbeddedExecutor::open(config, senders.clone()).unwrap();
        let reader = executor.reader();
        let accounts: Arc<dyn AccountSource> = Arc::new(EvmAccounts::new(reader.clone()));
        let limits = PoolLimits { block_gas_limit: reader.gas_limit(0), ..limits };
        let pool = Pool::new(limits, accounts);
        let executor = wrap(executor);
        Self::assemble(store, executor, pool, senders, |_| (), Some(reader)).await
    }

    pub async fn evm_with_sets(dir: &Path) -> Self {
        Self::open_evm(dir).await.and_sets().await
    }

    /// With the embedded EVM and a pool with these limits.
    pub async fn limited_with_sets(dir: &Path, limits: PoolLimits) -> Self {
        Self::open_evm_with(dir, evm_genesis(""), limits, |evm| Arc::new(evm))
            .await
            .and_sets()
            .await
    }

    /// With the gate in the genesis, and the embedded EVM inside of something.
    pub async fn bridged(
        dir: &Path,
        wrap: impl FnOnce(EmbeddedExecutor) -> Arc<dyn Executor>,
    ) -> Self {
        Self::open_evm_with(dir, evm_genesis(&gate()), PoolLimits::default(), wrap)
            .await
            .and_sets()
            .await
    }

    /// With a base fee of zero.
    pub async fn with_free_gas(dir: &Path) -> Self {
        let (genesis, limits) = (evm_genesis_at("", 0), PoolLimits::default());
        Self::open_evm_with(dir, genesis, limits, |evm| Arc::new(evm)).await.and_sets().await
    }

    /// With a bridge and the default fees.
    pub async fn with_fees(dir: &Path) -> Self {
        let code = &AndeFees::DEPLOYED_BYTECODE;
        let accounts = format!(r#"{}"{FUND}": {{"balance": "0x0", "code": "{code}"}},"#, gate());
        let node = Self::open_evm_with(dir, evm_genesis(&accounts), PoolLimits::default(), |evm| {
            Arc::new(evm)
        });
        node.await.and_sets().await.with_fork(Fork::Osaka)
    }

    /// Like [`bridged`](Self::bridged), and validates the forced transactions of certified blocks.
    pub async fn attester(dir: &Path) -> Self {
        Self::bridged(dir, |evm| Arc::new(evm)).await.with(|it| it.audits_forced = true).await
    }

    /// Opens the mempool and the chain of a node with an EVM again, with other settings.
    pub async fn with(self, change: fn(&mut SequencerConfig)) -> Self {
        let Self { store, executor, senders, evm, .. } = self;
        let reader = evm.clone().unwrap();
        let limits = PoolLimits { block_gas_limit: reader.gas_limit(0), ..PoolLimits::default() };
        let pool = Pool::new(limits, Arc::new(EvmAccounts::new(reader)));
        Self::assemble(store, executor, pool, senders, change, evm).await
    }

    async fn and_sets(self) -> Self {
        for epoch in 0..40 {
            self.store.put_set(&set(epoch)).await.unwrap();
        }
        self
    }

    async fn assemble(
        store: Store,
        executor: Arc<dyn Executor>,
        pool: Pool,
        senders: Arc<SenderCache>,
        change: fn(&mut SequencerConfig),
        evm: Option<EvmReader>,
    ) -> Self {
        let mut config = SequencerConfig {
            heartbeat: Duration::from_secs(3600).into(),
            ordering: if evm.is_some() { Ordering::TipDescending } else { Ordering::Arrival },
            bridge: evm.as_ref().and_then(EvmReader::bridge).map(|link| link.bridge),
            fee_recipient: watch::channel(Some(TIPS)).1,
            ..SequencerConfig::new(L2_CHAIN)
        };
        change(&mut config);
        let metrics = Metrics::new();
        let pool =
            TransactionPool::open(pool, store.clone(), &config, senders.clone(), metrics.clone());
        let pool = Arc::new(pool.await.unwrap());
        let (l1, l1_view) = watch::channel(L1View::default());
        let forks = watch::Sender::default();
        let (batch_room, reports) = (watch::Sender::default(), watch::Sender::default());
        let chain = Chain::open(ChainParts {
            until: None,
            forks: forks.subscribe(),
            config,
            signer: key().address(),
            domain: domain(),
            store: store.clone(),
            era: store.era(),
            executor: executor.clone(),
            pool: pool.clone(),
            l1: l1_view,
            shared_forced: watch::channel(0).1,
            reports: reports.subscribe(),
            batch_room: batch_room.subscribe(),
            membership: None,
            metrics: metrics.clone(),
        })
        .await
        .map(Arc::new)
        .unwrap();
        Self { store, pool, chain, executor, senders, l1, forks, batch_room, reports, evm, metrics }
    }

    /// Gives all blocks but the genesis these rules.
    pub fn with_fork(self, fork: Fork) -> Self {
        if fork > Fork::Cancun {
            let schedule = ForkSchedule::default().with(fork.name(), 1);
            self.evm.as_ref().unwrap().set_schedule(schedule.clone(), &Default::default());
            self.forks.send_modify(|outlook| outlook.schedule = schedule);
        }
        self
    }

    pub async fn close(self) {
        let Self { store, pool, chain, executor, evm, .. } = self;
        drop((pool, chain, executor, evm));
        store.close().await;
    }

    pub async fn build(&self, round: Round) -> (StartHeight, Block) {
        let start = self.chain.start_height().await.unwrap();
        let turn = Turn { start: start.clone(), round };
        let block = self.chain.build(&turn, Instant::now() + DEADLINE).await.unwrap();
        (start, block)
    }

    pub async fn decide(&self) -> Commit {
        let (_, block) = self.build(Round(0)).await;
        let commit = certify(block, Round(0));
        self.chain.commit(commit.clone()).await.unwrap();
        commit
    }

    /// Nonce and balance at the head.
    pub fn account(&self, address: Address) -> (u64, U256) {
        let reader = self.evm.as_ref().unwrap();
        let account = reader.account(reader.head().number, address).unwrap();
        (account.nonce, account.balance)
    }
}

async fn open_store(dir: &Path, genesis_hash: B256) -> Store {
    let identity = ChainIdentity {
        l1_chain_id: 31337,
        consensus: Address::repeat_byte(1),
        coordinator: Address::repeat_byte(2),
        l2_chain_id: L2_CHAIN,
        genesis_hash,
    };
    Store::open(dir, identity).await.unwrap()
}

/// Where transactions enter the node, with nobody to gossip to.
pub fn ingress_of(node: &Node) -> Ingress {
    let client =
        PeerClient::new(NodeKey::from_seed(&[1; 32]), L2_CHAIN, PeerTimeouts::default()).unwrap();
    let (_, nobody) = watch::channel(Vec::new());
    let gossip = Gossip::spawn(
        Arc::new(client),
        nobody,
        GossipPace::default(),
        &node.metrics,
        CancellationToken::new(),
    );
    Ingress::new(node.pool.clone(), gossip)
}

pub fn certify(block: Block, round: Round) -> Commit {
    let mut certificate = Certificate {
        era: block.header.era,
        epoch: block.header.epoch,
        height: block.header.height,
        round,
        block_hash: block.hash(),
        signatures: Vec::new(),
    };
    let signature = key().sign_digest(domain().vote_digest(&certificate.vote())).unwrap();
    certificate.signatures.push(CommitSignature { signer: key().address(), signature });
    Commit { block, certificate }
}

pub fn candidate(block: Block, round: Round) -> Candidate {
    Candidate { block, round, valid_round: None, proposer: key().address() }
}

/// The genesis height is no block.
pub const FIRST: Height = Height(1);
