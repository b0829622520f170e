//! The mistakes that an operator can make with a network file, and the other ways to use one.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
};

use alloy::primitives::Address;
use eyre::{Result, ensure};
use serde_json::{Value, json};

use super::{CONFIG, Machine};

/// `init` rejects a file that does not fit L1, and leaves nothing behind.
pub(super) async fn before_init(machine: &Machine, init: &str, network: &Value) -> Result<()> {
    let changed = |pointer: &str, value: Value| {
        let mut network = network.clone();
        network.pointer_mut(pointer).into_iter().for_each(|place| *place = value.clone());
        network
    };
    let other_genesis = changed("/genesis/gasLimit", json!("0x2000000"));
    fs::write(machine.dir.join("other.json"), other_genesis.to_string())?;
    let init_other = init.trim().replace("$NETWORK", "other.json");
    machine.fails(&init_other, "but genesis_hash is").await?;
    // The message names the true hash, which makes the file consistent but not the contracts'.
    let said = machine.run(&format!("{init_other} || true")).await?;
    let hash = said.split_once("has the hash ").and_then(|(_, rest)| rest.get(..66));
    let mut consistent = other_genesis;
    consistent["genesis_hash"] = json!(hash);
    let deployed_for = format!("deployed for the genesis hash {}", network["genesis_hash"]);
    for (file, words) in [
        (consistent, deployed_for.replace('"', "").as_str()),
        (changed("/contracts/consensus", json!(Address::repeat_byte(1))), "0x0101"),
        (changed("/l1_chain_id", json!(1)), "l1.chain_id"),
        (network["genesis"].clone(), "it is not a network.json"),
    ] {
        fs::write(machine.dir.join("other.json"), file.to_string())?;
        machine.fails(&init_other, words).await?;
    }
    machine.fails(&init.replace("--beacon-url $BEACON", ""), "pass --beacon-url").await?;
    ensure!(!machine.dir.join("validator").exists(), "a failed run left files behind");
    Ok(())
}

/// A second `init` changes nothing, and a value that differs is named.
pub(super) async fn after_launch(machine: &Machine, init: &str) -> Result<()> {
    let files = || {
        let names = ["node.toml", "validator.key", "node.key", "poster.key"];
        names.map(|name| fs::read_to_string(machine.dir.join("validator").join(name)).ok())
    };
    let before = files();
    machine.run(init).await?;
    machine.fails(&format!("{} --name other", init.trim()), "already exists").await?;
    ensure!(files() == before && before.iter().all(Option::is_some));

    let settings = machine.json(&format!("ande config show {CONFIG}")).await?;
    let mut shared = settings.as_array().into_iter().flatten();
    ensure!(shared.any(|it| it["key"] == "l1.consensus" && it["origin"] == "network.json"));
    let config = before[0].clone().unwrap_or_default();
    let repeated = ["0x", "mode", "[chain]", "chain_id", "[batcher]"];
    ensure!(!repeated.iter().any(|it| config.contains(it)), "{config}");

    let node = format!("ANDE_BATCHER__INTERVAL_MS=5000 ande-node {CONFIG} --check-config");
    let words = "batcher.interval_ms is 5000 in the environment, but 4000 in the network file";
    machine.fails(&node, words).await?;

    // An operator who edits the network file itself differs from the other validators.
    let copy = machine.dir.join("edited");
    fs::create_dir(&copy)?;
    for name in ["node.toml", "validator.key", "node.key", "poster.key", "network.json"] {
        fs::copy(machine.dir.join("validator").join(name), copy.join(name))?;
    }
    let text = fs::read_to_string(copy.join("network.json"))?;
    let text = text.replace("\"batch_interval_ms\": 4000", "\"batch_interval_ms\": 5000");
    fs::write(copy.join("network.json"), text)?;
    let said = machine.run("ande doctor --config edited/node.toml || true").await?;
    let words =
        "batcher.interval_ms is 4000 on operator-2, operator-3, operator-4, but 5000 on this";
    ensure!(said.contains(words), "{said}");
    let check = "ANDE_P2P__ADVERTISE=node.example:1 ande config check --config edited/node.toml";
    let said = machine.run(check).await?;
    ensure!(!said.contains("l1.beacon_urls"), "{said}");
    fs::write(copy.join("node.toml"), config.replace("beacon_urls", "# beacon_urls"))?;
    let said = machine.run(check).await?;
    ensure!(said.contains("l1.beacon_urls is empty"), "{said}");
    Ok(())
}

/// A follower gets the chain from the URL of the network file, or from a node that uses the file.
pub(super) async fn followers(machine: &Machine, network: &Value) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let by_url = format!("--network http://{}/network.json", listener.local_addr()?);
    let body = format!("\u{feff}{network:#}").replace('\n', "\r\n");
    std::thread::spawn(move || -> std::io::Result<()> {
        let (mut stream, _) = listener.accept()?;
        let _ = stream.read(&mut [0; 4_096])?;
        write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len())
    });
    for (dir, source) in [("by-url", by_url.as_str()), ("by-node", "$L2")] {
        machine.run(&format!("ande init follower {source} --l1-rpc $L1 --dir {dir}")).await?;
        let checked = machine.json(&format!("ande config check --config {dir}/node.toml")).await?;
        ensure!(checked["genesis_hash"] == network["genesis_hash"], "{checked}");
    }
    Ok(())
}
