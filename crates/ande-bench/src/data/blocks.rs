//! Executed blocks of one kind of load, the same in every run.

use std::{fs, path::Path, sync::Arc};

use alloy::sol_types::SolValue as _;
use alloy_consensus::TxEip1559;
use alloy_primitives::{Address, TxKind, U256, hex, keccak256};
use alloy_rlp::Encodable as _;
use ande_batch::{BatchContent, MAX_BLOB_DATA_BYTES};
use ande_contracts::{AndeForks, AndeRewards, AndeToken};
use ande_devnet::{FUNDED_ACCOUNTS, L2_CHAIN_ID, account_key, genesis_file, sign, write_genesis};
use ande_execution::{
    Attributes, EmbeddedExecutor, EvmConfig, EvmGenesis, Executor as _, NoSenders,
};
use ande_primitives::{
    Block, Certificate, CommitSignature, Epoch, Era, Header, Height, Skip, ValidatorKey,
};
use eyre::{ContextCompat as _, Result, ensure};
use rand::{Rng as _, SeedableRng as _, rngs::StdRng};
use serde::Serialize;
use serde_json::{Value, json};

use crate::large_state::account;

/// A minute of them.
const BLOCKS: u64 = 60;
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
    write_genesis(dir, ande_devnet::Executor::Evm, L2_CHAIN_ID)?;
    let mut genesis: Value = serde_json::from_slice(&fs::read(genesis_file(dir))?)?;
    for token in (0..TOKENS).map(account) {
        genesis["alloc"][token.to_string()] = json!({ "balance": "0x0", "code": LOGGER });
    }
    Ok(EvmGenesis::from_json(&genesis.to_string())?)
}

/// One batch as nodes cut it: it ends early when the next block would not fit uncompressed.
pub(super) async fn batch(config: EvmConfig, load: Load, per_block: usize) -> Result<BatchContent> {
    let mut parent_hash = config.genesis.hash();
    let executor = EmbeddedExecutor::open(config, Arc::new(NoSenders))?;
    let (mut random, mut nonces) = (StdRng::seed_from_u64(1), [0; FUNDED_ACCOUNTS]);
    let (mut blocks, mut bytes) = (Vec::new(), 0);
    for number in 1..=BLOCKS {
        let mut raws = Vec::new();
        for _ in 0..per_block {
            let sender = random.random_range(0..FUNDED_ACCOUNTS);
            let key = account_key(sender)?;
            let tx = load.transaction(&mut random, key.address(), START + number);
            raws.push(sign(&key, TxEip1559 { nonce: nonces[sender], ..tx })?.raw);
            nonces[sender] += 1;
        }
        let (timestamp_ms, proposer) =
            ((START + number) * 1_000 + random.random_range(0..20), account(TOKENS));
        let attributes = Attributes {
            number,
            timestamp_ms,
            fee_recipient: proposer,
            parent_execution_hash: executor.head().await.hash,
            parent_consensus_hash: parent_hash,
        };
        let payload = executor.propose(attributes, raws).await?;
        ensure!(payload.transactions.len() == per_block, "a transaction was left out");
        executor.commit(payload.hash()).await?;
        let header = Header {
            l2_chain_id: L2_CHAIN_ID,
            era: Era(0),
            epoch: Epoch(0),
            height: Height(number),
            skip: Skip(0),
            parent_hash,
            proposer,
            timestamp_ms,
            forced_up_to: 0,
            forced_acc: <_>::default(),
            execution_hash: payload.hash(),
        };
        let block = Block { header, execution: payload.header, transactions: payload.transactions };
        (parent_hash, bytes) = (block.hash(), bytes + block.length());
        if bytes > MAX_BLOB_DATA_BYTES {
            break;
        }
        blocks.push(block);
    }
    let mut certificate =
        Certificate::without_votes(&blocks.last().wrap_err("no block fits")?.header);
    // As large as that of three validators.
    for seed in 0..3 {
        let key = ValidatorKey::from_bytes(&keccak256([seed]))?;
        let signature = key.sign_digest(certificate.block_hash)?;
        certificate.signatures.push(CommitSignature { signer: key.address(), signature });
    }
    Ok(BatchContent { blocks, certificate })
}
