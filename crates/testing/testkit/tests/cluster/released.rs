//! Chains that released versions stored open, whole, and go on.

mod operator_files;

use std::{
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::Duration,
};

use alloy::{
    primitives::{Address, B256, Bytes, U256, address},
    providers::{Provider as _, ProviderBuilder},
    rpc::types::TransactionRequest,
    sol,
    sol_types::SolCall as _,
};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_contracts::CREATE2_FACTORY;
use ande_deploy::genesis::account_key;
use ande_devnet::{Account, BANK_KEY, cli_binary};
use ande_primitives::fees::AndeFees;
use ande_testkit::{json_in, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::{
    devnet::{BUSY, Devnet},
    fees::{
        self, fund, switch,
        users::{self, Action, Tip, User},
    },
    forks::now,
};

sol! {
    function held(address account) external view returns (uint256);
}

/// A released version. Its fixture has two directories of `ande devnet`, stopped in order: one of mode `contract` with
/// L1, a contract, a forced transaction and batches, and one of mode `raft`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Release {
    V0_1,
    /// Adds Osaka, a delegated account, batches of format 2, the bridge, and a snapshot file of each chain.
    V0_2,
    /// Adds fees, attesters and the log index.
    V0_3,
}

impl Release {
    const fn commit(self) -> &'static str {
        match self {
            Self::V0_1 => "a54b77e",
            Self::V0_2 => "ab22800",
            Self::V0_3 => "4a878ee",
        }
    }
}

const CONTRACT: &str = "--port-offset 700 --block-time 500ms --rotation 5 --epoch-windows 16";
const CONTRACT_WITH_BRIDGE: &str =
    "--port-offset 700 --block-time 1s --rotation 5 --epoch-windows 16 --l1-chain-id 900";
const RAFT: &str = "--mode raft --port-offset 700 --block-time 500ms";

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures")
}

/// All stored chains have the same ports, so only the holder of this lock runs one.
fn lock_ports() -> Result<File> {
    let lock = File::open(fixtures())?;
    lock.lock()?;
    Ok(lock)
}

pub(crate) fn unpack(release: Release, to: &Path) -> Result<()> {
    unpack_archive(&format!("chain-{}.tar.zst", release.commit()), to)
}

fn unpack_archive(name: &str, to: &Path) -> Result<()> {
    let archive = File::open(fixtures().join(name))?;
    let mut tar =
        Command::new("tar").arg("-C").arg(to).args(["-xf", "-"]).stdin(Stdio::piped()).spawn()?;
    let mut input = tar.stdin.take().wrap_err("no input")?;
    zstd::stream::copy_decode(archive, &mut input)?;
    input.flush()?;
    drop(input);
    ensure!(tar.wait()?.success(), "tar failed");
    Ok(())
}

/// Whether a node has the blocks that the released version had, with the same hashes.
async fn same_blocks(node: &Rpc, blocks: &[(u64, &str)]) -> Result<()> {
    for (height, hash) in blocks {
        let block: Value =
            node.call("eth_getBlockByNumber", json!([format!("{height:#x}"), false])).await?;
        ensure!(block["hash"] == *hash, "{} has another block {height}: {block}", node.url());
    }
    Ok(())
}

async fn balance(node: &Rpc, account: Address) -> Result<U256> {
    Ok(node.call("eth_getBalance", json!([account, "latest"])).await?)
}

async fn grows(node: &Rpc, above: u64) -> Result<()> {
    wait_until("new blocks come", BUSY, async || {
        Ok(node.height().await.ok().filter(|height| *height > above + 2))
    })
    .await?;
    Ok(())
}

/// Waits until a block above the newest one of the released version is posted.
async fn posts(node: &Rpc, above: u64) -> Result<()> {
    wait_until("new batches are accepted", Duration::from_secs(180), async || {
        let safe: Value = node.call("eth_getBlockByNumber", json!(["safe", false])).await?;
        let height = safe["number"]
            .as_str()
            .and_then(|number| u64::from_str_radix(number.trim_start_matches("0x"), 16).ok());
        Ok(height.filter(|height| *height > above))
    })
    .await?;
    Ok(())
}

