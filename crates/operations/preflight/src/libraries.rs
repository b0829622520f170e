//! Checks the versions of the C libraries, which a build variable can replace with the system's.

use ande_config::{ConfigError, ConfigProblems, NodeConfig};

use crate::error::PreflightError;

/// The compressed size decides where a batch ends, and differs between versions of zstd.
const ZSTD: &str = "1.5.7";
/// Older versions can lose a write during a background checkpoint (the "WAL-reset bug").
const MIN_SQLITE: [u32; 3] = [3, 51, 3];

/// Checks that the binary is linked with versions of zstd and SQLite that this node can use.
///
/// # Errors
/// Each library that has another version, with the remedy.
pub async fn check_libraries(config: &NodeConfig) -> Result<(), PreflightError> {
    let signs_batches = config.contracts().is_some() && config.keys.validator.is_some();
    let zstd = zstd_problem(zstd::zstd_safe::version_string()).filter(|_| signs_batches);
    let sqlite = sqlite_problem(&ande_store::sqlite_version().await?);
    let problems: Vec<_> = zstd.into_iter().chain(sqlite).collect();
    if problems.is_empty() {
        Ok(())
    } else {
        Err(ConfigError::from(ConfigProblems(problems)).into())
    }
}

fn zstd_problem(version: &str) -> Option<String> {
    (version != ZSTD).then(|| {
        format!(
            "this binary uses zstd {version}, not {ZSTD}, so it would cut other batches than the \
             other validators: build it without ZSTD_SYS_USE_PKG_CONFIG"
        )
    })
}

fn sqlite_problem(version: &str) -> Option<String> {
    let numbers = version.split('.').map(|number| number.parse::<u32>().unwrap_or(0));
    numbers.lt(MIN_SQLITE).then(|| {
        format!(
            "this binary uses SQLite {version}, which can lose writes: build it without \
             LIBSQLITE3_SYS_USE_PKG_CONFIG"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_bundled_libraries_pass_and_those_of_debian_12_do_not() {
        assert_eq!(zstd_problem(zstd::zstd_safe::version_string()), None);
        assert_eq!(sqlite_problem(&ande_store::sqlite_version().await.unwrap()), None);
        assert!(zstd_problem("1.5.4").is_some() && zstd_problem("1.5.8").is_some());
        assert!(sqlite_problem("3.40.1").is_some() && sqlite_problem("3.51.2").is_some());
        assert_eq!(sqlite_problem("3.100.0"), None);
    }
}
