//! Who gives way on a busy machine. Blocks and their votes never do.
//!
//! Only on Linux has each thread a niceness of its own. Elsewhere all keep the priority of the process.

use std::{fs, io, path::Path};

use rustix::process::{Pid, getpid, getpriority_process, nice, setpriority_process};

/// Work that can wait, by how much nicer it is than the process.
#[derive(Clone, Copy, Debug)]
pub enum Priority {
    /// Finding the signers of what comes in: a busy node takes less, and its blocks stay in time.
    Intake = 5,
    /// Making and checking batches, and merging the files of databases. When that falls far behind, blocks get smaller or wait,
    /// and so leave it the cores.
    Background = 10,
}

impl Priority {
    /// Gives it to the calling thread, for good.
    pub fn take(self) {
        if cfg!(target_os = "linux") {
            self.note(nice(self as i32).map(drop).map_err(Into::into));
        }
    }

    /// Gives it to the threads of this process that have this name, for good: those of a library.
    pub fn give_to(self, name: &str) {
        if cfg!(target_os = "linux") {
            self.note(self.try_to_give(name));
        }
    }

    fn try_to_give(self, name: &str) -> io::Result<()> {
        let process = getpid();
        // Its numbers would be those of other threads.
        if fs::read_link("/proc/self")? != Path::new(&process.as_raw_nonzero().to_string()) {
            return Err(io::Error::other("/proc is of another namespace"));
        }
        let niceness = getpriority_process(Some(process))? + self as i32;
        for thread in fs::read_dir("/proc/self/task")? {
            let thread = thread?;
            // One that has just ended has no name.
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
            tracing::debug!(work = ?self, %error, "it keeps the priority of blocks");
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
