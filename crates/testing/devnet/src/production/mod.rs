//! `ande devnet --production`: rehearses `docs/tutorials/launch.md` on one machine.
//!
//! The rehearsal runs the tutorial's own commands with their production defaults. anvil is L1, and a
//! Safe is the proposer of the owner's timelock. [`Rehearsal::advance`] and
//! [`Rehearsal::execute_batch`] run in a second process, which finds the rehearsal by its directory.

mod clock;
mod l1;
mod launch;
mod layout;
mod manifest;
mod processes;
mod safe;

use std::{
    fs::{self, File, TryLockError},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use alloy::primitives::B256;
use ande_client::{interrupts::Interrupts, rpc::Rpc, text::note, wait::wait_until};
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};

use self::{
    clock::Clock,
    l1::L1,
    launch::Launcher,
    layout::{Layout, TIMEOUT},
    manifest::Manifest,
    processes::{Processes, wait_for_recent_batch},
    safe::SafeCode,
};
use crate::Voice;

const DEFAULT_DIR: &str = "rehearsal";
const LOCK_FILE: &str = "rehearsal.lock";

/// The rehearsal in one directory, which may be new, running or stopped.
#[derive(Debug)]
pub struct Rehearsal {
    dir: PathBuf,
}

impl Rehearsal {
    /// Selects the rehearsal in `dir`, by default `rehearsal` in the current directory.
    ///
    /// # Errors
    /// The current directory is unreadable.
    pub fn new(dir: Option<&Path>) -> Result<Self> {
        Ok(Self { dir: std::path::absolute(dir.unwrap_or(Path::new(DEFAULT_DIR)))? })
    }

    /// Launches or continues the chain, and runs it until an interrupt or `exit_after`. With
    /// [`Voice::Error`], standard output gets only `rehearsal.json`, once the chain is ready.
    ///
    /// # Errors
    /// A tool is missing, a step of the launch fails, or L1 exits.
    pub async fn run(
        &self,
        port_offset: Option<u16>,
        exit_after: Option<Duration>,
        voice: Voice,
    ) -> Result<()> {
        let mut interrupts = Interrupts::new()?;
        let _lock = self.lock()?;
        let mut processes = Processes::default();
        let started = tokio::select! {
            started = Box::pin(self.start(port_offset, &mut processes, voice)) => started,
            () = interrupts.next() => Err(eyre::eyre!("interrupted")),
        };
        let outcome = match started {
            Ok(()) => tokio::select! {
                outcome = processes.watch(exit_after) => outcome,
                () = interrupts.next() => Ok(()),
            },
            failed => failed,
        };
        // L1 must save its state even after a failure, or it would lose blocks that nodes have seen.
        voice.line("\nstopping (Ctrl-C again to kill)");
        let stopped = tokio::select! {
            stopped = processes.stop() => stopped,
            () = interrupts.next() => Ok(()),
        };
        outcome.and(stopped)?;
        voice.line("stopped; the chain continues with the same --dir");
        Ok(())
    }

