//! The files of a cluster without a settlement chain: one directory for each machine.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::primitives::Address;
use ande_execution::EvmGenesis;
use ande_node::config::Mode;
use ande_primitives::NodeId;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use reqwest::Url;
use serde::Serialize;

use crate::{
    genesis::{Executor, GENESIS_FILE, L2_CHAIN_ID, genesis_file, write_public_genesis},
    keys::{NODE_KEY_FILE, NodeKeys, VALIDATOR_KEY_FILE},
    node_config::{CONFIG_FILE, ChainConfig, ConfigFile, Members, NodeSettings, Validators},
    ports::{Ports, is_loopback},
};

/// What the nodes of a cluster are asked to be.
#[derive(Clone, Debug)]
pub struct MachinesOptions {
    /// Who decides; not a contract.
    pub mode: Mode,
    /// Blocks of one leader, where the mode limits them.
    pub rotation: u32,
    /// Time between blocks under load.
    pub block_time: Duration,
    /// Genesis in geth's format; without one everybody knows the keys of the accounts.
    pub genesis: Option<PathBuf>,
    /// Where the others reach the JSON-RPC of each node, the most wanted leader first.
    pub endpoints: Vec<Url>,
}

/// What was made for one machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Machine {
    /// Name of the node.
    pub name: String,
    /// Its directory: configuration, genesis and keys.
    pub dir: PathBuf,
    /// Its JSON-RPC.
    pub endpoint: Url,
    /// Address of the key that signs its votes.
    pub signer: Address,
    /// Its identity.
    pub node_id: NodeId,
}

