//! The contracts in a new rollup's genesis. The gate is the admin of all proxies.

use std::collections::BTreeMap;

use alloy::primitives::{Address, B256, Bytes, address};
use alloy_genesis::GenesisAccount;
use ande_primitives::{
    GATE,
    fees::{AndeFees, FUND},
};

use crate::{
    ADMIN_SLOT, AndeGate, AndeTokenGate, CREATE2_FACTORY, IMPLEMENTATION_SLOT,
    code::{AndeArrivals, AndeFeesProxy, AndeGateProxy, AndeTokenBeacon},
};

/// The address of `AndeArrivals`.
const ARRIVALS: Address = address!("0x000000000000000000000000000000000000a4df");
/// The address of `AndeTokenBeacon`.
pub const TOKEN_BEACON: Address = address!("0x000000000000000000000000000000000000a4e0");
/// The salt of the rollup's implementations. With zero, `AndeFees` would get its proxy's address.
pub const SALT: B256 = B256::with_last_byte(1);

/// Returns the gate, the token pairs' beacon, and their code.
pub fn gate_accounts() -> BTreeMap<Address, GenesisAccount> {
    let gate = CREATE2_FACTORY.create2_from_code(SALT, &AndeGate::BYTECODE);
    let token = CREATE2_FACTORY.create2_from_code(SALT, &AndeTokenGate::BYTECODE);
    // `UpgradeableBeacon` has its owner in slot 0, and the implementation in slot 1.
    let beacon = [(B256::ZERO, GATE), (B256::with_last_byte(1), token)];
    BTreeMap::from([
        (GATE, proxy(&AndeGateProxy::DEPLOYED_BYTECODE, gate)),
        (gate, contract(&AndeGate::DEPLOYED_BYTECODE)),
        (ARRIVALS, contract(&AndeArrivals::DEPLOYED_BYTECODE)),
        (TOKEN_BEACON, with_storage(&AndeTokenBeacon::DEPLOYED_BYTECODE, beacon)),
        (token, contract(&AndeTokenGate::DEPLOYED_BYTECODE)),
    ])
}

/// Returns the fee fund and its code.
pub fn fund_accounts() -> BTreeMap<Address, GenesisAccount> {
    let code = CREATE2_FACTORY.create2_from_code(SALT, &AndeFees::BYTECODE);
    BTreeMap::from([
        (FUND, proxy(&AndeFeesProxy::DEPLOYED_BYTECODE, code)),
        (code, contract(&AndeFees::DEPLOYED_BYTECODE)),
    ])
}

fn proxy(code: &Bytes, implementation: Address) -> GenesisAccount {
    with_storage(code, [(ADMIN_SLOT, GATE), (IMPLEMENTATION_SLOT, implementation)])
}

fn with_storage(code: &Bytes, slots: [(B256, Address); 2]) -> GenesisAccount {
    contract(code).with_storage(Some(slots.map(|(slot, it)| (slot, it.into_word())).into()))
}

fn contract(code: &Bytes) -> GenesisAccount {
    GenesisAccount::default().with_nonce(Some(1)).with_code(Some(code.clone()))
}
