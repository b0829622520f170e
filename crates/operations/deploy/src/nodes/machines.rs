//! Generates the files of a cluster without L1 settlement: one directory per machine.

mod genesis;
mod listeners;

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::primitives::Address;
use ande_config::Mode;
use ande_execution::{EvmGenesis, ImportedState};
use ande_primitives::{Domain, NodeId};
use ande_signing::{
    keys::{ADMIN_TOKEN_FILE, NODE_KEY_FILE, VALIDATOR_KEY_FILE},
    slashing_protection::inspect_guard,
};
use ande_sync::GenesisStateFile;
use ande_util::text_file::read_text;
use eyre::{Context as _, Result, bail, ensure};
use serde::Serialize;
use serde_json::Value;
use url::Url;

pub use self::genesis::{check_cluster_genesis, write_cluster_genesis};
use self::listeners::listeners;
use crate::{
    fees::Fees,
    genesis::{Executor, GENESIS_FILE, edit_genesis, genesis_file, write_public_genesis},
    nodes::{
        keys::NodeKeys,
        node_config::{CONFIG_FILE, ChainConfig, ConfigFile, Members, NodeSettings, Validators},
    },
};

/// Options of `ande init cluster`.
#[derive(Clone, Debug)]
pub struct MachinesOptions {
    /// Consensus mode; any but `contract`.
    pub mode: Mode,
    /// Blocks per proposer window, in the modes that rotate.
    pub rotation: u32,
    /// Time between blocks under load.
    pub block_time: Duration,
    /// Genesis in geth's format. Without one, a test genesis with public account keys is used.
    pub genesis: Option<PathBuf>,
    /// A fixed minimum tip or free gas. With `None`, the minimum is the tip that nodes suggest.
    pub fees: Option<Fees>,
    /// JSON-RPC endpoint of each node as the others reach it, in order of leader priority.
    pub endpoints: Vec<Url>,
}

/// The generated files and identity of one machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Machine {
    /// Name of the node.
    pub name: String,
    /// Directory with the configuration, genesis and keys.
    pub dir: PathBuf,
    /// JSON-RPC endpoint.
    pub endpoint: Url,
    /// Port of the WebSocket listener.
    pub ws_port: u16,
    /// Address of the key that signs its votes.
    pub signer: Address,
    /// Node ID on the peer network.
    pub node_id: NodeId,
}

