//! The real HAProxy serves HTTPS with the configuration and certificate of `ande init testnet`.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path, process::Command, time::Duration};

use ande_client::wait::wait_until;
use ande_devnet::{
    ENV_FILE, Launch, OnOrphan, Owner, Process, TestnetOptions, in_path, init_testnet,
};
use ande_test_ports::reserve;
use eyre::Result;

/// Returns the response to a request that HAProxy answers itself, or curl's error.
fn curl(url: &str, options: &[&str], dir: &Path) -> Result<String> {
    let output = Command::new("curl")
        .args(["-sS", "--noproxy", "*", "--max-time", "10", "-d", r#"{"method":"admin_peers"}"#])
        .args(options)
        .arg(url)
        .current_dir(dir)
        .output()?;
    Ok(String::from_utf8([output.stdout, output.stderr].concat())?)
}

#[tokio::test]
async fn haproxy_serves_https_with_the_generated_certificate() -> Result<()> {
    let root = tempfile::tempdir()?;
    let (dir, us) = (root.path().canonicalize()?, fs::metadata(root.path())?);
    let init =
        || init_testnet(&dir, TestnetOptions::default(), Owner { uid: us.uid(), gid: us.gid() });
    init()?;
    let key = dir.join("secrets/tls.pem");
    let first = fs::read_to_string(&key)?;
    init()?;
    assert_eq!(fs::read_to_string(&key)?, first, "a second run keeps the certificate");
    fs::remove_file(&key)?;
    init()?;
    assert_ne!(fs::read_to_string(&key)?, first);
    assert_eq!(fs::metadata(&key)?.mode() & 0o777, 0o400);
    assert!(!fs::read_to_string(dir.join("certificate.pem"))?.contains("PRIVATE"));
    let variables = format!("ANDE_HTTPS_PORT=443\nANDE_TLS_FILE={}\n", key.display());
    assert!(fs::read_to_string(dir.join(ENV_FILE))?.contains(&variables));

    // Map the container's paths, ports and host names to this machine.
    let (http, https, closed) = (reserve()?, reserve()?, reserve()?);
    let mut config =
        fs::read_to_string(dir.join("haproxy/haproxy.cfg"))?.replace("/run/secrets", "secrets");
    for (inner, port) in [(8545, http), (8443, https), (8546, reserve()?), (8404, reserve()?)] {
        config = config.replace(&format!("0.0.0.0:{inner}"), &format!("127.0.0.1:{port}"));
        for node in 1..=4 {
            config =
                config.replace(&format!("node-{node}:{inner}"), &format!("127.0.0.1:{closed}"));
        }
    }
    let config = config.replace("parse-resolv-conf", &format!("nameserver a 127.0.0.1:{closed}"));
    fs::write(dir.join("local.cfg"), config)?;
    let mut haproxy = Process::spawn(&Launch {
        name: "haproxy".into(),
        program: in_path("haproxy").unwrap_or_else(|| "/usr/sbin/haproxy".into()),
        args: ["-db", "-f", "local.cfg"].map(Into::into).into(),
        dir: dir.clone(),
        env: Vec::new(),
        log: dir.join("haproxy.log"),
        on_orphan: OnOrphan::Kill,
    })?;
    let answer = "method not available on the public endpoint";
    wait_until("HAProxy serves HTTP", Duration::from_secs(30), async || {
        eyre::ensure!(haproxy.is_running(), "{}", haproxy.log_tail(20));
        Ok(curl(&format!("http://127.0.0.1:{http}"), &[], &dir)?.contains(answer).then_some(()))
    })
    .await?;

    let route = format!("::127.0.0.1:{https}");
    let trusting = ["--cacert", "certificate.pem", "--connect-to", &route];
    for host in ["localhost", "127.0.0.1", "[::1]", "haproxy"] {
        let said = curl(&format!("https://{host}"), &trusting, &dir)?;
        assert!(said.contains(answer), "{host}: {said}");
    }
    // 60 is curl's code for a certificate that it rejects.
    for (host, options) in [("other.invalid", &trusting[..]), ("localhost", &trusting[2..])] {
        let said = curl(&format!("https://{host}"), options, &dir)?;
        assert!(said.contains("curl: (60)"), "{host}: {said}");
    }
    Ok(())
}
