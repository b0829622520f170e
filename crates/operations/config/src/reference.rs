//! Generates `docs/config.md` from the types that deserialize the file, so that no key, default or
//! description is written twice.

use std::fmt::Write as _;

use schemars::generate::SchemaSettings;
use serde_json::{Map, Value};

use super::RawConfig;

/// Keys whose default depends on the machine. Their descriptions explain the default.
const MACHINE_DEPENDENT: [&str; 1] = ["rpc.heavy_reads"];

const HEAD: &str = "# Configuration reference\n\n\
    This page lists every key of a node's configuration. `cargo xtask gen` generates it.\n\n\
    A value comes from the default, the file (`node.toml`), the environment or a flag, and each\n\
    of these layers overrides the one before it. In environment variables, two underscores\n\
    separate section and key: `ANDE_L1__CHAIN_ID=1` sets `chain_id` in `[l1]`. An unknown key is\n\
    an error in every layer. Relative paths start at the directory of the configuration file.\n\
    The file that the key `network` names sets the values that all nodes share. A value in wei\n\
    can also be text with a unit, such as `\"0.01gwei\"`.\n\n\
    `ande config show` prints each effective value and the layer that set it. `ande config check`\n\
    reports all problems. See also [Configure a node](operators/configure.md).\n";

/// Returns the text of `docs/config.md`.
#[must_use]
pub fn reference() -> String {
    let mut text = HEAD.to_owned();
    let settings = SchemaSettings::draft2020_12().with(|it| it.inline_subschemas = true);
    let schema = settings.into_generator().into_root_schema_for::<RawConfig>().to_value();
    let all = sorted(&schema);
    let (sections, single): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|(_, schema)| members(schema).is_some());
    table(&mut text, "Top-level keys", "", "", single);
    for (name, section) in sections {
        let many = section.get("type").and_then(Value::as_str) == Some("array");
        let title = if many { format!("`[[{name}]]`") } else { format!("`[{name}]`") };
        table(&mut text, &title, about(section), name, sorted(section));
    }
    text
}

/// Adds the keys of a section.
fn table(text: &mut String, title: &str, about: &str, section: &str, keys: Vec<(&str, &Value)>) {
    let about = if about.is_empty() { String::new() } else { format!("{about}\n\n") };
    let _ = write!(
        text,
        "\n## {title}\n\n{about}| Key | Value | Default | Description |\n|---|---|---|---|\n"
    );
    for (key, schema) in keys {
        let default = match schema.get("default") {
            _ if MACHINE_DEPENDENT.contains(&format!("{section}.{key}").as_str()) => String::new(),
            None | Some(Value::Null) => String::new(),
            Some(value) => format!("`{value}`"),
        };
        let row = [format!("`{key}`"), kind(schema), default, describe(schema)];
        let row = row.map(|cell| cell.replace('|', "\\|").replace('\n', " "));
        let _ = writeln!(text, "| {} |", row.join(" | "));
    }
}

/// Returns the keys of a section, including an optional or repeated section, or `None` for a plain
/// value.
fn members(schema: &Value) -> Option<&Map<String, Value>> {
    match (schema.get("properties"), schema.get("items")) {
        (Some(keys), _) => keys.as_object(),
        (None, Some(item)) => members(item),
        (None, None) => present(schema).and_then(members),
    }
}

/// Returns the non-null alternative of an optional value's schema.
fn present(schema: &Value) -> Option<&Value> {
    let some = |schema: &&Value| schema.get("type").and_then(Value::as_str) != Some("null");
    schema.get("anyOf")?.as_array()?.iter().find(some)
}

/// Returns the keys of a section sorted by name, because the schema's own order is not stable.
fn sorted(schema: &Value) -> Vec<(&str, &Value)> {
    let mut keys: Vec<_> =
        members(schema).into_iter().flatten().map(|(key, it)| (key.as_str(), it)).collect();
    keys.sort_by_key(|(key, _)| *key);
    keys
}

fn about(schema: &Value) -> &str {
    schema.get("description").and_then(Value::as_str).unwrap_or_default()
}

/// Returns the variants of an enum's schema.
fn choices(schema: &Value) -> &[Value] {
    match schema.get("oneOf").and_then(Value::as_array) {
        Some(all) => all,
        None => present(schema).map_or(&[], choices),
    }
}

