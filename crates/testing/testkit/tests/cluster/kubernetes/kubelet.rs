//! Stands in for the kubelet: runs the containers of admitted pods as local processes.
//!
//! Each pod gets a directory in place of its root, and a loopback address in place of its own
//! network. Its arguments, variables and files are used as the API server has them, except that
//! [`Kubelet::localize`] maps paths, listen addresses and pods' DNS names.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use ande_client::wait::wait_until;
use ande_devnet::{Process, cli_binary, in_path};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use reqwest::{Client, Method};
use serde_json::{Value, json};

use super::{
    LIMIT,
    control_plane::{Api, spawn},
    list, text,
};

/// The path of the test's namespace in the API.
pub(super) const CORE: &str = "/api/v1/namespaces/ande";
/// The start of every path in a container that the chart uses.
const PATHS: [&str; 3] = ["/etc/ande", "/var/lib/ande", "/run/secrets"];

pub(super) struct Kubelet {
    api: Api,
    dir: PathBuf,
    /// A reserved port, which makes the pods' addresses differ from those of another run.
    subnet: u16,
    addresses: BTreeMap<String, String>,
    /// The address of each DNS name that a headless Service gives to a pod.
    dns: BTreeMap<String, String>,
    running: BTreeMap<String, Process>,
    pub(super) http: Client,
}

impl Kubelet {
    pub(super) fn new(api: Api, dir: &Path) -> Result<Self> {
        Ok(Self {
            api,
            dir: dir.join("kubelet"),
            subnet: ande_test_ports::reserve()?,
            addresses: BTreeMap::new(),
            dns: BTreeMap::new(),
            running: BTreeMap::new(),
            http: Client::builder().no_proxy().tls_certs_only([]).timeout(LIMIT).build()?,
        })
    }

    /// Returns the IP address of a pod, which need not exist yet.
    pub(super) fn address(&mut self, pod: &str) -> String {
        let ([high, low], next) = (self.subnet.to_be_bytes(), self.addresses.len() + 1);
        self.addresses
            .entry(pod.into())
            .or_insert_with(|| format!("127.{high}.{low}.{next}"))
            .clone()
    }

    /// Waits until the controllers have created this many pods, and returns their names.
    pub(super) async fn wait_admitted(&mut self, count: usize) -> Result<Vec<String>> {
        let pods = wait_until(&format!("{count} pods are admitted"), LIMIT, async || {
            let pods = self.api.get(&format!("{CORE}/pods")).await?;
            Ok((list(&pods["items"]).len() == count).then_some(pods))
        })
        .await?;
        let services = self.api.get(&format!("{CORE}/services")).await?;
        let mut names = Vec::new();
        for pod in list(&pods["items"]) {
            let (name, subdomain) = (text(&pod["metadata"]["name"]), &pod["spec"]["subdomain"]);
            let is_named = list(&services["items"]).iter().any(|service| {
                let spec = &service["spec"];
                service["metadata"]["name"] == *subdomain
                    && spec["clusterIP"] == "None"
                    && spec["publishNotReadyAddresses"] == true
                    && selects(spec, pod)
            });
            if is_named {
                let address = self.address(name);
                self.dns
                    .insert(format!("{name}.{}.ande.svc.cluster.local", text(subdomain)), address);
            }
            names.push(name.to_owned());
        }
        Ok(names)
    }

    /// Replaces pods' DNS names by their addresses. No process may ask a real name server.
    pub(super) fn resolve(&self, text: &str) -> Result<String> {
        let text = self.dns.iter().fold(text.to_owned(), |text, (name, ip)| text.replace(name, ip));
        ensure!(!text.contains(".svc"), "no pod has a DNS name in: {text}");
        Ok(text)
    }

    fn localize(&mut self, pod: &str, text: &str) -> Result<String> {
        let root = self.root(pod).display().to_string();
        let text = self.resolve(text)?.replace("0.0.0.0:", &format!("{}:", self.address(pod)));
        Ok(PATHS.iter().fold(text, |text, path| text.replace(path, &format!("{root}{path}"))))
    }

    pub(super) fn root(&self, pod: &str) -> PathBuf {
        self.dir.join("roots").join(pod)
    }

    /// Runs a pod's init containers, and starts its container.
    pub(super) async fn start(&mut self, name: &str) -> Result<()> {
        let pod = self.api.get(&format!("{CORE}/pods/{name}")).await?;
        let spec = &pod["spec"];
        if spec["nodeName"].is_null() {
            let binding = json!({"metadata": {"name": name}, "target": {"name": "machine"}});
            self.api.send(Method::POST, &format!("{CORE}/pods/{name}/binding"), &binding).await?;
        }
        let mut volumes = BTreeMap::new();
        for volume in list(&spec["volumes"]) {
            volumes.insert(text(&volume["name"]), self.volume(name, spec, volume).await?);
        }
        for container in list(&spec["initContainers"]) {
            let mut process = self.container(name, spec, container, &volumes).await?;
            ensure!(process.wait(LIMIT).await?.success(), "{name}: {}", process.log_tail(20));
        }
        let process = self.container(name, spec, &spec["containers"][0], &volumes).await?;
        self.running.insert(name.to_owned(), process);
        Ok(())
    }

