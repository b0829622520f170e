//! The key `network`: a [`NetworkFile`] supplies the values that all nodes share, and no other
//! layer may contradict them.

use std::path::Path;

use alloy_primitives::Address;
use figment::{Figment, Metadata};
use serde_json::{Value, json};

use crate::{
    ConfigProblems, NetworkFile, NetworkSettings, NodeConfig,
    chain::ExecutorKind,
    checker::whole_millis,
    origin::{NETWORK_LAYER, Origin, Variable},
};

const NAMESPACE: &str = "celestia.namespace";

/// Adds the values of the network file that `layers` names, if any. `file` is `node.toml`.
///
/// # Errors
/// The network file cannot be read, or another layer gives one of its keys a different value.
pub(super) fn apply(mut layers: Figment, file: &Path) -> Result<Figment, ConfigProblems> {
    let Ok(name) = layers.extract_inner::<String>("network") else { return Ok(layers) };
    let path = file.with_file_name(&name);
    if ande_util::secrets::is_secret(&path) {
        return Err(ConfigProblems(vec![
            "network is a key or a token: name a file instead".into(),
        ]));
    }
    let network = NetworkFile::read(&path)
        .map_err(|error| ConfigProblems(vec![ande_primitives::with_causes(&error)]))?;
    let mut problems = Vec::new();
    for (key, value) in values(&network, &name) {
        // The namespace alone would create a `[celestia]` section on a node that has none.
        if key == NAMESPACE
            && layers.extract_inner::<Value>("celestia").is_ok_and(|it| it.is_null())
        {
            continue;
        }
        let origin = Origin::find(&layers, key);
        let own = layers.extract_inner::<Value>(key).unwrap_or_default();
        if origin != Origin::Default && !is_same(&own, &value) {
            let place = match origin {
                Origin::Environment => "the environment".to_owned(),
                _ => file.display().to_string(),
            };
            let own = ande_util::secrets::without_keys(&own.to_string());
            let theirs = if value.is_null() { "not set".to_owned() } else { value.to_string() };
            problems.push(format!(
                "{key} is {own} in {place}, but {theirs} in the network file {}: remove it from \
                 {place}",
                path.display()
            ));
        } else if let Ok(value) = figment::value::Value::serialize(value) {
            let metadata = Metadata::named(NETWORK_LAYER);
            layers = layers.merge(Variable { metadata, key: key.to_owned(), value });
        }
    }
    if problems.is_empty() { Ok(layers) } else { Err(ConfigProblems(problems)) }
}

