//! Executed blocks of one kind of load, the same in every run.

use std::{fs, path::Path, sync::Arc};

use alloy::sol_types::SolValue as _;
use alloy_consensus::TxEip1559;
use alloy_primitives::{Address, B256, TxKind, U256, hex};
use ande_batch_codec::{BatchTip, Built, TRANSACTION_DATA_BYTES};
use ande_batcher::{CutRules, OpenBatch};
use ande_contracts::{AndeForks, AndeRewards, AndeToken};
use ande_deploy::genesis::{
    FUNDED_ACCOUNTS, L2_CHAIN_ID, account_key, genesis_file, write_genesis,
};
use ande_devnet::sign;
use ande_execution::{
    Attributes, EmbeddedExecutor, EvmConfig, EvmGenesis, Executor as _, NoSenders,
};
use ande_primitives::{
    Block, Certificate, Commit, CommitSignature, Domain, EpochSet, Header, Height, Skip,
    ValidatorKey,
};
use eyre::{Result, ensure};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde::Serialize;
use serde_json::{Value, json};

use crate::large_state::account;

const START: u64 = 1_800_000_000;
/// The first accounts are tokens; the very first is the exchange too.
const TOKENS: u64 = 20;
/// Their code, for the bloom filters: logs its caller and its first argument.
const LOGGER: &str = "0x600435335f5f5fa300";

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) enum Load {
    Transfers,
    Tokens,
    Swaps,
    Creations,
}

impl Load {
    fn transaction(self, random: &mut StdRng, sender: Address, time: u64) -> TxEip1559 {
        let somebody = account(random.random_range(TOKENS..100_000));
        let [token, other] = [(); 2].map(|()| account(random.random_range(0..TOKENS)));
        // People type few digits.
        let amount =
            U256::from(random.random_range(1..1_000) * 10u64.pow(random.random_range(12..16)));
        let estimate = random.random_range(50_000..200_000);
        let (to, value, input, gas_limit) = match self {
            Self::Transfers => (somebody.into(), amount, Vec::new(), 21_000),
            Self::Tokens => {
                let input = [&hex!("a9059cbb")[..], &(somebody, amount).abi_encode()].concat();
                (token.into(), U256::ZERO, input, estimate)
            }
            Self::Swaps => {
                // swapExactTokensForTokens
                let arguments =
                    (amount, random.random::<u64>(), vec![token, other], sender, time + 1_800);
                let input = [&hex!("38ed1739")[..], &arguments.abi_encode_params()].concat();
                (account(0).into(), U256::ZERO, input, estimate)
            }
            Self::Creations => {
                let code = [&AndeToken::BYTECODE, &AndeForks::BYTECODE, &AndeRewards::BYTECODE]
                    [random.random_range(0..3)];
                let input = [&code[..], &(somebody, 86_400u64).abi_encode()].concat();
                (TxKind::Create, U256::ZERO, input, 2_000_000 + estimate)
            }
        };
        let tip = 1_000_000 * random.random_range(1..4);
        let (input, max_fee_per_gas) = (input.into(), 2_000_000_000 + tip);
        TxEip1559 {
            chain_id: L2_CHAIN_ID,
            to,
            value,
            input,
            gas_limit,
            max_fee_per_gas,
            max_priority_fee_per_gas: tip,
            ..TxEip1559::default()
        }
    }
}

pub(super) fn genesis(dir: &Path) -> Result<EvmGenesis> {
    write_genesis(dir, ande_deploy::genesis::Executor::Evm, L2_CHAIN_ID)?;
    let mut genesis: Value = serde_json::from_slice(&fs::read(genesis_file(dir))?)?;
    for token in (0..TOKENS).map(account) {
        genesis["alloc"][token.to_string()] = json!({ "balance": "0x0", "code": LOGGER });
    }
    Ok(EvmGenesis::from_json(&genesis.to_string())?)
}

/// What blocks there are, and for how long a batch waits.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Case {
    pub(super) load: Load,
    pub(super) per_block: usize,
    pub(super) block_ms: u64,
    /// None with a backlog: then bytes end the batch.
    pub(super) batch_seconds: Option<u64>,
}