#[tokio::test]
async fn a_chain_of_the_first_release_opens_and_goes_on_in_both_kinds_of_modes() -> Result<()> {
    let (_ports, dir) = (lock_ports()?, tempfile::tempdir()?);
    unpack(Release::V0_1, dir.path())?;

    let args: Vec<&str> = CONTRACT.split(' ').collect();
    let network = Devnet::start(&dir.path().join("contract"), &args).await?;
    for node in network.nodes()? {
        same_blocks(
            &node,
            &[
                (1, "0x88e3f9cb4945bd0cc385cef358bd7255560f5f135318fbd79eac78bfaf37fb8d"),
                (20, "0x1ad1b405bec277b8d7d6ef595cbfbbafd544cdcebe659b2f22956365febd17a0"),
                (72, "0x7f422189e4902bb0dcd1712a416ec25e4b3f4f01c90c6ed9d9965e199bf5f675"),
            ],
        )
        .await?;
        let call = heldCall { account: Address::with_last_byte(0xaa) };
        let ledger = "0xDdC01faD73Ad0c469A75A9eE52E275d97b5cD38d";
        let request = json!([{"to": ledger, "data": alloy::hex::encode_prefixed(call.abi_encode())}, "latest"]);
        ensure!(node.call::<U256>("eth_call", request).await? == U256::from(7));
        ensure!(balance(&node, Address::with_last_byte(0xbb)).await? == U256::from(5));
        let hash = "0xfd88e2afc6ce7aedb2bfbc248b80cdf02994fd9b2e61e6cfaca13cc23320bad5";
        let receipt: Value = node.call("eth_getTransactionReceipt", json!([hash])).await?;
        ensure!(receipt["status"] == "0x1", "{receipt}");
        grows(&node, 72).await?;
    }
    let node = network.nodes()?.remove(0);
    posts(&node, 72).await?;
    network.stop().await?;

    let args: Vec<&str> = RAFT.split(' ').collect();
    let network = Devnet::start(&dir.path().join("raft"), &args).await?;
    for node in network.nodes()? {
        same_blocks(
            &node,
            &[
                (1, "0x1f12a394e86b1c5bbec45c1a83623f527cba6ae9fa7cd284b2479cdeda453b69"),
                (20, "0x0ccf06d0e5c1a7e9631480d271bea26244235223e1f9c7dccacf25bedea3ba03"),
                (38, "0xd3fc6547971646cfd47339e29c97d66047fb70f7b09f00b13aeadfc00c878af3"),
            ],
        )
        .await?;
        ensure!(balance(&node, Address::with_last_byte(0xaa)).await? == U256::from(7));
        grows(&node, 38).await?;
    }
    network.stop().await
}