    async fn start(
        &self,
        port_offset: Option<u16>,
        processes: &mut Processes,
        voice: Voice,
    ) -> Result<()> {
        let start = Instant::now();
        let say =
            |text: &str| voice.line(&format!("{:>6.1}s  {text}", start.elapsed().as_secs_f64()));
        let stored = Manifest::load(&self.dir)?;
        let offset = stored.as_ref().map(|stored| stored.layout.port_offset);
        let offset = offset.or(port_offset).unwrap_or(0);
        ensure!(
            port_offset.is_none_or(|given| given == offset),
            "the validators are registered with --port-offset {offset}; omit the option, or choose \
             another --dir"
        );
        let layout = Layout::new(&self.dir, offset)?;
        let launcher = Launcher { layout: &layout, say: &say };
        // A missing binary must not show only after the deployment.
        crate::tools::node_binary()?;
        let clock = Clock::new(&self.dir);
        let clock_env = clock.prepare()?;
        let safe = match stored {
            Some(stored) => {
                say("continuing the chain");
                processes.l1.insert(L1::spawn(&layout, &clock)?).wait_for_rpc().await?;
                stored.safe
            }
            None => {
                let code = SafeCode::find()?;
                layout.remove_unfinished_launch()?;
                let l1 = processes.l1.insert(L1::spawn(&layout, &clock)?);
                l1.wait_for_rpc().await?;
                launcher.launch(l1, &code).await?
            }
        };
        let manifest = Manifest { layout: layout.clone(), safe };
        manifest.save()?;
        say("starting the validators and attesters");
        processes.start_chain(&layout, &clock_env).await?;
        wait_for_recent_batch(&layout, &clock).await?;
        launcher.first_deposit().await?;
        say("ready");
        match voice {
            Voice::Output => print!("{}", manifest.summary()),
            Voice::Error => println!("{}", serde_json::to_string_pretty(&manifest)?),
        }
        Ok(())
    }

    /// Advances the clocks of L1 and of all nodes, and returns how far they are now ahead of the
    /// machine's clock. A running chain has posted a batch when this returns.
    ///
    /// # Errors
    /// There is no rehearsal, libfaketime is missing, or the duration is out of range.
    pub async fn advance(&self, by: Duration) -> Result<Duration> {
        let (manifest, clock) = (self.manifest()?, Clock::new(&self.dir));
        let is_running = self.try_lock()?.is_none();
        if !is_running {
            clock.prepare()?;
        }
        let ahead = clock.advance(by)?;
        if is_running {
            let (l1, now) = (Rpc::new(&manifest.layout.l1_rpc, TIMEOUT)?, clock.now()?);
            wait_until("L1 has a block with the new time", TIMEOUT, async || {
                Ok(l1.block("latest").await?.filter(|block| block.timestamp.0 >= now).map(drop))
            })
            .await?;
            note(
                "the clocks have advanced; waiting for a batch. None comes without a quorum or \
                 during a halt, and you can interrupt this command",
            );
            let posted = wait_for_recent_batch(&manifest.layout, &clock).await;
            posted.wrap_err("the clocks have advanced, but the chain has not followed")?;
        }
        Ok(ahead)
    }

    /// Has the Safe execute a file of `--safe-batch`, and returns the hash of the L1 transaction.
    ///
    /// # Errors
    /// The rehearsal is not running, the file is for another Safe, or a call reverts.
    pub async fn execute_batch(&self, file: &Path) -> Result<B256> {
        let Manifest { layout, safe } = self.manifest()?;
        ensure!(
            self.try_lock()?.is_none(),
            "the rehearsal in {} is stopped; start it with `ande devnet --production`",
            self.dir.display()
        );
        safe.execute(&layout, file).await
    }

    fn manifest(&self) -> Result<Manifest> {
        Manifest::load(&self.dir)?.wrap_err_with(|| {
            format!(
                "there is no rehearsal in {}; check --dir, or launch one with `ande devnet \
                 --production`",
                self.dir.display()
            )
        })
    }

    /// Takes the directory for this process. The lock file also marks the directory as a rehearsal's,
    /// so that a launch never removes other files.
    fn lock(&self) -> Result<File> {
        let dir = self.dir.display();
        fs::create_dir_all(&self.dir)?;
        ensure!(
            self.dir.join(LOCK_FILE).exists() || fs::read_dir(&self.dir)?.next().is_none(),
            "{dir} has files that are not from a rehearsal; choose an empty --dir"
        );
        match self.try_lock()? {
            Some(lock) => Ok(lock),
            None => bail!("another rehearsal is running in {dir}; stop it or choose another --dir"),
        }
    }

    /// Returns `None` if the rehearsal is running.
    fn try_lock(&self) -> Result<Option<File>> {
        let file = File::create(self.dir.join(LOCK_FILE))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(file)),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }
}
