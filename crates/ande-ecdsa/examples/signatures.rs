//! Time per signature: recovered one by one, and in lists of several sizes.
//!
//!     cargo run --release --package ande-ecdsa --example signatures

use std::time::{Duration, Instant};

use alloy_primitives::{Address, Signature, keccak256};
use ande_ecdsa::{Signed, recover_all};
use secp256k1::{Message, SECP256K1, SecretKey};

/// The fastest of so many runs counts.
const RUNS: usize = 9;

fn main() -> Result<(), secp256k1::Error> {
    let list = (1..=1024).map(signed).collect::<Result<Vec<Signed>, _>>()?;
    let one_by_one = || list.iter().map(Signed::recover).collect::<Vec<Option<Address>>>();
    let (signers, sizes) = (one_by_one(), [1, 2, 8, 16, 64, 512]);
    let mut least = sizes.map(|_| Duration::MAX);
    for _ in 0..RUNS {
        for (size, least) in sizes.into_iter().zip(&mut least) {
            let start = Instant::now();
            let found = match size {
                1 => one_by_one(),
                _ => list.chunks(size).flat_map(recover_all).collect(),
            };
            *least = start.elapsed().min(*least);
            assert_eq!(found, signers);
        }
    }
    for (size, least) in sizes.into_iter().zip(least) {
        println!("{size:4} at once {:5.1} us", least.as_secs_f64() * 1e6 / list.len() as f64);
    }
    Ok(())
}

/// A signature with a key of its own.
fn signed(number: u64) -> Result<Signed, secp256k1::Error> {
    let digest = keccak256(number.to_be_bytes());
    let secret = SecretKey::from_slice(digest.as_slice())?;
    let signature = SECP256K1.sign_ecdsa_recoverable(&Message::from_digest(digest.0), &secret);
    let (parity, bytes) = signature.serialize_compact();
    let signature = Signature::from_bytes_and_parity(&bytes, i32::from(parity) == 1);
    Ok(Signed { digest, signature })
}
