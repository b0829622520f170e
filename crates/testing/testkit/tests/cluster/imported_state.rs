//! Chains that start from the state dump of another chain.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{BufWriter, Write as _},
    path::Path,
    time::{Duration, Instant},
};

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::genesis::{Executor, write_genesis};
use ande_devnet::{Anvil, BANK_KEY, L1_CHAIN_ID, Launch, OnOrphan, Ports, Process};
use ande_execution::state::{Account, AccountChange, BlockChanges, state_root};
use ande_testkit::cast;
use eyre::{ContextCompat as _, Result, bail, ensure};
use serde_json::{Value, json};

use crate::documents::{fenced, path, read, run};

const PAGE: &str = "docs/chain-owners/move-a-chain.md";
const LIMIT: Duration = Duration::from_secs(400);
const NODE_DIR: &str = "cluster/node-1";
/// Adds 1 to slot 0.
const COUNTER: &str = "5f546001015f5500";
/// Returns the 8 bytes after it as the code of a contract.
const CONSTRUCTOR: &str = "0x6008600a5f3960085ff3";

async fn shell(script: &str, dir: &Path) -> Result<String> {
    run(script, &BTreeMap::from([("PATH".to_owned(), path()?)]), dir).await
}

/// Runs the page's commands on `state.json` in `dir`, with `prefix` before the import.
async fn follow_the_page(dir: &Path, root: B256, prefix: &str) -> Result<String> {
    write_genesis(dir, Executor::Evm, L1_CHAIN_ID)?;
    let mut genesis: Value = serde_json::from_slice(&fs::read(dir.join("genesis.json"))?)?;
    genesis["gasLimit"] = json!("0x1c9c380");
    fs::write(dir.join("old-genesis.json"), genesis.to_string())?;
    let page = read(PAGE)?;
    let commands: String = fenced(&page).into_iter().filter(|it| it.starts_with("ande ")).collect();
    shell(&format!("STATE_ROOT={root}\n{prefix} {commands}"), dir).await
}

/// Starts the node in `dir` on free ports.
fn spawn(dir: &Path) -> Result<(Process, Rpc)> {
    let ports = Ports::free(1)?.nodes[0];
    let listeners = [
        ("RPC__LISTEN", ports.rpc),
        ("RPC__WS_LISTEN", ports.ws),
        ("OPS__LISTEN", ports.ops),
        ("P2P__LISTEN", ports.p2p),
    ];
    let env = listeners.map(|(key, port)| (format!("ANDE_{key}"), format!("127.0.0.1:{port}")));
    let launch = Launch::node("node", &dir.join("node.toml"), OnOrphan::Kill)?;
    let process = Process::spawn(&Launch { env: env.into(), ..launch })?;
    Ok((process, Rpc::new(format!("http://127.0.0.1:{}", ports.rpc), Duration::from_secs(10))?))
}

async fn start(dir: &Path) -> Result<(Process, Rpc)> {
    let (mut node, rpc) = spawn(dir)?;
    wait_until("the node responds", LIMIT, async || {
        ensure!(node.is_running(), "the node ended:\n{}", node.log_tail(10));
        Ok(rpc.height().await.ok())
    })
    .await?;
    Ok((node, rpc))
}

async fn send(rpc: &Rpc, args: &[&str], dir: &Path) -> Result<Value> {
    let options = ["send", "--json", "--private-key", BANK_KEY, "--rpc-url", rpc.url()];
    Ok(serde_json::from_str(&cast(&[&options, args].concat(), dir).await?)?)
}

async fn slot(rpc: &Rpc, address: &str, slot: u64) -> Result<U256> {
    Ok(rpc.call("eth_getStorageAt", json!([address, U256::from(slot), "latest"])).await?)
}

