//! Installs what must be there before anything is built, or says how.

use std::{fs, path::Path, process::Command, time::SystemTime};

use eyre::{Result, bail};

use crate::steps::{root, step, succeeds};

/// Oldest Node.js that the contract tools run on.
const NODE_MAJOR: u32 = 26;

/// The browser that tests the status page and the documentation site.
pub(crate) const BROWSER: &str = "chromium-headless-shell";

/// A program that some task runs, and Debian's package of it.
type Tool = (&'static str, &'static str);

/// For the contracts, and for C code in libraries.
const COMPILERS: [Tool; 3] = [("cc", "build-essential"), ("npm", "npm"), ("git", "git")];
/// For a local network: the load balancer in front of its nodes.
const NETWORK: [Tool; 1] = [("haproxy", "haproxy")];
/// For the checks.
const CHECKS: [Tool; 16] = [
    ("curl", "curl"),
    ("jq", "jq"),
    ("openssl", "openssl"),
    ("promtool", "prometheus"),
    ("prometheus-alertmanager", "prometheus-alertmanager"),
    (BROWSER, "chromium-headless-shell"),
    ("dockerd", "docker.io"),
    ("docker-compose", "docker-compose"),
    ("busybox", "busybox-static"),
    ("ip", "iproute2"),
    ("iptables", "iptables"),
    ("setpriv", "util-linux"),
    ("systemd-nspawn", "systemd-container"),
    ("time", "time"),
    ("faketime", "faketime"),
    ("softhsm2-util", "softhsm2"),
];

/// Prepares the compiler and the libraries of the contracts.
pub(crate) fn contracts() -> Result<()> {
    install(&COMPILERS)?;
    node()?;
    node_modules(&root(), "install the contract tools (npm)")
}

/// Prepares the benchmarks, which call the published builds of other projects' contracts.
pub(crate) fn benchmarks() -> Result<()> {
    contracts()?;
    node_modules(&root().join("tools/bench-contracts"), "install the benchmark's contracts (npm)")
}

/// Prepares the check of the dashboards.
pub(crate) fn dashboards() -> Result<()> {
    node_modules(&root().join("tools/grafana-schema"), "install Grafana's schema (npm)")
}

/// Prepares the SDK and the portal.
pub(crate) fn web() -> Result<()> {
    install(&[("npm", "npm")])?;
    node()?;
    node_modules(&root().join("web"), "install the tools of the SDK and the portal (npm)")
}

/// Prepares the simulation of the Quint models.
pub(crate) fn model() -> Result<()> {
    node_modules(&root().join("model"), "install Quint (npm)")
}

/// Prepares a local network.
pub(crate) fn network() -> Result<()> {
    install(&[&COMPILERS[..], &NETWORK].concat())?;
    contracts()
}

/// Prepares every check.
pub(crate) fn checks() -> Result<()> {
    install(&[&COMPILERS[..], &NETWORK, &CHECKS].concat())?;
    let predeploys = root().join("tools/predeploy-contracts");
    node_modules(&predeploys, "install the contracts of a public L1 (npm)")?;
    benchmarks()
}

/// Whether cargo-nextest is there; without it the tests run with `cargo test`.
pub(crate) fn has_nextest() -> bool {
    succeeds("cargo-nextest", &["nextest", "--version"])
}

/// Installs the packages of missing programs where that is possible without asking anybody.
///
/// # Errors
/// Elsewhere on Debian: the one line that installs them. What a system has no package for is
/// only named: what needs it is left out or fails by itself.
fn install(tools: &[Tool]) -> Result<()> {
    let missing: Vec<&Tool> = tools.iter().filter(|(program, _)| !installed(program)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let is_root = succeeds("sh", &["-c", "test $(id -u) = 0"]);
    if is_root && installed("apt-get") {
        step("read the lists of packages", Command::new("apt-get").args(["update", "-q"]))?;
    }
    let offers = |package: &str| succeeds("apt-get", &["install", "-s", package]);
    // Every list of packages has this one.
    let has_no_lists = installed("apt-get") && !offers("hello");
    let (offered, others): (Vec<Tool>, Vec<Tool>) =
        missing.into_iter().partition(|(_, package)| has_no_lists || offers(package));
    if !others.is_empty() {
        let programs: Vec<&str> = others.iter().map(|(program, _)| *program).collect();
        println!(
            "    not installed, what needs them is left out or fails: {}",
            programs.join(", ")
        );
    }
    if offered.is_empty() {
        return Ok(());
    }
    let packages: Vec<&str> = offered.iter().map(|(_, package)| *package).collect();
    let line = format!("apt-get install -y --no-install-recommends {}", packages.join(" "));
    if !is_root {
        bail!(
            "programs are missing; install them with\n\n    sudo apt-get update && sudo {line}\n\nand run this again"
        );
    }
    step(
        &format!("install {}", packages.join(", ")),
        Command::new("sh")
            .args(["-c", &format!("{line} -q")])
            .env("DEBIAN_FRONTEND", "noninteractive"),
    )
}

/// Whether a program is in `PATH` or where Debian keeps those of administrators.
pub(crate) fn installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(["/usr/sbin".into(), "/sbin".into()])
        .any(|dir| dir.join(program).is_file())
}

/// Node.js is installed in many ways, so an old one is not replaced but named.
fn node() -> Result<()> {
    let Ok(output) = Command::new("node").arg("--version").output() else {
        bail!("node is not installed; the contract tools need Node.js {NODE_MAJOR} or later");
    };
    let version = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    let major: Option<u32> =
        version.trim_start_matches('v').split('.').next().and_then(|n| n.parse().ok());
    match major {
        Some(major) if major >= NODE_MAJOR => Ok(()),
        _ => bail!("node is {version}; the contract tools need version {NODE_MAJOR} or later"),
    }
}

/// Installs what the lockfile names when it is missing or older than the lockfile. Not `npm ci`: that
/// refuses a lockfile without the binaries of platforms that a registry does not carry.
fn node_modules(dir: &Path, title: &str) -> Result<()> {
    // npm writes this file last.
    let installed = modified(&dir.join("node_modules/.package-lock.json"));
    let wanted = modified(&dir.join("package-lock.json"));
    if installed.is_some() && installed >= wanted {
        return Ok(());
    }
    step(
        title,
        Command::new("npm")
            .args(["install", "--no-save", "--no-fund", "--no-audit"])
            .current_dir(dir),
    )
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}