/// Returns the description of a key, followed by the description of each variant.
fn describe(schema: &Value) -> String {
    let mut text = about(schema).to_owned();
    for choice in choices(schema) {
        let _ = write!(text, "<br>{}: {}", kind(choice), about(choice));
    }
    text
}

/// Returns the type of a value as it is written in the file.
fn kind(schema: &Value) -> String {
    if let Some(value) = schema.get("const") {
        return format!("`{value}`");
    }
    let choices: Vec<String> = choices(schema).iter().map(kind).collect();
    if !choices.is_empty() {
        return choices.join(", ");
    }
    if let Some(some) = present(schema) {
        return kind(some);
    }
    let types = schema.get("type");
    let name = match types {
        Some(Value::Array(types)) => {
            types.iter().find_map(|it| it.as_str().filter(|it| *it != "null"))
        }
        types => types.and_then(Value::as_str),
    };
    match name {
        Some("boolean") => "`true`, `false`".to_owned(),
        Some(name @ ("integer" | "number")) => name.to_owned(),
        Some("string") => "text".to_owned(),
        Some("array") => format!("list of {}", schema.get("items").map_or_else(String::new, kind)),
        Some("object") => {
            let member = |(key, schema): (&str, &Value)| format!("{key} = {}", kind(schema));
            let members: Vec<_> = sorted(schema).into_iter().map(member).collect();
            format!("`{{ {} }}`", members.join(", "))
        }
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows of the document: section, key, value, default, description.
    fn rows(text: &str) -> Vec<[String; 5]> {
        let mut section = String::new();
        let mut rows = Vec::new();
        for line in text.lines() {
            if let Some(title) = line.strip_prefix("## ") {
                section = title.trim_matches(['`', '[', ']']).to_owned();
            } else if line.starts_with("| `") {
                let cells: Vec<_> =
                    line.split(" | ").map(|it| it.trim_matches(['|', ' '])).collect();
                let [key, kind, default, about] = cells[..] else { panic!("{line}") };
                let cells = [section.as_str(), key.trim_matches('`'), kind, default, about];
                rows.push(cells.map(str::to_owned));
            }
        }
        rows
    }

    #[test]
    fn every_key_that_is_read_is_described_with_its_default() {
        let rows = rows(&reference());
        let mut wanted = serde_json::to_value(RawConfig::default()).unwrap();
        wanted["execution_client"] =
            serde_json::to_value(crate::execution_client::RawExecutionClient::default()).unwrap();
        let celestia = crate::celestia::RawCelestia::default();
        wanted["celestia"] = serde_json::to_value(celestia).unwrap();
        wanted["signer"] = serde_json::to_value(crate::signer::RawSigner::default()).unwrap();
        let cluster = crate::cluster::RawCluster::default();
        wanted["cluster"] = serde_json::to_value(cluster).unwrap();
        wanted["cluster"]["fallback"] = Value::Null;
        let mut count = 0;
        for (name, value) in wanted.as_object().unwrap() {
            let (section, keys) = match value {
                Value::Object(keys) => (name.as_str(), keys.clone()),
                value => ("Top-level keys", Map::from_iter([(name.clone(), value.clone())])),
            };
            for (key, default) in keys {
                count += 1;
                let row = rows.iter().find(|row| (row[0].as_str(), &row[1]) == (section, &key));
                let [_, _, kind, shown, about] = row.unwrap_or_else(|| panic!("{section} {key}"));
                assert!(!kind.is_empty() && about.len() > 5, "{section} {key}: {kind} {about}");
                if default.is_null()
                    || MACHINE_DEPENDENT.contains(&format!("{section}.{key}").as_str())
                {
                    assert_eq!(shown, "", "{section} {key}");
                } else {
                    assert_eq!(*shown, format!("`{default}`"), "{section} {key}");
                }
            }
        }
        assert_eq!(rows.len(), count, "a key that nothing reads");
    }

    #[test]
    fn choices_are_shown_as_they_are_written() {
        let rows = rows(&reference());
        let of = |key: &str| rows.iter().find(|row| row[1] == key).unwrap();
        assert_eq!(of("executor")[2], "`\"evm\"`, `\"none\"`");
        assert_eq!(of("finality")[2], "`\"finalized\"`, `\"safe\"`, `{ depth = integer }`");
        assert_eq!(of("rpc_urls")[2], "list of text");
        assert!(of("builder")[4].contains("testing_buildBlockV1"), "{:?}", of("builder"));
    }
}
