//! Sets up the directory of a validator, follower or attester of a chain that settles on L1.

mod config;
mod report;
mod role;
mod running_node;
mod source;
mod state_file;

use std::{
    fs,
    io::Write as _,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use alloy::primitives::Address;
use ande_client::text::note;
use ande_config::{NetworkFile, NodeConfig, Overrides, RawData};
use ande_signing::keys::{ATTESTER_KEY_FILE, NODE_KEY_FILE, VALIDATOR_KEY_FILE};
use eyre::{Context as _, Result, bail, ensure};

pub use self::{
    report::{Joined, Keys, NextStep},
    role::{Endpoints, POSTER_KEY_FILE, Role, Validator, parse_endpoint},
    running_node::RunningNode,
    source::Source,
};
use super::{
    node_config::CONFIG_FILE,
    start_check::{StartProblem, check_stored_data, start_problem},
};
use crate::genesis::GENESIS_FILE;

/// The node to set up, and where its chain's description comes from.
#[derive(Debug)]
pub enum NewNode {
    /// A node of any role, from a network file.
    FromNetworkFile(Source, Role),
    /// A follower, from a node of its chain.
    FromNode(RunningNode),
}

/// Writes the directory of a node: a copy of the network file or of the genesis, the keys and
/// `node.toml`.
///
/// `node.toml` appears last, and no file is ever replaced. A run that failed can therefore be
/// repeated, and a repeated run only returns the result again.
///
/// # Errors
/// The chain's description is unreadable or does not fit L1, or `dir` has files with other content.
pub async fn join(node: &NewNode, endpoints: &Endpoints, dir: &Path) -> Result<Joined> {
    let (role, network, (copy, text), config_text) = match node {
        NewNode::FromNetworkFile(source, role) => {
            let text = source.read().await?;
            let network =
                NetworkFile::parse(&text).wrap_err_with(|| format!("cannot use {source}"))?;
            ensure!(
                network.settings.batch_data != RawData::Celestia
                    || endpoints.celestia_url.is_some(),
                "this network publishes its batches on Celestia: pass --celestia-url"
            );
            let config = config::with_network_file(&network, role, endpoints)?;
            (role, Some(network), (NetworkFile::NAME, text), config)
        }
        NewNode::FromNode(node) => {
            let supplied = node.read(endpoints).await?;
            let config = config::with_supplied(&supplied, node.finality_depth, endpoints)?;
            (&Role::Follower, None, (GENESIS_FILE, supplied.genesis), config)
        }
    };
    let (file, copy) = (dir.join(CONFIG_FILE), dir.join(copy));
    ensure_absent_or_equal(&file, &config_text)?;
    ensure_absent_or_equal(&copy, &text)?;

    let mut draft = Draft::default();
    draft.create_dir(dir)?;
    if !copy.exists() {
        draft.write(copy, &text)?;
    }
    let unchecked = file.with_extension("toml.new");
    draft.files.push(unchecked.clone());
    write_config(&unchecked, &config_text)?;
    let loaded = ande_config::load(&unchecked, &Overrides::default());
    let config = match node {
        NewNode::FromNetworkFile(source, _) => {
            let config = loaded?;
            check(&config).await?;
            state_file::fetch(source, &config, dir).await?;
            config
        }
        NewNode::FromNode(_) => {
            loaded.wrap_err("the node's responses do not give a valid configuration")?
        }
    };
    let keys = keys(role, dir)?;
    check_stored_data(&config, keys.validator).await?;
    let joined = Joined::new(network.as_ref(), &config, role, keys, file.clone()).await?;
    fs::rename(&unchecked, &file).wrap_err_with(|| format!("cannot write {}", file.display()))?;
    draft.keep();

    ande_preflight::remarks(&config).iter().for_each(|remark| note(remark));
    Ok(joined)
}

/// Writes a configuration that only its owner can read, because L1 endpoints contain API keys.
fn write_config(file: &Path, text: &str) -> Result<()> {
    // A file that an interrupted run left would keep its mode.
    let _ = fs::remove_file(file);
    let created = fs::File::options().write(true).create_new(true).mode(0o600).open(file);
    let written = created.and_then(|mut created| created.write_all(text.as_bytes()));
    written.wrap_err_with(|| format!("cannot write {}", file.display()))
}

fn ensure_absent_or_equal(file: &Path, text: &str) -> Result<()> {
    ensure!(
        !file.exists() || ande_config::read_text(file).is_ok_and(|old| *old == text),
        "{} already exists with other content: remove it, or choose another --dir",
        file.display()
    );
    Ok(())
}

/// Checks that a node could start with this network file and these endpoints.
async fn check(config: &NodeConfig) -> Result<()> {
    note("checking the network file against L1");
    match start_problem(config).await? {
        Some(StartProblem::Fatal(reason)) => {
            bail!("a node would not start with this network file and --l1-rpc: {reason}")
        }
        Some(StartProblem::Tolerated(reason)) => note(&reason),
        None => {}
    }
    ensure!(
        !ande_preflight::lacks_beacon(config),
        "this network can post batches as blobs, which only an L1 beacon node serves: pass \
         --beacon-url"
    );
    Ok(())
}

/// Generates the keys of a role. Keys that are already in `dir` are used as they are.
fn keys(role: &Role, dir: &Path) -> Result<Keys> {
    let account = |name: &str| -> Result<Address> {
        let file = dir.join(name);
        if !file.exists() {
            return Ok(ande_signing::keys::create_validator_key(&file)?.address());
        }
        note(&format!("using the existing key {}", file.display()));
        Ok(ande_signing::keys::read_validator_key(&file)?.address())
    };
    Ok(match role {
        Role::Follower => Keys::default(),
        Role::Attester { .. } => {
            Keys { attester: Some(account(ATTESTER_KEY_FILE)?), ..Keys::default() }
        }
        Role::Validator(_) => {
            let file = dir.join(NODE_KEY_FILE);
            let node = match file.exists() {
                true => ande_signing::keys::read_node_key(&file)?,
                false => ande_signing::keys::create_node_key(&file)?,
            };
            Keys {
                validator: Some(account(VALIDATOR_KEY_FILE)?),
                poster: Some(account(POSTER_KEY_FILE)?),
                node: Some(node.id()),
                attester: None,
            }
        }
    })
}

/// The files that this run has created. They are removed if the run fails, so that a wrong network
/// file does not stand in the way of the right one.
#[derive(Default)]
struct Draft {
    dir: Option<PathBuf>,
    files: Vec<PathBuf>,
}

impl Draft {
    fn create_dir(&mut self, dir: &Path) -> Result<()> {
        self.dir = (!dir.exists()).then(|| dir.to_owned());
        fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))
    }

    fn write(&mut self, file: PathBuf, text: &str) -> Result<()> {
        self.files.push(file.clone());
        fs::write(&file, text).wrap_err_with(|| format!("cannot write {}", file.display()))
    }

    fn keep(&mut self) {
        self.files.clear();
        self.dir = None;
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // The error that ended the run matters more than a failed cleanup.
        for file in &self.files {
            let _ = fs::remove_file(file);
        }
        // This fails, as it should, if the directory already has keys.
        let _ = self.dir.as_ref().map(fs::remove_dir);
    }
}
