//! `cargo xtask test`: every check, cheapest first.

use std::{fs, process::Command, thread::available_parallelism, time::Instant};

use eyre::Result;

use crate::{
    deny, dist, docs, floors, generate, kubernetes, links, model, rules, setup,
    soak::CAMPAIGNS,
    steps::{
        self, both, cargo, forge, patient, root, seconds, step, step_beside, target_dir, timed,
    },
    terms, testnet, unit, web,
};

/// All crates except the tasks, whose dependencies would enable features that the product does not have.
pub(crate) const PRODUCT: [&str; 5] =
    ["--workspace", "--exclude", "xtask", "--exclude", "ande-generate"];
/// Builds binaries with the profile of the tests, so that both share their dependencies.
pub(crate) const AS_TESTS: [&str; 2] = ["--profile", "test"];
/// Every run of the checks uses the same seed. `cargo xtask soak` tries others, with more runs.
const FUZZ_SEED: &str = "0x1";
/// Lets the cluster tests stop the node at the steps of posting a batch, and post to Celestia.
pub(crate) const FEATURES: [&str; 2] = ["--features", "ande-node/failpoints,ande-node/celestia"];

pub(crate) fn run() -> Result<()> {
    let start = Instant::now();
    setup::checks()?;
    setup::dashboards()?;
    setup::model()?;
    let skipped = kubernetes::prepare()?;
    step("format (Rust)", cargo().args(["fmt", "--all", "--check"]))?;
    step("format (contracts)", forge().args(["fmt", "--check"]))?;
    timed("crates use what is on floors below them", floors::check)?;
    timed("links between pages", links::check)?;
    timed("pages use the standard terms", terms::check)?;
    timed("rules of the contracts have tests", rules::check)?;
    timed("systemd units", unit::check)?;
    deny::check()?;
    generate::build()?;
    step(
        "monitoring and load balancer are current",
        &mut generate::command(&["operations", "--check"]),
    )?;
    step(
        "dashboards match Grafana's schema",
        Command::new("node").arg("tools/grafana-schema/check.mjs").current_dir(root()),
    )?;
    docs::build(true)?;
    web::portal()?;
    // The Solidity and Rust compilers both leave cores idle at times.
    both(
        || {
            web::lint()?;
            step_beside(
                "rules, alerts and dashboards (promtool)",
                &mut generate::command(&["promtool"]),
            )?;
            step_beside(
                "bindings of the contracts are current",
                &mut generate::command(&["contracts", "--check"]),
            )?;
            step_beside("build the contracts", forge().args(["build", "--sizes"]))?;
            // Otherwise three tests of the documents compile them, at the same time and beside clusters.
            step_beside(
                "build the contracts from their own directory",
                forge().args(["build", "src", "script"]).current_dir(root().join("contracts")),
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
    // Cluster tests are mostly idle but sensitive to delays, so the contracts and the models are tested at low priority.
    both(
        || {
            let mut test = forge();
            test.args(["test", "--fuzz-seed", FUZZ_SEED]);
            step_beside("test the contracts", &mut patient(&test))?;
            model::check_beside()
        },
        || {
            testnet::check()?;
            dist::check()?;
            web::test()?;
            tests(skipped)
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

fn tests(skipped: Option<&str>) -> Result<()> {
    let skips = CAMPAIGNS.iter().copied().chain(skipped).flat_map(|name| ["--skip", name]);
    if setup::has_nextest() {
        let mut nextest = linting(cargo());
        nextest.args(["nextest", "run", "--locked"]).args(PRODUCT).args(FEATURES);
        // Most tests wait more than they compute, but a starved cluster wastes CPU time.
        let threads = available_parallelism()?.get() + 1;
        nextest.args(["--no-fail-fast", "--test-threads", &threads.to_string(), "--"]).args(skips);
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
            .args(["--", "--test-threads", "1"])
            .args(skips),
    )
}
