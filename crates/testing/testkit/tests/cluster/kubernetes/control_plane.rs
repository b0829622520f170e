//! etcd, the API server and the controller manager, on loopback.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use ande_client::wait::wait_until;
use ande_devnet::{Launch, OnOrphan, Process, cli_binary, in_path, repository_root};
use ande_test_ports::reserve;
use eyre::{ContextCompat as _, Result, ensure};
use reqwest::{Certificate, Client, Method};
use serde_json::{Value, json};

use super::LIMIT;
use crate::documents::{path, run};

/// Returns the directory into which `cargo xtask test` installs the programs.
fn installed() -> Result<PathBuf> {
    Ok(cli_binary()?.ancestors().nth(2).wrap_err("no target directory")?.join("kubernetes/bin"))
}

fn program(name: &str) -> Result<PathBuf> {
    let found = Some(installed()?.join(name)).filter(|file| file.is_file());
    found.or_else(|| in_path(name)).wrap_err_with(|| {
        format!("{name} is missing: `cargo xtask test` installs it where micromamba is installed")
    })
}

/// Starts a process that logs to `NAME.log` in `dir`.
pub(super) fn spawn(
    name: &str,
    program: PathBuf,
    args: &[String],
    env: Vec<(String, String)>,
    dir: &Path,
) -> Result<Process> {
    Process::spawn(&Launch {
        name: name.to_owned(),
        program,
        args: args.iter().map(Into::into).collect(),
        dir: dir.to_owned(),
        env,
        log: dir.join(format!("{name}.log")),
        on_orphan: OnOrphan::Kill,
    })
}

/// An operator's shell, in which `kubectl` and `helm` know no cluster but the test's.
pub(super) struct Shell {
    pub(super) dir: PathBuf,
    variables: BTreeMap<String, String>,
}

impl Shell {
    pub(super) fn new(dir: &Path) -> Result<Self> {
        program("helm")?;
        std::os::unix::fs::symlink(repository_root().join("deploy"), dir.join("deploy"))?;
        // Helm's variables would override the kubeconfig.
        let mut variables: BTreeMap<_, _> = std::env::vars()
            .filter(|(name, _)| name.starts_with("HELM_"))
            .map(|(name, _)| (name, String::new()))
            .collect();
        variables.extend([
            ("HOME".into(), dir.display().to_string()),
            ("KUBECONFIG".into(), dir.join("kubeconfig").display().to_string()),
            ("PATH".into(), format!("{}:{}", installed()?.display(), path()?)),
        ]);
        Ok(Self { dir: dir.to_owned(), variables })
    }

    pub(super) async fn run(&self, commands: &str, variables: &[(&str, &str)]) -> Result<String> {
        let mut all = self.variables.clone();
        all.extend(variables.iter().map(|(name, value)| ((*name).into(), (*value).into())));
        run(commands, &all, &self.dir).await
    }

    /// Returns the output of commands that must fail.
    pub(super) async fn rejected(
        &self,
        commands: &str,
        variables: &[(&str, &str)],
    ) -> Result<String> {
        self.run(&format!("! {{\n{commands}\n}}"), variables).await
    }
}

/// A client of the API server.
#[derive(Clone)]
pub(super) struct Api {
    http: Client,
    url: String,
    token: String,
}

impl Api {
    pub(super) async fn send(&self, method: Method, path: &str, body: &Value) -> Result<Value> {
        let kind = if method == Method::PATCH { "merge-patch+json" } else { "json" };
        let mut request = self.http.request(method, format!("{}{path}", self.url));
        if !body.is_null() {
            request = request.header("content-type", format!("application/{kind}")).json(body);
        }
        let response = request.bearer_auth(&self.token).send().await?;
        let (status, text) = (response.status(), response.text().await?);
        ensure!(status.is_success(), "{path}: {status}: {text}");
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }

    pub(super) async fn get(&self, path: &str) -> Result<Value> {
        self.send(Method::GET, path, &Value::Null).await
    }
}

/// Starts the control plane and writes the kubeconfig to `dir`. Dropping the processes stops it.
pub(super) async fn start(shell: &Shell) -> Result<(Api, Vec<Process>)> {
    let dir = &shell.dir;
    let start = |name: &str, args: &str| {
        let args: Vec<String> = args.split(' ').map(str::to_owned).collect();
        spawn(name, program(name)?, &args, Vec::new(), dir)
    };
    let at = |scheme: &str| eyre::Ok(format!("{scheme}://127.0.0.1:{}", reserve()?));
    let (clients, peers, url) = (at("http")?, at("http")?, at("https")?);
    let etcd = start(
        "etcd",
        &format!(
            "--data-dir=etcd --listen-client-urls={clients} --advertise-client-urls={clients} \
             --listen-peer-urls={peers} --initial-advertise-peer-urls={peers} \
             --initial-cluster=default={peers}"
        ),
    )?;
    let token = shell.run("openssl rand -hex 16", &[]).await?.trim().to_owned();
    fs::write(dir.join("tokens.csv"), format!("{token},admin,admin,system:masters\n"))?;
    shell.run("openssl ecparam -name prime256v1 -genkey -noout -out accounts.key", &[]).await?;
    // The reconciler of endpoints rejects a loopback address.
    let mut server = start(
        "kube-apiserver",
        &format!(
            "--etcd-servers={clients} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
             --secure-port={port} --cert-dir=certs --endpoint-reconciler-type=none \
             --service-account-key-file=accounts.key --service-account-issuer={url} \
             --service-account-signing-key-file=accounts.key --token-auth-file=tokens.csv \
             --authorization-mode=RBAC --service-cluster-ip-range=127.0.1.0/24",
            port = url.rsplit(':').next().unwrap_or_default()
        ),
    )?;
    let authority = dir.join("certs/apiserver.crt");
    let api = wait_until("the API server is ready", LIMIT, async || {
        ensure!(server.is_running(), "{}\n{}", etcd.log_tail(10), server.log_tail(20));
        let pem = fs::read(&authority).unwrap_or_default();
        let Ok(roots) = Certificate::from_pem_bundle(&pem) else { return Ok(None) };
        let http = Client::builder().no_proxy().tls_certs_only(roots).timeout(LIMIT).build()?;
        let api = Api { http, url: url.clone(), token: token.clone() };
        Ok(api.get("/readyz").await.is_ok().then_some(api))
    })
    .await?;
    let kubeconfig = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": url, "certificate-authority": authority}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
    });
    // `kubectl config` rewrites the operator's file, so the controllers get a copy.
    for file in ["kubeconfig", "controllers"] {
        fs::write(dir.join(file), kubeconfig.to_string())?;
    }
    let controllers = start(
        "kube-controller-manager",
        "--kubeconfig=controllers --secure-port=0 --leader-elect=false \
         --controllers=statefulset,deployment,replicaset,disruption,serviceaccount",
    )?;
    Ok((api, vec![controllers, server, etcd]))
}