#[tokio::test]
async fn a_chain_continues_the_state_of_anvil() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (dir, node_dir) = (dir.path(), &dir.path().join(NODE_DIR));
    let mut anvil = Anvil::new(dir, Ports::free(0)?.settlement, 1, OnOrphan::Kill);
    anvil.start().await?;
    anvil.mine_instantly().await?;
    let old = Rpc::new(anvil.url(), LIMIT)?;
    let code = format!("{CONSTRUCTOR}{COUNTER}");
    let created = send(&old, &["--create", &code], dir).await?;
    let counter = created["contractAddress"].as_str().wrap_err("no contract")?;
    for number in 1..100_u64 {
        let params = json!([counter, U256::from(number), keccak256(number.to_be_bytes())]);
        old.call::<Value>("anvil_setStorageAt", params).await?;
    }
    send(&old, &[counter, "--value", "7"], dir).await?;
    let block: Value = old.call("eth_getBlockByNumber", json!(["latest", false])).await?;
    let root: B256 = serde_json::from_value(block["stateRoot"].clone())?;
    fs::write(dir.join("state.json.gz"), old.call::<Bytes>("anvil_dumpState", json!([])).await?)?;

    let piped = format!("gzip -dc state.json.gz | ande network import - --old-rpc {}", old.url());
    let Err(error) = shell(&format!("{piped} --block 0"), dir).await else { bail!("block 0 fits") };
    ensure!(error.to_string().contains("The dump is incomplete or of another block"), "{error}");
    shell(&format!("{piped} && gzip -d state.json.gz"), dir).await?;
    let said = follow_the_page(dir, root, "").await?;
    ensure!(said.contains(&format!("{root}, equal")) && said.contains("receipts"), "{said}");
    let state_file = node_dir.join("genesis.state");
    ensure!(fs::read(&state_file)? == fs::read(dir.join("genesis.state"))?);

    fs::remove_file(&state_file)?;
    let (mut node, _) = spawn(node_dir)?;
    let (status, log) = (node.wait(LIMIT).await?, node.log_since_start());
    ensure!(status.code() == Some(78) && log.contains("genesis.state does not exist"), "{log}");
    let said = shell("ande doctor --config node.toml || true", node_dir).await?;
    ensure!(said.contains("genesis.state does not exist"), "{said}");
    fs::copy(dir.join("genesis.state"), &state_file)?;
    let (mut node, new) = start(node_dir).await?;
    let dump: Value = serde_json::from_slice(&fs::read(dir.join("state.json"))?)?;
    for address in dump["accounts"].as_object().wrap_err("no accounts")?.keys() {
        for method in ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"] {
            let expected: Value = old.call(method, json!([address, "latest"])).await?;
            let found: Value = new.call(method, json!([address, "0x0"])).await?;
            ensure!(found == expected, "{method} of {address}: {found}, not {expected}");
        }
    }
    for number in 0..100 {
        ensure!(slot(&new, counter, number).await? == slot(&old, counter, number).await?);
    }
    send(&new, &[counter], dir).await?;
    ensure!(slot(&new, counter, 0).await? == U256::from(2));

    // State sync needs no state file.
    let follower = format!(
        "mkdir follower && cp {NODE_DIR}/genesis.json follower && cd follower
         grep -Ev '^(\\[keys]|(validator|node|admin_token_file) =)' ../{NODE_DIR}/node.toml > node.toml
         ande snapshot fetch --config node.toml --from {}",
        new.url()
    );
    shell(&follower, dir).await?;
    let (mut follower, copy) = start(&dir.join("follower")).await?;
    ensure!(slot(&copy, counter, 99).await? == slot(&old, counter, 99).await?);
    follower.stop(LIMIT).await?;

    node.stop(LIMIT).await?;
    shell("ande-node --config node.toml resync && rm genesis.state", node_dir).await?;
    ensure!(shell("ande-node --config node.toml resync", node_dir).await.is_err());
    let (mut node, new) = start(node_dir).await?;
    send(&new, &[counter], dir).await?;
    ensure!(slot(&new, counter, 0).await? == U256::from(3));
    node.stop(LIMIT).await?;
    anvil.stop().await
}

fn address(index: u64) -> Address {
    Address::from_word(keccak256(index.to_be_bytes()))
}

