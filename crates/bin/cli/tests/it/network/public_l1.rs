//! Unsafe values, which a public L1 rejects and a development L1 warns of.

use alloy::primitives::Address;
use ande_client::amount::wei;
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::{GUARDIAN, L1, MULTISIG, TREASURY, Team, assert_contains, assert_problems};

const SEPOLIA: u64 = 11_155_111;

/// Returns an endpoint of `l1` that has Sepolia's chain ID, and does not admit to being anvil.
async fn disguise(l1: &L1) -> String {
    l1.rpc("anvil_setChainId", json!([SEPOLIA])).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (upstream, http) = (l1.url(), reqwest::Client::new());
    let relay = move |Json(request): Json<Value>| async move {
        if request["method"] == "web3_clientVersion" {
            return Json(
                json!({ "jsonrpc": "2.0", "id": request["id"], "result": "Geth/v1.16.7" }),
            );
        }
        Json(http.post(upstream).json(&request).send().await.unwrap().json().await.unwrap())
    };
    tokio::spawn(axum::serve(listener, Router::new().route("/", post(relay))).into_future());
    url
}

/// Returns the code of a contract that returns `threshold` for every call.
fn safe(threshold: u8) -> String {
    format!("0x60{threshold:02x}5f5260205ff3{}", "00".repeat(32))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_public_l1_rejects_all_unsafe_values_at_once_and_a_development_l1_warns() {
    let (team, l1, second) = (Team::ready(), L1::start().await, Address::repeat_byte(0x55));
    let url = disguise(&l1).await;
    l1.set_balance(team.deployer, wei(10)).await;
    l1.rpc("anvil_setCode", json!([second, safe(2)])).await;
    team.set("l1.chain_id", &SEPOLIA.to_string());
    team.set("owner.proposers", &json!([MULTISIG, second]).to_string());
    team.set("bridge.withdrawal_delay_seconds", "86399");
    let error = |command| {
        let ran = team.run(&[command, "--l1-rpc", &url]);
        assert_eq!(ran.code, 1, "{ran:?}");
        ran.err
    };
    let risks = [
        ("proposers", "owner.proposers has more than one account"),
        ("guardian", "owner.guardian is a key"),
        ("recipients", "stake_token.recipients leaves no tokens for a new validator"),
        ("attesters", "bridge.attesters is too short"),
        ("withdrawal_delay", "bridge.withdrawal_delay_seconds leaves the guardian less than a day"),
    ];
    for command in ["plan", "apply"] {
        assert_problems(&team, &error(command), &risks);
    }
    assert_eq!(l1.nonce(team.deployer).await, 0);
    let warned = team.run(&["plan", "--l1-rpc", &l1.url(), "--json"]);
    assert_eq!(warned.code, 0, "{warned:?}");
    for text in [&warned.out, &warned.err] {
        assert_contains(text, &risks.map(|(_, risk)| risk));
    }

    let attester =
        |it| format!("{{ address = '{}', url = 'http://a:1' }}", Address::repeat_byte(it));
    team.set(
        "bridge.attesters",
        &format!("[{}]", [0x11, 0x12, 0x13, 0x14, 0x15].map(attester).join(", ")),
    );
    team.set("bridge.withdrawal_delay_seconds", "86400");
    team.set("owner.proposers", &json!([MULTISIG]).to_string());
    team.set("stake_token.recipients", &format!("[{{ address = '{TREASURY}', amount = 1000 }}]"));
    for (code, risk) in [
        (format!("0xef0100{second:x}"), "owner.guardian is a key or an EIP-7702 account"),
        (safe(1), "owner.guardian is a Safe with a threshold of 1"),
    ] {
        l1.rpc("anvil_setCode", json!([GUARDIAN, code])).await;
        assert_problems(&team, &error("plan"), &[("guardian", risk)]);
    }
    team.set("owner.guardian", &json!(MULTISIG).to_string());
    team.set("bridge.threshold", "4");
    let risks = [
        ("guardian", "owner.guardian is also in owner.proposers"),
        ("threshold", "bridge.threshold is too high"),
    ];
    assert_problems(&team, &error("plan"), &risks);

    team.set("owner.guardian", &json!(second).to_string());
    team.edit(|file| drop(file["bridge"].as_table_mut().unwrap().remove("threshold")));
    let plan = team.json(&["plan", "--l1-rpc", &url]);
    assert_eq!(plan["warnings"], json!([]));
    let schedule = ["block_time_ms", "window_blocks", "epoch_windows"].map(|key| &plan[key]);
    assert_eq!(schedule, [250, 20, 2_400]);
    let text = team.run(&["plan", "--l1-rpc", &url]).out;
    assert_contains(&text, &["windows of 5s", "above 300 ms", "set chain.block_time_ms = 1000"]);
    assert_contains(&plan["trust"].to_string(), &["Attesters: 3 of 5"]);
}
