//! Tests of the IPPAN-L2 variables.

use std::{fs, path::Path};

use alloy_primitives::hex;
use ande_primitives::NodeKey;
use ande_signing::keys::write_node_key;
use serde_json::{Value as Json, json};

use super::*;
use crate::{Overrides, RawConfig, layers::layers, load_with};

fn key(number: u8) -> NodeKey {
    NodeKey::from_seed(&[number; 32])
}

/// Lines of a shell script, with the keys that the documents shorten.
fn exported(lines: &str) -> L2Variables {
    let short = [(1, "aabb..."), (2, "1122..."), (3, "5566...")];
    let lines = short.iter().fold(lines.to_owned(), |lines, (number, short)| {
        lines.replace(short, &hex::encode(key(*number).id().0))
    });
    L2Variables::new(lines.lines().map(|line| {
        let (name, text) = line.trim().trim_start_matches("export ").split_once('=').unwrap();
        let text = text.split(" #").next().unwrap_or_default();
        (name.to_owned(), text.trim().trim_matches('"').to_owned())
    }))
}

/// The file of the first of three nodes.
fn write(dir: &Path, mode: &str) {
    let members = (1..=3).map(|number: u8| {
        let (signer, id) = (format!("0x{}", hex::encode([number; 20])), key(number).id());
        format!("{{ signer = \"{signer}\", node_id = \"{id}\", endpoint = \"http://localhost:300{number}\" }}")
    });
    let members = members.collect::<Vec<_>>().join(", ");
    let interval = if mode == "rotating" { "rotation_interval = 5" } else { "" };
    let text = format!(
        "mode = \"{mode}\"\ndata_dir = \"data\"\nname = \"node-1\"\n\
         [chain]\ngenesis = \"genesis.json\"\nblock_time_ms = 2000\n\
         [keys]\nvalidator = \"validator.key\"\nguard = \"guard\"\nnode = \"node.key\"\n\
         [p2p]\nadvertise = \"127.0.0.1:30303\"\n\
         [[cluster]]\n{interval}\nmembers = [{members}]\n"
    );
    fs::write(dir.join("node.toml"), text).unwrap();
    write_node_key(&dir.join("node.key"), &key(1)).unwrap();
}

#[test]
fn what_is_the_nodes_own_is_set() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "single");
    let at = |path: &str| json!(std::env::current_dir().unwrap().join(path));
    let follower: &[(&str, Json)] = &[
        ("/keys/validator", Json::Null),
        ("/keys/guard", Json::Null),
        ("/rpc/read_only", json!(true)),
    ];
    let leader: &[(&str, Json)] =
        &[("/keys/validator", json!("validator.key")), ("/rpc/read_only", json!(false))];
    for (lines, expected) in [
        ("export L2_LEADER=1", leader),
        ("L2_LEADER=true", leader),
        ("export L2_LEADER=0", follower),
        ("L2_LEADER=false", follower),
        ("L2_LEADER=0\nL2_FORWARD_TO_LEADER=1", &[("/rpc/read_only", json!(false))]),
        ("L2_LEADER=0\nL2_LEADER_MODE=rotating", leader),
        ("L2_LEADER=", leader),
        ("export BATCHER_ENABLED=0", &[("/batcher/enabled", json!(false))]),
        ("BATCHER_ENABLED=true", &[("/batcher/enabled", json!(true))]),
        ("LEADER_ID=sequencer-0", &[("/name", json!("sequencer-0"))]),
        ("LEADER_ID=007", &[("/name", json!("007"))]),
        ("export L2_NODE_KEY_PATH=\"./sequencer.key\"", &[("/keys/node", at("sequencer.key"))]),
        ("export L2_DB_PATH=\"./data/node1\"", &[("/data_dir", at("data/node1"))]),
        ("export L2_LISTEN_ADDR=\"0.0.0.0:3001\"", &[("/rpc/listen", json!("0.0.0.0:3001"))]),
        ("L2_LISTEN_ADDR=0.0.0.0:3001", &[("/rpc/serve_status", json!(true))]),
    ] {
        let file = dir.path().join("node.toml");
        let (layers, _) = layers(&file, &exported(lines), &Overrides::default()).unwrap();
        let raw = json!(layers.extract::<RawConfig>().unwrap());
        for (pointer, value) in expected {
            assert_eq!(raw.pointer(pointer), Some(value), "{lines}: {pointer}");
        }
    }
    let refused = exported("L2_LEADER=yes\nBATCHER_ENABLED=2").settings().err().unwrap().0;
    assert_eq!(refused.len(), 2, "{refused:?}");
    assert!(refused[1].contains("L2_LEADER = \"yes\" is not 1, true, 0 or false"), "{refused:?}");
}

