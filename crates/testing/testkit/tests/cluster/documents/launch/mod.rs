//! Runs the tutorial "Launch a chain" with anvil in place of Sepolia.

mod machine;
mod mistakes;

use std::{fs, time::Duration};

use alloy::{
    primitives::{Address, U256, utils::parse_ether},
    providers::Provider as _,
};
use ande_client::wait::wait_until;
use ande_devnet::{Account, Anvil, OnOrphan};
use ande_l1::{L1Client, test_support::TestBeacon};
use ande_primitives::fees::FUND;
use eyre::{ContextCompat as _, Result, ensure, eyre};
use serde_json::{Value, json};

use self::machine::{Machine, Package};
use super::{fenced, read};

const PAGE: &str = "docs/tutorials/launch.md";
const SEPOLIA: u64 = 11_155_111;
const PASSWORD: &str = "correct horse";
const PATIENCE: Duration = Duration::from_secs(180);
const CONFIG: &str = "--config validator/node.toml";

/// The page's shell blocks, in order.
struct Page<'a> {
    attester_key: &'a str,
    network_init: &'a str,
    plan: &'a str,
    apply: &'a str,
    validator_init: &'a str,
    validator_start: &'a str,
    attester_start: &'a str,
    status: &'a str,
    bridge: &'a str,
    inspect: &'a str,
    collect: &'a str,
}

impl<'a> Page<'a> {
    fn of(text: &'a str) -> Result<Self> {
        let mut blocks = fenced(text).into_iter();
        let mut next = || blocks.next().wrap_err("the page lacks a shell block");
        let page = Self {
            attester_key: next()?,
            network_init: next()?,
            plan: next()?,
            apply: next()?,
            validator_init: next()?,
            validator_start: next()?,
            attester_start: next()?,
            status: next()?,
            bridge: next()?,
            inspect: next()?,
            collect: next()?,
        };
        ensure!(blocks.next().is_none(), "the page has a shell block that no test runs");
        Ok(page)
    }
}

struct Participants {
    l1: Account,
    team: Machine,
    attester: Machine,
    validators: Vec<Machine>,
    user: Machine,
}

/// Returns the first address after `label` in a command's output.
fn printed(said: &str, label: &str) -> Result<Address> {
    let rest = said.split_once(label).wrap_err_with(|| format!("no {label:?} in:\n{said}"))?.1;
    let digits = rest.split_once("0x").and_then(|(_, digits)| digits.get(..40));
    Ok(digits.wrap_err_with(|| said.to_owned())?.parse()?)
}

fn amount(value: &Value) -> U256 {
    serde_json::from_value(value.clone()).unwrap_or_default()
}

impl Participants {
    async fn fund(&self, account: Address) -> Result<()> {
        self.cheat("anvil_setBalance", json!([account, parse_ether("10")?])).await
    }

    async fn cheat(&self, method: &'static str, params: Value) -> Result<()> {
        self.l1.provider().client().request::<_, Value>(method, params).await?;
        Ok(())
    }

    /// Steps 1 and 2. Returns the network file.
    async fn deploy(&mut self, page: &Page<'_>) -> Result<Value> {
        let attester = printed(&self.attester.follow(page.attester_key).await?, "attester")?;
        let attester = format!(
            "{{ address = '{attester}', url = '{}' }}",
            self.attester.variables["ENDPOINT"]
        );
        let mut owners = Vec::new();
        for machine in &self.validators {
            let wallet = ande_signing::keys::random_validator_key();
            ande_signing::keys::write_keystore(&machine.dir.join("owner.json"), &wallet, PASSWORD)?;
            self.fund(wallet.address()).await?;
            owners.push(wallet.address());
        }
        // The owner sends nothing here, so any contract can stand in for the multisig.
        let multisig = Address::repeat_byte(0x51);
        self.cheat("anvil_setCode", json!([multisig, "00".repeat(32)])).await?;

        let deployer = printed(&self.team.follow(page.network_init).await?, "deployer")?;
        let file = self.team.dir.join("network.toml");
        let mut text = fs::read_to_string(&file)?;
        for (old, new) in [
            ("\nid = 0", "\nid = 424242".to_owned()),
            ("proposers = []", format!("proposers = ['{multisig}']")),
            ("guardian = \"\"", format!("guardian = '{}'", Address::repeat_byte(0x52))),
            ("owners = []", format!("owners = {}", json!(owners))),
            ("attesters = []", format!("attesters = [{attester}]")),
            // The remaining values only shorten the waits.
            ("[chain]", "[chain]\nheartbeat_ms = 1000".to_owned()),
            ("delay_seconds = 86_400", "delay_seconds = 2".to_owned()),
            ("interval_ms = 60_000", "interval_ms = 4_000".to_owned()),
            ("[fees]", "[fees]\nidleIntervalMs = 0\nreportBlocks = 4".to_owned()),
        ] {
            ensure!(text.contains(old), "the template lacks {old:?}");
            text = text.replacen(old, &new, 1);
        }
        fs::write(file, text)?;
        self.team.follow(page.plan).await?;
        self.fund(deployer).await?;
        self.team.follow(page.apply).await?;
        Ok(serde_json::from_slice(&fs::read(self.team.dir.join("network.json"))?)?)
    }

