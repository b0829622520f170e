//! Environment variables that start with `ANDE_` but are not configuration keys. Any other unknown
//! `ANDE_` variable is an error.

/// Variables of the ANDE binaries and their build.
const PROGRAMS: [&str; 10] = [
    "CONFIG",
    "FAILPOINT",
    "GIT_SHA",
    "NODE_BIN",
    "TARGET_CACHE",
    // Key and password sources of the `ande` command.
    "ADMIN_TOKEN_FILE",
    "OWNER_KEY_FILE",
    "OWNER_KEYSTORE",
    "PASSWORD_FILE",
    "KEYSTORE_PASSWORD",
];

/// Variables of `contracts/script`. Operators often start a node from the shell that they deployed
/// from.
const DEPLOYMENT: [&str; 16] = [
    "AUTO_LAUNCH",
    "FIRST_ERA",
    "FIRST_HEIGHT",
    "L2_CHAIN_ID",
    "L2_GENESIS_HASH",
    "MAX_VALIDATORS",
    "MAX_WEIGHT_BPS",
    "MIN_STAKE",
    "MIN_VALIDATORS",
    "PERMISSIONED",
    "QUORUM",
    "ROTATION_INTERVAL",
    "SCHEDULE",
    "SCHEDULE_WEIGHTED",
    "TIMEOUT_BLOCKS",
    "WINDOWS_PER_EPOCH",
];

/// Variables of the compose file and Grafana.
const TESTNET: [&str; 13] = [
    "ATTESTER_REPLICAS",
    "BIND",
    "DASHBOARDS",
    "GID",
    "HTTPS_PORT",
    "HTTP_PORT",
    "IMAGE",
    "NODE_MEMORY",
    "PROMETHEUS_URL",
    "SUBNET",
    "TESTNET_DIR",
    "TLS_FILE",
    "UID",
];

/// Returns whether `ANDE_<name>` is meant for something other than the node's configuration.
pub(super) fn is_foreign(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    [&PROGRAMS[..], &DEPLOYMENT, &TESTNET].iter().any(|names| names.contains(&name.as_str()))
        || is_service_link(&name)
}

/// Whether Kubernetes or docker wrote the variable, for a service or a container called `ande`:
/// `ANDE_PORT`, `ANDE_PORT_8545_TCP_ADDR`, `ANDE_SERVICE_HOST` and so on.
fn is_service_link(name: &str) -> bool {
    name == "PORT" || ["PORT_", "SERVICE_", "ENV_"].iter().any(|start| name.starts_with(start))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs, path::Path};

    use super::*;

    /// What follows `ANDE_` in these files, but for keys of sections.
    fn names_in(files: impl Iterator<Item = impl AsRef<Path>>) -> BTreeSet<String> {
        let text: String = files.map(|file| fs::read_to_string(file).unwrap()).collect();
        let words = text.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
        let names = words.filter_map(|word| word.strip_prefix("ANDE_"));
        names.filter(|name| !name.contains("__")).map(str::to_owned).collect()
    }

    #[test]
    fn the_lists_are_those_of_the_scripts_and_the_compose_file() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let scripts = fs::read_dir(root.join("contracts/script")).unwrap();
        let scripts = scripts.map(|entry| entry.unwrap().path()).filter(|path| path.is_file());
        assert_eq!(Vec::from_iter(names_in(scripts)), DEPLOYMENT);
        let mut compose = names_in([root.join("docker-compose-testnet.yml")].iter());
        compose.retain(|name| !PROGRAMS.contains(&name.as_str()));
        assert_eq!(Vec::from_iter(compose), TESTNET);
    }

    #[test]
    fn variables_of_kubernetes_and_docker_are_none_of_ours() {
        for key in ["PORT", "PORT_8545_TCP_ADDR", "SERVICE_HOST", "SERVICE_PORT_RPC", "ENV_HOME"] {
            assert!(is_foreign(key), "{key}");
        }
    }

    #[test]
    fn keys_and_mistakes_are_ours() {
        for key in ["NAME", "DATA_DIR", "DATADIR", "RPC__LISTEN", "CONSENSUS__PROPOSE_TIMEOUT_MS"] {
            assert!(!is_foreign(key), "{key}");
        }
    }
}
