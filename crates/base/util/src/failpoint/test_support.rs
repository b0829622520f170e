//! For tests that kill processes: the test program starts itself again as a child that works in a loop
//! and reports what it was promised, and kills it at any moment. Behind the cargo feature
//! `test-support`; never part of a node.

#![allow(clippy::unwrap_used, clippy::missing_panics_doc, clippy::print_stdout)]

use std::{
    io::{BufRead as _, BufReader, Lines},
    path::{Path, PathBuf},
    process::{ChildStdout, Command, Stdio},
};

const DIR: &str = "ANDE_CRASH_TEST_DIR";
const SALT: &str = "ANDE_CRASH_TEST_SALT";
const MARK: &str = "report:";

/// A child that runs one test of this program.
#[derive(Debug)]
pub struct Child {
    process: std::process::Child,
    reports: Lines<BufReader<ChildStdout>>,
}

impl Child {
    /// Starts the test of this name, which finds `dir` and `salt` by [`task`].
    #[must_use]
    pub fn start(test: &str, dir: &Path, salt: u64) -> Self {
        let mut program = Command::new(std::env::current_exe().unwrap());
        program.args(["--exact", test, "--nocapture"]);
        Self::spawn(program, dir, salt)
    }

    /// Runs a shell script that may mount file systems, which end with it. `"$0"` is this program, and
    /// `$ANDE_CRASH_TEST_DIR` is `dir`. None where the system lets nobody mount.
    #[must_use]
    pub fn start_script(script: &str, dir: &Path, salt: u64) -> Option<Self> {
        let unshare = || {
            let mut unshare = Command::new("unshare");
            unshare.args(["--map-root-user", "--mount", "sh", "-ec"]);
            unshare
        };
        let may = unshare().arg("mount -t tmpfs tmpfs /mnt").output();
        if !may.is_ok_and(|output| output.status.success()) {
            return None;
        }
        let mut program = unshare();
        program.arg(script).arg(std::env::current_exe().unwrap());
        Some(Self::spawn(program, dir, salt))
    }

    fn spawn(mut program: Command, dir: &Path, salt: u64) -> Self {
        let mut process = program
            .env(DIR, dir)
            .env(SALT, salt.to_string())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let reports = BufReader::new(process.stdout.take().unwrap()).lines();
        Self { process, reports }
    }

    /// The next [`report`]; none when the child has ended.
    pub fn next_report(&mut self) -> Option<String> {
        self.reports
            .by_ref()
            .map_while(Result::ok)
            .find_map(|line| line.strip_prefix(MARK).map(str::to_owned))
    }

    /// Kills the child (SIGKILL) and returns what it had reported meanwhile.
    #[must_use]
    pub fn kill(mut self) -> Vec<String> {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
        std::iter::from_fn(|| self.next_report()).collect()
    }
}

/// Directory and salt that a child was started with; none in the parent.
#[must_use]
pub fn task() -> Option<(PathBuf, u64)> {
    let dir = std::env::var_os(DIR)?;
    Some((dir.into(), std::env::var(SALT).unwrap().parse().unwrap()))
}

/// Tells the parent something.
pub fn report(what: impl std::fmt::Display) {
    println!("{MARK}{what}");
}

/// A small generator, so that a failure names its seed.
#[derive(Clone, Debug)]
pub struct Random(pub u64);

impl Random {
    /// A number below `below`.
    pub const fn next(&mut self, below: u64) -> u64 {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % below
    }

    /// So many bytes.
    pub fn bytes(&mut self, count: u64) -> Vec<u8> {
        (0..count).map(|_| self.next(256) as u8).collect()
    }
}