/// Makes the directories below `dir`. Keys and genesis that are there stay; the rest is written again.
///
/// # Errors
/// Endpoints that make no cluster, a wrong genesis, files that cannot be written. Or a chain may run with what was made
/// before, and it would change.
pub fn init_machines(dir: &Path, options: &MachinesOptions) -> Result<Vec<Machine>> {
    let listeners = listeners(&options.endpoints)?;
    fs::create_dir_all(dir).wrap_err_with(|| format!("cannot make {}", dir.display()))?;
    let of_first = dir.join("node-1").join(GENESIS_FILE);
    let (genesis, l2_chain_id) = match &options.genesis {
        Some(path) => given(path, !of_first.exists())?,
        // A chain may run with the one that is there.
        None if of_first.exists() => given(&of_first, false)?,
        None => {
            if !genesis_file(dir).exists() {
                write_public_genesis(dir)?;
            }
            (fs::read_to_string(genesis_file(dir))?, L2_CHAIN_ID)
        }
    };
    keeps_its_chain(dir, options.endpoints.len(), &genesis)?;
    let mut machines = Vec::new();
    for (number, endpoint) in (1..).zip(&options.endpoints) {
        let name = format!("node-{number}");
        let dir = dir.join(&name);
        let keys = NodeKeys::load_or_create(&dir)?;
        let (signer, node_id) = (keys.address(), keys.node_id());
        machines.push(Machine { name, dir, endpoint: endpoint.clone(), signer, node_id });
    }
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
        l2_chain_id,
        executor: Executor::Evm,
        block_time_ms: u64::try_from(options.block_time.as_millis())?,
    };
    let settings = NodeSettings {
        heartbeat: Duration::from_secs(10).max(options.block_time),
        drain: Duration::from_secs(3),
        ..NodeSettings::local()
    };
    for (machine, its) in machines.iter().zip(&listeners) {
        let listen = |port: u16| format!("{}:{port}", its.bind);
        let text = ConfigFile {
            header: "Written by `ande init cluster`, at every run of it. The file before is kept as node.toml.old.",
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

/// Refuses to give a member other keys than the others know, or a node with data another genesis.
fn keeps_its_chain(dir: &Path, machines: usize, genesis: &str) -> Result<()> {
    let dirs: Vec<_> = (1..=machines).map(|number| dir.join(format!("node-{number}"))).collect();
    let configs = dirs.iter().filter_map(|dir| fs::read_to_string(dir.join(CONFIG_FILE)).ok());
    let members = configs.map(|text| text.matches("node_id").count()).max().unwrap_or(0);
    for dir in dirs.iter().take(members) {
        for key in [VALIDATOR_KEY_FILE, NODE_KEY_FILE].map(|name| dir.join(name)) {
            ensure!(
                key.exists(),
                "{} is gone, and the other nodes know that key: bring it back, or name another --dir for a new chain",
                key.display()
            );
        }
        let before = fs::read_to_string(dir.join(GENESIS_FILE)).ok();
        ensure!(
            !dir.join("data").exists() || before.is_none_or(|before| before == genesis),
            "{} has data of a chain with another genesis file: name another --dir for a new chain",
            dir.display()
        );
    }
    Ok(())
}

/// Text and chain id of a genesis file. That of a new chain must have no known risk.
fn given(path: &Path, is_new: bool) -> Result<(String, u64)> {
    let name = || path.display().to_string();
    let text = ande_node::read_text(path).wrap_err_with(name)?;
    let genesis = EvmGenesis::of_new_chain(&text).wrap_err_with(name)?;
    if let Some(risk) = ande_node::genesis_risk(&genesis).filter(|_| is_new) {
        bail!("{}: {risk}", name());
    }
    Ok((text.to_string(), genesis.chain_id()))
}

/// Where one node listens.
struct Listeners {
    /// Name or address under which the others reach it.
    host: String,
    /// Address that it binds.
    bind: &'static str,
    rpc: u16,
    ws: u16,
    ops: u16,
    p2p: u16,
}

/// Gives each node its ports. Nodes of one machine need others.
fn listeners(endpoints: &[Url]) -> Result<Vec<Listeners>> {
    let mut on_host: BTreeMap<&str, usize> = BTreeMap::new();
    let mut taken = Vec::new();
    let mut all = Vec::new();
    for endpoint in endpoints {
        ensure!(
            endpoint.scheme() == "http" && endpoint.path() == "/",
            "{endpoint}: a node serves http://HOST:PORT; put TLS in front of it later"
        );
        let host = endpoint.host_str().wrap_err_with(|| format!("{endpoint} has no host"))?;
        let rpc = endpoint.port_or_known_default().unwrap_or(80);
        let ws = rpc.checked_add(1).wrap_err("the port after it is the node's WebSocket")?;
        let before = on_host.entry(host).or_default();
        let usual = Ports::documented(*before + 1, 0)?.nodes[*before];
        *before += 1;
        for port in [rpc, ws, usual.ops, usual.p2p] {
            ensure!(
                !taken.contains(&(host, port)),
                "{endpoint}: port {port} of {host} would be used twice; leave two from one node to \
                 the next, the second is its WebSocket"
            );
            taken.push((host, port));
        }
        all.push(Listeners {
            host: host.to_owned(),
            bind: match (host.starts_with('['), is_loopback(host)) {
                (false, true) => "127.0.0.1",
                (false, false) => "0.0.0.0",
                (true, true) => "[::1]",
                (true, false) => "[::]",
            },
            rpc,
            ws,
            ops: usual.ops,
            p2p: usual.p2p,
        });
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use ande_node::config::{Overrides, load};

    use super::*;

    fn options(mode: Mode, endpoints: &[&str]) -> MachinesOptions {
        MachinesOptions {
            mode,
            rotation: 50,
            block_time: Duration::from_millis(500),
            genesis: None,
            endpoints: endpoints.iter().map(|url| url.parse().unwrap()).collect(),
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
        assert_eq!(gas_limit, ande_node::REACHABLE_GAS_LIMIT);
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
        assert!(refusal().contains("validator.key is gone"), "{}", refusal());
    }

    #[test]
    fn only_a_new_chain_is_rejected_for_a_large_gas_limit_without_osaka() {
        let (source, dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let fork = ande_forks::Fork::Prague;
        crate::genesis::write_genesis_of(fork, source.path(), Executor::Evm, L2_CHAIN_ID).unwrap();
        let usual = options(Mode::Raft, &["http://127.0.0.1:8545"]);
        let risky = MachinesOptions { genesis: Some(genesis_file(source.path())), ..usual.clone() };
        let error = init_machines(dir.path(), &risky).unwrap_err();
        assert!(error.to_string().contains("activate Osaka"), "{error}");
        let existing = init_machines(dir.path(), &usual).unwrap();
        fs::copy(genesis_file(source.path()), genesis_file(&existing[0].dir)).unwrap();
        init_machines(dir.path(), &risky).unwrap();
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
            (vec!["http://a:1", "http://a:2"], "port 2 of a would be used twice"),
        ] {
            let error = init_machines(dir.path(), &options(Mode::Raft, &endpoints)).unwrap_err();
            assert!(format!("{error:#}").contains(words), "{error:#}");
        }
    }
}
