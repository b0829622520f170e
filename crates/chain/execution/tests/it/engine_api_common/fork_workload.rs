//! Transactions whose results Prague or Osaka change, the same ones for the same seed.

use std::collections::BTreeMap;

use alloy_consensus::TxEip1559;
use alloy_eips::{eip2935, eip7002, eip7251};
use alloy_primitives::{Address, Bytes, TxKind, U256, address, hex};
use ande_primitives::forks::Fork;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use super::{
    COUNTER,
    workload::{MODEXP, SENDERS},
};
use crate::common::{CHAIN_ID, set_code, tx, wallet};

/// How many kinds there are.
pub const KINDS: usize = 14;

pub const P256_VERIFY: Address = address!("0x0000000000000000000000000000000000000100");
/// A hash, its signature and the public key.
pub const P256_SIGNED: [u8; 160] = hex!(
    "1789ed2abe2e8c66c77c4bc14e3e37e5cb75f9ace3d0681044636fff658b4401"
    "4ca7f6f9e370c84273f7da61dd5825ba4d0403ef54ad7ebce3025345c0e9bb9d"
    "770afa40246c119a237e0b36b8b0e079452bc74861318c894378773e5d3c52d1"
    "7eebe79d913e3c75d641295e95abc6a6fc5633211b042c4b584dcbfe25022f02"
    "a4c89d867a71570bd817b86ca37e6ee733a049ac6ded49e5e4a0a338f0562601"
);

/// Makes transactions. Each is valid when all before it are in the chain.
pub struct ForkWorkload {
    random: StdRng,
    with_bls: bool,
    /// Of the wallets with ether, and of as many without.
    nonces: BTreeMap<u64, u64>,
    /// How many of each kind were made.
    pub kinds: BTreeMap<&'static str, usize>,
}

impl ForkWorkload {
    pub fn new(seed: u64, with_bls: bool) -> Self {
        Self {
            random: StdRng::seed_from_u64(seed),
            with_bls,
            nonces: BTreeMap::new(),
            kinds: BTreeMap::new(),
        }
    }

    /// The next transaction, for block `number` with the rules of `fork`.
    pub fn next(&mut self, number: u64, fork: Fork) -> Bytes {
        let sender = self.random.random_range(0..SENDERS);
        let nonce = self.use_nonce(sender);
        let (kind, raw) = if fork >= Fork::Prague && self.random.random_bool(0.4) {
            self.delegation(sender, nonce)
        } else {
            let (kind, to, input) = self.call(number);
            let (input, value) = (input.into(), U256::from(1_000));
            let tx = TxEip1559 { to, input, value, gas_limit: 300_000, ..tx(nonce) };
            (kind, wallet(sender).raw(tx))
        };
        *self.kinds.entry(kind).or_default() += 1;
        raw
    }

    fn use_nonce(&mut self, wallet: u64) -> u64 {
        let next = self.nonces.entry(wallet).or_default();
        std::mem::replace(next, *next + 1)
    }

    fn anybody(&mut self) -> u64 {
        self.random.random_range(0..2 * SENDERS)
    }

    fn delegation(&mut self, sender: u64, nonce: u64) -> (&'static str, Bytes) {
        let codes = [COUNTER, COUNTER, Address::with_last_byte(2), wallet(self.anybody()).address];
        let (code, other) = (*codes.choose(&mut self.random).unwrap(), self.anybody());
        let (kind, accounts, chain_id, code) = match self.random.random_range(0..5) {
            0 => ("delegate oneself", vec![sender], CHAIN_ID, code),
            1 => ("delegate with a sponsor", vec![other], CHAIN_ID, code),
            2 => ("delegate several for all chains", vec![other, self.anybody(), other], 0, code),
            3 => ("end a delegation", vec![other], CHAIN_ID, Address::ZERO),
            _ => ("authorizations that do not count", vec![], CHAIN_ID, code),
        };
        let authorize = |it: &u64| wallet(*it).authorize(chain_id, self.use_nonce(*it), code);
        let mut list: Vec<_> = accounts.iter().map(authorize).collect();
        let called = wallet(*accounts.first().unwrap_or(&other));
        if list.is_empty() {
            list = vec![called.authorize(1, 0, code), called.authorize(CHAIN_ID, 1 << 40, code)];
        }
        (kind, wallet(sender).raw(set_code(nonce, called.address, list)))
    }

    fn call(&mut self, number: u64) -> (&'static str, TxKind, Vec<u8>) {
        let noise: [u8; 600] = self.random.random();
        let ask = |kind, to, input: &[u8]| (kind, TxKind::Create, asking(to, input));
        let somebody = TxKind::Call(wallet(self.anybody()).address);
        match self.random.random_range(0..50) {
            0 => {
                let to = eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS;
                ("withdrawal request", to.into(), noise[..56].to_vec())
            }
            1 => {
                let to = eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS;
                ("consolidation request", to.into(), noise[..96].to_vec())
            }
            2..4 => {
                let mut input = P256_SIGNED;
                input[0] ^= noise[0] & 1;
                ask("P-256", P256_VERIFY, &input)
            }
            4..6 if self.with_bls => {
                // Elements of the field, or points at infinity, or neither.
                let inputs = [(0x0b, 256), (0x0c, 160), (0x0d, 512), (0x0e, 288), (0x0f, 383)];
                let (precompile, input) = match inputs.get(usize::from(noise[0] % 7)) {
                    Some((precompile, length)) => (*precompile, vec![0; *length]),
                    None => {
                        let count = 1 + noise[1] % 2;
                        (0x0f + count, [&[0; 32], &noise[..32]].concat().repeat(count.into()))
                    }
                };
                ask("BLS12-381", Address::with_last_byte(precompile), &input)
            }
            6..9 => ask("MODEXP", Address::with_last_byte(5), &MODEXP),
            9..15 => {
                let block = U256::from(self.random.random_range(0..=number));
                ask("block hash", eip2935::HISTORY_STORAGE_ADDRESS, &block.to_be_bytes::<32>())
            }
            // PUSH2 noise CLZ PUSH0 SSTORE
            15..21 => ("CLZ", TxKind::Create, vec![0x61, noise[0], noise[1], 0x1e, 0x5f, 0x55]),
            21..33 => ("calldata floor", somebody, noise.map(|byte| byte & 3).to_vec()),
            _ => ("call a delegated account", somebody, Vec::new()),
        }
    }
}

/// Init code that calls `to` and stores whether that went well, and a hash of the answer.
fn asking(to: Address, input: &[u8]) -> Vec<u8> {
    let length = u16::try_from(input.len()).unwrap().to_be_bytes();
    [
        // PUSH0 PUSH0 PUSH2 length; DUP1 DUP1 CODESIZE SUB PUSH0 CODECOPY; PUSH0 PUSH20 to
        &hex!("5f5f61")[..],
        &length,
        &hex!("808038035f39" "5f73"),
        to.as_slice(),
        // PUSH3 100000 STATICCALL PUSH0 SSTORE; RETURNDATACOPY of all; its KECCAK256 into slot 1; STOP
        &hex!("620186a0fa5f55" "3d5f5f3e" "3d5f20600155" "00"),
        input,
    ]
    .concat()
}
