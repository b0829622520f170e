//! Time per signature: recovered one by one, and in lists of several sizes, recovered and confirmed by hints.
//!
//!     cargo run --release --package ande-ecdsa --example signatures

use std::time::{Duration, Instant};

use alloy_primitives::{Address, Signature, keccak256};
use ande_ecdsa::{Hint, Signed, confirm_all, recover_all, recover_with_hints};
use secp256k1::{Message, SECP256K1, SecretKey};

/// The fastest of so many runs counts.
const RUNS: usize = 9;

fn main() -> Result<(), secp256k1::Error> {
    let list = (1..=1024).map(signed).collect::<Result<Vec<Signed>, _>>()?;
    let signers: Vec<Address> = list.iter().filter_map(Signed::recover).collect();
    let hinted = list.iter().zip(recover_with_hints(&list));
    let hinted: Vec<_> = hinted.filter_map(|(signed, found)| Some((*signed, found?.1?))).collect();
    let micros = |find: &dyn Fn() -> Vec<Address>| {
        let run = |_| {
            let start = Instant::now();
            assert_eq!(find(), signers);
            start.elapsed()
        };
        (0..RUNS).map(run).fold(Duration::MAX, Duration::min).as_secs_f64() * 1e6
            / list.len() as f64
    };
    for size in [1, 2, 8, 16, 32, 64, 128, 256, 512] {
        let recovered = micros(&|| list.chunks(size).flat_map(recover_all).flatten().collect());
        print!("{size:4} at once: recovered {recovered:5.1} us");
        if Hint::is_supported() && size >= Hint::FEWEST {
            let confirmed =
                micros(&|| hinted.chunks(size).filter_map(confirm_all).flatten().collect());
            print!(", confirmed {confirmed:5.1} us");
        }
        println!();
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
