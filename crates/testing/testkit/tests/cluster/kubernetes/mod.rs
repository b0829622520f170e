//! The Helm chart, installed into a real control plane with the commands of its page.

mod control_plane;
mod kubelet;
mod monitoring;
mod network;
mod values;

use std::{fs, time::Duration};

use alloy::primitives::Address;
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::{
    genesis::{L2_CHAIN_ID, account_key},
    nodes::keys::NodeKeys,
};
use ande_devnet::Wallet;
use ande_testkit::{ChainApi, json_in};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use self::{
    control_plane::{Api, Shell},
    kubelet::{CORE, Kubelet, port, selects},
    network::{STAKE, serve_once},
};
use crate::{
    documents::{fenced, read},
    signers::wait_vote,
};

const LIMIT: Duration = Duration::from_secs(90);
/// The last validator has a remote signer.
const VALIDATORS: [&str; 4] = ["alpha", "beta", "gamma", "delta"];
const SIGNER: &str = "ande-signer-delta-0";
/// Four validators, a signer, a follower and two load balancers.
const PODS: usize = 8;
/// Text with the syntax of TOML, YAML, Helm and the shell.
const TEXT: &str = "a\"'\\ # {{ .Release }} $(HOME) `id` é\n---\n[keys]";

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn pod_of(validator: &str) -> String {
    format!("ande-validator-{validator}-0")
}

/// Returns the commands of the page that contain `words`.
fn documented(words: &str) -> Result<String> {
    let page = read("docs/operators/kubernetes.md")?;
    let block = fenced(&page).into_iter().find(|block| block.contains(words));
    Ok(block.wrap_err_with(|| format!("the page has no command with {words}"))?.to_owned())
}

struct Cluster {
    shell: Shell,
    api: Api,
    kubelet: Kubelet,
    /// The address of each validator's key.
    keys: Vec<Address>,
}

#[tokio::test]
async fn the_chart_makes_blocks_and_its_budget_protects_the_quorum() -> Result<()> {
    ande_net::http_client::install_tls();
    let dir = tempfile::Builder::new().prefix("ande-").tempdir()?;
    let shell = Shell::new(dir.path())?;
    let (api, processes) = control_plane::start(&shell).await?;
    let mut kubelet = Kubelet::new(api.clone(), dir.path())?;
    let endpoints =
        VALIDATORS.map(|name| (name, format!("http://{}:8545", kubelet.address(&pod_of(name)))));
    let l1 = network::launch(dir.path(), &endpoints).await?;
    let mut cluster = Cluster { shell, api, kubelet, keys: Vec::new() };
    let steps = async {
        let haproxy = cluster.install(&l1.url()).await?;
        let chain = cluster.serves_clients(&haproxy).await?;
        monitoring::check(&mut cluster, &haproxy).await?;
        cluster.runs_no_key_twice().await?;
        cluster.upgrades_one_at_a_time(&chain).await?;
        cluster.follows_from_a_download(&l1.url(), &chain).await?;
        cluster.kubelet.check_roots()?;
        cluster.text_stays_text().await?;
        cluster.uninstall_keeps_the_claims().await
    };
    let result = steps.await;
    if result.is_err() {
        eprintln!("--- controllers\n{}", processes[0].log_tail(10));
        cluster.kubelet.print_logs();
    }
    result
}

