//! `cargo xtask test` and `cargo xtask ci`: every check, cheapest first.

use std::{fs, process::Command, time::Instant};

use eyre::Result;

use crate::{
    dist, floors, generate, links, rules, setup,
    steps::{self, both, cargo, patient, root, seconds, step, step_beside, target_dir, timed},
    testnet, unit,
};

/// How thorough the checks are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// On a developer's machine.
    Local,
    /// Before something lands.
    Ci,
}

/// Everything but the tasks, whose dependencies would switch on features that the product does not have.
pub(crate) const PRODUCT: [&str; 5] =
    ["--workspace", "--exclude", "xtask", "--exclude", "ande-generate"];
/// Builds programs as `cargo test` builds what it runs.
pub(crate) const AS_TESTS: [&str; 2] = ["--profile", "test"];
/// The same random tests in every run of the checks; a plain `forge test` tries others.
const FUZZ_SEED: &str = "0x1";
/// Lets the cluster tests stop the node at the steps of posting a batch, and post to Celestia.
pub(crate) const FEATURES: [&str; 2] = ["--features", "ande-node/failpoints,ande-node/celestia"];

pub(crate) fn run(profile: Profile) -> Result<()> {
    let start = Instant::now();
    setup::checks()?;
    step("format (Rust)", cargo().args(["fmt", "--all", "--check"]))?;
    step("format (contracts)", forge(profile).args(["fmt", "--check"]))?;
    timed("crates use what is on floors below them", floors::check)?;
    timed("links between pages", links::check)?;
    timed("rules of the contracts have tests", rules::check)?;
    timed("systemd unit", unit::check)?;
    generate::build()?;
    step(
        "monitoring and load balancer are current",
        &mut generate::command(&["operations", "--check"]),
    )?;
    // The compilers of contracts and programs both leave cores idle now and then.
    both(
        || {
            step_beside(
                "rules, alerts and dashboards (promtool)",
                &mut generate::command(&["promtool"]),
            )?;
            step_beside(
                "bindings of the contracts are current",
                &mut generate::command(&["contracts", "--check"]),
            )?;
            step_beside("build the contracts", forge(profile).args(["build", "--sizes"]))?;
            // Otherwise three tests of the documents compile them, at the same time and beside clusters.
            step_beside(
                "build the contracts from their own directory",
                steps::forge()
                    .args(["build", "src", "script"])
                    .current_dir(root().join("contracts")),
            )
        },
        || {
            let mut tasks = linting(cargo());
            tasks.args(["test", "--package", "xtask", "--package", "ande-generate", "--locked"]);
            // Their libraries are there already.
            tasks.args(["--profile", "dev"]);
            step("lint and test (tasks)", &mut tasks)?;
            execution_client()?;
            build()
        },
    )?;
    // Clusters of nodes wait most of the time. They measure time, so nothing else may come before them.
    both(
        || {
            let mut test = forge(profile);
            test.args(["test", "--fuzz-seed", FUZZ_SEED]);
            step_beside("test the contracts", &mut patient(&test))
        },
        || {
            testnet::check()?;
            dist::check()?;
            tests(profile)
        },
    )?;
    let times = steps::times();
    fs::write(target_dir().join("checks.txt"), &times)?;
    let (took, left_out) = (seconds(start.elapsed()), steps::left_out());
    if left_out.is_empty() {
        println!("{times}==> all checks passed in {took}");
    } else {
        println!(
            "{times}==> passed in {took}, but not all was checked:\n    {}",
            left_out.join("\n    ")
        );
    }
    Ok(())
}

fn forge(profile: Profile) -> Command {
    let mut command = steps::forge();
    if profile == Profile::Ci {
        command.env("FOUNDRY_PROFILE", "ci");
    }
    command
}

/// Clippy looks at each crate of the repository as this cargo compiles it, and any warning is an error.
fn linting(mut cargo: Command) -> Command {
    cargo.env("RUSTC_WORKSPACE_WRAPPER", root().join("xtask/lint-and-compile.sh"));
    cargo
}

/// The second execution client that blocks are compared with: a project of its own, with its own
/// lockfile. It is built into a directory beside the product's, where the tests look for it.
fn execution_client() -> Result<()> {
    const MANIFEST: [&str; 2] = ["--manifest-path", "tools/dev-el/Cargo.toml"];
    step("format (execution client)", cargo().args(["fmt", "--check"]).args(MANIFEST))?;
    step(
        "build the execution client (a first build takes several minutes)",
        cargo()
            .args(["build", "--locked"])
            .args(MANIFEST)
            .arg("--target-dir")
            .arg(target_dir().join("dev-el")),
    )
}

/// The cluster tests run the node as a process. Tests are built along with it, because their
/// dependencies switch on features: apart, everything would be compiled twice.
fn build() -> Result<()> {
    let mut build = linting(cargo());
    build
        .arg("build")
        .args(PRODUCT)
        .args(["--all-targets", "--locked"])
        .args(AS_TESTS)
        .args(FEATURES);
    step("lint and build", &mut build)
}

fn tests(profile: Profile) -> Result<()> {
    if setup::has_nextest() {
        let mut nextest = linting(cargo());
        nextest.args(["nextest", "run", "--locked"]).args(PRODUCT).args(FEATURES);
        if profile == Profile::Ci {
            nextest.args(["--profile", "ci"]);
        }
        return step("test (unit, component, cluster)", &mut nextest);
    }
    println!("    cargo-nextest is not installed: the same tests run with cargo test, more slowly");
    step(
        "test (unit, component)",
        linting(cargo())
            .args(["test", "--locked", "--exclude", "ande-testkit"])
            .args(PRODUCT)
            .args(FEATURES),
    )?;
    // One cluster at a time.
    step(
        "test (cluster)",
        linting(cargo())
            .args(["test", "--locked", "--test", "cluster"])
            .args(PRODUCT)
            .args(FEATURES)
            .args(["--", "--test-threads", "1"]),
    )
}