#[test]
fn what_all_nodes_share_must_agree() {
    let rotating = "export L2_LEADER_MODE=rotating\n\
        export L2_LEADER_SET=\"aabb...,1122...,5566...\"\n\
        export L2_EPOCH_MS=10000         # 10 second epochs\n\
        export L2_GENESIS_MS=1735000000000\n\
        export L2_NODE_PUBKEY=\"aabb...\"\n\
        export L2_FORWARD_TO_LEADER=1\n\
        export L2_LEADER_ENDPOINTS=\"aabb...:http://localhost:3001,1122...=http://localhost:3002\"";
    for (mode, lines, words) in [
        ("rotating", rotating, ""),
        ("single", "L2_LEADER_MODE=single\nL2_LEADER=1\nLEADER_TERM=0", ""),
        ("single", "L2_LEADER_SET=aabb...\nL2_EPOCH_MS=5", ""),
        ("raft", "L2_LEADER=0", ""),
        ("raft", "L2_LEADER_MODE=rotating", "mode = \"raft\""),
        ("rotating", "L2_LEADER_MODE=random", "mode = \"rotating\""),
        ("rotating", "L2_EPOCH_MS=30000", "rotation_interval = 5, in blocks of 2000 ms; write 15"),
        ("rotating", "L2_EPOCH_MS=soon", "rotation_interval = 5"),
        ("rotating", "L2_LEADER_SET=1122...,aabb...,5566...", "has, in this order, "),
        ("rotating", "L2_LEADER_SET=aabbccdd...", "has, in this order, "),
        ("rotating", "L2_LEADER_ENDPOINTS=aabb...:http://node1:3000", ":http://localhost:3001/,"),
        ("rotating", "L2_LEADER_ENDPOINTS=http://localhost:3001", ":http://localhost:3001/,"),
        ("rotating", "L2_NODE_PUBKEY=1122...", "keys.node is the key of"),
        ("single", "L2_LEADER=0", "with another node first"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), mode);
        let file = dir.path().join("node.toml");
        let loaded = load_with(&file, &exported(lines), &Overrides::default());
        let problem = loaded.err().map_or_else(String::new, |error| error.to_string());
        assert_eq!(problem.is_empty(), words.is_empty(), "{lines}: {problem}");
        assert!(problem.contains(words), "{lines}: {problem}");
    }
}

#[test]
fn an_epoch_that_holds_only_under_load_gets_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "rotating");
    let (file, epoch) = (dir.path().join("node.toml"), exported("L2_EPOCH_MS=10000"));
    let remarks = load_with(&file, &epoch, &Overrides::default()).unwrap().remarks;
    assert!(remarks.concat().contains("chain.heartbeat_ms = 2000"), "{remarks:?}");
}

#[test]
fn what_has_no_effect_is_said() {
    for (line, words) in [
        ("export LEADER_TERM=1", Some("advances automatically")),
        ("export L2_SEQUENCER_KEY_PATH=./sequencer.key", Some("keys.validator signs")),
        ("L2_GENESIS_MS=1735000000000", Some("after a number of blocks")),
        ("L2_FORWARD_TO_LEADER=0", Some("rpc.read_only")),
        ("L2_FORWARD_TO_LEADER=1", None),
        ("L2_FORWARD_FALLBACK=accept", Some("only once a validator has it")),
        ("L2_LISTEN_ADDR=0.0.0.0:3000", Some("ops.listen")),
        ("L2_POST_MODE=tx_data", Some("L2_POST_MODE has no effect")),
        ("IPPAN_RPC_URL=http://devnet.ippan.network:26657", Some("has no effect")),
        ("L2_LEADER=1", None),
        ("HOME=/root", None),
    ] {
        let remarks = exported(line).remarks();
        assert_eq!(remarks.len(), usize::from(words.is_some()), "{line}: {remarks:?}");
        let said = words.is_none_or(|words| remarks[0].contains(words));
        assert!(said, "{line}: {remarks:?}");
    }
}
