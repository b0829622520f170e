//! The contracts of the benchmark's genesis. Each spends its gas on one resource.

use alloy_primitives::{Address, Bytes, U256, bytes};
use serde_json::{Value, json};

/// Emits empty logs: about 43,000 with 2^24 gas.
pub(super) const LOGGER: Address = Address::repeat_byte(0xb1);
/// Emits one log, and then calls [`LOGGER`].
pub(super) const RARE: Address = Address::repeat_byte(0xb2);
/// Verifies the KZG proof in its input. Reading `BALANCE(GAS)` makes its access list grow in every run.
pub(super) const SLOW: Address = Address::repeat_byte(0xb3);
/// Stops at once if it has more gas than its input names, and otherwise verifies KZG proofs until it
/// fails. Nearly every step of an estimate's binary search therefore uses all its gas.
pub(super) const PICKY: Address = Address::repeat_byte(0xb4);
/// Calls an empty account about 145,000 times with 2^24 gas, and reverts.
pub(super) const CALLER: Address = Address::repeat_byte(0xb5);
/// Fills transient storage.
pub(super) const HOARDER: Address = Address::repeat_byte(0xb6);
/// Writes [`WRITTEN_SLOTS`] slots, starting at the one that its input names, and emits a log. Its code
/// has the maximum size.
pub(super) const WRITER: Address = Address::repeat_byte(0xb7);
pub(super) const WRITTEN_SLOTS: usize = 100;
const MAX_CODE_BYTES: usize = 24_576;

/// Creation code that creates a second contract.
pub(super) const FACTORY: Bytes = bytes!("6760015f5360015ff35f52600860185ff05060015f5360015ff3");

/// A valid input of the point evaluation precompile.
const KZG_PROOF: Bytes = bytes!(
    "01e798154708fe7789429634053cbf9f99b619f9f084048927333fce637f549b"
    "564c0a11a0f704f4fc3e8acfe0f8245f0ad1347b378fbf96e206da11a5d36306"
    "24d25032e67a7e6a4910df5834b8fe70e6bcfeeac0352434196bdf4b2485d5a1"
    "8f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7"
    "873033e038326e87ed3e1276fd140253fa08e9fc25fb2d9a98527fc22a2c9612fbeafdad446cbc7bcdbdcd780af2c16a"
);
const COPY_PROOF: &str = "60c05f5f37";
const VERIFY_PROOF: &str = "5f5f60c05f600a5afa50";

/// Returns the input of [`SLOW`] and [`PICKY`].
pub(super) fn slow_input(least_gas: u64) -> Bytes {
    [&KZG_PROOF[..], &U256::from(least_gas).to_be_bytes::<32>()].concat().into()
}

/// Returns code that runs `start`, and repeats `body` while more than 60,000 gas is left.
fn repeat(start: &str, body: &str) -> String {
    format!("{start}5b{body}61ea605a1160{:02x}57", start.len() / 2)
}

/// Returns the contracts in the format of a genesis file's `alloc`.
pub(super) fn allocation() -> Value {
    let writer = format!("5f35{}5f5fa0", "808055600101".repeat(WRITTEN_SLOTS));
    let contracts = [
        (LOGGER, repeat("", &"5f5fa0".repeat(20))),
        (RARE, format!("5f5fa05f5f5f5f5f73{LOGGER:x}5af1")),
        (SLOW, repeat(&format!("5a3150{COPY_PROOF}"), VERIFY_PROOF)),
        (PICKY, format!("{COPY_PROOF}60c0355a11601b575b{VERIFY_PROOF}600d565b")),
        (CALLER, repeat("", "5f5f5f5f61ffff5afa50") + "5f5ffd"),
        (HOARDER, repeat("", &"5a5a5d".repeat(20))),
        (WRITER, format!("{writer:0<width$}", width = 2 * MAX_CODE_BYTES)),
    ];
    let account = |code| json!({ "balance": "0x0", "code": format!("0x{code}") });
    contracts.into_iter().map(|(address, code)| (address.to_string(), account(code))).collect()
}
