//! Contracts that call a precompile until their gas is gone, and slow inputs for them.

use alloy::{
    primitives::{Address, B256, Bytes, U256, hex},
    signers::SignerSync as _,
};
use ande_client::rpc::{Rpc, RpcError};
use ande_deploy::genesis::account_key;
use eyre::{Result, WrapErr as _, bail, ensure};
use serde_json::{Value, json};

use crate::process::Usage;

/// The highest gas limit of a transaction.
pub(super) const MAX_GAS: u64 = 1 << 24;

const PRECOMPILES: [(u16, &str); 18] = [
    (0x01, "ecrecover"),
    (0x02, "SHA-256"),
    (0x03, "RIPEMD-160"),
    (0x04, "identity"),
    (0x05, "modexp"),
    (0x06, "BN254 add"),
    (0x07, "BN254 mul"),
    (0x08, "BN254 pairing"),
    (0x09, "BLAKE2 F"),
    (0x0a, "KZG"),
    (0x0b, "BLS G1 add"),
    (0x0c, "BLS G1 MSM"),
    (0x0d, "BLS G2 add"),
    (0x0e, "BLS G2 MSM"),
    (0x0f, "BLS pairing"),
    (0x10, "BLS map to G1"),
    (0x11, "BLS map to G2"),
    (0x100, "P256VERIFY"),
];
/// The generator of BN254's group G2.
const BN254_G2: [u8; 128] = hex!(
    "198e9393920d483a7260bfb731fb5d25f1aa493335a9e71297e485b7aef312c2"
    "1800deef121f1e76426a00665e5c4479674322d4f75edadd46debd5cd992f6ed"
    "090689d0585ff075ec9e99ad690c3395bc4b313370b38ef355acdadcd122975b"
    "12c85ea5db8c6deb4aab71808dcb408fe3d1e7690c43d37b4ce6cc0166fa7daa"
);
/// The point, value, commitment and proof of a test vector of c-kzg-4844.
const KZG: [u8; 160] = hex!(
    "73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000000"
    "1522a4a7f34e1ea350ae07c29c96c7e79655aa926122e95fe69fcbd932ca49e9"
    "8f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7"
    "a62ad71d14c5719385c0686f1871430475bf3a00f0aa3f7b8dd99a9abc2160744faf0070725e00b60ad9a026a15b1a8c"
);
/// The hash, signature and key of a test vector of daimo-eth/p256-verifier.
const P256: [u8; 160] = hex!(
    "4cee90eb86eaa050036147a12d49004b6b9c72bd725d39d4785011fe190f0b4d"
    "a73bd4903f0ce3b639bbbf6e8e80d16931ff4bcf5993d58468e8fb19086e8cac"
    "36dbcd03009df8c59286b162af3bd7fcc0450c9aa81be5d10d312af6c66b1d60"
    "4aebd3099c618202fcfe16ae7770b0c49ab5eadf74b754204a3bb6060e44eff3"
    "7618b065f9832de4ca6ca971a7a1adc826d0f7c00181a5fb2ddf79ae00b4e10e"
);

/// A call that spends all its gas in one precompile.
#[derive(Debug)]
pub(super) struct SlowCall {
    pub(super) name: &'static str,
    pub(super) to: Address,
    pub(super) input: Bytes,
    /// The CPU seconds that a node needs for [`MAX_GAS`].
    pub(super) cpu: f64,
}

fn contract(precompile: u16) -> Address {
    Address::left_padding_from(&(0x5104_0000 | u32::from(precompile)).to_be_bytes())
}

/// Returns the contracts for the genesis. Each passes its calldata to its precompile in a loop.
pub(super) fn contracts() -> Value {
    let account = |(precompile, _)| {
        let code = format!("0x365f5f375b5f5f365f61{precompile:04x}5afa50600456");
        (contract(precompile).to_string(), json!({ "balance": "0x0", "code": code }))
    };
    Value::Object(PRECOMPILES.into_iter().map(account).collect())
}

