//! Locates the binaries that a cluster runs.

use std::{
    env,
    path::{Path, PathBuf},
};

use eyre::{Result, bail};

/// Returns the root of the repository that this crate was built from. Only for tests and
/// benchmarks: an installed binary may have been built anywhere.
#[must_use]
pub fn repository_root() -> PathBuf {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR"));
    manifest.ancestors().nth(3).unwrap_or(manifest).to_path_buf()
}

/// Returns the repository checkout that this process runs in, if any.
pub(crate) fn checkout() -> Option<PathBuf> {
    let here = env::current_dir().ok()?;
    let is_root = |dir: &&Path| dir.join("crates/testing/devnet/Cargo.toml").is_file();
    here.ancestors().find(is_root).map(Path::to_path_buf)
}

/// The node binary: `$ANDE_NODE_BIN`, else `ande-node` beside the running binary.
///
/// # Errors
/// When there is none; the text says how to build it.
pub fn node_binary() -> Result<PathBuf> {
    if let Some(path) = env::var_os("ANDE_NODE_BIN") {
        let path = PathBuf::from(path);
        if path.is_file() {
            return Ok(path);
        }
        bail!("ANDE_NODE_BIN is {}, which is not a file", path.display());
    }
    built_beside("ande-node", "ande-node")
}

/// The command line tool `ande` beside the running binary.
///
/// # Errors
/// When there is none; the text says how to build it.
pub fn cli_binary() -> Result<PathBuf> {
    built_beside("ande", "ande-cli")
}

/// Finds the `ande-signer` binary beside the running binary.
///
/// # Errors
/// The binary is not built.
pub fn signer_binary() -> Result<PathBuf> {
    built_beside("ande-signer", "ande-signer")
}

fn built_beside(name: &str, package: &str) -> Result<PathBuf> {
    let exe = env::current_exe()?;
    // Programs are in `target/<profile>`, and tests in its `build/<package>/<hash>/out`.
    let is_test = exe.parent().is_some_and(|dir| dir.ends_with("out"))
        && exe.ancestors().nth(4).is_some_and(|dir| dir.ends_with("build"));
    let dir = exe.ancestors().nth(if is_test { 5 } else { 1 });
    dir.map(|dir| dir.join(name)).filter(|path| path.is_file()).ok_or_else(|| {
        eyre::eyre!("{name} is not built beside {}; run `cargo build -p {package}`", exe.display())
    })
}

/// A Foundry binary (`anvil`, `cast`, `forge`) of the checkout's `node_modules`, else of `PATH`.
///
/// The native binary and not npm's wrapper script: signals must reach the binary itself.
///
/// # Errors
/// When it is nowhere; the text says how to install it.
pub fn foundry_binary(name: &str) -> Result<PathBuf> {
    let arch = match env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    let os = match env::consts::OS {
        "macos" => "darwin",
        other => other,
    };
    let package = format!("node_modules/@foundry-rs/{name}-{os}-{arch}/bin/{name}");
    let pinned = checkout().map(|root| root.join(package)).filter(|program| program.is_file());
    pinned.or_else(|| in_path(name)).ok_or_else(|| {
        eyre::eyre!(
            "{name} is not installed. Install Foundry, or run `npm install --no-save` in a \
             checkout of ANDE. Networks without an L1 (--mode raft) do not need Foundry"
        )
    })
}

/// The HAProxy binary, if there is one.
#[must_use]
pub(crate) fn haproxy_binary() -> Option<PathBuf> {
    in_path("haproxy").or_else(|| {
        ["/usr/sbin/haproxy", "/usr/local/sbin/haproxy"]
            .iter()
            .map(PathBuf::from)
            .find(|path| path.is_file())
    })
}

/// Finds a headless browser. Prefers Debian's binary to its wrapper script, which would receive the
/// signals, and to any browser in `PATH`.
///
/// # Errors
/// No browser is installed; the message says how to install one.
pub fn browser_binary() -> Result<PathBuf> {
    let debian = ["/usr/lib/chromium/chromium-headless-shell", "/usr/lib/chromium/chromium"];
    debian
        .into_iter()
        .map(PathBuf::from)
        .find(|path| path.is_file())
        .or_else(|| ["chromium", "google-chrome"].into_iter().find_map(in_path))
        .ok_or_else(|| eyre::eyre!("no Chromium; run `apt-get install chromium-headless-shell`"))
}

/// The first file called `name` in the directories of `PATH`.
#[must_use]
pub fn in_path(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).map(|dir| dir.join(name)).find(|file| file.is_file())
}