    /// Returns the directory of a volume.
    async fn volume(&mut self, pod: &str, spec: &Value, volume: &Value) -> Result<PathBuf> {
        if let Some(claim) = volume["persistentVolumeClaim"]["claimName"].as_str() {
            self.api.get(&format!("{CORE}/persistentvolumeclaims/{claim}")).await?;
            let dir = self.dir.join("claims").join(claim);
            fs::create_dir_all(&dir)?;
            // The kubelet changes permissions in this way for `fsGroup`.
            let matches = fs::metadata(&dir)?.permissions().mode() & 0o770 == 0o770;
            if !matches || spec["securityContext"]["fsGroupChangePolicy"] != "OnRootMismatch" {
                ensure!(Command::new("chmod").args(["-R", "g+rwX"]).arg(&dir).status()?.success());
            }
            return Ok(dir);
        }
        let dir = self.dir.join("volumes").join(pod).join(text(&volume["name"]));
        renew(&dir)?;
        let (source, files) = match (&volume["configMap"], &volume["secret"]) {
            (Value::Null, Value::Null) => return Ok(dir),
            (source, Value::Null) => (source, self.data("configmaps", &source["name"]).await?),
            (_, source) => (source, self.data("secrets", &source["secretName"]).await?),
        };
        let items: Vec<(&str, &str)> = match list(&source["items"]) {
            [] => files.keys().map(|key| (&**key, &**key)).collect(),
            items => items.iter().map(|it| (text(&it["key"]), text(&it["path"]))).collect(),
        };
        let mode = u32::try_from(source["defaultMode"].as_u64().wrap_err("no mode")?)?;
        for (key, path) in items {
            let content = files.get(key).wrap_err_with(|| format!("{source} lacks {key}"))?;
            fs::write(dir.join(path), self.localize(pod, content)?)?;
            // `fsGroup` makes the files group-readable.
            fs::set_permissions(dir.join(path), fs::Permissions::from_mode(mode | 0o440))?;
        }
        Ok(dir)
    }

    /// Returns the entries of a config map or secret.
    async fn data(&self, kind: &str, name: &Value) -> Result<BTreeMap<String, String>> {
        let mut object = self.api.get(&format!("{CORE}/{kind}/{}", text(name))).await?;
        let mut data: BTreeMap<String, String> = serde_json::from_value(object["data"].take())?;
        for value in data.values_mut().filter(|_| kind == "secrets") {
            *value = String::from_utf8(STANDARD.decode(&value)?)?;
        }
        Ok(data)
    }

    async fn container(
        &mut self,
        pod: &str,
        spec: &Value,
        container: &Value,
        volumes: &BTreeMap<&str, PathBuf>,
    ) -> Result<Process> {
        let root = self.root(pod);
        renew(&root)?;
        for mount in list(&container["volumeMounts"]) {
            let volume = volumes.get(text(&mount["name"])).wrap_err("no such volume")?;
            let link = root.join(text(&mount["mountPath"]).trim_start_matches('/'));
            fs::create_dir_all(link.parent().wrap_err("no directory")?)?;
            // A mount point inside a claim outlives the pod.
            if link.is_symlink() {
                fs::remove_file(&link)?;
            }
            let file = mount["subPath"].as_str().map(|file| volume.join(file));
            symlink(file.as_ref().unwrap_or(volume), link)?;
        }
        let mut env = vec![
            // This gives the mapped directory the exemption from file modes that /run/secrets has.
            ("CREDENTIALS_DIRECTORY".to_owned(), self.localize(pod, "/run/secrets")?),
            ("no_proxy".to_owned(), "*".to_owned()),
        ];
        if spec["enableServiceLinks"] == true {
            env.push(("ANDE_HAPROXY_SERVICE_PORT".into(), "80".into()));
        }
        for variable in list(&container["env"]) {
            let (from, secret) = (&variable["valueFrom"], &variable["valueFrom"]["secretKeyRef"]);
            let value = if from.is_null() {
                text(&variable["value"]).to_owned()
            } else if from["fieldRef"]["fieldPath"] == "metadata.name" {
                pod.to_owned()
            } else {
                let mut data = self.data("secrets", &secret["name"]).await?;
                data.remove(text(&secret["key"])).wrap_err_with(|| format!("no {secret}"))?
            };
            env.push((text(&variable["name"]).to_owned(), self.localize(pod, &value)?));
        }
        let mut words = Vec::new();
        for word in list(&container["args"]) {
            words.push(self.localize(pod, &expand(text(word), &env))?);
        }
        let [program, rest @ ..] = list(&container["command"]) else { bail!("no command") };
        for word in rest.iter().rev() {
            words.insert(0, self.localize(pod, &expand(text(word), &env))?);
        }
        let program = match text(program).strip_prefix("/usr/bin/") {
            Some(ours) => cli_binary()?.with_file_name(ours),
            None => in_path(text(program)).unwrap_or(Path::new("/usr/sbin").join(text(program))),
        };
        spawn(pod, program, &words, env, &self.dir)
    }