/// Measures several inputs for each precompile on the node with this process ID. Returns the slowest
/// call of each precompile, and the slowest of those first.
pub(super) async fn slowest_calls(rpc: &Rpc, pid: u32) -> Result<Vec<SlowCall>> {
    let mut calls = Vec::new();
    for (precompile, name) in PRECOMPILES {
        let to = contract(precompile);
        let mut slowest = SlowCall { name, to, input: Bytes::new(), cpu: -1.0 };
        for input in inputs(rpc, precompile).await? {
            call(rpc, precompile, &input).await.wrap_err(name)?;
            let (input, before) = (Bytes::from(input), Usage::read(pid)?.cpu);
            let request = json!([{ "to": to, "gas": U256::from(MAX_GAS), "input": input }]);
            let Err(RpcError::Server { .. }) = rpc.call::<Bytes>("eth_call", request).await else {
                bail!("the loop over {name} did not run out of gas");
            };
            let cpu = Usage::read(pid)?.cpu.saturating_sub(before).as_secs_f64();
            if cpu > slowest.cpu {
                slowest = SlowCall { input, cpu, ..slowest };
            }
        }
        calls.push(slowest);
    }
    calls.sort_by(|a, b| b.cpu.total_cmp(&a.cpu));
    Ok(calls)
}

/// Calls a precompile, and fails unless it accepts the input.
async fn call(rpc: &Rpc, precompile: u16, input: &[u8]) -> Result<Vec<u8>> {
    let to = Address::left_padding_from(&precompile.to_be_bytes());
    let request = json!([{ "to": to, "input": hex::encode_prefixed(input) }]);
    let output: Bytes = rpc.call("eth_call", request).await?;
    ensure!(!output.is_empty(), "precompile {precompile} rejects its input");
    Ok(output.into())
}

/// Returns valid inputs, of several sizes where the time per gas depends on the size.
async fn inputs(rpc: &Rpc, precompile: u16) -> Result<Vec<Vec<u8>>> {
    let word = |number: usize| U256::from(number).to_be_bytes_vec();
    let scalar = vec![0xff; 32];
    let field = [&[0; 17][..], &[0xab; 47]].concat();
    let bn254 = call(rpc, 0x07, &[word(1), word(2), scalar.clone()].concat()).await?;
    let (g1, g2) = (call(rpc, 0x10, &field).await?, call(rpc, 0x11, &field.repeat(2)).await?);
    let repeated = |parts: [&[u8]; 2]| [1, 2, 16].map(|count| parts.concat().repeat(count)).into();
    Ok(match precompile {
        0x01 => {
            let hash = B256::repeat_byte(1);
            let signature = account_key(0)?.sign_hash_sync(&hash)?.as_bytes();
            vec![[&hash[..], &word(signature[64].into()), &signature[..64]].concat()]
        }
        0x02..=0x04 => vec![vec![1; 32], vec![1; 4_096]],
        0x05 => [(8, 32), (32, 32), (32, 128), (256, 32)]
            .map(|(size, exponent)| {
                let lengths = [size, exponent, size].map(word).concat();
                [lengths, vec![0xab; size], vec![0xff; exponent], vec![0xfd; size]].concat()
            })
            .into(),
        0x06 => vec![bn254.repeat(2)],
        0x07 => vec![[bn254, scalar].concat()],
        0x08 => repeated([&bn254, &BN254_G2]),
        0x09 => vec![[&100_000_u32.to_be_bytes()[..], &[1; 209]].concat()],
        0x0a => vec![[&[1], &call(rpc, 0x02, &KZG[64..112]).await?[1..], &KZG[..]].concat()],
        0x0b => vec![g1.repeat(2)],
        0x0c => repeated([&g1, &scalar]),
        0x0d => vec![g2.repeat(2)],
        0x0e => repeated([&g2, &scalar]),
        0x0f => repeated([&g1, &g2]),
        0x10 => vec![field],
        0x11 => vec![field.repeat(2)],
        _ => vec![P256.into()],
    })
}