/// The chain of four validators.
pub(super) struct Chain {
    pub(super) domain: Domain,
    pub(super) set: EpochSet,
    pub(super) genesis: BatchTip,
    /// Ascending by address.
    keys: Vec<ValidatorKey>,
    executor: EmbeddedExecutor,
    random: StdRng,
    nonces: Vec<u64>,
}

impl Chain {
    pub(super) fn new(config: EvmConfig) -> Result<Self> {
        let (keys, set) = crate::validators::equal(4)?;
        Ok(Self {
            domain: Domain::new(1, Address::ZERO, L2_CHAIN_ID),
            set,
            genesis: BatchTip::genesis(L2_CHAIN_ID, config.genesis.hash()),
            keys,
            executor: EmbeddedExecutor::open(config, Arc::new(NoSenders))?,
            random: StdRng::seed_from_u64(1),
            nonces: vec![0; FUNDED_ACCOUNTS],
        })
    }

    /// The blocks of its first batch, as nodes cut it.
    pub(super) async fn first_batch(&mut self, case: Case) -> Result<Vec<Commit>> {
        let interval_ms = case.batch_seconds.map_or(u64::MAX, |seconds| seconds * 1_000);
        let rules = CutRules {
            interval_ms,
            idle_interval_ms: interval_ms,
            max_data_bytes: TRANSACTION_DATA_BYTES,
        };
        let mut open = OpenBatch::after(self.genesis, Some(START * 1_000));
        loop {
            let parent =
                open.commits.last().map_or(self.genesis.last_block_hash, |it| it.block.hash());
            let block = self.block(case, parent).await?;
            open.commits.push(self.certify(block)?);
            if let Some(Built { header, .. }) = open.close(&rules, &self.set)? {
                open.commits.retain(|commit| commit.block.height() <= header.end_height);
                return Ok(open.commits);
            }
        }
    }

    async fn block(&mut self, case: Case, parent_hash: B256) -> Result<Block> {
        let head = self.executor.head().await;
        let (height, mut raws) = (Height(head.number + 1), Vec::new());
        let time_ms = START * 1_000 + height.0 * case.block_ms;
        for _ in 0..case.per_block {
            let sender = self.random.random_range(0..FUNDED_ACCOUNTS);
            let key = account_key(sender)?;
            let tx = case.load.transaction(&mut self.random, key.address(), time_ms / 1_000);
            raws.push(sign(&key, TxEip1559 { nonce: self.nonces[sender], ..tx })?.raw);
            self.nonces[sender] += 1;
        }
        let timestamp_ms = time_ms + self.random.random_range(0..20);
        let proposer = self.set.proposer_address(height, Skip(0));
        let attributes = Attributes {
            number: height.0,
            timestamp_ms,
            fee_recipient: proposer,
            parent_execution_hash: head.hash,
            parent_consensus_hash: parent_hash,
        };
        let payload = self.executor.propose(attributes, raws).await?;
        ensure!(payload.transactions.len() == case.per_block, "a transaction was left out");
        self.executor.commit(payload.hash()).await?;
        let header = Header {
            l2_chain_id: L2_CHAIN_ID,
            era: self.set.era,
            epoch: self.set.epoch,
            height,
            skip: Skip(0),
            parent_hash,
            proposer,
            timestamp_ms,
            forced_up_to: 0,
            forced_acc: B256::ZERO,
            execution_hash: payload.hash(),
        };
        Ok(Block { header, execution: payload.header, transactions: payload.transactions })
    }

    fn certify(&self, block: Block) -> Result<Commit> {
        let mut certificate = Certificate::without_votes(&block.header);
        let digest = self.domain.vote_digest(&certificate.vote());
        for key in &self.keys[..3] {
            certificate.signatures.push(CommitSignature {
                signer: key.address(),
                signature: key.sign_digest(digest)?,
            });
        }
        Ok(Commit { block, certificate })
    }
}