impl Cluster {
    /// Installs the chart and starts its pods. Returns the name of a load balancer's pod.
    async fn install(&mut self, l1: &str) -> Result<String> {
        let variables = [("L1_RPC", l1), ("BEACON", "")];
        self.shell.run(&documented("create namespace")?, &variables).await?;
        monitoring::define_kinds(&self.api).await?;
        let mut validators = Vec::new();
        for name in VALIDATORS {
            let keys = NodeKeys::load(&self.shell.dir.join(name))?;
            self.keys.push(keys.address());
            let mut entry = json!({"name": name, "secret": format!("{name}-keys"), "stake": STAKE});
            let variables = [("NAME", name), ("NODE_ID", &*keys.node_id().to_string())];
            if name == "delta" {
                self.shell.run(&documented("ande-signer")?, &variables).await?;
                let shown =
                    self.shell.run("ande-signer --dir delta-signer show --json", &[]).await?;
                let shown = json_in(&shown)?;
                entry["feeRecipient"] = json!(Address::repeat_byte(7));
                entry["signer"] = json!({
                    "secret": "delta-signer", "id": shown["id"], "validator": shown["validator"],
                });
            } else {
                self.shell.run(&documented("--from-file=$NAME/validator.key")?, &variables).await?;
            }
            validators.push(entry);
        }
        validators[0]["host"] = self.kubelet.address(&pod_of("alpha")).into();
        validators[0]["serviceAnnotations"] = json!({"note": TEXT});
        let secrets = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
                -subj /CN=rpc.invalid -keyout tls.key -out tls.crt
            kubectl create secret tls tls --cert tls.crt --key tls.key
            kubectl create secret generic admin --from-literal=admin.token=$(openssl rand -hex 16)";
        self.shell.run(secrets, &[]).await?;
        let values = json!({
            "image": {"repository": "registry.invalid/ande"},
            "network": {"configMap": "network"},
            "l1": {"secret": "l1"},
            "adminTokenSecret": "admin",
            "config": {
                "l1": {"poll_interval_ms": 500, "idle_interval_ms": 500, "max_fee_wei": 600_000_000_000_u64},
                "consensus": {"propose_timeout_ms": 3_000},
                "shutdown": {"drain_ms": 100},
            },
            "validators": validators,
            "follower": {"replicas": 1},
            "haproxy": {"tlsSecret": "tls", "readsPer10s": 1_000_000},
            "monitoring": {"enabled": true},
        });
        fs::write(self.shell.dir.join("values.yaml"), values.to_string())?;
        self.shell.run(&documented("helm upgrade")?, &[]).await?;

        // Helm reports success even if every pod is rejected.
        let pods = self.kubelet.wait_admitted(PODS).await?;
        let said = self.shell.rejected("kubectl run plain --image=registry.invalid/a", &[]).await?;
        ensure!(said.contains("violates PodSecurity \"restricted"), "{said}");
        for pod in &pods {
            self.kubelet.start(pod).await?;
        }
        for pod in &pods {
            self.kubelet.wait_ready(pod).await?;
        }
        eprintln!("{PODS} pods are admitted under `restricted` and pass their probes");
        pods.into_iter().find(|pod| pod.contains("haproxy")).wrap_err("no load balancer")
    }

    /// Returns the address to which a port of a Service leads in a pod.
    async fn target(&mut self, service: &str, number: u64, pod: &str) -> Result<String> {
        let address = self.kubelet.address(pod);
        let service = self.api.get(&format!("{CORE}/services/{service}")).await?;
        let pod = self.api.get(&format!("{CORE}/pods/{pod}")).await?;
        ensure!(selects(&service["spec"], &pod), "{service}");
        let exposed = list(&service["spec"]["ports"]).iter().find(|port| port["port"] == number);
        Ok(format!("{address}:{}", port(&pod, &exposed.wrap_err("no port")?["targetPort"])?))
    }

    async fn serves_clients(&mut self, haproxy: &str) -> Result<ChainApi> {
        let alpha = self.target("ande-validator-alpha", 8545, &pod_of("alpha")).await?;
        let chain = ChainApi::new(Rpc::new(format!("http://{alpha}"), LIMIT)?);
        for key in &self.keys {
            wait_vote(&chain, *key).await?;
        }
        let transfer = Wallet::new(account_key(0)?, L2_CHAIN_ID, 0).next_transfer()?;
        let http = self.target("ande-haproxy", 80, haproxy).await?;
        let client = Rpc::new(format!("http://{http}"), LIMIT)?;
        // HAProxy needs a few health checks to see that the nodes are ready.
        let hash = wait_until("HAProxy has a node for the transfer", LIMIT, async || {
            Ok(client.send_raw(&transfer.raw).await.ok())
        })
        .await?;
        let height = wait_until("the transfer is in a block", LIMIT, async || {
            Ok(client.transaction_height(hash).await.ok().flatten())
        })
        .await?;
        eprintln!("all validators vote, and block {height} has a transfer through HAProxy");

        let https = self.target("ande-haproxy", 443, haproxy).await?;
        let request = "curl -sSi --noproxy '*' --cacert tls.crt --connect-to ::$AT \
            https://rpc.invalid --json '{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_chainId\"}'";
        wait_until("the follower serves clients over HTTPS", LIMIT, async || {
            let said = self.shell.run(request, &[("AT", &https)]).await?;
            let has_result = said.contains(&format!("\"{L2_CHAIN_ID:#x}\""));
            Ok((has_result && said.contains("x-ande-node: ande-follower-0")).then_some(()))
        })
        .await?;

        let public = self.target("ande-validator-alpha", 30303, &pod_of("alpha")).await?;
        tokio::net::TcpStream::connect(public).await?;
        let service = self.api.get(&format!("{CORE}/services/ande-validator-alpha")).await?;
        ensure!(service["metadata"]["annotations"]["note"] == TEXT, "{service}");
        let key = self.kubelet.root(&pod_of("delta")).join("run/secrets/keys/validator.key");
        ensure!(!key.exists() && key.with_file_name("node.key").exists());
        Ok(chain)
    }

