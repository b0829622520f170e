//! The steps of `docs/tutorials/launch.md`, run with this binary's own commands.

use std::{fs, time::Duration};

use alloy::primitives::{Address, U256};
use ande_client::rpc::Rpc;
use ande_deploy::nodes::{NodeToml, join::POSTER_KEY_FILE};
use ande_signing::keys::ATTESTER_KEY_FILE;
use ande_util::text_file::read_text;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde_json::json;
use toml_edit::{Array, DocumentMut, InlineTable, Value, value};

use super::{
    l1::L1,
    layout::{
        KEYS_DIR, L2_CHAIN_ID, Layout, NETWORK_FILE, Node, SAFE_OWNERS, TEAM_DIR, TIMEOUT, USER,
        key_file,
    },
    safe::{Safe, SafeCode},
};
use crate::{Launch, OnOrphan, Process};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);
/// The stake tokens that the owner's Safe keeps for validators that join later.
const TOKEN_RESERVE: i64 = 100_000;

/// Runs the commands of the team, the operators and the first user.
pub(super) struct Launcher<'a> {
    pub(super) layout: &'a Layout,
    pub(super) say: &'a dyn Fn(&str),
}

impl Launcher<'_> {
    /// Deploys the Safes and the network, sets up all nodes, and registers the validators.
    pub(super) async fn launch(&self, l1: &L1, code: &SafeCode) -> Result<Safe> {
        (self.say)("deploying the Safes of the owner and the guardian on L1");
        fs::create_dir_all(self.layout.dir.join(KEYS_DIR))?;
        for name in SAFE_OWNERS.into_iter().chain([USER]) {
            self.new_account(l1, name).await?;
        }
        let safe = Safe::deploy(self.layout, code).await?;
        let guardian = safe.guardian.wrap_err("the guardian has no Safe")?;
        self.deploy(l1, safe.address, guardian).await?;
        l1.finalize().await?;
        for node in &self.layout.validators {
            self.init(&format!("validator --p2p 127.0.0.1:{}", node.ports.p2p), node).await?;
            l1.fund(self.address(&format!("{}/{POSTER_KEY_FILE}", node.dir()))?).await?;
            self.ande(&format!(
                "validator register --config {} --endpoint {} --stake 1000 --key {}",
                node.config(),
                node.rpc,
                key_file(&node.owner())
            ))
            .await?;
        }
        for node in &self.layout.attesters {
            self.init("attester", node).await?;
        }
        Ok(safe)
    }

    /// Collects the participants' addresses, fills in `network.toml`, and deploys it.
    async fn deploy(&self, l1: &L1, safe: Address, guardian: Address) -> Result<()> {
        let entry = |address: Address, key: &str, item: Value| {
            InlineTable::from_iter([("address", address.to_string().into()), (key, item)])
        };
        let (mut owners, mut attesters) = (Array::new(), Array::new());
        for node in &self.layout.validators {
            owners.push(self.new_account(l1, &node.owner()).await?.to_string());
        }
        for node in self.layout.attesters.iter().chain(&self.layout.spare_attesters) {
            let key = format!("{}/{ATTESTER_KEY_FILE}", node.dir());
            self.ande(&format!("keys new --attester {key}")).await?;
            // An attester pays for its votes on proposals.
            l1.fund(self.address(&key)?).await?;
            attesters.push(entry(self.address(&key)?, "url", node.rpc.as_str().into()));
        }
        self.ande(&format!("network init --dir {TEAM_DIR}")).await?;
        let file = format!("{TEAM_DIR}/network.toml");
        self.edit(&file, |spec| {
            spec["name"] = value("rehearsal");
            spec["chain"]["id"] = value(i64::from(L2_CHAIN_ID));
            // anvil is no beacon node, so nodes could not read blobs back.
            spec["batches"]["data"] = value("calldata");
            spec["owner"]["proposers"] = value(Array::from_iter([safe.to_string()]));
            spec["owner"]["guardian"] = value(guardian.to_string());
            spec["validators"]["owners"] = value(owners);
            spec["bridge"]["attesters"] = value(attesters);
            let reserve = entry(safe, "amount", TOKEN_RESERVE.into());
            spec["stake_token"]["recipients"] = value(Array::from_iter([reserve]));
        })?;
        l1.fund(self.address(&format!("{TEAM_DIR}/deployer.key"))?).await?;
        // These blocks restore the base fee, from which the plan computes its cost.
        l1.finalize().await?;
        for step in ["plan", "apply", "verify"] {
            self.ande(&format!("network {step} --file {file} --l1-rpc {}", self.layout.l1_rpc))
                .await?;
        }
        Ok(())
    }

    /// Runs `ande init` for a node, and adapts its configuration to one machine and a fast L1.
    async fn init(&self, role: &str, node: &Node) -> Result<()> {
        let (l1, endpoint, dir) = (&self.layout.l1_rpc, &node.rpc, node.dir());
        self.ande(&format!(
            "init {role} --network {NETWORK_FILE} --l1-rpc {l1} --endpoint {endpoint} --dir {dir}"
        ))
        .await?;
        let file = self.layout.dir.join(node.config());
        let mut config: NodeToml = read_text(&file)?.parse()?;
        config.set("name", &node.name);
        config.set("l1.poll_interval_ms", 1_000);
        config.set("l1.idle_interval_ms", 2_000);
        config.set("rpc.ws_listen", format!("127.0.0.1:{}", node.ports.ws));
        config.set("ops.listen", format!("127.0.0.1:{}", node.ports.ops));
        Ok(fs::write(file, config.to_string())?)
    }

    /// Gives the user and the fee fund their first ether on the rollup, unless an earlier run did.
    pub(super) async fn first_deposit(&self) -> Result<()> {
        let (l1, l2, key) = (&self.layout.l1_rpc, self.layout.l2_rpc(), key_file(USER));
        let params = json!([self.address(&key)?, "latest"]);
        let node = Rpc::new(l2, TIMEOUT)?;
        let flags = format!("--network {NETWORK_FILE} --node {l2} --key {key}");
        if !node.call::<U256>("eth_getTransactionCount", params.clone()).await?.is_zero() {
            return Ok(());
        }
        if node.call::<U256>("eth_getBalance", params).await?.is_zero() {
            self.ande(&format!("bridge deposit 2 {flags} --l1-rpc {l1} --wait")).await?;
        }
        self.ande(&format!("fees sponsor 0.5 {flags}")).await
    }

    /// Runs a command in the rehearsal's directory. No argument contains a space.
    async fn ande(&self, args: &str) -> Result<()> {
        let name = format!("ande {args}");
        (self.say)(&name);
        let mut process = Process::spawn(&Launch {
            name: name.clone(),
            program: std::env::current_exe()?,
            args: args.split(' ').map(Into::into).collect(),
            dir: self.layout.dir.clone(),
            // The user's shell may name a real L1 here.
            env: vec![("CONSENSUS_RPC_URL".into(), self.layout.l1_rpc.clone())],
            log: self.layout.dir.join("launch.log"),
            on_orphan: OnOrphan::Terminate,
        })?;
        let status = process.wait(COMMAND_TIMEOUT).await.wrap_err_with(|| process.log_tail(10))?;
        ensure!(status.success(), "`{name}` failed:\n{}", process.log_tail(10));
        Ok(())
    }

    async fn new_account(&self, l1: &L1, name: &str) -> Result<Address> {
        let key = ande_signing::keys::create_validator_key(&self.layout.dir.join(key_file(name)))?;
        l1.fund(key.address()).await?;
        Ok(key.address())
    }

    fn address(&self, key_file: &str) -> Result<Address> {
        Ok(self.layout.read_key(key_file)?.address())
    }

    fn edit(&self, file: &str, change: impl FnOnce(&mut DocumentMut)) -> Result<()> {
        let file = self.layout.dir.join(file);
        let mut document: DocumentMut = read_text(&file)?.parse()?;
        change(&mut document);
        Ok(fs::write(file, document.to_string())?)
    }
}
