//! A short executed and certified chain, from which the seeds are made.

use std::sync::{Arc, LazyLock};

use alloy::{
    consensus::{
        SignableTransaction, Signed, TxEip1559, TxEip2930, TxEip7702, TxEnvelope, TxLegacy,
    },
    eips::{eip2718::Encodable2718 as _, eip2930::AccessListItem, eip7702::Authorization},
    primitives::{Address, B256, Bytes, Signature, TxKind, U256, bytes},
};
use ande_execution::{
    Attributes, EmbeddedExecutor, EvmConfig, EvmGenesis, Executor as _, NoSenders,
    state::{StateExport, StateOptions},
};
use ande_primitives::{
    Block, Certificate, Commit, CommitSignature, Committee, Domain, Epoch, EpochSet, Era, Header,
    Height, Member, QuorumFraction, ScheduleMode, ScheduleRules, Skip, ValidatorKey,
};
use ande_store::ChainIdentity;
use serde_json::{Map, json};
use tokio::runtime::{Builder, Runtime};

pub(crate) const CHAIN_ID: u64 = 6174;
const FEE: u128 = 2_000_000_000;
/// Emits a log when it is called. State sync sends its storage in a chunk of its own.
const CONTRACT: Address = Address::repeat_byte(0xc0);

pub(crate) static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().enable_time().build().unwrap());
pub(crate) static SAMPLE: LazyLock<Sample> = LazyLock::new(|| RUNTIME.block_on(Sample::new()));

pub(crate) struct Sample {
    pub(crate) identity: ChainIdentity,
    pub(crate) domain: Domain,
    pub(crate) set: EpochSet,
    pub(crate) commits: Vec<Commit>,
    /// The state after the last block.
    pub(crate) state: StateExport,
    _executor: EmbeddedExecutor,
}

fn key() -> ValidatorKey {
    ValidatorKey::from_bytes(&[1; 32]).unwrap()
}

fn signature(digest: B256) -> Signature {
    Signature::from_raw(key().sign_digest(digest).unwrap().as_bytes()).unwrap()
}

fn sign<T: SignableTransaction<Signature>>(tx: T) -> Bytes
where
    TxEnvelope: From<Signed<T>>,
{
    let signature = signature(tx.signature_hash());
    TxEnvelope::from(tx.into_signed(signature)).encoded_2718().into()
}

/// One valid transaction of each type, with nonces from 0.
pub(crate) fn transactions() -> Vec<Bytes> {
    let (chain_id, gas_limit, to) = (CHAIN_ID, 100_000, TxKind::Call(CONTRACT));
    let item = AccessListItem { address: CONTRACT, storage_keys: vec![B256::with_last_byte(1)] };
    let authorization = Authorization { chain_id: U256::ZERO, address: CONTRACT, nonce: 9 };
    let authorized = signature(authorization.signature_hash());
    let call = [&[0xa9, 0x05, 0x9c, 0xbb], &CONTRACT.into_word()[..], &[7; 32]].concat();
    vec![
        sign(TxLegacy {
            chain_id: Some(chain_id),
            gas_price: FEE,
            gas_limit,
            input: bytes!("6001610100526312345678505f5ff3"),
            ..Default::default()
        }),
        sign(TxEip2930 {
            chain_id,
            nonce: 1,
            gas_price: FEE,
            gas_limit,
            to,
            access_list: vec![item].into(),
            ..Default::default()
        }),
        sign(TxEip1559 {
            chain_id,
            nonce: 2,
            max_fee_per_gas: FEE,
            gas_limit,
            to,
            value: U256::from(5_000_000),
            input: call.into(),
            ..Default::default()
        }),
        sign(TxEip7702 {
            chain_id,
            nonce: 3,
            max_fee_per_gas: FEE,
            gas_limit,
            authorization_list: vec![authorization.into_signed(authorized)],
            ..Default::default()
        }),
    ]
}

