//! `ande network` against anvil.

mod endpoints;
mod imported;
mod interrupted;
mod public_l1;
mod upgrade;
mod verify;
mod wrong_values;

use std::{
    fs,
    path::PathBuf,
    process::{Command, Stdio},
};

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _, ProviderBuilder},
};
use ande_client::amount::wei;
use ande_l1::test_support::{Anvil, L1_CHAIN_ID};
use serde_json::{Value, json};
use tempfile::TempDir;
use toml_edit::DocumentMut;

const MULTISIG: Address = Address::repeat_byte(0x51);
const GUARDIAN: Address = Address::repeat_byte(0x52);
const TREASURY: Address = Address::repeat_byte(0x53);
const ATTESTER: Address = Address::repeat_byte(0x54);
/// The transactions of a network with a new token, a sponsor and the pool factory.
const STEPS: u64 = 22;

/// Returns one more validator than the contract's profile needs for a launch.
fn validators() -> [Address; 5] {
    [0x61, 0x62, 0x63, 0x64, 0x65].map(Address::repeat_byte)
}

/// An L1 on which the tests can send from any account.
struct L1 {
    anvil: Anvil,
    provider: DynProvider,
}

impl L1 {
    async fn start() -> Self {
        let anvil = Anvil::start().await;
        let provider = ProviderBuilder::default().connect_http(anvil.url()).erased();
        let l1 = Self { anvil, provider };
        l1.rpc("anvil_autoImpersonateAccount", json!([true])).await;
        // The commands only require that the owner is a contract.
        l1.rpc("anvil_setCode", json!([MULTISIG, "00".repeat(32)])).await;
        l1
    }

    fn url(&self) -> String {
        self.anvil.url().into()
    }

    async fn rpc(&self, method: &'static str, params: Value) -> Value {
        self.provider.client().request(method, params).await.expect(method)
    }

    async fn set_balance(&self, account: Address, wei: U256) {
        self.rpc("anvil_setBalance", json!([account, wei])).await;
    }

    async fn nonce(&self, account: Address) -> u64 {
        self.provider.get_transaction_count(account).await.unwrap()
    }

    /// Sends a transaction that must succeed.
    async fn send(&self, from: Address, to: Address, input: Vec<u8>) {
        self.set_balance(from, wei(10)).await;
        let call = json!([{ "from": from, "to": to, "input": hex::encode(input) }]);
        let receipt = self.rpc("eth_sendTransactionSync", call).await;
        assert_eq!(receipt["status"], "0x1", "{receipt}");
    }
}

/// The directory of a team that launches a network.
struct Team {
    dir: TempDir,
    deployer: Address,
}

/// The exit code and the output of a command.
#[derive(Debug)]
struct Ran {
    code: i32,
    out: String,
    err: String,
}

impl Team {
    /// Runs `ande network init`.
    fn init() -> Self {
        let mut team = Self { dir: tempfile::tempdir().unwrap(), deployer: Address::ZERO };
        team.deployer = address(&team.json(&["init"])["deployer"]);
        team
    }

    /// Runs `ande network init`, and fills in the file.
    fn ready() -> Self {
        let team = Self::init();
        team.set("l1.chain_id", &L1_CHAIN_ID.to_string());
        team.set("chain.id", "424242");
        team.set("owner.proposers", &json!([MULTISIG]).to_string());
        team.set("owner.guardian", &json!(GUARDIAN).to_string());
        team.set("validators.owners", &json!(validators()).to_string());
        team.set("stake_token.recipients", &format!("[{{ address = '{TREASURY}', amount = 77 }}]"));
        team.set(
            "bridge.attesters",
            &format!("[{{ address = '{ATTESTER}', url = 'http://a:1' }}]"),
        );
        team.edit(|file| {
            file["sponsor"] = toml_edit::table();
            file["pools"] = toml_edit::table();
        });
        team.set("pools.factory", "true");
        team
    }

    /// Returns another directory with copies of these files.
    fn copy(&self, files: &[&str]) -> Self {
        let copy = Self { dir: tempfile::tempdir().unwrap(), deployer: self.deployer };
        for file in files {
            fs::copy(self.path(file), copy.path(file)).unwrap();
        }
        copy
    }

    fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    fn network(&self) -> Value {
        serde_json::from_str(&self.read("network.json")).unwrap()
    }

    fn edit(&self, edit: impl FnOnce(&mut DocumentMut)) {
        let mut document = self.read("network.toml").parse().unwrap();
        edit(&mut document);
        fs::write(self.path("network.toml"), document.to_string()).unwrap();
    }

    /// Sets `section.key` to a value in TOML's notation.
    fn set(&self, key: &str, value: &str) {
        let (section, key) = key.split_once('.').unwrap();
        self.edit(|document| document[section][key] = value.parse().unwrap());
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
        command.arg("network").args(words).current_dir(self.dir.path()).stdin(Stdio::null());
        command
    }

    fn run(&self, words: &[&str]) -> Ran {
        let output = self.command(words).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        let code = output.status.code().unwrap();
        Ran { code, out: text(output.stdout), err: text(output.stderr) }
    }

    /// Runs any command of `ande` in the team's directory, and returns its output or its error.
    fn ande(&self, words: &[&str]) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
        let output = command.args(words).current_dir(self.dir.path()).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    /// Runs `verify`, which must find differences, and returns its output.
    fn differences(&self, l1: &L1) -> String {
        let ran = self.run(&["verify", "--l1-rpc", &l1.url()]);
        assert_eq!(ran.code, 3, "{ran:?}");
        ran.out
    }

    fn json(&self, words: &[&str]) -> Value {
        let ran = self.run(&[words, &["--json"]].concat());
        assert_eq!(ran.code, 0, "{words:?}: {}{}", ran.out, ran.err);
        serde_json::from_str(&ran.out).unwrap()
    }

    /// Runs a command that must fail, and returns its error.
    fn error(&self, command: &str, l1: &L1) -> String {
        let ran = self.run(&[command, "--l1-rpc", &l1.url()]);
        assert_eq!(ran.code, 1, "{ran:?}");
        ran.err
    }

    /// Funds the deployer with exactly what `plan` asks for, and runs `apply`.
    async fn deploy(&self, l1: &L1) -> Value {
        let plan = self.json(&["plan", "--l1-rpc", &l1.url()]);
        l1.set_balance(self.deployer, amount(&plan["required_balance"])).await;
        self.json(&["apply", "--l1-rpc", &l1.url()]);
        plan
    }
}

fn address(value: &Value) -> Address {
    value.as_str().unwrap().parse().unwrap()
}

fn amount(value: &Value) -> U256 {
    value.as_str().unwrap().parse().unwrap()
}

/// Requires exactly these problems. Each has a text that identifies its line, and its beginning.
#[track_caller]
fn assert_problems(team: &Team, error: &str, problems: &[(&str, &str)]) {
    let file = team.read("network.toml");
    for (place, problem) in problems {
        let line = 1 + file.lines().position(|line| line.starts_with(place)).expect(place);
        assert_contains(error, &[&format!("network.toml:{line}: {problem}")]);
    }
    assert_eq!(error.matches("  network.toml:").count(), problems.len(), "{error}");
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}
