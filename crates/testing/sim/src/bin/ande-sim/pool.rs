//! Runs each scenario in a forked process, so that no global state of a library carries over from
//! one run to the next.

use std::{
    collections::HashMap,
    io::{self, PipeReader, PipeWriter, Write as _},
    mem::MaybeUninit,
    os::unix::process::ExitStatusExt as _,
    process::ExitStatus,
    time::Duration,
};

use ande_sim::{Invariant, Outcome, Scenario, Violation};

use crate::interpose;

/// The CPU time after which a run counts as spinning, in seconds.
const CPU_LIMIT: u64 = 60;
const STACK_BYTES: usize = 16 << 20;
/// An outcome must fit into a pipe, because the parent reads it after the child has exited.
const MAX_DETAIL_CHARS: usize = 2_000;

pub(crate) struct Finished {
    pub(crate) scenario: Scenario,
    pub(crate) outcome: Outcome,
    pub(crate) cpu: Duration,
}

/// The runs in progress. The process that owns a pool must have only one thread.
pub(crate) struct Pool {
    jobs: usize,
    prints_trace: bool,
    running: HashMap<libc::pid_t, (Scenario, PipeReader)>,
}

impl Pool {
    pub(crate) fn new(jobs: usize, prints_trace: bool) -> Self {
        // The rate limiter of Malachite's value sync uses this clock, whose one-time calibration
        // would wait forever for virtual time to pass.
        quanta::Clock::new();
        Self { jobs, prints_trace, running: HashMap::new() }
    }

    /// Starts as many of `waiting` as there are free jobs, and returns the next run that ends.
    pub(crate) fn next(
        &mut self,
        waiting: impl Iterator<Item = Scenario>,
    ) -> io::Result<Option<Finished>> {
        for scenario in waiting.take(self.jobs - self.running.len()) {
            let (reader, writer) = io::pipe()?;
            io::stdout().flush()?;
            // SAFETY: this process has one thread, so the child inherits no held lock.
            match unsafe { libc::fork() } {
                -1 => return Err(io::Error::last_os_error()),
                0 => child(scenario, self.prints_trace, writer),
                pid => self.running.insert(pid, (scenario, reader)),
            };
        }
        if self.running.is_empty() {
            return Ok(None);
        }
        let (pid, status, cpu) = wait()?;
        let (scenario, reader) = self.running.remove(&pid).ok_or(io::ErrorKind::NotFound)?;
        let outcome = serde_json::from_str(&io::read_to_string(reader)?).unwrap_or_else(|_| {
            let detail = format!("the run used {cpu:.0?} of CPU time and ended with {status}");
            let violation = Violation { invariant: Invariant::NoFailure, at: 0, detail };
            Outcome { violation: Some(violation), ..Outcome::default() }
        });
        Ok(Some(Finished { scenario, outcome, cpu }))
    }
}

fn child(scenario: Scenario, prints_trace: bool, writer: PipeWriter) -> ! {
    let limit = libc::rlimit { rlim_cur: CPU_LIMIT, rlim_max: CPU_LIMIT };
    // SAFETY: `limit` is a valid `rlimit`.
    unsafe { libc::setrlimit(libc::RLIMIT_CPU, &raw const limit) };
    interpose::begin(scenario.seed);
    // A new thread draws new keys for its hash maps, now from the seed.
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
        let mut outcome = ande_sim::simulate(scenario, prints_trace);
        if let Some(violation) = &mut outcome.violation {
            violation.detail = violation.detail.chars().take(MAX_DETAIL_CHARS).collect();
        }
        let written = serde_json::to_vec(&outcome).map(|json| (&writer).write_all(&json));
        std::process::exit(i32::from(!matches!(written, Ok(Ok(())))))
    });
    let _ = thread.map(std::thread::JoinHandle::<()>::join);
    std::process::exit(1)
}

/// Waits for any child, and returns its id, its status and its CPU time.
fn wait() -> io::Result<(libc::pid_t, ExitStatus, Duration)> {
    let (mut status, mut usage) = (0, MaybeUninit::<libc::rusage>::zeroed());
    // SAFETY: both pointers are writable, and zeros are a valid `rusage`.
    let (pid, usage) =
        unsafe { (libc::wait4(-1, &raw mut status, 0, usage.as_mut_ptr()), usage.assume_init()) };
    if pid == -1 {
        return Err(io::Error::last_os_error());
    }
    let time = |time: libc::timeval| Duration::new(time.tv_sec as u64, time.tv_usec as u32 * 1_000);
    Ok((pid, ExitStatus::from_raw(status), time(usage.ru_utime) + time(usage.ru_stime)))
}