/// Checks what all chains from v0.2.0 on have in common, and that the snapshot in `dir` imports.
async fn check_contents(
    network: &Devnet,
    dir: &Path,
    blocks: &[(u64, &str)],
    transaction: &str,
) -> Result<()> {
    let ledger = address!("0xe7f1725e7734ce288f8367e1bb143e90bb3f0512");
    let delegated = address!("0x70997970C51812dc3A010C7d01b50e0d17dc79C8");
    let config = fs::read_to_string(dir.join("node-1/node.toml"))?;
    fs::write(dir.join("node-1/empty.toml"), config.replace(r#""data""#, r#""imported""#))?;
    let import =
        ["snapshot", "import", "--json", "--config", "node-1/empty.toml", "chain.snapshot"];
    let imported = json_in(&run_program(&cli_binary()?, &import, dir).await?)?;
    let height = imported["height"].as_u64().wrap_err("no height")?;
    let last = (height, imported["execution_hash"].as_str().wrap_err("no hash")?);
    for node in network.nodes()? {
        same_blocks(&node, &[blocks, &[last]].concat()).await?;
        ensure!(balance(&node, Address::with_last_byte(0xbb)).await? == U256::from(5));
        let slot: U256 = node.call("eth_getStorageAt", json!([ledger, "0x0", "latest"])).await?;
        ensure!(slot == U256::from(7), "{slot}");
        let code: Bytes = node.call("eth_getCode", json!([delegated, "latest"])).await?;
        ensure!(code.starts_with(&[0xef, 0x01, 0x00]), "no delegation: {code}");
        let receipt: Value = node.call("eth_getTransactionReceipt", json!([transaction])).await?;
        ensure!(receipt["status"] == "0x1", "{receipt}");
    }
    Ok(())
}

/// Makes three blocks with transfers, because an idle chain makes one in ten seconds. Returns the height before.
async fn grows_under_load(network: &Devnet) -> Result<u64> {
    let nodes = network.nodes()?;
    let before = nodes[0].height().await?;
    let wallet = account_key(0)?;
    let provider = ProviderBuilder::new().wallet(wallet).connect_http(nodes[0].url().parse()?);
    for _ in 0..3 {
        let transfer = TransactionRequest::default().to(Address::ZERO).value(U256::ONE);
        ensure!(provider.send_transaction(transfer).await?.get_receipt().await?.status());
    }
    for node in &nodes {
        grows(node, before).await?;
    }
    Ok(before)
}

/// Withdrawal 0 stays claimed, and withdrawal 1 is claimed now. A bridge with an exit also previews it.
async fn claims_the_open_withdrawal(network: &Devnet, dir: &Path) -> Result<()> {
    let key = ande_signing::keys::parse_validator_key(BANK_KEY, dir)?;
    ande_signing::keys::write_validator_key(&dir.join("bank.key"), &key)?;
    let l1 = network.manifest["l1_rpc"].as_str().wrap_err("no L1")?;
    let node = network.nodes()?.remove(0);
    let bridge = async |words: &[&str]| {
        let words =
            [&["bridge"], words, &["--json", "--node", node.url(), "--l1-rpc", l1]].concat();
        json_in(&run_program(&cli_binary()?, &words, dir).await?)
    };
    let is_claimed = async |number: &str| {
        eyre::Ok(bridge(&["status", "--withdrawal", number]).await?["state"] == "claimed")
    };
    ensure!(is_claimed("0").await? && !is_claimed("1").await?);
    bridge(&["claim", "1", "--wait", "--key", "bank.key"]).await?;
    ensure!(is_claimed("1").await?);
    let status = bridge(&["status"]).await?;
    ensure!(status["left_today"].is_string() && status["struck_at"].is_null(), "{status}");
    if !status["ready_record"].is_null() {
        let exit = bridge(&["exit", "--dry-run", "--key", "bank.key"]).await?;
        ensure!(exit["items"][0]["status"] == "due", "{exit}");
    }
    Ok(())
}

/// Deploys the fund, schedules fees, and has the devnet restart one node after the other.
async fn switches_fees_on(network: &Devnet, dir: &Path) -> Result<()> {
    let nodes = network.nodes()?;
    let create = [B256::ZERO.as_slice(), &AndeFees::BYTECODE].concat();
    let create = TransactionRequest::default().to(CREATE2_FACTORY).input(create.into());
    Account::bank(nodes[0].url())?.send("deploy the fund", create).await?;

    // Once two nodes have this time, the other two wait there for their restart.
    let time = now() + 20;
    switch::schedule(dir, &[("fees", fees::entry(time, json!({ "idleIntervalMs": 0 })))])?;
    for node in network.manifest["validators"].as_array().wrap_err("no nodes")? {
        let kill = Command::new("kill").args(["-s", "TERM", &node["pid"].to_string()]).status()?;
        ensure!(kill.success());
        let ops = node["ops"].as_str().wrap_err("no endpoint")?;
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).build()?;
        wait_until("the node runs with the new genesis file", BUSY, async || {
            let Ok(response) = http.get(format!("{ops}/status")).send().await else {
                return Ok(None);
            };
            let status: Value = response.json().await.unwrap_or_default();
            Ok(status["forks"]["schedule"].to_string().contains("fees").then_some(()))
        })
        .await?;
    }

    let refund = wait_until("a refund is reported", BUSY, async || {
        Ok(fund::reports(&nodes[0]).await?.into_iter().find(|report| !report.refunds.is_empty()))
    })
    .await?;
    User::new(&nodes[0], 0).await?.send(&nodes[0], [Action::Transfer], Tip::Lowest).await?;
    let floor = users::floor(&nodes[0]).await?;
    eprintln!("the chain of v0.2.0 has a floor of {floor} wei, and {refund:?}");
    Ok(())
}

#[tokio::test]
async fn a_chain_of_v0_2_opens_imports_pays_its_withdrawal_and_switches_fees_on() -> Result<()> {
    let (_ports, stored) = (lock_ports()?, tempfile::tempdir()?);
    unpack(Release::V0_2, stored.path())?;

    let (dir, args) =
        (stored.path().join("contract"), Vec::from_iter(CONTRACT_WITH_BRIDGE.split(' ')));
    let network = Devnet::start(&dir, &args).await?;
    let blocks = [
        (1, "0x63f6da5a804ad19dbe1774ab72b630fcb5c4f8c6471f6007afdb59cb2e42e432"),
        (10, "0x3efdbd5bb29102861d6f667560dc9d5edc861f6be03d4a910d88e11f186dcc47"),
        (20, "0x7f5a6cab92d664d3680dfd8af36c0c5e1c5c7e66f7fdd1c1c0c5dcfa7c2d3695"),
    ];
    let transaction = "0x78af9f4efd45171b1b810c46f11bf5322b7708a625c39a5672c384378956f1c4";
    check_contents(&network, &dir, &blocks, transaction).await?;
    let before = grows_under_load(&network).await?;
    claims_the_open_withdrawal(&network, &dir).await?;
    let manifest = &network.manifest;
    ensure!(
        manifest["attesters"] == json!([]) && manifest["token_factory"].is_null(),
        "{manifest}"
    );
    let warnings = Devnet::warnings(&dir.join("node-1")).await?;
    ensure!(warnings.contains(&"bridge-unprotected".to_owned()), "{warnings:?}");
    posts(&network.nodes()?[0], before).await?;
    switches_fees_on(&network, &dir).await?;
    for node in network.nodes()? {
        same_blocks(&node, &blocks).await?;
    }
    network.stop().await?;

    let (dir, args) = (stored.path().join("raft"), Vec::from_iter(RAFT.split(' ')));
    let network = Devnet::start(&dir, &args).await?;
    let blocks = [
        (1, "0xd0753c56f08ea59a9b0d0df94f05ebc0c1ae21d077333e6e431816d2f16c70ba"),
        (2, "0xe4cc8e7017858a1876d033a1b2ee35bebd48ef38bcb8d8ef87d26fad2384755a"),
        (5, "0xa670b7a9aa48ffe1bc9841f5fc36a863617cbee6fe5f938aac4a14fe73b139be"),
    ];
    let transaction = "0x8c6a8fda267b8214f18fea5eaed16ad3ec4233f9f0231ec94c7b6e702c390f3c";
    check_contents(&network, &dir, &blocks, transaction).await?;
    grows_under_load(&network).await?;
    network.stop().await
}

#[tokio::test]
async fn a_chain_of_v0_3_opens_imports_pays_its_withdrawal_and_refunds_new_batches() -> Result<()> {
    let (_ports, stored) = (lock_ports()?, tempfile::tempdir()?);
    unpack(Release::V0_3, stored.path())?;

    let dir = stored.path().join("contract");
    let network = Devnet::start(&dir, &Vec::from_iter(CONTRACT_WITH_BRIDGE.split(' '))).await?;
    let blocks = [
        (1, "0xd74edf2d55bd2bd828925f7f8482316563f9fd6be54688fc1e811420868dc222"),
        (9, "0x20ad4aa76d95aaeef99f4bda4d9159d06d987fee5ffb001b7a21513b9aa3a555"),
        (18, "0x4b77de12af1c6b7d36230198f7df64bc3ed7d59ed4de69504a6b8c47b6a63c83"),
    ];
    let transaction = "0x2faf3336ad6875fb627745dc23e4abdc40d2c381af95a90166974ef0dc62a145";
    check_contents(&network, &dir, &blocks, transaction).await?;
    let node = network.nodes()?.remove(0);
    let refunds = async || {
        eyre::Ok(fund::reports(&node).await?.iter().map(|it| it.refunds.len()).sum::<usize>())
    };
    let (before, refunded) = (grows_under_load(&network).await?, refunds().await?);
    claims_the_open_withdrawal(&network, &dir).await?;
    posts(&node, before).await?;
    wait_until("a new refund is reported", BUSY, async || {
        Ok((refunds().await? > refunded).then_some(()))
    })
    .await?;
    network.stop().await?;

    let (dir, args) = (stored.path().join("raft"), Vec::from_iter(RAFT.split(' ')));
    let network = Devnet::start(&dir, &args).await?;
    let blocks = [
        (1, "0x67b7c37cf132ac4d639e33a1dfb49e979df65310d54a62071da8a85c659c9ae5"),
        (2, "0x5b048c0d69c29280a24d93a39a6c19623bb4eaa0adce260ac76b5f1404b75836"),
        (5, "0x7b1ac9b6209f495eda3718f2bc6367a35cc0066e6d4b4417d8b6c4fb980cc4d0"),
    ];
    let transaction = "0x8c6a8fda267b8214f18fea5eaed16ad3ec4233f9f0231ec94c7b6e702c390f3c";
    check_contents(&network, &dir, &blocks, transaction).await?;
    grows_under_load(&network).await?;
    network.stop().await
}
