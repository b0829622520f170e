use alloy::providers::Provider as _;
use alloy_primitives::{Address, B256, U256};
use ande_batcher::{BatcherConfig, DataChoice};
use ande_config::{RawConfig, usable};
use ande_contracts::RunningChainCoordinator;
use ande_execution::BridgeLink;
use ande_l1::{
    Finality, L1Config, L1Reader,
    test_support::{Plan, TestL1},
};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::*;
use crate::{deployment::check_risks, error::PreflightError, fees};

const BILLION: u64 = 1_000_000_000;
/// A Unix time that no test reaches.
const LATER: u64 = 9_000_000_000;
type Change = fn(&mut RawConfig);

/// The configuration of a validator that others can reach. Nothing here connects to the advertised
/// address.
fn config(gas_limit: u64, has_osaka: bool, change: Change) -> (NodeConfig, TempDir) {
    scheduled(gas_limit, has_osaka, &json!({}), change)
}

/// Like [`config`], with these further keys in the `config` of the genesis, and a bridge.
fn scheduled(
    gas_limit: u64,
    has_osaka: bool,
    keys: &Value,
    change: Change,
) -> (NodeConfig, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let mut genesis = json!({
        "config": {
            "chainId": 6174, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0,
            "berlinBlock": 0, "londonBlock": 0, "terminalTotalDifficulty": 0, "shanghaiTime": 0, "cancunTime": 0,
        },
        "gasLimit": format!("{gas_limit:#x}"), "difficulty": "0x0", "baseFeePerGas": "0x1", "alloc": {},
    });
    if has_osaka {
        genesis["config"]["pragueTime"] = 0.into();
        genesis["config"]["osakaTime"] = 0.into();
    }
    let mut raw = usable();
    raw.p2p.advertise = Some("validator.example:30303".into());
    change(&mut raw);
    let config = NodeConfig::check(raw, dir.path(), None).unwrap();
    for (key, value) in keys.as_object().unwrap() {
        genesis["config"][key] = value.clone();
        let link = BridgeLink { l1_chain_id: config.l1.chain_id, bridge: Address::repeat_byte(1) };
        for (address, account) in link.accounts(ande_contracts::rollup::gate_accounts()) {
            genesis["alloc"][address.to_string()] = json!(account);
        }
    }
    std::fs::write(dir.path().join("genesis.json"), genesis.to_string()).unwrap();
    ande_config::genesis_hash(&config).unwrap();
    (config, dir)
}

#[test]
fn each_risk_names_its_remedy() {
    let cases: [(u64, bool, Change, &[&str]); 10] = [
        (REACHABLE_GAS_LIMIT, true, |_| {}, &[]),
        (UNCAPPED_GAS_LIMIT, false, |_| {}, &[]),
        (UNCAPPED_GAS_LIMIT + 1, false, |_| {}, &["osakaTime"]),
        (BILLION, true, |_| {}, &["set pool.min_tip"]),
        (BILLION, true, |raw| raw.pool.min_tip = 1, &[]),
        (BILLION, false, |raw| raw.p2p.advertise = None, &[]),
        (30_000_000, true, |raw| raw.chain.block_time_ms = 5_000, &[]),
        (30_000_000, true, |raw| raw.chain.block_time_ms = 5_001, &["block_time_ms"]),
        (30_000_000, true, |raw| raw.chain.block_time_ms = 200, &[]),
        (
            30_000_000,
            true,
            |raw| raw.consensus.propose_timeout_ms = Some(2_999),
            &["propose_timeout_ms"],
        ),
    ];
    for (gas_limit, has_osaka, change, remedies) in cases {
        let (config, _dir) = config(gas_limit, has_osaka, change);
        let risks = config_risks(&config);
        assert_eq!(risks.len(), remedies.len(), "{remedies:?}: {risks:?}");
        for (risk, remedy) in risks.iter().zip(remedies) {
            assert!(risk.contains(remedy), "{risk}");
            assert!(crate::remarks(&config).contains(risk));
        }
    }
}

#[test]
fn risks_follow_the_scheduled_fees_and_gas_limits() {
    let limit =
        |time: u64, limit: u64| json!({ "gasLimits": [{ "time": time, "gasLimit": limit }] });
    let mut after_osaka = limit(LATER, REACHABLE_GAS_LIMIT);
    (after_osaka["pragueTime"], after_osaka["osakaTime"]) = (0.into(), LATER.into());
    let off_later = json!({ "fees": [{ "time": 0 }, { "time": LATER, "enabled": false }] });
    for (gas_limit, has_osaka, keys, remedy) in [
        (BILLION, true, json!({ "fees": [{ "time": 0 }] }), None),
        (BILLION, true, json!({ "fees": [{ "time": LATER }] }), Some("set pool.min_tip")),
        (BILLION, true, off_later, Some("set pool.min_tip")),
        (BILLION, true, limit(5, REACHABLE_GAS_LIMIT), None),
        (REACHABLE_GAS_LIMIT, true, limit(LATER, BILLION), Some("set pool.min_tip")),
        (UNCAPPED_GAS_LIMIT, false, limit(LATER, REACHABLE_GAS_LIMIT), Some("osakaTime")),
        (UNCAPPED_GAS_LIMIT, false, after_osaka, None),
    ] {
        let (config, _dir) = scheduled(gas_limit, has_osaka, &keys, |_| {});
        let risks = config_risks(&config);
        assert_eq!(risks.len(), usize::from(remedy.is_some()), "{keys}: {risks:?}");
        assert!(risks.iter().zip(remedy).all(|(risk, remedy)| risk.contains(remedy)), "{risks:?}");
    }
}

