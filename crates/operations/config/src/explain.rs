//! Lists each effective value with the layer that set it.

use std::path::Path;

use ande_util::secrets::is_secret;
use serde::Serialize;
use serde_json::Value;
use url::Url;

use super::{
    ConfigError, Overrides, RawConfig, l2_variables::L2Variables, layers::layers, origin::Origin,
};

/// Keys whose values are URLs. Everything but the scheme, host and port may be a secret.
const ENDPOINTS: [&str; 6] = [
    "follow.sources",
    "l1.rpc_urls",
    "l1.beacon_urls",
    "execution_client.url",
    "execution_client.builder_url",
    "celestia.url",
];
/// The only key whose proper value looks like a private key.
const BLOCK_HASH: &str = "attester.trusted_block";

/// A value and where it was set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Setting {
    /// Key with its section, for example `chain.block_time_ms`.
    pub key: String,
    /// The value, or `null` if the key is not set. URLs show only scheme, host and port.
    pub value: Value,
    /// `default`, `file`, `environment`, or the path of the network file.
    pub origin: String,
}

/// The values that a node with this file would use, in the order of the sections.
///
/// # Errors
/// A file that cannot be read or has an unknown key.
pub fn explain(file: &Path) -> Result<Vec<Setting>, ConfigError> {
    let (layers, _) = layers(file, &L2Variables::of_process(), &Overrides::default())?;
    let raw: RawConfig = layers.extract()?;
    // Serialization cannot fail for a value that was just deserialized.
    let tree = serde_json::to_value(&raw).unwrap_or_default();
    let mut settings = Vec::new();
    collect("", &tree, &mut |key, value| {
        let origin = match Origin::find(&layers, key) {
            Origin::Default => "default".to_owned(),
            Origin::File => "file".to_owned(),
            Origin::Environment => "environment".to_owned(),
            Origin::Network => raw.network.clone().unwrap_or_default().display().to_string(),
        };
        // A user may have pasted a private key in place of a file name or an address.
        let is_key = |text: &str| key != BLOCK_HASH && is_secret(&file.with_file_name(text));
        let value = match value {
            _ if ENDPOINTS.contains(&key) => hidden(value),
            Value::String(text) if is_key(text) => "(hidden)".into(),
            _ => value.clone(),
        };
        settings.push(Setting { key: key.to_owned(), value, origin });
    });
    Ok(settings)
}

/// Calls `take` for every leaf value of the tree.
fn collect(prefix: &str, tree: &Value, take: &mut impl FnMut(&str, &Value)) {
    let Value::Object(section) = tree else { return take(prefix, tree) };
    for (name, value) in section {
        let key = if prefix.is_empty() { name.clone() } else { format!("{prefix}.{name}") };
        collect(&key, value, take);
    }
}

fn hidden(value: &Value) -> Value {
    match value {
        Value::Array(all) => all.iter().map(hidden).collect(),
        Value::String(text) => Value::String(endpoint(text)),
        other => other.clone(),
    }
}

fn endpoint(text: &str) -> String {
    let Ok(url) = Url::parse(text) else { return "not a URL".to_owned() };
    let port = url.port().map_or_else(String::new, |port| format!(":{port}"));
    let more = url.path() != "/" || url.query().is_some() || url.authority().contains('@');
    let rest = if more { "/(hidden)" } else { "" };
    format!("{}://{}{port}{rest}", url.scheme(), url.host_str().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_origins_and_no_secrets() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("node.toml");
        let text = "mode = \"contract\"\n[l1]\nchain_id = 7\n\
                    rpc_urls = [\"https://user:word@rpc.example:444/v3/token\", \"http://plain:1\"]\n\
                    [follow]\nsources = [\"https://:word@node.example\"]\n\
                    [celestia]\ntoken = \"eyJhbGciOiJIUzI1NiJ9.e30.c2ln\"\n[keys]\nnode = \"node.key\"\n";
        std::fs::write(&file, text).unwrap();
        let settings = explain(&file).unwrap();
        let of = |key: &str| settings.iter().find(|setting| setting.key == key).unwrap();
        assert_eq!((&*of("l1.chain_id").origin, &of("l1.chain_id").value), ("file", &7.into()));
        assert_eq!(of("chain.block_time_ms").origin, "default");
        let urls = serde_json::json!(["https://rpc.example:444/(hidden)", "http://plain:1"]);
        assert_eq!(of("l1.rpc_urls").value, urls);
        assert_eq!(of("follow.sources").value[0], "https://node.example/(hidden)");
        assert_eq!([&of("celestia.token").value, &of("keys.node").value], ["(hidden)", "node.key"]);
        assert_eq!(of("keys.validator").value, Value::Null);
        let hex = format!("0x{}", "ab".repeat(32));
        let text = format!("[l1]\nconsensus = \"{hex}\"\n[attester]\ntrusted_block = \"{hex}\"");
        std::fs::write(&file, text).unwrap();
        let shown = explain(&file).unwrap().into_iter().filter(|setting| setting.value == hex);
        assert_eq!(Vec::from_iter(shown.map(|setting| setting.key)), [BLOCK_HASH]);
        std::fs::write(&file, "[l1]\nchain = 7").unwrap();
        assert!(explain(&file).unwrap_err().to_string().contains("chain"));
    }
}