/// Generates the directories below `dir`. Existing keys and genesis are kept; the other files are
/// rewritten.
///
/// # Errors
/// The endpoints or the genesis are invalid, a file cannot be written, or the result would change a
/// chain that may already be running.
pub fn init_machines(dir: &Path, options: &MachinesOptions) -> Result<Vec<Machine>> {
    let listeners = listeners(&options.endpoints)?;
    ensure!(
        options.fees != Some(Fees::L1),
        "--fees l1 needs a bridge, and this cluster has no L1: use free or a minimum tip"
    );
    fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    let of_first = dir.join("node-1").join(GENESIS_FILE);
    let (genesis, chain) = match &options.genesis {
        Some(path) => given(path, !of_first.exists())?,
        // A chain may already be running with this genesis.
        None if of_first.exists() => given(&of_first, false)?,
        None => {
            if !genesis_file(dir).exists() {
                write_public_genesis(dir)?;
                if let Some(fees) = options.fees {
                    edit_genesis(dir, |text| fees.apply(text, &Value::Null))?;
                }
            }
            given(&genesis_file(dir), false)?
        }
    };
    ensure!(
        options.fees != Some(Fees::Free) || chain.header().base_fee_per_gas == Some(0),
        "--fees free needs a genesis with \"baseFeePerGas\": \"0x0\", which only a new chain can get"
    );
    keeps_its_chain(dir, options.endpoints.len(), &genesis)?;
    let mut machines = Vec::new();
    for (number, (endpoint, its)) in (1..).zip(options.endpoints.iter().zip(&listeners)) {
        let name = format!("node-{number}");
        let dir = dir.join(&name);
        let keys = NodeKeys::load_or_create(&dir)?;
        let (signer, node_id) = (keys.address(), keys.node_id());
        let guard = dir.join(VALIDATOR_KEY_FILE).with_added_extension("guard");
        inspect_guard(&guard, signer, &Domain::new(0, Address::ZERO, chain.chain_id()))?;
        machines.push(Machine {
            name,
            dir,
            endpoint: endpoint.clone(),
            ws_port: its.ws,
            signer,
            node_id,
        });
    }
    let source = options.genesis.as_ref().unwrap_or(&of_first).with_file_name(ImportedState::FILE);
    let state_file = |it: &Machine| GenesisStateFile::beside(&it.dir.join(GENESIS_FILE), &chain);
    GenesisStateFile::copy(&source, &Vec::from_iter(machines.iter().filter_map(state_file)))?;
    share_admin_token(&machines)?;
    let member = |it: &Machine| {
        (it.signer, it.node_id, it.endpoint.as_str().trim_end_matches('/').to_owned())
    };
    let validators = Validators::Configured(Members {
        mode: options.mode,
        rotation: options.rotation,
        nodes: machines.iter().map(member).collect(),
    });
    let chain = ChainConfig {
        validators,
        l2_chain_id: chain.chain_id(),
        executor: Executor::Evm,
        fees: options.fees,
        block_time_ms: u64::try_from(options.block_time.as_millis())?,
    };
    let settings = NodeSettings {
        heartbeat: match options.mode {
            // A turn is a number of blocks, so an idle chain must keep its pace to rotate on time.
            Mode::Rotating => options.block_time,
            _ => Duration::from_secs(10).max(options.block_time),
        },
        drain: Duration::from_secs(3),
        ..NodeSettings::local()
    };
    for (machine, its) in machines.iter().zip(&listeners) {
        let listen = |port: u16| format!("{}:{port}", its.bind);
        let text = ConfigFile {
            header: "Generated by `ande init cluster`. Each run rewrites this file and keeps the \
                previous one as node.toml.old.",
            name: &machine.name,
            data_dir: "data",
            genesis: GENESIS_FILE,
            keys: Some(""),
            guard: None,
            p2p_listen: &listen(its.p2p),
            p2p_advertise: &format!("{}:{}", its.host, its.p2p),
            rpc: &listen(its.rpc),
            ws: &listen(its.ws),
            ops: &format!("127.0.0.1:{}", its.ops),
            admin_token: Some(ADMIN_TOKEN_FILE),
            is_public: true,
        }
        .text(&chain, &settings);
        let file = machine.dir.join(CONFIG_FILE);
        if fs::read(&file).is_ok_and(|before| before != text.as_bytes()) {
            fs::rename(&file, file.with_added_extension("old"))?;
        }
        fs::write(file, text)?;
        fs::write(machine.dir.join(GENESIS_FILE), &genesis)?;
    }
    Ok(machines)
}

/// Gives all machines the same admin token, which it creates if none of them has one.
fn share_admin_token(machines: &[Machine]) -> Result<()> {
    let files: Vec<_> = machines.iter().map(|it| it.dir.join(ADMIN_TOKEN_FILE)).collect();
    let Some(first) = files.iter().find(|file| file.exists()).or(files.first()) else {
        return Ok(());
    };
    if !first.exists() {
        ande_signing::keys::create_password(first)?;
    }
    let token = ande_signing::keys::read_admin_token(first)?;
    for file in files.iter().filter(|file| !file.exists()) {
        ande_signing::keys::write_secret(file, &token)?;
    }
    Ok(())
}

/// Fails if a member would get new keys, or a node with data would get a different genesis.
fn keeps_its_chain(dir: &Path, machines: usize, genesis: &str) -> Result<()> {
    let dirs: Vec<_> = (1..=machines).map(|number| dir.join(format!("node-{number}"))).collect();
    let configs = dirs.iter().filter_map(|dir| read_text(&dir.join(CONFIG_FILE)).ok());
    let members = configs.map(|text| text.matches("node_id").count()).max().unwrap_or(0);
    for dir in dirs.iter().take(members) {
        for key in [VALIDATOR_KEY_FILE, NODE_KEY_FILE].map(|name| dir.join(name)) {
            ensure!(
                key.exists(),
                "{} is missing, and the other nodes know that key: restore it, or choose another \
                 --dir for a new chain",
                key.display()
            );
        }
        let before = read_text(&dir.join(GENESIS_FILE)).ok();
        ensure!(
            !dir.join("data").exists() || before.is_none_or(|before| *before == genesis),
            "{} holds data of a chain with another genesis file: choose another --dir for a new \
             chain",
            dir.display()
        );
    }
    Ok(())
}