/// Writes `count` accounts, unsorted, of which the first is a contract with `count` slots. Returns
/// their root by the node's in-memory trie, which shares no code with the importer's hasher.
fn generate(file: &Path, count: u64) -> Result<B256> {
    let mut out = BufWriter::new(File::create(file)?);
    let code_hash = keccak256(COUNTER.parse::<Bytes>()?);
    let account = Some(Account { nonce: 1, code_hash, ..Account::default() });
    let mut contract = AccountChange { account, ..AccountChange::default() };
    write!(out, r#"{{"nonce":1,"code":"0x{COUNTER}","storage":{{"#)?;
    for index in 0..count {
        let value = U256::from_be_bytes(address(index).into_word().0);
        contract.slots.insert(U256::from(index), value);
        write!(out, r#"{}"0x{index:064x}":"{value:x}""#, if index == 0 { "" } else { "," })?;
    }
    writeln!(out, r#"}},"address":"{:#x}"}}"#, address(0))?;
    let mut state = BlockChanges::default();
    state.accounts.insert(address(0), contract);
    for index in 1..count {
        let (nonce, balance, address) = (index % 9, index * 1_000_000_007, address(index));
        writeln!(out, r#"{{"balance":"{balance}","nonce":{nonce},"address":"{address:#x}"}}"#)?;
        let account = Some(Account { nonce, balance: U256::from(balance), ..Account::default() });
        state.accounts.insert(address, AccountChange { account, ..AccountChange::default() });
    }
    out.flush()?;
    Ok(state_root(&state)?)
}

/// Imports a generated dump and starts a node from it. Returns the peak memory of the import and of
/// the node in MiB.
async fn measure(count: u64) -> Result<(u64, u64)> {
    let dir = tempfile::tempdir()?;
    let (dir, dump) = (dir.path(), dir.path().join("state.json"));
    let root = generate(&dump, count)?;
    follow_the_page(dir, root, "command time -o cost -f '%e %U %S %M'").await?;
    let cost = fs::read_to_string(dir.join("cost"))?;
    let cost = cost.split_whitespace().map(str::parse).collect::<Result<Vec<f64>, _>>()?;
    let [seconds, user, system, import_kib] = cost[..] else { bail!("time wrote {cost:?}") };

    let started = Instant::now();
    let (mut node, rpc) = start(&dir.join(NODE_DIR)).await?;
    let started = started.elapsed().as_secs_f64();
    let process = |file| fs::read_to_string(format!("/proc/{}/{file}", node.pid()));
    let (status, stat) = (process("status")?, process("stat")?);
    let peak = status.split("VmHWM:").nth(1).and_then(|rest| rest.split_whitespace().next());
    let node_kib: u64 = peak.wrap_err("no VmHWM")?.parse()?;
    // Fields 14 and 15 are the user and system time in hundredths of a second.
    let ticks = stat.split(' ').skip(13).take(2).map(str::parse::<f64>).sum::<Result<f64, _>>()?;
    let last = address(count - 1);
    let balance: U256 = rpc.call("eth_getBalance", json!([last, "latest"])).await?;
    ensure!(balance == U256::from((count - 1) * 1_000_000_007));
    let value = slot(&rpc, &address(0).to_string(), count - 1).await?;
    ensure!(B256::from(value) == last.into_word());
    node.stop(LIMIT).await?;
    let (import_mib, node_mib) = (import_kib as u64 >> 10, node_kib >> 10);
    println!(
        "{count} accounts and {count} slots: dump {} MiB, state file {} MiB\n  \
         import       {seconds:.1} s, {:.1} s of CPU, {import_mib} MiB\n  \
         first start  {started:.1} s, {:.1} s of CPU, {node_mib} MiB",
        fs::metadata(dump)?.len() >> 20,
        fs::metadata(dir.join("moved/genesis.state"))?.len() >> 20,
        user + system,
        ticks / 100.0,
    );
    Ok((import_mib, node_mib))
}

/// `IMPORT_ACCOUNTS=1000000` makes this test the benchmark of the page.
#[tokio::test]
async fn memory_does_not_grow_with_the_dump() -> Result<()> {
    let large = std::env::var("IMPORT_ACCOUNTS").map_or(Ok(300_000), |count| count.parse())?;
    let (small_import, _) = measure(100_000).await?;
    let (import, node) = measure(large).await?;
    ensure!(import <= small_import + 8, "the import's memory grows");
    // The node's memtables and caches fill up to their limits.
    ensure!(node <= 256, "the node's memory grows");
    Ok(())
}
