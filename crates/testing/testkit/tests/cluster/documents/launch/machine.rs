//! The machines of the tutorial's participants, which have the two binaries and nothing else.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use ande_devnet::{Launch, OnOrphan, Process, cli_binary, in_path, node_binary, repository_root};
use ande_test_ports::reserve;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde_json::Value;

use crate::documents::LIMIT;

/// Copies of the binaries, and the way to run them without the checkout.
#[derive(Clone)]
pub(super) struct Package {
    root: PathBuf,
    /// The command that runs its arguments with an empty directory in place of the checkout.
    hide_checkout: Vec<String>,
}

impl Package {
    pub(super) fn install(root: &Path) -> Result<Self> {
        fs::create_dir(root.join("bin"))?;
        for (binary, name) in [(cli_binary()?, "bin/ande"), (node_binary()?, "bin/ande-node")] {
            let copy = root.join(name);
            fs::hard_link(&binary, &copy).or_else(|_| fs::copy(&binary, &copy).map(drop))?;
        }
        let checkout = repository_root().display().to_string();
        let mount = r#"mount -t tmpfs empty "$0" && exec "$@""#;
        let mut words = vec!["unshare", "--mount", "sh", "-c", mount, &checkout];
        if !rustix::process::geteuid().is_root() {
            words.insert(1, "--map-root-user");
        }
        let mut trial = Command::new(words[0]);
        trial.args(&words[1..]).args(["test", "!", "-e", &format!("{checkout}/Cargo.toml")]);
        if !trial.stderr(Stdio::null()).status().is_ok_and(|status| status.success()) {
            println!("this machine has no mount namespaces, so the checkout stays readable");
            words.clear();
        }
        Ok(Self { root: root.into(), hide_checkout: words.into_iter().map(Into::into).collect() })
    }

    /// Returns an empty directory, and the page's variables with free ports.
    pub(super) fn machine(&self, name: &str, shared: &[(&str, String)]) -> Result<Machine> {
        let dir = self.root.join(name);
        fs::create_dir(&dir)?;
        let local = || reserve().map(|port| format!("127.0.0.1:{port}"));
        let own = [
            ("PATH", self.root.join("bin").display().to_string()),
            ("ENDPOINT", format!("http://{}", local()?)),
            ("P2P", local()?),
            // The machines share one host, so their other listeners cannot have the usual ports.
            ("ANDE_RPC__WS_LISTEN", local()?),
            ("ANDE_OPS__LISTEN", local()?),
            ("ANDE_NAME", name.to_owned()),
        ];
        let variables = own.iter().chain(shared).map(|(key, it)| ((*key).to_owned(), it.clone()));
        let (package, variables) = (self.clone(), variables.collect());
        Ok(Machine { package, dir, variables, followed: 0, node: None })
    }
}

/// One participant's machine.
pub(super) struct Machine {
    package: Package,
    pub(super) dir: PathBuf,
    pub(super) variables: BTreeMap<String, String>,
    /// The number of the page's commands that the participant has run.
    pub(super) followed: usize,
    pub(super) node: Option<Process>,
}

impl Machine {
    fn spawn(&self, command: &str, log: &str) -> Result<Process> {
        let shell = in_path("bash").wrap_err("no shell")?.display().to_string();
        let mut words = self.package.hide_checkout.clone();
        words.extend(["env".to_owned(), "-i".to_owned()]);
        words.extend(self.variables.iter().map(|(name, value)| format!("{name}={value}")));
        words.extend([shell, "--norc".to_owned(), "-euc".to_owned(), command.to_owned()]);
        Process::spawn(&Launch {
            name: command.into(),
            program: in_path(&words[0]).wrap_err_with(|| format!("no {}", words[0]))?,
            args: words[1..].iter().map(Into::into).collect(),
            dir: self.dir.clone(),
            env: Vec::new(),
            log: self.dir.with_extension(log),
            on_orphan: OnOrphan::Kill,
        })
    }

    /// Runs a command, and returns whether it succeeded, and its output.
    async fn attempt(&self, command: &str) -> Result<(bool, String)> {
        let mut process = self.spawn(command, "log")?;
        let status = process.wait(LIMIT / 2).await.wrap_err_with(|| process.log_tail(20))?;
        Ok((status.success(), process.log_since_start()))
    }

    /// Runs a command that must succeed, and returns its output.
    pub(super) async fn run(&self, command: &str) -> Result<String> {
        let (succeeded, said) = self.attempt(command).await?;
        ensure!(succeeded, "{command}\n{said}");
        Ok(said)
    }

    /// Runs a command that must fail with these words.
    pub(super) async fn fails(&self, command: &str, words: &str) -> Result<()> {
        let (succeeded, said) = self.attempt(command).await?;
        ensure!(!succeeded && said.contains(words), "{command} must fail with {words:?}:\n{said}");
        Ok(())
    }

    pub(super) async fn json(&self, command: &str) -> Result<Value> {
        let said = self.run(&format!("{command} --json 2>/dev/null")).await?;
        serde_json::from_str(&said).wrap_err(said)
    }

    /// Runs a shell block of the page, and returns its output. A node keeps running.
    pub(super) async fn follow(&mut self, block: &str) -> Result<String> {
        let mut said = String::new();
        for command in block.lines() {
            ensure!(!command.contains([';', '&', '|', '(']), "{command} is several commands");
            let only_runs_ande = command.starts_with("ande") && !command.contains('>');
            ensure!(only_runs_ande, "{command} needs another tool, or edits a file");
            self.followed += 1;
            if command.starts_with("ande-node ") {
                self.node = Some(self.spawn(&format!("exec {command}"), "node.log")?);
            } else {
                said += &self.run(command).await?;
            }
        }
        Ok(said)
    }
}
