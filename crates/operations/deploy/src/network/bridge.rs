//! The table `[bridge]` of `network.toml`, and the transactions that follow from it.

use alloy::{
    primitives::{Bytes, U256},
    sol_types::{SolCall as _, SolValue as _},
};
use ande_client::{amount::wei, proposal::Part};
use ande_contracts::{
    AndeAttesters, AndeBridge,
    AndeBridgeProxy::{BridgeTerms, Committee},
    AndeExit,
};
use url::Url;

use super::{
    file,
    roles::Roles,
    source::Source,
    spec::{Bridge, DAY, SPARE_ATTESTERS, TokenCap},
    steps::Addresses,
};
use crate::{
    implementations,
    step::{self, Contract, Step},
};

/// The decimals of most tokens, which the bridge also assumes for a token without `decimals()`.
pub(super) const USUAL_DECIMALS: u8 = 18;
/// With more decimals, a large cap would not fit into 256 bits.
const MAX_DECIMALS: u64 = 36;

/// Checks the table.
pub(super) fn read(source: &Source, table: &file::Bridge, roles: &mut Roles<'_>) -> Bridge {
    let attesters =
        source.list("bridge.attesters", &table.attesters, 1..=32, "entries { address, url }");
    let count = attesters.len().max(1) as u64;
    let threshold = table.threshold.unwrap_or(default_threshold(count));
    let threshold = U256::from(source.number("bridge.threshold", threshold, count / 2 + 1..=count));
    let (mut keys, mut endpoints) = (Vec::new(), Vec::new());
    for (key, attester) in attesters {
        keys.push(roles.read(&format!("{key}.address"), &attester.address));
        endpoints.push(endpoint(source, &format!("{key}.url"), &attester.url));
    }
    let (delay, cap) =
        (table.withdrawal_delay_seconds.unwrap_or(DAY), table.deposit_cap_ether.as_ref());
    Bridge {
        committee: Committee { keys, endpoints, threshold },
        delay: source.number("bridge.withdrawal_delay_seconds", delay, 1..=7 * DAY),
        cap: source.amount("bridge.deposit_cap_ether", cap, Some(wei(1_000))),
        token_caps: token_caps(source, &table.token_caps),
    }
}

/// Returns more than two thirds of `count`, or less to leave spare members, but always a majority.
fn default_threshold(count: u64) -> u64 {
    (count * 2 / 3 + 1).min(count.saturating_sub(SPARE_ATTESTERS)).max(count / 2 + 1)
}

/// Checks the URL of an attester, which the contract publishes.
fn endpoint(source: &Source, key: &str, url: &str) -> String {
    let text = source.text(key, url, 256);
    match Url::parse(&text) {
        Ok(url) if !url.username().is_empty() || url.password().or(url.query()).is_some() => {
            source.problem(key, "becomes public: remove the user, password and query");
        }
        Ok(url) if ["http", "https"].contains(&url.scheme()) => {}
        _ if text.is_empty() => {}
        _ => source.problem(key, "must be a URL such as https://attester.example"),
    }
    text
}

/// The file names each token's decimals, so that it determines the transaction without L1.
fn token_caps(source: &Source, list: &[file::TokenCap]) -> Vec<TokenCap> {
    let mut caps = Vec::<TokenCap>::new();
    for (key, cap) in source.list("bridge.token_caps", list, 0..=64, "entries { address, amount }")
    {
        let address = format!("{key}.address");
        let token = source.address(&address, &cap.address);
        if !token.is_zero() && caps.iter().any(|it| it.token == token) {
            source.problem(&address, "repeats an earlier entry; list each token once");
        }
        let decimals = cap.decimals.unwrap_or(USUAL_DECIMALS.into());
        let decimals = source.number(&format!("{key}.decimals"), decimals, 0..=MAX_DECIMALS) as u8;
        let amount = source.units(&format!("{key}.amount"), cap.amount.as_ref(), decimals);
        caps.push(TokenCap { token, decimals, amount });
    }
    caps
}

/// Returns the steps that deploy the implementations, the bridge and the token factory.
pub(super) fn deploy(bridge: &Bridge, at: &Addresses) -> Vec<Step> {
    let terms = BridgeTerms {
        consensus: at.core.consensus,
        delay: bridge.delay,
        cap: bridge.cap,
        capsTokens: true,
        tokenFactory: at.token_factory,
    };
    let Committee { keys, endpoints, threshold } = bridge.committee.clone();
    let members = AndeAttesters::Committee { keys, endpoints, threshold };
    let admin = (at.core.consensus, Part::Attesters.release_address(), members.clone());
    let proxy = |part: Part, address, initializer: Vec<u8>| {
        let arguments = (at.core.admin, part.release_address(), Bytes::from(initializer));
        let contract = Contract::new("AndeProxy", address, arguments.abi_encode_params());
        Contract { label: format!("{} (proxy)", part.code().name), ..contract }
    };
    let mut main = step::bridge(at.bridge, terms, bridge.committee.clone());
    main.contracts.extend([
        Contract::new("AndeAdmin", at.core.admin, admin.abi_encode_params()),
        proxy(
            Part::Attesters,
            at.attesters,
            AndeAttesters::initializeCall { members }.abi_encode(),
        ),
        proxy(Part::Exit, at.exit, AndeExit::initializeCall::new((at.bridge,)).abi_encode()),
    ]);
    let beacon = (Part::TokenBridge.release_address(), at.core.admin).abi_encode_params();
    let factory =
        step::token_factory(at.token_factory, at.bridge).with_inner("UpgradeableBeacon", beacon);
    Part::BRIDGE.into_iter().flat_map(implementations::steps).chain([main, factory]).collect()
}

/// Returns the step that sets the caps of the listed tokens, if there are any.
pub(super) fn cap_tokens(bridge: &Bridge, at: &Addresses) -> Option<Step> {
    let set = |cap: &TokenCap| AndeBridge::setCapCall::new((cap.token, cap.amount)).abi_encode();
    let calls: Vec<_> = bridge.token_caps.iter().map(set).collect();
    (!calls.is_empty()).then(|| at.core.set_up("set the token caps", at.bridge, calls, false))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_threshold_leaves_two_spare_members_if_a_majority_allows_it() {
        let counts = [1, 2, 3, 4, 5, 6, 7, 8, 32];
        assert_eq!(counts.map(default_threshold), [1, 2, 2, 3, 3, 4, 5, 6, 22]);
    }
}