    /// Step 3 for one validator. Returns the address of its voting key.
    async fn join(&mut self, page: &Page<'_>, index: usize) -> Result<Address> {
        let said = self.validators[index].follow(page.validator_init).await?;
        self.fund(printed(&said, "\nposter")?).await?;
        let machine = &mut self.validators[index];
        let next = page.validator_start.replace("$ENDPOINT", &machine.variables["ENDPOINT"]);
        ensure!(
            next.lines().all(|it| said.contains(it)),
            "other commands than the page's:\n{said}"
        );
        machine.follow(page.validator_start).await?;
        printed(&said, "\nvalidator ")
    }

    /// Step 4, while two validators are missing.
    async fn see_the_launch_wait(&mut self, page: &Page<'_>, text: &str) -> Result<()> {
        const WORDS: &str = "2 of 4 validators have registered";
        let machine = &self.validators[0];
        let readyz = format!("{}/readyz", machine.variables["ENDPOINT"]);
        let status = wait_until("/readyz counts the validators", PATIENCE, async || {
            let Ok(response) = reqwest::get(&readyz).await else { return Ok(None) };
            let status = response.status();
            Ok(response.text().await?.contains(WORDS).then_some(status))
        });
        ensure!(status.await? == 503);
        let said = machine.run(page.status).await?;
        let verdict = said.lines().last().unwrap_or_default();
        ensure!(verdict.contains(WORDS) && text.contains(verdict), "{said}");
        machine.fails(&format!("ande why-stalled {CONFIG}"), WORDS).await?;
        ensure!(machine.node.as_ref().is_some_and(|node| node.log_since_start().contains(WORDS)));
        Ok(())
    }

    /// Waits until the first validator's status has this property.
    async fn wait_for(&self, what: &str, holds: impl Fn(&Value) -> bool) -> Result<()> {
        let url = format!("http://{}/status", self.validators[0].variables["ANDE_OPS__LISTEN"]);
        wait_until(what, PATIENCE, async || {
            Ok(holds(&reqwest::get(&url).await?.json().await?).then_some(()))
        })
        .await
    }

    /// Step 5.
    async fn use_the_chain(
        &mut self,
        page: &Page<'_>,
        network: &Value,
        voters: &[Address],
    ) -> Result<()> {
        let user =
            ande_signing::keys::create_validator_key(&self.user.dir.join("my.key"))?.address();
        self.fund(user).await?;
        let said = self.user.follow(page.bridge).await?;
        ensure!(
            said.contains("deposit 0: arrived") && said.contains("withdrawal 0: claimed"),
            "{said}"
        );
        let bridge = serde_json::from_value(network["contracts"]["bridge"].clone())?;
        ensure!(self.l1.provider().get_balance(bridge).await? == parse_ether("1.75")?);

        let machine = &self.validators[0];
        println!("{}", machine.run(page.inspect).await?);
        let targets = fs::read_to_string(machine.dir.join("monitoring/targets/sequencer.yml"))?;
        ensure!(targets.contains(&machine.variables["ANDE_OPS__LISTEN"]), "{targets}");
        let l2 = Account::bank(&self.user.variables["L2"])?;
        let in_fund = l2.provider().get_balance(FUND).await?;
        ensure!(in_fund > parse_ether("0.5")?, "the user paid no fees: the fund has {in_fund} wei");

        let earner = wait_until("a validator has earned a refund", PATIENCE, async || {
            let fees = machine.json(&format!("ande fees {CONFIG}")).await?;
            let mut all = fees["validators"].as_array().wrap_err_with(|| fees.to_string())?.iter();
            let earner = all.find(|it| amount(&it["earned"]) > U256::ZERO);
            Ok(earner.and_then(|it| voters.iter().position(|key| json!(key) == it["signer"])))
        });
        let earner = earner.await?;
        let to = format!("--to {} --node $L2 --l1-rpc $L1", voters[earner]);
        self.user.run(&format!("ande bridge deposit 0.01 {to} --key my.key --wait")).await?;
        let said = self.validators[earner].run(page.collect).await?;
        ensure!(said.contains("ether to") && !said.contains("paid 0 ether"), "{said}");
        println!("{said}");
        Ok(())
    }

