//! Moves a validator's key into an `ande-signer` process, with the commands of an operator.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use ande_devnet::{
    Cluster, Launch, NodeKeys, OnOrphan, Process, VALIDATOR_KEY_FILE, cli_binary, signer_binary,
};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde_json::Value;

/// The PKCS#11 module of Debian's package `softhsm2`.
const SOFTHSM_MODULE: &str = "/usr/lib/softhsm/libsofthsm2.so";
const TOKEN: &str = "bench";
const PIN: &str = "1234";

/// The place in which a signer keeps its key.
#[derive(Clone, Copy, Debug)]
pub(super) enum KeyStore {
    File,
    SoftHsm,
}

/// Stops a node, moves its key into a new signer, and starts the node again. Returns the signer.
pub(super) async fn move_key(
    cluster: &mut Cluster,
    index: usize,
    store: KeyStore,
) -> Result<Process> {
    let node = cluster.node_mut(index)?;
    node.stop().await?;
    let (config, dir) = (node.config_file(), node.dir().join("signer"));
    add_posting_key(&config)?;
    let listen = format!("127.0.0.1:{}", ande_test_ports::reserve()?);
    let signer_move = |more: &[&str]| {
        let mut command = Command::new(cli_binary()?);
        // The validator key owns its stake and receives its tips here, which requires --force.
        command.args(["signer", "move", "--json", "--force", "--move-ether", "--listen", &listen]);
        output(command.args(more).arg("--config").arg(&config))
    };

    fs::create_dir(&dir)?;
    let softhsm_config = dir.join("softhsm2.conf");
    let env = vec![("SOFTHSM2_CONF".to_owned(), softhsm_config.display().to_string())];
    let mut init = Command::new(signer_binary()?);
    init.args(field(&signer_move(&["--dry-run"])?, "init")?.split(' ').skip(1));
    init.args(["--json", "--dir"]).arg(&dir).envs(env.clone());
    if matches!(store, KeyStore::SoftHsm) {
        fs::write(&softhsm_config, format!("directories.tokendir = {}\n", dir.display()))?;
        let mut token = Command::new("softhsm2-util");
        token.args(["--init-token", "--free", "--label", TOKEN, "--pin", PIN, "--so-pin", PIN]);
        output(token.envs(env.clone())).wrap_err("cannot create a token with softhsm2")?;
        let pin_file = dir.join("pin");
        fs::write(&pin_file, PIN)?;
        fs::set_permissions(&pin_file, fs::Permissions::from_mode(0o600))?;
        init.args(["--pkcs11-module", SOFTHSM_MODULE, "--token", TOKEN, "--pin-file"])
            .arg(pin_file);
    }
    let id = field(&output(&mut init)?, "id")?;
    let signer = Process::spawn(&Launch {
        name: "ande-signer".into(),
        program: signer_binary()?,
        args: vec!["run".into(), "--dir".into(), dir.clone().into()],
        log: dir.join("signer.log"),
        dir,
        env,
        on_orphan: OnOrphan::Kill,
    })?;
    signer_move(&["--id", &id])?;
    cluster.start_node(index)?;
    Ok(signer)
}

/// A signer does not sign the transactions that post batches, so its node needs `keys.poster`.
fn add_posting_key(config: &Path) -> Result<()> {
    NodeKeys::load_or_create(&config.with_file_name("poster"))?;
    let keys = format!("[keys]\nposter = \"poster/{VALIDATOR_KEY_FILE}\"\n");
    Ok(fs::write(config, fs::read_to_string(config)?.replace("[keys]\n", &keys))?)
}

/// Runs a command and returns its standard output.
fn output(command: &mut Command) -> Result<Vec<u8>> {
    let output = command.output().wrap_err_with(|| format!("cannot run {command:?}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {}", errors.trim());
    Ok(output.stdout)
}

fn field(json: &[u8], name: &str) -> Result<String> {
    let document: Value = serde_json::from_slice(json)?;
    Ok(document[name].as_str().wrap_err_with(|| format!("{document} has no {name}"))?.to_owned())
}
