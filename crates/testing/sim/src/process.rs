//! One run of a node's program, from its start to its exit or crash.
//!
//! Tasks cannot be killed in the middle of a call. A crash therefore *fences* the process: from
//! that instant its writes, signatures and messages fail, and its tasks wind down without effect.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use ande_primitives::Era;
use tokio_util::sync::CancellationToken;

use crate::{
    fault::{Kind, Moment},
    node::Node,
    world::{World, now, sleep},
};

/// The downtime after a lock, in milliseconds. It is long enough for a standby to take over after a
/// crash, and short enough for the height to be still open.
const LOCK_DOWNTIME_MS: u64 = 300;

/// A crash that waits for its moment.
#[derive(Clone, Copy)]
pub(crate) struct Crash {
    pub(crate) moment: Moment,
    pub(crate) is_power_loss: bool,
    /// The node stays down until this time. The crash is cancelled if it has not struck by then.
    pub(crate) until: u64,
}

impl Crash {
    /// A crash after which the node restarts at once.
    pub(crate) const fn now() -> Self {
        Self { moment: Moment::Now, is_power_loss: false, until: 0 }
    }
}

pub(crate) struct Process {
    pub(crate) world: &'static World,
    pub(crate) node: &'static Node,
    /// Distinguishes this process from all others of the run.
    pub(crate) id: u64,
    /// The last era that the node knew when the process started.
    pub(crate) era: Era,
    /// Cancelled when the process has ended.
    pub(crate) ended: CancellationToken,
    /// Cancelled to ask for a graceful shutdown, and when the process has ended.
    pub(crate) stop: CancellationToken,
    has_disk_error: AtomicBool,
}

impl std::fmt::Debug for Process {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "n{}", self.node.index)
    }
}

impl Process {
    pub(crate) fn new(world: &'static World, node: &'static Node) -> Arc<Self> {
        let ended = CancellationToken::new();
        Arc::new(Self {
            world,
            node,
            id: world.random().bits(),
            era: node.store.lock().l1_era(),
            stop: ended.child_token(),
            ended,
            has_disk_error: AtomicBool::new(false),
        })
    }

    pub(crate) fn log(&self, event: std::fmt::Arguments<'_>) {
        self.world.log(format_args!("{self:?} {event}"));
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.ended.is_cancelled()
    }

    pub(crate) fn has_disk_error(&self) -> bool {
        self.has_disk_error.load(Ordering::Relaxed)
    }

    pub(crate) fn has_fault(&self, matches: impl Fn(&Kind) -> bool) -> bool {
        self.world.faults_of(self.node.index).any(matches)
    }

    /// Ends the process. The operating system closes its connections and keeps its writes.
    pub(crate) fn exit(&self) {
        if !self.has_ended() {
            self.ended.cancel();
            self.world.network.close(self.world, self.node.index);
            self.world.signers.get(&self.node.key).inspect(|signer| signer.on_closed(self.id));
        }
    }

    pub(crate) fn crash(&self, crash: Crash) {
        if self.has_ended() {
            return;
        }
        self.node.stay_down(crash.until);
        if crash.is_power_loss {
            self.log(format_args!("loses power"));
            self.ended.cancel();
            self.node.wal.lock().lose_power(self.world);
        } else {
            self.log(format_args!("crashes"));
            self.exit();
        }
    }

    /// Takes the armed crash if `is_due` says that its moment has come.
    fn due_crash(&self, is_due: impl FnOnce(&mut Moment) -> bool) -> Option<Crash> {
        self.node.crash.lock().take_if(|crash| now() < crash.until && is_due(&mut crash.moment))
    }

    /// Notes that the node's key has precommitted a block.
    pub(crate) fn on_lock(self: &Arc<Self>) {
        if let Some(crash) = self.due_crash(|moment| matches!(moment, Moment::AfterLock)) {
            let (process, delay) = (self.clone(), self.world.random().within(0..20));
            tokio::spawn(async move {
                sleep(delay).await;
                process.world.count("crash after a lock");
                process.crash(Crash { until: now() + LOCK_DOWNTIME_MS, ..crash });
            });
        }
    }

    /// Fails if the process has ended.
    pub(crate) fn check_running(&self) -> io::Result<()> {
        if self.has_ended() { Err(io::Error::other("the process has ended")) } else { Ok(()) }
    }

    /// A step of a disk operation, at which an armed crash may strike.
    pub(crate) fn disk_step(&self) -> io::Result<()> {
        self.check_running()?;
        let crash = self.due_crash(|moment| match moment {
            Moment::DiskStep(0) => true,
            Moment::DiskStep(left) => {
                *left -= 1;
                false
            }
            _ => false,
        });
        if let Some(crash) = crash {
            self.world.count("crash during a write");
            self.crash(crash);
        }
        self.check_running()
    }

    /// Fails if the disk is full.
    pub(crate) fn check_space(&self) -> io::Result<()> {
        if self.has_fault(|kind| matches!(kind, Kind::FullDisk)) {
            self.has_disk_error.store(true, Ordering::Relaxed);
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    /// Waits for as long as a sync takes.
    pub(crate) async fn sync_delay(&self) {
        let extra = self.world.faults_of(self.node.index).find_map(|kind| match kind {
            Kind::SlowDisk(ms) => Some(*ms),
            _ => None,
        });
        let delay = self.world.random().within(1..4 + extra.unwrap_or(0));
        sleep(delay).await;
    }

    /// Runs an atomic and durable write, such as a database transaction.
    pub(crate) async fn transact<T>(&self, write: impl FnOnce() -> T) -> io::Result<T> {
        self.sync_delay().await;
        self.disk_step()?;
        self.check_space()?;
        let written = write();
        self.disk_step().map(|()| written)
    }
}
