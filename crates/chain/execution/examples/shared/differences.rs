//! Compares the JSON of other clients' test data with ours.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use serde_json::Value;

/// Maximum number of differences that are printed for one case.
const SHOWN: usize = 4;

/// Returns the files of a directory that have the extension, sorted.
pub(crate) fn files(directory: &Path, extension: &str) -> io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(directory)?.map(|entry| Ok(entry?.path()));
    let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|it| it == extension));
    paths.sort();
    Ok(paths)
}

/// Prints where two values differ, except in the `skipped` fields. Returns whether they are equal.
pub(crate) fn report(name: &str, expected: &Value, found: &Value, skipped: &[&str]) -> bool {
    let mut differences = Vec::new();
    compare("", expected, found, skipped, &mut differences);
    for difference in differences.iter().take(SHOWN) {
        println!("{name}: {difference}");
    }
    differences.is_empty()
}

fn compare(path: &str, expected: &Value, found: &Value, skipped: &[&str], out: &mut Vec<String>) {
    match (expected, found) {
        (Value::Object(one), Value::Object(other)) => {
            let names: BTreeSet<_> = one.keys().chain(other.keys()).collect();
            for name in names.into_iter().filter(|name| !skipped.contains(&name.as_str())) {
                compare(&format!("{path}.{name}"), &expected[name], &found[name], skipped, out);
            }
        }
        (Value::Array(one), Value::Array(other)) if one.len() == other.len() => {
            for (index, (one, other)) in one.iter().zip(other).enumerate() {
                compare(&format!("{path}[{index}]"), one, other, skipped, out);
            }
        }
        _ if expected == found => {}
        _ => out.push(format!(
            "{path}: expected {:.130}, found {:.130}",
            expected.to_string(),
            found.to_string()
        )),
    }
}
