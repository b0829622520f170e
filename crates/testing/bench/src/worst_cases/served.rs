//! Compares the cases with the methods that a node serves. No request lists these, so their names
//! come from the source of the RPC's method table.

use eyre::{Result, ensure};

use super::cases::GROUPS;

const METHODS: &str = include_str!("../../../../chain/rpc/src/methods/mod.rs");
const SUBSCRIPTIONS: &str = include_str!("../../../../chain/rpc/src/methods/subscriptions.rs");

/// Returns the names of the public methods, and `eth_subscribe:TOPIC` for each subscription.
fn served() -> Vec<String> {
    let is_method = |text: &&str| {
        let is_name =
            text.contains('_') && text.chars().all(|it| it.is_alphanumeric() || it == '_');
        // `eth_subscription` is the notification, and only the ops listener serves `admin_*`.
        is_name && !text.starts_with("eth_subscri") && !text.starts_with("admin_")
    };
    let methods = METHODS.split('"').filter(is_method).map(str::to_owned);
    let topics = SUBSCRIPTIONS.lines().filter_map(|line| {
        let (_, text) = line.strip_prefix("const ")?.split_once(": &str = \"")?;
        Some(format!("eth_subscribe:{}", text.strip_suffix("\";")?))
    });
    methods.chain(topics).collect()
}

fn measured() -> impl Iterator<Item = &'static str> {
    GROUPS.iter().flat_map(|group| group.cases).flat_map(super::cases::Case::names)
}

/// Fails if a served method or subscription has no case.
pub(super) fn check() -> Result<()> {
    let mut missing = served();
    missing.retain(|name| !measured().any(|it| it == name));
    ensure!(missing.is_empty(), "add {} to worst_cases/cases.rs", missing.join(", "));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cases_have_exactly_the_served_methods() {
        check().unwrap();
        let served = served();
        for name in measured() {
            assert!(served.iter().any(|it| it == name), "{name} is not served");
        }
    }
}