/// Returns each key of `node.toml` that the network file sets. `name` is the value of `network`.
fn values(network: &NetworkFile, name: &str) -> [(&'static str, Value); 17] {
    // Without `..`, a new setting does not compile until it has a key here.
    let NetworkSettings {
        mode,
        block_time_ms,
        heartbeat_ms,
        l1_finality,
        batch_interval_ms,
        batch_idle_interval_ms,
        batch_max_data_bytes,
        batch_max_blobs,
        batch_data,
        max_per_delegated_sender,
        celestia_namespace,
    } = &network.settings;
    [
        ("mode", json!(mode)),
        ("chain.l2_chain_id", json!(network.l2_chain_id)),
        ("chain.executor", json!(ExecutorKind::Evm)),
        ("chain.genesis", json!(name)),
        ("chain.block_time_ms", json!(block_time_ms)),
        ("chain.heartbeat_ms", json!(heartbeat_ms)),
        ("l1.chain_id", json!(network.l1_chain_id)),
        ("l1.consensus", json!(network.contracts.consensus.to_string())),
        ("l1.coordinator", json!(network.contracts.coordinator.to_string())),
        ("l1.finality", json!(l1_finality)),
        ("batcher.interval_ms", json!(batch_interval_ms)),
        ("batcher.idle_interval_ms", json!(batch_idle_interval_ms)),
        ("batcher.max_data_bytes", json!(batch_max_data_bytes)),
        ("batcher.max_blobs", json!(batch_max_blobs)),
        ("batcher.data", json!(batch_data)),
        ("pool.max_per_delegated_sender", json!(max_per_delegated_sender)),
        (NAMESPACE, json!(celestia_namespace)),
    ]
}

/// Compares two values. Addresses are equal regardless of their letter case.
fn is_same(own: &Value, theirs: &Value) -> bool {
    let address = |value: &Value| value.as_str()?.parse::<Address>().ok();
    own == theirs || address(own).is_some_and(|own| Some(own) == address(theirs))
}

impl NodeConfig {
    /// Returns the effective values of the settings that validators must share and that no contract
    /// checks, by key. Nodes publish them in their status, so that tools can compare them.
    #[must_use]
    pub fn shared_settings(&self) -> Value {
        let mut settings = json!({
            "chain.block_time_ms": whole_millis(self.chain.block_time),
            "chain.heartbeat_ms": whole_millis(self.chain.heartbeat),
            "pool.max_per_delegated_sender": self.pool.max_per_delegated_sender,
        });
        if self.settles() {
            let cut = self.batcher.cut_rules();
            settings["l1.finality"] = json!(self.l1.finality);
            settings["batcher.interval_ms"] = cut.interval_ms.into();
            settings["batcher.idle_interval_ms"] = cut.idle_interval_ms.into();
            settings["batcher.max_data_bytes"] = cut.max_data_bytes.into();
            settings[NAMESPACE] = json!(self.celestia.as_ref().map(crate::data_layer::namespace));
        }
        settings
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;
    use ande_execution::EvmGenesis;
    use ande_l1::Finality;
    use serde_json::value::RawValue;

    use super::*;
    use crate::{Genesis, NetworkContracts, Overrides, explain, genesis_hash, load};

    const GENESIS: &str = r#"{ "config": { "chainId": 7, "homesteadBlock": 0, "eip150Block": 0,
        "eip155Block": 0, "eip158Block": 0, "byzantiumBlock": 0, "constantinopleBlock": 0,
        "petersburgBlock": 0, "istanbulBlock": 0, "berlinBlock": 0, "londonBlock": 0,
        "terminalTotalDifficulty": 0, "shanghaiTime": 0, "cancunTime": 0 },
        "gasLimit": "0x1c9c380", "alloc": {} }"#;

    fn network() -> NetworkFile {
        NetworkFile {
            format: NetworkFile::FORMAT,
            name: "example".into(),
            l2_chain_id: 7,
            l1_chain_id: 5,
            l1_deployment_block: 3,
            genesis_hash: EvmGenesis::from_json(GENESIS).unwrap().hash(),
            contracts: NetworkContracts {
                consensus: Address::repeat_byte(0xab),
                coordinator: Address::repeat_byte(2),
                others: [("surplus".into(), Address::repeat_byte(3))].into(),
                ..NetworkContracts::default()
            },
            settings: NetworkSettings {
                block_time_ms: 1_000,
                l1_finality: Finality::Depth(4),
                ..NetworkSettings::default()
            },
            genesis: RawValue::from_string(GENESIS.into()).unwrap(),
        }
    }

    /// Writes the network file and a `node.toml` that ends with `more`, inside `[l1]`.
    fn write(dir: &Path, network: &NetworkFile, more: &str) -> std::path::PathBuf {
        network.write(&dir.join("network.json")).unwrap();
        let text = format!(
            "network = \"network.json\"\ndata_dir = \"data\"\n[l1]\nrpc_urls = [\"http://a:1\"]\n{more}"
        );
        std::fs::write(dir.join("node.toml"), text).unwrap();
        dir.join("node.toml")
    }

    #[test]
    fn the_network_file_supplies_the_shared_values_and_the_genesis() {
        let dir = tempfile::tempdir().unwrap();
        // A repeated value is no contradiction.
        let file = write(dir.path(), &network(), &format!("consensus = \"0x{}\"", "ab".repeat(20)));
        let config = load(&file, &Overrides::default()).unwrap();
        assert_eq!((config.l1.chain_id, config.l1.finality), (5, Finality::Depth(4)));
        assert_eq!(config.shared_settings()["chain.block_time_ms"], 1_000);
        assert_eq!(genesis_hash(&config).unwrap(), network().genesis_hash);
        let path = dir.path().join("network.json");
        assert_eq!(*Genesis::text(&path).unwrap(), GENESIS);
        assert_eq!(NetworkFile::read(&path).unwrap().contracts, network().contracts);
        let settings = explain(&file).unwrap();
        let origin = |key: &str| settings.iter().find(|it| it.key == key).unwrap().origin.as_str();
        assert_eq!([origin("batcher.interval_ms"), origin("data_dir")], ["network.json", "file"]);
    }

    #[test]
    fn each_contradiction_is_named_with_both_values() {
        let dir = tempfile::tempdir().unwrap();
        let more = "finality = \"safe\"\n[chain]\nblock_time_ms = 2000\n[batcher]\nidle_interval_ms = 90000";
        let file = write(dir.path(), &network(), more);
        let error = load(&file, &Overrides::default()).unwrap_err().to_string();
        for words in [
            "chain.block_time_ms is 2000 in",
            "but 1000 in the network file",
            "l1.finality is \"safe\" in",
            "but {\"depth\":4} in",
            "batcher.idle_interval_ms is 90000 in",
            "but not set in",
        ] {
            assert!(error.contains(words), "{words}: {error}");
        }
    }

    #[test]
    fn a_changed_genesis_an_unknown_setting_and_a_newer_format_are_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let file = write(dir.path(), &NetworkFile { genesis_hash: B256::ZERO, ..network() }, "");
        let error = genesis_hash(&load(&file, &Overrides::default()).unwrap()).unwrap_err();
        assert!(ande_primitives::with_causes(&error).contains("but genesis_hash is 0x0000"));
        let text = serde_json::to_string(&network()).unwrap();
        assert!(NetworkFile::parse(&format!("\u{feff}{text}\r\n")).is_ok());
        for (old, new, words) in [
            ("\"format\":1", "\"format\":2", "upgrade ANDE"),
            ("\"mode\"", "\"later\":1,\"mode\"", "unknown field `later`"),
        ] {
            let error = NetworkFile::parse(&text.replace(old, new)).unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