/// Returns the text and content of a genesis file. Rejects known risks if the chain is new.
fn given(path: &Path, is_new: bool) -> Result<(String, EvmGenesis)> {
    let name = || path.display().to_string();
    let text = read_text(path).wrap_err_with(name)?;
    let genesis = EvmGenesis::of_new_chain(&text).wrap_err_with(name)?;
    if let Some(risk) = ande_preflight::genesis_risk(&genesis).filter(|_| is_new) {
        bail!("{}: {risk}", name());
    }
    Ok((text.to_string(), genesis))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use ande_config::{Overrides, load};

    use super::*;
    use crate::genesis::{L2_CHAIN_ID, LOCAL_GAS_LIMIT, write_genesis_of};

    fn options(mode: Mode, endpoints: &[&str]) -> MachinesOptions {
        MachinesOptions {
            mode,
            rotation: 50,
            block_time: Duration::from_millis(500),
            genesis: None,
            fees: None,
            endpoints: endpoints.iter().map(|url| url.parse().unwrap()).collect(),
        }
    }

    #[test]
    fn one_operator_chooses_a_minimum_tip_or_free_gas() {
        let init = |dir: &Path, fees| {
            let usual = options(Mode::Single, &["http://10.0.0.1:8545"]);
            let machines = init_machines(dir, &MachinesOptions { fees: Some(fees), ..usual })?;
            let config = load(&machines[0].dir.join(CONFIG_FILE), &Overrides::default())?;
            let (_, genesis) = given(&machines[0].dir.join(GENESIS_FILE), true)?;
            let suggested = config.rpc.limits.default_tip;
            eyre::Ok((genesis.header().base_fee_per_gas.unwrap(), config.pool.min_tip, suggested))
        };
        let (free, paid) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        assert_eq!(init(free.path(), Fees::Free).unwrap(), (0, 0, 0));
        assert_eq!(init(paid.path(), Fees::MinTip(7)).unwrap(), (1_000_000_000, 7, 1_000_000));
        for (fees, remedy) in [(Fees::Free, "baseFeePerGas"), (Fees::L1, "needs a bridge")] {
            let error = init(paid.path(), fees).unwrap_err().to_string();
            assert!(error.contains(remedy), "{error}");
        }
    }

    #[test]
    fn nodes_take_their_configuration() {
        let dir = tempfile::tempdir().unwrap();
        let endpoints = ["http://10.0.0.1:8545", "http://10.0.0.2:8545", "http://10.0.0.2:8547"];
        let options = options(Mode::Health, &endpoints);
        let machines = init_machines(dir.path(), &options).unwrap();
        let configs: Vec<_> = machines
            .iter()
            .map(|it| load(&it.dir.join(CONFIG_FILE), &Overrides::default()).unwrap())
            .collect();
        assert!(configs.iter().all(|config| config.clusters == configs[0].clusters));
        let cluster = &configs[2].clusters[0];
        assert_eq!((cluster.mode, cluster.rotation_interval), (Mode::Health, Some(50)));
        let signers: Vec<_> = cluster.members.iter().map(|it| it.signer).collect();
        assert_eq!(signers, machines.iter().map(|it| it.signer).collect::<Vec<_>>());
        assert_eq!(configs[0].timeouts.propose, Duration::from_secs(1), "near each other");
        assert_eq!(configs[0].p2p.advertise, "10.0.0.1:30303");
        assert_eq!(configs[2].p2p.advertise, "10.0.0.2:30304");
        assert_eq!(configs[2].rpc.listen, "0.0.0.0:8547".parse().unwrap());
        assert!(configs[0].pool.min_tip > 0);
        let gas_limit = crate::genesis::read_genesis(dir.path()).unwrap().unwrap().gas_limit();
        assert_eq!(gas_limit, ande_preflight::REACHABLE_GAS_LIMIT);
        let of_first = machines[0].dir.join(GENESIS_FILE);
        let genesis = fs::read_to_string(&of_first).unwrap() + "\n";
        fs::write(&of_first, &genesis).unwrap();
        assert_eq!(init_machines(dir.path(), &options).unwrap(), machines, "keys stay");
        assert_eq!(fs::read_to_string(&of_first).unwrap(), genesis, "and the genesis");

        let refusal = || format!("{:#}", init_machines(dir.path(), &options).unwrap_err());
        fs::create_dir(machines[2].dir.join("data")).unwrap();
        fs::write(&of_first, genesis + "\n").unwrap();
        assert!(refusal().contains("another genesis"), "{}", refusal());
        fs::rename(&machines[1].dir, dir.path().join("moved")).unwrap();
        assert!(refusal().contains("validator.key is missing"), "{}", refusal());
    }

    #[test]
    fn only_a_new_chain_is_rejected_for_a_large_gas_limit_without_osaka() {
        let (source, dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let fork = ande_primitives::forks::Fork::Prague;
        write_genesis_of(fork, LOCAL_GAS_LIMIT, source.path(), Executor::Evm, L2_CHAIN_ID).unwrap();
        let usual = options(Mode::Raft, &["http://127.0.0.1:8545"]);
        let risky = MachinesOptions { genesis: Some(genesis_file(source.path())), ..usual.clone() };
        let error = init_machines(dir.path(), &risky).unwrap_err();
        assert!(error.to_string().contains("activate Osaka"), "{error}");
        let existing = init_machines(dir.path(), &usual).unwrap();
        fs::copy(genesis_file(source.path()), genesis_file(&existing[0].dir)).unwrap();
        init_machines(dir.path(), &risky).unwrap();
    }

    #[test]
    fn nodes_on_adjacent_ports_rotate_while_idle_and_share_a_token() {
        let dir = tempfile::tempdir().unwrap();
        let urls = ["http://localhost:3001", "http://127.0.0.1:3002", "http://localhost:9090"];
        let make = || {
            let machines = init_machines(dir.path(), &options(Mode::Rotating, &urls)).unwrap();
            let config = |it: &Machine| load(&it.dir.join(CONFIG_FILE), &Overrides::default());
            machines.iter().map(|it| config(it).unwrap()).collect::<Vec<_>>()
        };
        let (mut ports, mut tokens) = (BTreeSet::new(), BTreeSet::new());
        for it in make() {
            ports.extend(
                [it.rpc.listen, it.rpc.ws_listen, it.ops_listen, it.p2p.listen].map(|it| it.port()),
            );
            assert_eq!(it.chain.heartbeat, it.chain.block_time);
            let file = it.admin_token_file.unwrap();
            tokens.insert(ande_signing::keys::read_admin_token(&file).unwrap().to_string());
            // Turn the cluster into one of an earlier release.
            fs::remove_file(file).unwrap();
            let text = fs::read_to_string(&it.file).unwrap();
            fs::write(&it.file, text.replace("admin_token_file", "#")).unwrap();
        }
        assert_eq!((ports.len(), tokens.len()), (12, 1), "{ports:?}");
        assert!(make().iter().all(|it| it.admin_token_file.is_some()));
    }

    #[test]
    fn addresses_may_be_of_version_6() {
        let dir = tempfile::tempdir().unwrap();
        let endpoints = ["http://[fd00::1]:8545", "http://[fd00::2]:8545", "http://[::1]:8545"];
        let machines = init_machines(dir.path(), &options(Mode::Raft, &endpoints)).unwrap();
        let config = |index: usize| {
            load(&machines[index].dir.join(CONFIG_FILE), &Overrides::default()).unwrap()
        };
        assert_eq!(config(0).rpc.listen, "[::]:8545".parse().unwrap());
        assert_eq!(config(0).p2p.advertise, "[fd00::1]:30303");
        assert_eq!(config(2).rpc.listen, "[::1]:8545".parse().unwrap());
        assert_eq!(config(2).p2p.listen, "[::1]:30303".parse().unwrap());
    }

    #[test]
    fn endpoints_that_make_no_cluster_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        for (endpoints, words) in [
            (vec!["https://a:1"], "serves http://"),
            (vec!["http://a:1/x"], "serves http://"),
            (vec!["http://a:65535"], "WebSocket"),
            (
                vec!["http://localhost:2", "http://127.0.0.1:2"],
                "port 2 of 127.0.0.1 would be used twice",
            ),
        ] {
            let error = init_machines(dir.path(), &options(Mode::Raft, &endpoints)).unwrap_err();
            assert!(format!("{error:#}").contains(words), "{error:#}");
        }
    }
}
