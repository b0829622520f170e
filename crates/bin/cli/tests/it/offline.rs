//! What needs neither a node nor a settlement chain.

use std::process::Command;

use serde_json::{Value, json};

/// Documents that are made of the programs.
const DOCS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs");

/// Runs `ande`; its exit code and what it printed on both outputs.
fn ande(words: &[&str], env: &[(&str, &str)]) -> (i32, String, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_ande"))
        .args(words)
        .env_remove("ANDE_CONFIG")
        .env_remove("ANDE_WRITE_DOCS")
        .envs(env.iter().copied())
        .output()
        .unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.code().unwrap(), text(&output.stdout), text(&output.stderr))
}

/// Set `ANDE_WRITE_DOCS=1` to write the files instead of comparing them.
#[test]
fn the_committed_references_are_the_generated_ones() {
    for (name, generated) in [
        ("cli.md", ande_cli::reference()),
        ("config.md", ande_config::reference()),
        ("errors.md", ande_cli::errors()),
    ] {
        let file = format!("{DOCS}/{name}");
        if std::env::var_os("ANDE_WRITE_DOCS").is_some() {
            std::fs::write(&file, &generated).unwrap();
        }
        let committed = std::fs::read_to_string(&file).unwrap_or_default();
        assert!(committed == generated, "docs/{name} is stale: run `cargo xtask gen`");
    }
}

#[test]
fn manual_pages_and_completions_name_every_command() {
    let (code, page, err) = ande(&["man"], &[]);
    assert!(code == 0 && page.contains(".TH ande 1"), "{err}");
    let dir = tempfile::tempdir().unwrap();
    let pages = dir.path().join("man1");
    let (code, out, err) = ande(&["man", "--dir", pages.to_str().unwrap()], &[]);
    assert!(code == 0 && out.is_empty(), "{err}");
    for command in ["validator-rotate-signer", "why-stalled", "doctor", "config-show", "evidence"] {
        let page = std::fs::read_to_string(pages.join(format!("ande-{command}.1"))).unwrap();
        assert!(page.contains(".SH SYNOPSIS"), "{command}");
    }
    for shell in ["bash", "zsh", "fish"] {
        let (code, script, err) = ande(&["completions", shell], &[]);
        assert_eq!(code, 0, "{err}");
        for word in ["rotate-signer", "why-stalled", "evidence", "min-balance"] {
            assert!(script.contains(word), "{shell} does not complete {word}");
        }
    }
}

#[test]
fn help_shows_no_endpoint_of_the_environment() {
    for command in [&["init", "follower"][..], &["init", "contracts"], &["validator"], &["bridge"]]
    {
        let env = [("CONSENSUS_RPC_URL", "https://a.invalid/SECRET")];
        let (code, out, err) = ande(&[command, &["--help"]].concat(), &env);
        assert!(code == 0 && !out.contains("SECRET"), "{out}{err}");
    }
}

#[test]
fn the_environment_overrides_a_migrated_section() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node.toml");
    let shown = |text: &str, env: &[(&str, &str)]| {
        std::fs::write(&file, text).unwrap();
        let (code, out, err) =
            ande(&["config", "show", "--config", file.to_str().unwrap(), "--json"], env);
        assert_eq!(code, 0, "{err}");
        let settings: Vec<Value> = serde_json::from_str(&out).unwrap();
        let of = |key: &str| settings.iter().find(|it| it["key"] == key).unwrap().clone();
        let (url, secret) = (of("execution_client.url"), of("execution_client.jwt_secret"));
        assert_eq!((&url["value"], &url["origin"]), (&json!("http://b:2"), &json!("environment")));
        assert_eq!((&secret["value"], &secret["origin"]), (&json!("jwt.hex"), &json!("file")));
    };
    let keys = "url = \"http://a:1\"\njwt_secret = \"jwt.hex\"";
    shown(&format!("[engine]\n{keys}"), &[("ANDE_EXECUTION_CLIENT__URL", "http://b:2")]);
    // An empty variable is ignored.
    shown(
        &format!("[execution_client]\n{keys}"),
        &[("ANDE_EXECUTION_CLIENT__URL", "http://b:2"), ("ANDE_EXECUTION_CLIENT__JWT_SECRET", "")],
    );
}

