//! Migrates a stored `node.toml` to the current keys, in memory. The file itself is not changed, and
//! the other layers accept only current keys.

use figment::value::{Dict, Value};

/// Keys that no longer exist, as (section, key).
const REMOVED_KEYS: [(&str, &str); 2] = [("crypto", "simd"), ("pool", "sender_hints")];

/// Drops the removed keys and renames `[engine]`. Returns one notice for each change.
pub(super) fn migrate(file: &mut Dict) -> Result<Vec<String>, String> {
    let mut notices = Vec::new();
    for (name, key) in REMOVED_KEYS {
        if let Some(Value::Dict(_, section)) = file.get_mut(name) {
            if section.remove(key).is_some() {
                notices.push(format!(
                    "{name}.{key} no longer exists and is ignored: remove it from the file"
                ));
            }
            if section.is_empty() {
                file.remove(name);
            }
        }
    }
    if let Some(engine) = file.remove("engine") {
        merge_into_execution_client(file, engine)?;
        notices.push("[engine] is now called [execution_client]: rename it in the file".into());
    }
    Ok(notices)
}

fn merge_into_execution_client(file: &mut Dict, engine: Value) -> Result<(), String> {
    match (engine, file.get_mut("execution_client")) {
        (Value::Dict(_, engine), Some(Value::Dict(_, client))) => {
            for (key, value) in engine {
                if *client.entry(key.clone()).or_insert_with(|| value.clone()) != value {
                    return Err(format!(
                        "[engine] is the old name of [execution_client], and the two sections have \
                         different values for {key}: keep [execution_client]"
                    ));
                }
            }
        }
        (engine, _) => _ = file.insert("execution_client", engine),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::{L2Variables, Overrides, RawConfig, layers::layers, load, usable};

    fn read(text: &str) -> Result<(RawConfig, Vec<String>), String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let (layers, notices) =
            layers(file.path(), &L2Variables::of_process(), &Overrides::default())
                .map_err(|error| error.to_string())?;
        Ok((layers.extract().map_err(|error| error.to_string())?, notices))
    }

    #[test]
    fn removed_keys_are_ignored_and_reported() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let current = toml::to_string(&usable()).unwrap();
        let stored = current.replace("[pool]\n", "[pool]\nsender_hints = true\n")
            + "\n[crypto]\nsimd = false\n";
        let remarks = |text: &str| {
            std::fs::write(&file, text).unwrap();
            load(file.path(), &Overrides::default()).unwrap().remarks
        };
        let (usual, migrated) = (remarks(&current), remarks(&stored));
        let notices: Vec<_> = migrated.iter().filter(|remark| !usual.contains(remark)).collect();
        assert_eq!(notices.len(), 2, "{notices:?}");
        assert!(
            notices[0].starts_with("crypto.simd ") && notices[1].starts_with("pool.sender_hints ")
        );
    }

    #[test]
    fn other_unknown_keys_remain_errors() {
        assert!(read("[crypto]").unwrap().1.is_empty());
        assert!(read("[crypto]\nsimd = true\nother = 1").unwrap_err().contains("crypto"));
        assert!(read("[engine]\nurls = 'a'").unwrap_err().contains("urls"));
    }

    #[test]
    fn the_engine_section_becomes_execution_client() {
        for rest in ["jwt_secret = 'b'", "[execution_client]\nurl = 'a'\njwt_secret = 'b'"] {
            let (config, notices) = read(&format!("[engine]\nurl = 'a'\n{rest}")).unwrap();
            let client = config.execution_client.unwrap();
            assert_eq!((client.url, client.jwt_secret), (Some("a".into()), Some("b".into())));
            assert!(notices.len() == 1 && notices[0].contains("[engine]"), "{notices:?}");
        }
        let error = read("[execution_client]\nurl = 'a'\n[engine]\nurl = 'b'").unwrap_err();
        assert!(error.contains("different values for url"), "{error}");
    }
}