fn genesis() -> EvmGenesis {
    let word = |number: u16| B256::from(U256::from(number)).to_string();
    let storage: Map<_, _> = (1..=520).map(|slot| (word(slot), word(1).into())).collect();
    let mut alloc: Map<_, _> = (0x10..0x30)
        .map(|byte| (Address::repeat_byte(byte).to_string(), json!({ "balance": "0x1" })))
        .collect();
    let mut add = |address: Address, account| alloc.insert(address.to_string(), account);
    add(key().address(), json!({ "balance": "0xde0b6b3a7640000" }));
    add(CONTRACT, json!({ "balance": "0x0", "code": "0x5f60205fa1", "storage": storage }));
    add(Address::repeat_byte(0xc1), json!({ "balance": "0x1", "storage": { word(1): word(2) } }));
    let genesis = json!({
        "config": {
            "chainId": CHAIN_ID, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0,
            "berlinBlock": 0, "londonBlock": 0, "mergeNetsplitBlock": 0, "terminalTotalDifficulty": 0,
            "shanghaiTime": 0, "cancunTime": 0, "pragueTime": 0
        },
        "nonce": "0x0", "timestamp": "0x0", "extraData": "0x", "gasLimit": "0x1c9c380", "difficulty": "0x0",
        "coinbase": Address::ZERO, "baseFeePerGas": "0x3b9aca00", "alloc": alloc
    });
    EvmGenesis::from_json(&genesis.to_string()).unwrap()
}

impl Sample {
    async fn new() -> Self {
        let (genesis, dir) = (genesis(), tempfile::tempdir().unwrap());
        let identity = ChainIdentity {
            l1_chain_id: 1,
            consensus: Address::repeat_byte(1),
            coordinator: Address::repeat_byte(2),
            l2_chain_id: CHAIN_ID,
            genesis_hash: genesis.hash(),
        };
        let domain = Domain::new(1, identity.consensus, CHAIN_ID);
        let proposer = key().address();
        let set = EpochSet {
            era: Era(0),
            epoch: Epoch(0),
            set_id: 1,
            seed: B256::ZERO,
            rules: ScheduleRules::new(ScheduleMode::RoundRobin, 5, 24, 10).unwrap(),
            quorum: QuorumFraction::TWO_THIRDS,
            committee: Committee::new(vec![Member { signer: proposer, weight: 1, id: 1 }]).unwrap(),
            l1_block: 1,
        };
        // The directory is removed on return. The state stays readable through its open files.
        let config = EvmConfig { genesis, dir: dir.path().into(), state: StateOptions::default() };
        let executor = EmbeddedExecutor::open(config, Arc::new(NoSenders)).unwrap();
        let (mut parent_hash, mut execution_hash) = (identity.genesis_hash, identity.genesis_hash);
        let mut commits = Vec::new();
        for (number, transactions) in (1..).zip([Vec::new(), transactions()]) {
            let (count, timestamp_ms) = (transactions.len(), 1_700_000_000_000 + 1_000 * number);
            let attributes = Attributes {
                number,
                timestamp_ms,
                fee_recipient: CONTRACT,
                parent_execution_hash: execution_hash,
                parent_consensus_hash: parent_hash,
            };
            let payload = executor.propose(attributes, transactions).await.unwrap();
            assert_eq!(payload.transactions.len(), count);
            execution_hash = payload.hash();
            executor.commit(execution_hash).await.unwrap();
            let header = Header {
                l2_chain_id: CHAIN_ID,
                era: set.era,
                epoch: set.epoch,
                height: Height(number),
                skip: Skip(number as u32 - 1),
                parent_hash,
                proposer,
                timestamp_ms,
                forced_up_to: 0,
                forced_acc: B256::ZERO,
                execution_hash,
            };
            parent_hash = header.hash();
            let mut certificate = Certificate::without_votes(&header);
            let signature = key().sign_digest(domain.vote_digest(&certificate.vote())).unwrap();
            certificate.signatures.push(CommitSignature { signer: proposer, signature });
            let block =
                Block { header, execution: payload.header, transactions: payload.transactions };
            commits.push(Commit { block, certificate });
        }
        executor.flush().await.unwrap();
        let state = executor.reader().export().unwrap();
        Self { identity, domain, set, commits, state, _executor: executor }
    }
}