    /// Waits until all probes of a pod pass, and reports the pod as ready.
    pub(super) async fn wait_ready(&mut self, name: &str) -> Result<()> {
        let pod = self.api.get(&format!("{CORE}/pods/{name}")).await?;
        let (container, address) = (&pod["spec"]["containers"][0], self.address(name));
        let process = self.running.get_mut(name).wrap_err("not started")?;
        ensure!(container["livenessProbe"].is_object() && container["readinessProbe"].is_object());
        for kind in ["startupProbe", "livenessProbe", "readinessProbe"] {
            let Some(probe) = container.get(kind) else { continue };
            let action = probe.get("httpGet").unwrap_or(&probe["tcpSocket"]);
            let at = format!("{address}:{}", port(&pod, &action["port"])?);
            wait_until(&format!("the {kind} of {name} passes"), LIMIT, async || {
                ensure!(process.is_running(), "{name} has exited:\n{}", process.log_tail(20));
                let passes = match action["path"].as_str() {
                    Some(path) => {
                        let response = self.http.get(format!("http://{at}{path}")).send().await;
                        response.is_ok_and(|response| response.status().is_success())
                    }
                    None => tokio::net::TcpStream::connect(&at).await.is_ok(),
                };
                Ok(passes.then_some(()))
            })
            .await?;
        }
        let ready = json!([{"type": "Ready", "status": "True"}]);
        let status = json!({"status": {"phase": "Running", "conditions": ready}});
        self.api.send(Method::PATCH, &format!("{CORE}/pods/{name}/status"), &status).await?;
        Ok(())
    }

    /// Stops the container of an evicted pod, and removes the pod.
    pub(super) async fn terminate(&mut self, name: &str) -> Result<()> {
        let path = format!("{CORE}/pods/{name}");
        let grace = self.api.get(&path).await?["metadata"]["deletionGracePeriodSeconds"].as_u64();
        let grace = Duration::from_secs(grace.wrap_err("the pod is not terminating")?);
        let mut process = self.running.remove(name).wrap_err("not started")?;
        ensure!(process.stop(grace).await?.success(), "{name}: {}", process.log_tail(20));
        self.api.send(Method::DELETE, &path, &json!({"gracePeriodSeconds": 0})).await?;
        Ok(())
    }

    /// Fails if a process has written outside its volumes, where a container's root is read-only.
    pub(super) fn check_roots(&self) -> Result<()> {
        let found =
            Command::new("find").arg(self.dir.join("roots")).args(["-type", "f"]).output()?;
        let files = String::from_utf8_lossy(&found.stdout);
        ensure!(found.status.success() && files.is_empty(), "outside the volumes: {files}");
        Ok(())
    }

    /// Returns what a pod's container has logged since its latest start.
    pub(super) fn log(&self, pod: &str) -> Result<String> {
        Ok(self.running.get(pod).wrap_err("not started")?.log_since_start())
    }

    pub(super) fn print_logs(&self) {
        for (name, process) in &self.running {
            eprintln!("--- {name}\n{}", process.log_tail(20));
        }
    }
}

/// Returns whether the spec of a Service selects a pod.
pub(super) fn selects(service: &Value, pod: &Value) -> bool {
    let mut labels = service["selector"].as_object().into_iter().flatten();
    labels.all(|(key, value)| pod["metadata"]["labels"][key] == *value)
}

/// Returns the number of a named port of a pod.
pub(super) fn port(pod: &Value, name: &Value) -> Result<u64> {
    let ports = list(&pod["spec"]["containers"][0]["ports"]);
    let port = ports.iter().find(|port| port["name"] == *name);
    port.and_then(|port| port["containerPort"].as_u64()).wrap_err_with(|| format!("no port {name}"))
}

/// Expands `$(NAME)` and `$$` as Kubernetes does in a command.
fn expand(word: &str, env: &[(String, String)]) -> String {
    let expand = |part: &str| {
        env.iter()
            .fold(part.to_owned(), |it, (name, value)| it.replace(&format!("$({name})"), value))
    };
    word.split("$$").map(expand).collect::<Vec<_>>().join("$")
}

/// Creates an empty directory. Links in an earlier one are removed, not followed.
fn renew(dir: &Path) -> Result<()> {
    if dir.exists() {
        fs::remove_dir_all(dir)?;
    }
    fs::create_dir_all(dir).wrap_err_with(|| dir.display().to_string())
}
