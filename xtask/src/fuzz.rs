//! `cargo xtask fuzz`: runs the targets of `ande-fuzz` under libFuzzer.

use std::{
    fs::{self, File},
    path::Path,
    process::Command,
};

use eyre::{Context as _, Result, ensure};

use crate::{
    check::{AS_TESTS, FEATURES, PRODUCT},
    steps::{cargo, root, step, target_dir},
};

/// Limits on the seconds for one input, the memory of the process and the size of an input.
const LIMITS: [&str; 3] = ["-timeout=2", "-rss_limit_mb=1024", "-max_len=65536"];

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Targets to run; all when absent.
    targets: Vec<String>,
    /// How long each target runs.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let mut build = cargo();
    build.args(["build", "--locked", "--example", "libfuzzer"]).args(PRODUCT).args(AS_TESTS);
    build.args(FEATURES).args(["--features", "ande-fuzz/libfuzzer"]);
    build.env("RUSTC_WORKSPACE_WRAPPER", root().join("xtask/instrument.sh"));
    step("build the fuzzer (needs a C++ compiler)", &mut build)?;
    let fuzzer = root().join(target_dir()).join("debug/examples/libfuzzer");
    let listed = Command::new(&fuzzer).env_remove("ANDE_FUZZ_TARGET").output()?.stdout;
    let all: Vec<String> = String::from_utf8(listed)?.lines().map(Into::into).collect();
    ensure!(!all.is_empty(), "{} lists no targets", fuzzer.display());
    let targets = if options.targets.is_empty() { &all } else { &options.targets };
    for target in targets {
        ensure!(all.contains(target), "unknown target {target}; choose from: {}", all.join(", "));
    }

    println!("{:<20}{:>12}{:>8}{:>10}", "target", "executions", "edges", "features");
    let mut failed = Vec::new();
    for target in targets {
        let dir = root().join(target_dir()).join("fuzz").join(target);
        if !fuzz(&fuzzer, target, &dir, options.seconds)? {
            failed.push(dir.display().to_string());
        }
    }
    ensure!(
        failed.is_empty(),
        "the fuzzer found bugs. The log and the failing input are in:\n  {}\nFix each bug and add its input to \
         crates/testing/fuzz/corpus/<target>/",
        failed.join("\n  ")
    );
    Ok(())
}

/// Runs one target on the corpus of earlier runs, and prints its row. Returns false if it found a bug.
fn fuzz(fuzzer: &Path, target: &str, dir: &Path, seconds: u32) -> Result<bool> {
    let (corpus, log) = (dir.join("corpus"), dir.join("log"));
    fs::create_dir_all(&corpus)?;
    let status = Command::new(fuzzer)
        .env("ANDE_FUZZ_TARGET", target)
        .env("ANDE_FUZZ_CORPUS", &corpus)
        .args(LIMITS)
        .arg(format!("-max_total_time={seconds}"))
        .arg(&corpus)
        .current_dir(dir)
        .stderr(File::create(&log)?)
        .status()
        .wrap_err("cannot run the fuzzer")?;
    let log = fs::read(&log)?;
    let [executions, edges, features] =
        progress(&String::from_utf8_lossy(&log)).unwrap_or_default();
    let result = if status.success() { "" } else { "  FAILED" };
    println!("{target:<20}{executions:>12}{edges:>8}{features:>10}{result}");
    Ok(status.success())
}

/// Executions, covered edges and features from libFuzzer's last progress line.
fn progress(log: &str) -> Option<[u64; 3]> {
    log.lines().rev().find_map(|line| {
        let after = |label| line.split_once(label)?.1.split_whitespace().next()?.parse().ok();
        Some([after("#")?, after("cov:")?, after("ft:")?])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_progress_line_counts() {
        let log = "#2\tINITED cov: 10 ft: 11 corp: 1/1b\n#900\tDONE   cov: 25 ft: 40 corp: 7/90b\n\
                   #3 0x5599 in main\nDone 900 runs in 2 second(s)\n";
        assert_eq!(progress(log), Some([900, 25, 40]));
        assert_eq!(progress("INFO: Seed: 1\n"), None);
    }
}
