//! Lower thread priorities for work that can wait. Blocks and votes keep the process's priority.
//!
//! Only Linux has a niceness per thread. On other systems all threads keep the process's priority.

use std::{fs, io, path::Path};

use rustix::process::{Pid, getpid, getpriority_process, nice, setpriority_process};

/// A class of work that can wait. The value is added to the niceness of the process.
#[derive(Clone, Copy, Debug)]
pub enum Priority {
    /// Signature recovery for incoming transactions. A busy node accepts fewer transactions and
    /// keeps its blocks on time.
    Intake = 5,
    /// Building and checking batches, and database compaction. When this work falls far behind,
    /// blocks shrink or wait, which frees CPU time for it.
    Background = 10,
}

impl Priority {
    /// Permanently sets this priority for the calling thread.
    pub fn take(self) {
        if cfg!(target_os = "linux") {
            self.note(nice(self as i32).map(drop).map_err(Into::into));
        }
    }

    /// Permanently sets this priority for the process's threads with this name, such as the threads
    /// of a library.
    pub fn give_to(self, name: &str) {
        if cfg!(target_os = "linux") {
            self.note(self.try_to_give(name));
        }
    }

    fn try_to_give(self, name: &str) -> io::Result<()> {
        let process = getpid();
        // In another PID namespace, the ids in `/proc` would name other threads.
        if fs::read_link("/proc/self")? != Path::new(&process.as_raw_nonzero().to_string()) {
            return Err(io::Error::other("/proc belongs to another PID namespace"));
        }
        let niceness = getpriority_process(Some(process))? + self as i32;
        for thread in fs::read_dir("/proc/self/task")? {
            let thread = thread?;
            // A thread that has just ended has no name.
            let found = fs::read_to_string(thread.path().join("comm")).unwrap_or_default();
            let id = thread.file_name().to_str().and_then(|id| Pid::from_raw(id.parse().ok()?));
            if id.is_some() && found.trim_end() == name {
                setpriority_process(id, niceness)?;
            }
        }
        Ok(())
    }

    fn note(self, outcome: io::Result<()>) {
        if let Err(error) = outcome {
            tracing::debug!(work = ?self, %error, "cannot lower the thread priority");
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::{sync::Barrier, thread};

    use super::*;

    #[test]
    fn only_threads_of_that_name_give_way_and_only_once() {
        let (usual, all) = (nice(0).unwrap(), Barrier::new(3));
        let niceness_afterwards = || {
            all.wait();
            all.wait();
            nice(0).unwrap()
        };
        let found = thread::scope(|scope| {
            let threads = ["merges", "merges too"].map(|name| {
                let thread = thread::Builder::new().name(name.into());
                thread.spawn_scoped(scope, niceness_afterwards).unwrap()
            });
            all.wait();
            (0..2).for_each(|_| Priority::Background.give_to("merges"));
            all.wait();
            threads.map(|thread| thread.join().unwrap())
        });
        assert_eq!(found, [(usual + Priority::Background as i32).min(19), usual]);
        assert_eq!(nice(0), Ok(usual));
    }
}
