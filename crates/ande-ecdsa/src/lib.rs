//! Who signed what with ECDSA on secp256k1.
//!
//! To find that out takes tens of microseconds, more than all else that a node does with a simple
//! transaction. Processors with AVX2 do it for eight signatures at once in half of the time each,
//! those with AVX-512 in less: see [`recover_all`].

#[cfg(target_arch = "x86_64")]
mod lanes;

use alloy_primitives::{Address, B256, Signature, U256, uint};
use secp256k1::{
    Message, SECP256K1,
    ecdsa::{RecoverableSignature, RecoveryId},
};

/// The largest `s` that is not malleable (EIP-2).
const HALF_ORDER: U256 =
    uint!(0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0_U256);

/// A signature and what it is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signed {
    /// 32 bytes that were signed.
    pub digest: B256,
    /// `r`, `s` and the parity of the point that `r` stands for.
    pub signature: Signature,
}

impl Signed {
    /// The account that signed. None when nobody can have made this signature, or `s` is in the
    /// upper half.
    #[must_use]
    pub fn recover(&self) -> Option<Address> {
        if self.signature.s() > HALF_ORDER {
            return None;
        }
        let parity = if self.signature.v() { RecoveryId::One } else { RecoveryId::Zero };
        let bytes = self.signature.as_bytes();
        let signature = RecoverableSignature::from_compact(&bytes[..64], parity).ok()?;
        let key = SECP256K1.recover_ecdsa(&Message::from_digest(self.digest.0), &signature).ok()?;
        Some(Address::from_raw_public_key(&key.serialize_uncompressed()[1..]))
    }
}

/// What [`Signed::recover`] says of each, in order. Lists of a multiple of eight are best.
#[must_use]
pub fn recover_all(signed: &[Signed]) -> Vec<Option<Address>> {
    #[cfg(target_arch = "x86_64")]
    let found = lanes::recover_all(signed);
    #[cfg(not(target_arch = "x86_64"))]
    let found = vec![None; signed.len()];
    // What was not found is rare, or wrong, or left to this.
    let found = signed.iter().zip(found);
    found.map(|(signed, found)| found.or_else(|| signed.recover())).collect()
}

#[cfg(test)]
mod tests {
    /// The reason stands beside the setting, in the `Cargo.toml` of the workspace.
    #[test]
    fn development_builds_have_no_debug_assertions_here() {
        assert!(!std::hint::black_box(cfg!(debug_assertions)));
    }
}
