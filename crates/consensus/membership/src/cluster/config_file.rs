//! Appends the clusters that the chain has added to the node's `node.toml`.

use std::{io::Error, path::Path};

use ande_config::ClusterConfig;
use ande_util::{
    file_error::FileError,
    secrets::toml_error,
    text_file::{read_config, replace_text},
};
use serde::{Deserialize, de::IgnoredAny};

/// Appends the clusters that the configuration file lacks.
///
/// # Errors
/// The file cannot be written, or would not list exactly these clusters afterwards. The file is
/// then unchanged.
pub(super) fn complete(file: &Path, clusters: &[ClusterConfig]) -> Result<(), FileError> {
    let written = read_config(file).and_then(|text| {
        let mut text = text.to_string();
        let missing = clusters.get(count(&text)?..).unwrap_or_default();
        if missing.is_empty() {
            return Ok(());
        }
        for cluster in missing {
            text.push('\n');
            text.push_str(&cluster.section());
        }
        if count(&text)? != clusters.len() {
            return Err(Error::other(
                "this file does not list all clusters as [[cluster]] sections",
            ));
        }
        replace_text(file, &text, |_| Ok(()))
    });
    written.map_err(FileError::when("write", file))
}

/// Counts the `[[cluster]]` sections of a configuration.
fn count(text: &str) -> Result<usize, Error> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Clusters {
        cluster: Vec<IgnoredAny>,
    }
    let read = toml::from_str::<Clusters>(text);
    Ok(read.map_err(|error| Error::other(toml_error(&error)))?.cluster.len())
}