    async fn runs_no_key_twice(&mut self) -> Result<()> {
        let install = "helm install second deploy/helm/ande --values values.yaml";
        let said = self.shell.rejected(install, &[]).await?;
        ensure!(said.contains("PersistentVolumeClaim") && said.contains("-data\""), "{said}");

        let scale = "kubectl scale statefulset ande-validator-beta ande-signer-delta --replicas $N";
        self.shell.run(scale, &[("N", "2")]).await?;
        self.kubelet.wait_admitted(PODS + 2).await?;
        for (twin, reason) in [
            ("ande-validator-beta-1", "is in use by process"),
            ("ande-signer-delta-1", "another signer"),
        ] {
            self.kubelet.start(twin).await?;
            let error = self.kubelet.wait_ready(twin).await.err().wrap_err("the twin runs")?;
            ensure!(error.to_string().contains(reason), "{error}");
        }
        self.shell.run(scale, &[("N", "1")]).await?;
        let remove = "kubectl delete pod ande-validator-beta-1 ande-signer-delta-1 --force";
        self.shell.run(remove, &[]).await?;
        self.kubelet.wait_admitted(PODS).await.map(drop)
    }

    /// Waits until the disruption controller has seen the latest change, and allows this many.
    async fn wait_budget(&self, allowed: u64) -> Result<()> {
        let path = "/apis/policy/v1/namespaces/ande/poddisruptionbudgets/ande-quorum";
        wait_until(&format!("the budget allows {allowed} evictions"), LIMIT, async || {
            let status = &self.api.get(path).await?["status"];
            let is_current = status["disruptedPods"].is_null();
            Ok((is_current && status["disruptionsAllowed"] == allowed).then_some(()))
        })
        .await
    }

    async fn upgrades_one_at_a_time(&mut self, chain: &ChainApi) -> Result<()> {
        let upgrade = "helm upgrade ande deploy/helm/ande --values values.yaml \
            --set 'validators[1].config.rpc.ready_lag=11' --set signer.resources.limits.memory=1Gi";
        self.shell.run(upgrade, &[]).await?;
        let evict = documented("Eviction")?;
        // With the key at this index down, the others must keep the chain going.
        for (pod, index) in [(pod_of("beta"), 1), (SIGNER.to_owned(), 3)] {
            self.wait_budget(1).await?;
            self.shell.run(&evict, &[("POD", &pod)]).await?;
            self.wait_budget(0).await?;
            self.kubelet.terminate(&pod).await?;
            for other in [&pod_of("beta"), &pod_of("gamma"), SIGNER] {
                if other != pod {
                    let said = self.shell.rejected(&evict, &[("POD", other)]).await?;
                    ensure!(said.contains("would violate the pod's disruption budget"), "{said}");
                }
            }
            wait_vote(chain, self.keys[0]).await?;
            self.kubelet.wait_admitted(PODS).await?;
            self.kubelet.start(&pod).await?;
            self.kubelet.wait_ready(&pod).await?;
            wait_vote(chain, self.keys[index]).await?;
            let log = self.kubelet.log(&pod)?;
            ensure!(!log.contains("a new slashing protection file"), "{log}");
            eprintln!("{pod} was evicted alone, kept its slashing protection and votes again");
        }
        let config = self.kubelet.root(&pod_of("beta")).join("etc/ande/node.toml");
        ensure!(fs::read_to_string(config)?.contains("\nready_lag = 11\n"));
        Ok(())
    }

