//! The writer of `node.toml`. Sections and keys appear in the order in which they are first set.

use std::{fmt, str::FromStr};

use alloy::primitives::Address;
use ande_primitives::NodeId;
use ande_signing::keys::{NODE_KEY_FILE, VALIDATOR_KEY_FILE};
use toml_edit::{Array, ArrayOfTables, DocumentMut, InlineTable, Item, Table, Value, table, value};

/// A `node.toml` under construction.
#[derive(Debug, Default)]
pub struct NodeToml {
    header: String,
    document: DocumentMut,
}

impl NodeToml {
    /// Starts a file with `header` as its first comment.
    pub(super) fn new(header: &str) -> Self {
        Self { header: comment(header), document: DocumentMut::new() }
    }

    /// Sets a key that has its name in `docs/config.md`, such as `name` or `rpc.listen`.
    pub fn set(&mut self, key: &str, item: impl Into<Value>) {
        let (table, name) = self.section(key);
        table[name] = value(item);
    }

    /// Sets a number. A number that TOML cannot hold becomes a string, so no digit is lost.
    pub(super) fn set_number(&mut self, key: &str, number: impl Into<u128>) {
        let number = number.into();
        match i64::try_from(number) {
            Ok(number) => self.set(key, number),
            Err(_) => self.set(key, number.to_string()),
        }
    }

    /// Sets a list of strings.
    pub(super) fn set_list(&mut self, key: &str, items: &[impl AsRef<str>]) {
        self.set(key, items.iter().map(AsRef::as_ref).collect::<Array>());
    }

    /// Puts a comment above a key that is set.
    pub(super) fn explain(&mut self, key: &str, text: &str) {
        let (table, name) = self.section(key);
        if let Some(mut key) = table.key_mut(name) {
            key.leaf_decor_mut().set_prefix(comment(text));
        }
    }

    /// Sets the chain ID and the block timing, which a network file would otherwise supply.
    pub(super) fn set_chain(&mut self, l2_chain_id: u64, block_time_ms: u64, heartbeat_ms: u128) {
        self.set_number("chain.l2_chain_id", l2_chain_id);
        self.set_number("chain.block_time_ms", block_time_ms);
        self.set_number("chain.heartbeat_ms", heartbeat_ms);
    }

    /// Sets L1's chain ID and the contracts, which a network file would otherwise supply.
    pub(super) fn set_contracts(
        &mut self,
        chain_id: u64,
        consensus: Address,
        coordinator: Address,
    ) {
        self.set_number("l1.chain_id", chain_id);
        self.set("l1.consensus", consensus.to_string());
        self.set("l1.coordinator", coordinator.to_string());
    }

    /// Names a validator's key files. `dir` is empty or ends with a slash.
    pub(super) fn set_keys(&mut self, dir: &str) {
        self.set("keys.validator", format!("{dir}{VALIDATOR_KEY_FILE}"));
        self.set("keys.node", format!("{dir}{NODE_KEY_FILE}"));
    }

    /// Sets `[[cluster]]`, with one line for each member's signer, node ID and endpoint.
    pub(super) fn set_cluster(
        &mut self,
        rotation_interval: Option<u32>,
        members: &[(Address, NodeId, String)],
    ) {
        let mut list = Array::new();
        for (signer, node_id, endpoint) in members {
            let member = InlineTable::from_iter([
                ("signer", signer.to_string()),
                ("node_id", node_id.to_string()),
                ("endpoint", endpoint.clone()),
            ]);
            list.push_formatted(Value::from(member).decorated("\n    ", ""));
        }
        list.set_trailing_comma(true);
        list.set_trailing("\n");
        let mut cluster = Table::new();
        if let Some(blocks) = rotation_interval {
            cluster["rotation_interval"] = value(i64::from(blocks));
        }
        cluster["members"] = value(list);
        self.document["cluster"] = Item::ArrayOfTables(ArrayOfTables::from_iter([cluster]));
    }

    /// Returns the table of a key, and the key's name in that table.
    fn section<'a>(&mut self, key: &'a str) -> (&mut Table, &'a str) {
        let root = self.document.as_table_mut();
        let Some((section, name)) = key.split_once('.') else { return (root, key) };
        match root.entry(section).or_insert_with(table) {
            Item::Table(table) => (table, name),
            _ => unreachable!("{section} is a key and a section"),
        }
    }
}

impl FromStr for NodeToml {
    type Err = toml_edit::TomlError;

    /// Continues a file that this writer has made.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self { header: String::new(), document: text.parse()? })
    }
}

impl fmt::Display for NodeToml {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.header, self.document)
    }
}

fn comment(text: &str) -> String {
    text.lines().map(|line| format!("# {line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;

    use super::*;

    #[test]
    fn keys_keep_their_order_and_comments() {
        let (signer, id) = (Address::ZERO, NodeId(B256::ZERO));
        let mut toml = NodeToml::new("First\nSecond");
        toml.set_list("l1.rpc_urls", &["http://a", "http://b"]);
        toml.set("name", "node-1");
        toml.set_cluster(Some(5), &[(signer, id, "http://a".into())]);
        toml.set_number("batcher.interval_ms", 7_u64);
        toml.explain("batcher.interval_ms", "Why");
        let expected = format!(
            r#"# First
# Second
name = "node-1"

[l1]
rpc_urls = ["http://a", "http://b"]

[[cluster]]
rotation_interval = 5
members = [
    {{ signer = "{signer}", node_id = "{id}", endpoint = "http://a" }},
]

[batcher]
# Why
interval_ms = 7
"#
        );
        assert_eq!(toml.to_string(), expected);
    }

    #[test]
    fn values_are_escaped() {
        let text = "a\"b'c\\d\n[keys]";
        let mut toml = NodeToml::default();
        toml.set("log.filter", text);
        let read: DocumentMut = toml.to_string().parse().unwrap();
        assert_eq!(read["log"]["filter"].as_str(), Some(text));
    }
}