#[test]
fn posting_that_the_fund_does_not_cover_is_only_a_warning() {
    type Edit = fn(&mut BatcherConfig);
    let cases: [(Edit, u64, Option<&str>); 6] = [
        (|_| {}, 15_000_000, None),
        (|_| {}, 100_000_000, Some("lower batchGas")),
        (|it| it.data = DataChoice::Blobs, 21_000, Some("batcher.data = ")),
        (|it| it.data = DataChoice::BySize(5), 21_000, Some("remove batcher.max_calldata_bytes")),
        (|it| it.data = DataChoice::Celestia, 21_000, Some("Celestia")),
        (|it| it.max_blobs = 0, 21_000, Some("raise batcher.max_blobs")),
    ];
    for (edit, batch_gas, remedy) in cases {
        let warnings = |keys: Value, change: Change| {
            let (mut config, _dir) = scheduled(REACHABLE_GAS_LIMIT, true, &keys, change);
            edit(&mut config.batcher);
            let warnings = fees::config_warnings(&config);
            assert!(config_risks(&config).is_empty());
            assert!(warnings.iter().all(|warning| crate::remarks(&config).contains(warning)));
            warnings
        };
        let keys = json!({ "fees": [{ "time": LATER, "batchGas": batch_gas }] });
        let found = warnings(keys.clone(), |raw| raw.l1.chain_id = Some(1));
        assert_eq!(found.len(), usize::from(remedy.is_some()), "{remedy:?}: {found:?}");
        assert!(found.iter().zip(remedy).all(|(it, remedy)| it.contains(remedy)), "{found:?}");
        assert!(warnings(keys, |_| {}).is_empty(), "the L1 is anvil");
        assert!(warnings(json!({}), |raw| raw.l1.chain_id = Some(1)).is_empty());
    }
}

#[tokio::test]
async fn only_a_new_chain_is_rejected() {
    let l1 = TestL1::start(Plan { rotation: 10, windows: 3, min_validators: 1 }).await;
    let reader = L1Reader::connect(l1.config(Finality::Finalized)).unwrap();
    let check = async |gas_limit, has_data| {
        let (mut config, _dir) = config(gas_limit, true, |_| {});
        config.l1 = l1.config(Finality::Finalized);
        check_risks(&reader, &config, has_data).await
    };
    assert!(matches!(check(REACHABLE_GAS_LIMIT, false).await, Ok(None)));
    let rejected = check(REACHABLE_GAS_LIMIT + 1, false).await;
    std::assert_matches!(rejected, Err(PreflightError::UnsafeSettings(_)));
    assert!(matches!(check(REACHABLE_GAS_LIMIT + 1, true).await, Ok(None)));

    // A node without data joins a chain that has blocks: this coordinator takes over at height 30.
    let running = RunningChainCoordinator::deploy(l1.bank(), l1.consensus, 30, 1).await.unwrap();
    let (mut joining, _dir) = config(REACHABLE_GAS_LIMIT + 1, true, |_| {});
    joining.l1 = L1Config { coordinator: *running.address(), ..l1.config(Finality::Finalized) };
    assert!(matches!(check_risks(&reader, &joining, false).await, Ok(None)));

    let warns = async |keys: Value| {
        let (mut config, _dir) = scheduled(REACHABLE_GAS_LIMIT, true, &keys, |_| {});
        config.l1 = l1.config(Finality::Finalized);
        fees::contract_warning(reader.client(), &config).await.unwrap().is_some()
    };
    assert!(warns(json!({})).await, "registration is open");
    assert!(warns(json!({ "fees": [{ "time": 0 }, { "time": 5, "enabled": false }] })).await);
    assert!(!warns(json!({ "fees": [{ "time": LATER }] })).await);

    let contract = AndeConsensus::new(l1.consensus, l1.bank());
    let mut capped = contract.config().call().await.unwrap();
    (capped.maxWeightBps, capped.permissioned) = (3_300, true);
    contract.configure(capped).send().await.unwrap().get_receipt().await.unwrap();
    assert!(!warns(json!({})).await, "registration is closed");
    // Only earlier contracts allow open registration with a cap. This clears
    // `RegistryState.permissioned`, which is bit 40 of slot 3.
    let slot = U256::from(3);
    let mut registry = l1.bank().get_storage_at(l1.consensus, slot).await.unwrap();
    registry.set_bit(40, false);
    l1.rpc("anvil_setStorageAt", (l1.consensus, slot, B256::from(registry))).await;
    let rejected = check(REACHABLE_GAS_LIMIT, false).await.unwrap_err().to_string();
    assert!(rejected.contains("set maxWeightBps to 0"), "{rejected}");
    assert!(matches!(check(REACHABLE_GAS_LIMIT, true).await, Ok(Some(_))));
}