    /// Installs a release without validators, whose follower downloads the network file.
    async fn follows_from_a_download(&mut self, l1: &str, chain: &ChainApi) -> Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let network = fs::read_to_string(self.shell.dir.join("network.json"))?;
        let digest = self.shell.run("sha256sum network.json", &[]).await?;
        let path = "/n?a=$(no_proxy)&b='\"`id`;$$[1-2]";
        let url = format!("http://{}{path}", listener.local_addr()?);
        let values = json!({
            "image": {"repository": "registry.invalid/ande"},
            "network": {"download": [{"name": "network.json", "url": url, "sha256": digest[..64]}]},
            "l1": {"rpcUrls": [l1]},
            "follower": {"replicas": 1},
            "haproxy": {"replicas": 1},
        });
        fs::write(self.shell.dir.join("rpc.json"), values.to_string())?;
        self.shell.run("helm install rpc deploy/helm/ande --values rpc.json", &[]).await?;
        let pods = self.kubelet.wait_admitted(PODS + 2).await?;
        let [.., follower, haproxy] = &pods[..] else { eyre::bail!("{pods:?}") };

        let tampered = tokio::time::timeout(LIMIT, serve_once(&listener, "tampered"));
        let (started, _) = tokio::join!(self.kubelet.start(follower), tampered);
        let error = started.err().wrap_err("a wrong file was accepted")?.to_string();
        ensure!(error.contains("check its url and sha256"), "{error}");
        let ((), request) =
            tokio::try_join!(self.kubelet.start(follower), serve_once(&listener, &network))?;
        ensure!(request == format!("GET {path} HTTP/1.1"), "{request}");
        self.kubelet.start(haproxy).await?;
        self.kubelet.wait_ready(follower).await?;
        self.kubelet.wait_ready(haproxy).await?;
        let at = self.target("rpc-haproxy", 80, haproxy).await?;
        let (rpc, height) = (Rpc::new(format!("http://{at}"), LIMIT)?, chain.rpc().height().await?);
        wait_until("the second release serves the chain", LIMIT, async || {
            Ok(rpc.height().await.ok().filter(|own| *own >= height))
        })
        .await?;
        Ok(())
    }

    async fn text_stays_text(&self) -> Result<()> {
        let values = json!({
            "image": {"repository": TEXT},
            "network": {"claim": "network"},
            "l1": {"rpcUrls": ["http://127.0.0.1:1"]},
            "follower": {"replicas": 1, "config": {"log": {"filter": TEXT}}},
            "haproxy": {"replicas": 0},
        });
        fs::write(self.shell.dir.join("text.json"), values.to_string())?;
        let commands = "helm install text deploy/helm/ande --values text.json
            kubectl get configmap text-follower -o json | jq -r '.data[]' | grep -v '^network =' > text.toml";
        self.shell.run(commands, &[]).await?;
        let settings = ande_config::explain(&self.shell.dir.join("text.toml"))?;
        ensure!(settings.iter().any(|it| it.key == "log.filter" && it.value == TEXT));
        let set = self.api.get("/apis/apps/v1/namespaces/ande/statefulsets/text-follower").await?;
        let image = text(&set["spec"]["template"]["spec"]["containers"][0]["image"]);
        ensure!(image.starts_with(TEXT), "{image}");
        Ok(())
    }

    async fn uninstall_keeps_the_claims(&self) -> Result<()> {
        self.shell.run("helm uninstall ande", &[]).await?;
        for secret in ["alpha-keys", "delta-signer"] {
            let path = format!("{CORE}/persistentvolumeclaims/{secret}-data");
            let claim = self.api.get(&path).await?;
            ensure!(claim["metadata"]["deletionTimestamp"].is_null(), "{claim}");
        }
        Ok(())
    }
}