#[test]
fn the_configuration_is_shown_with_its_origins_and_without_secrets() {
    let dir = tempfile::tempdir().unwrap();
    let write = |text: &str| {
        let file = dir.path().join("node.toml");
        std::fs::write(&file, text).unwrap();
        file.to_str().unwrap().to_owned()
    };
    let file = write(
        "[l1]\nchain_id = 7\nrpc_urls = [\"https://user:hunter2@rpc.example/v3/apikey\"]\n\
         [keys]\nvalidator = \"validator.key\"\n",
    );
    // Where the tool finds keys and passwords is no key of the configuration.
    let env = [
        ("ANDE_CHAIN__BLOCK_TIME_MS", "750"),
        ("ANDE_OWNER_KEY_FILE", "owner.key"),
        ("ANDE_OWNER_KEYSTORE", "owner.json"),
        ("ANDE_PASSWORD_FILE", "password"),
        ("ANDE_KEYSTORE_PASSWORD", "secret"),
    ];
    let (code, out, err) = ande(&["config", "show", "--config", &file, "--json"], &env);
    assert_eq!(code, 0, "{err}");
    let all: Value = serde_json::from_str(&out).unwrap();
    let of = |key: &str| {
        let found = all.as_array().unwrap().iter().find(|setting| setting["key"] == key);
        let found = found.unwrap_or(&Value::Null);
        (found["origin"].clone(), found["value"].clone())
    };
    assert_eq!(of("chain.block_time_ms"), (json!("environment"), json!(750)));
    assert_eq!(of("l1.chain_id"), (json!("file"), json!(7)));
    assert_eq!(of("l1.rpc_urls").1, json!(["https://rpc.example/(hidden)"]));
    assert_eq!(of("rpc.listen").0, "default");
    assert!(!out.contains("apikey") && !out.contains("hunter2") && !out.contains("secret"));
    let (code, out, _) = ande(&["config", "show", "--config", &file], &[]);
    assert!(code == 0 && out.starts_with("KEY "), "{out}");
    assert!(out.lines().any(|line| line.starts_with("l1.chain_id ") && line.ends_with(" 7")));

    // The file alone makes no node, and all that is missing is said.
    let (code, _, err) = ande(&["config", "check", "--config", &file], &[]);
    assert_eq!(code, 1);
    assert!(err.contains("keys.node") && err.contains("l1.consensus"), "{err}");
    let file = write("[l1]\nchain = 7\n");
    for command in ["show", "check"] {
        let (code, _, err) = ande(&["config", command, "--config", &file], &[]);
        assert!(code == 1 && err.contains("chain"), "{err}");
    }
    // A variable that is set to nothing says nothing.
    for env in [&[][..], &[("ANDE_CONFIG", "")]] {
        let (code, _, err) = ande(&["config", "check"], env);
        assert!(code == 2 && err.contains("--config"), "{err}");
    }
    let (code, _, err) = ande(&["schedule"], &[("CONSENSUS_RPC_URL", "")]);
    assert!(code == 1 && err.contains("no L1 endpoint"), "{err}");
}

#[test]
fn errors_about_rejected_input_show_no_secrets() {
    const PIN: &str = "83920174";
    let key = PIN.repeat(8);
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("any.toml");
    let path = file.to_str().unwrap();
    let check = ["config", "check", "--config", path];
    let plan = ["network", "plan", "--file", path];
    let local = [("CONSENSUS_RPC_URL", "http://127.0.0.1:1")];
    let expect = |words: &[&str], env: &[(&str, &str)], cause: &str| {
        let (code, out, err) = ande(words, env);
        let said = out + &err;
        assert!(code != 0 && said.contains(cause) && !said.contains(PIN), "{words:?}: {said}");
    };
    for (text, cause) in [
        (format!("\npin = \"{PIN}"), "line 2"),
        (format!("[celestia]\ntoken = {PIN}"), "celestia.token"),
        (format!("[l1]\nrpc_urls = \"http://me:{PIN}@127.0.0.1:1\""), "l1.rpc_urls"),
        (format!("mode = \"{PIN}\""), "contract"),
        (format!("[consensus]\nfee_recipient = \"0x{key}\""), "consensus.fee_recipient"),
        (format!("[l1]\nconsensus = \"0x{key}\""), "l1.consensus"),
    ] {
        std::fs::write(&file, text).unwrap();
        expect(&check, &[], cause);
        expect(&["doctor", "--config", path], &[], cause);
    }
    std::fs::write(&file, format!("\nkey = 0x{key}")).unwrap();
    expect(&plan, &local, "line 2");
    std::fs::write(&file, "").unwrap();
    expect(&check, &[("ANDE_L1__CHAIN_ID", &format!("x{PIN}"))], "CHAIN_ID");
    expect(&["keys", "new", &key], &[], "unexpected argument");
    let node = format!("http://me:{PIN}@127.0.0.1:1/{key}");
    for command in ["status", "why-stalled", "pause"] {
        for words in [&[command, "--node", &node][..], &["--json", command, "--node", &node]] {
            let (_, out, err) = ande(words, &[]);
            let said = out + &err;
            assert!(said.contains("127.0.0.1:1") && !said.contains(PIN), "{words:?}: {said}");
        }
    }
    for host in ["127.0.0.1:1", "localhost:1"] {
        let url = format!("{host}/v3/{key}");
        let words = ["validator", "list", "--consensus", &format!("0x{}", "11".repeat(20))];
        expect(&words, &[("CONSENSUS_RPC_URL", &url)], host);
    }
}
