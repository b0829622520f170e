//! Compares the settings that all validators must share.

use std::collections::{BTreeMap, BTreeSet};

use ande_client::text::plain;

use crate::nodes::NodeStatus;

/// Describes each setting in which the validators among `nodes` differ, with every value and the
/// nodes that have it.
pub(crate) fn differences(nodes: &[&NodeStatus]) -> Vec<String> {
    let validators = || nodes.iter().filter(|node| node.node.signer.is_some());
    // Only the first node's keys count, so that an untrusted node cannot add lines.
    let first = validators().next();
    let keys = first.into_iter().flat_map(|node| node.settings.keys());
    let difference = |key: &String| {
        let mut names: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for node in validators() {
            let Some(value) = node.settings.get(key) else { continue };
            let value = if value.is_null() { "not set".into() } else { plain(&value.to_string()) };
            names.entry(value).or_default().insert(plain(&node.node.name));
        }
        let each = names.iter().map(|(value, names)| {
            format!("{value} on {}", Vec::from_iter(names.iter().cloned()).join(", "))
        });
        let each: Vec<_> = each.collect();
        (each.len() > 1).then(|| format!("{} is {}", plain(key), each.join(", but ")))
    };
    keys.filter_map(difference).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::nodes::test_support::status;

    #[test]
    fn a_setting_that_differs_between_validators_is_named_with_its_values() {
        let node = |id, interval: u64| {
            let settings = json!({ "batcher.interval_ms": interval, "chain.block_time_ms": 2_000 });
            status(id, json!({ "node": { "name": format!("n{id}") }, "settings": settings }))
        };
        let mut follower = node(5, 9);
        follower.node.signer = None;
        assert!(differences(&[&node(1, 5), &node(2, 5), &follower]).is_empty());
        assert_eq!(
            differences(&[&node(1, 5), &node(2, 7), &node(3, 5)]),
            ["batcher.interval_ms is 5 on n1, n3, but 7 on n2"]
        );
    }
}