    async fn launch(&mut self) -> Result<()> {
        let text = read(PAGE)?;
        let page = Page::of(&text)?;
        let network = self.deploy(&page).await?;
        mistakes::before_init(&self.user, page.validator_init, &network).await?;
        let mut voters = vec![self.join(&page, 0).await?, self.join(&page, 1).await?];
        self.see_the_launch_wait(&page, &text).await?;
        voters.extend([self.join(&page, 2).await?, self.join(&page, 3).await?]);
        let said = self.attester.follow(page.attester_start).await?;
        ensure!(said.contains("using the existing key") && !said.contains("committee"), "{said}");
        ensure!(self.team.followed <= 4, "the team ran {} commands", self.team.followed);
        for operator in self.validators.iter().chain([&self.attester]) {
            ensure!(operator.followed <= 3, "an operator ran {} commands", operator.followed);
        }

        self.wait_for("all four validators certify blocks", |status| {
            let has_blocks = status["chain"]["latest"].as_u64() > Some(1);
            has_blocks && status["consensus"]["validators"] == 4 && status["ready"] == true
        })
        .await?;
        mistakes::after_launch(&self.validators[0], page.validator_init).await?;
        mistakes::followers(&self.user, &network).await?;
        self.use_the_chain(&page, &network, &voters).await?;
        self.wait_for("a batch is final", |it| it["chain"]["finalized"].as_u64() > Some(0)).await
    }

    fn logs(&self) -> String {
        let nodes =
            self.validators.iter().chain([&self.attester]).filter_map(|it| it.node.as_ref());
        nodes.map(|node| node.log_tail(15)).collect::<Vec<_>>().join("\n\n")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_and_its_operators_launch_a_chain_from_the_binaries_alone() -> Result<()> {
    ande_net::http_client::install_tls();
    let dir = tempfile::tempdir()?;
    let port = ande_test_ports::reserve()?;
    let anvil = Anvil::new(&dir.path().join("l1"), port, 1, OnOrphan::Kill);
    let mut anvil = anvil.chain_id(SEPOLIA).kept(false);
    anvil.start().await?;
    let client = L1Client::new(&[anvil.url().parse()?], SEPOLIA, PATIENCE)?;
    let beacon = TestBeacon::full(client).await;

    let package = Package::install(dir.path())?;
    let shared = [
        ("L1", anvil.url()),
        ("BEACON", beacon.url.to_string()),
        ("NETWORK", dir.path().join("team/network.json").display().to_string()),
        ("ANDE_KEYSTORE_PASSWORD", PASSWORD.to_owned()),
        // L1 makes a block each second here.
        ("ANDE_L1__POLL_INTERVAL_MS", "1000".to_owned()),
        ("ANDE_L1__IDLE_INTERVAL_MS", "1000".to_owned()),
    ];
    let machine = |name: &str| package.machine(name, &shared);
    let validators: Result<Vec<_>> = (1..=4).map(|it| machine(&format!("operator-{it}"))).collect();
    let (validators, mut user) = (validators?, machine("user")?);
    user.variables.insert("L2".into(), validators[0].variables["ENDPOINT"].clone());
    let (team, attester) = (machine("team")?, machine("attester")?);
    team.fails("command -v forge node npm cast", "").await?;
    let mut all =
        Participants { l1: Account::bank(&anvil.url())?, team, attester, validators, user };
    let outcome = Box::pin(all.launch()).await;
    outcome.map_err(|error| eyre!("{error:#}\n\n{}", all.logs()))
}
