//! Tests that render the chart with different values, without a cluster.

use std::fs;

use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::control_plane::Shell;

const RENDER: &str = "helm template ande deploy/helm/ande --values base.json --values more.json";

fn validators(stakes: &[u64]) -> Value {
    let validator = |(index, stake)| json!({"name": format!("v{index}"), "secret": format!("keys-{index}"), "stake": stake});
    stakes.iter().enumerate().map(validator).collect()
}

fn shell(dir: &tempfile::TempDir) -> Result<Shell> {
    let base = json!({
        "image": {"repository": "registry.invalid/ande"},
        "network": {"claim": "network"},
        "l1": {"rpcUrls": ["http://127.0.0.1:1"]},
        "validators": validators(&[1; 4]),
    });
    fs::write(dir.path().join("base.json"), base.to_string())?;
    Shell::new(dir.path())
}

#[tokio::test]
async fn the_budget_keeps_more_than_two_thirds_of_the_stake_online() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let shell = shell(&dir)?;
    let cases: [(&[u64], u64, u64, usize); 9] = [
        (&[1; 3], 0, 0, 0),
        (&[1; 6], 0, 0, 1),
        (&[1; 7], 0, 0, 2),
        // Sorted as text, 9 would be the largest stake.
        (&[9, 9, 9, 100], 0, 0, 0),
        (&[2_000_000_000_000; 4], 0, 0, 1),
        (&[1], 0, 0, 0),
        (&[1], 3, 0, 1),
        (&[1], 3, 1, 0),
        (&[1; 3], 7, 0, 1),
    ];
    for (stakes, other, offline, tolerated) in cases {
        let budget = json!({"otherStake": other, "offlineStake": offline});
        let values = json!({"validators": validators(stakes), "budget": budget});
        fs::write(dir.path().join("more.json"), values.to_string())?;
        let said = shell.run(RENDER, &[]).await?;
        let line = format!("  minAvailable: {}\n", stakes.len() - tolerated);
        ensure!(said.contains(&line), "{values} does not give {line}");
        let image = format!("registry.invalid/ande:{}", env!("CARGO_PKG_VERSION"));
        ensure!(said.contains(&image), "appVersion in Chart.yaml is not that of Cargo.toml");
    }
    Ok(())
}

#[tokio::test]
async fn private_ports_are_closed_and_an_exposed_validator_trusts_no_proxy() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let shell = shell(&dir)?;
    let mut validators = validators(&[1; 2]);
    validators[0]["host"] = "v0.invalid".into();
    let mut values = json!({"validators": validators, "follower": {"replicas": 1}});
    let render = async |values: &Value| {
        fs::write(dir.path().join("more.json"), values.to_string())?;
        shell.run(RENDER, &[]).await
    };
    let object = |said: &str, kind: &str, name: &str| {
        let head = format!("kind: {kind}\nmetadata:\n  name: ande-{name}\n");
        let found = said.split("\n---\n").find(|object| object.contains(&head));
        found.map(str::to_owned).wrap_err_with(|| format!("the chart has no {kind} ande-{name}"))
    };
    let said = render(&values).await?;
    for (name, trusts) in [("validator-v0", false), ("validator-v1", true), ("follower", true)] {
        let config = object(&said, "ConfigMap", name)?;
        ensure!(config.contains("trusted_proxies") == trusts, "{config}");
    }
    let service = object(&said, "Service", "validator-v0")?;
    ensure!(service.contains("preserve_client_ip.enabled=true"), "{service}");

    values["opsClients"] = json!([]);
    let closed = render(&values).await?;
    for (name, port) in [("validator", "ops"), ("follower", "ops"), ("haproxy", "stats")] {
        let policy = object(&said, "NetworkPolicy", name)?;
        let (_, rule) = policy.split_once(&format!("port: {port}")).wrap_err("no rule")?;
        ensure!(rule.trim_start().starts_with("from:") && rule.contains("prometheus"), "{policy}");
        let policy = object(&closed, "NetworkPolicy", name)?;
        ensure!(!policy.contains(&format!("port: {port}")), "{policy}");
    }
    Ok(())
}

#[tokio::test]
async fn wrong_values_are_rejected_with_a_remedy() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let shell = shell(&dir)?;
    let signer = json!({"secret": "a", "id": "0x1", "validator": "0x2"});
    let cases: [(Value, &[&str]); 4] = [
        (
            json!({"replicas": 2, "validator": {"storage": {"accessMode": "ReadWriteMany"}}}),
            &["'replicas' not allowed", "must be one of 'ReadWriteOncePod', 'ReadWriteOnce'"],
        ),
        (
            json!({
                "image": {"repository": ""}, "validators": [], "l1": {"rpcUrls": []},
                "network": {"claim": ""}, "budget": {"offlineStake": 1},
            }),
            &[
                "build deploy/Dockerfile",
                "add an entry to validators",
                "set either l1.rpcUrls or l1.secret",
                "set exactly one of network.configMap",
                "include the offline validators",
            ],
        ),
        (
            json!({"validators": [
                {"name": "a", "secret": "a", "stake": 1, "host": "https://a.invalid"},
                {"name": "a", "secret": "a", "stake": 1},
                {"name": "b\nkind: Pod", "secret": "b c", "stake": 1, "signer": signer},
            ]}),
            &[
                "without scheme and port",
                "validators[1].name repeats the name \"a\" of validators[0].name",
                "validators[1].secret repeats the Secret \"a\" of validators[0].secret",
                "validators[2].signer.secret repeats the Secret \"a\"",
                "validators[2].name \"b\\nkind: Pod\" cannot be part of a pod's name",
                "validators[2].secret \"b c\" is not the name of an object",
                "name the account for the tips",
                "copy both from `ande-signer show`",
            ],
        ),
        (
            json!({
                "l1": {"beaconUrls": ["https://a.invalid/v2/0123456789abcdef0123"]},
                "config": {"keys": {"guard": "/tmp/guard"}, "log": {"a = 1\nb": 2}},
                "network": {"download": [{"name": "../x", "url": "-o x", "sha256": "1"}]},
            }),
            &[
                "l1.beaconUrls[0] seems to contain an API key",
                "config.keys.guard is set by the chart",
                "use the sections and keys of docs/config.md",
                "without a directory",
                "write it as https://HOST/PATH",
                "`sha256sum FILE`",
                "add an entry with the name network.json",
            ],
        ),
    ];
    for (values, remedies) in cases {
        fs::write(dir.path().join("more.json"), values.to_string())?;
        let said = shell.rejected(RENDER, &[]).await?;
        for remedy in remedies {
            ensure!(said.contains(remedy), "{remedy:?} is not in:\n{said}");
        }
    }
    Ok(())
}
