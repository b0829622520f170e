//! Running programs as named, timed steps.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

use eyre::{Context as _, Result, bail, ensure, eyre};

/// What was done so far, and how long it took.
static DONE: Mutex<Vec<(String, Duration)>> = Mutex::new(Vec::new());
/// Checks that this machine cannot run, each with the reason.
static LEFT_OUT: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Root of the repository. What cargo says now counts: checkouts that share a target directory share this program.
pub(crate) fn root() -> PathBuf {
    let manifest = std::env::var_os("CARGO_MANIFEST_DIR");
    let manifest = manifest.as_deref().map_or(Path::new(env!("CARGO_MANIFEST_DIR")), Path::new);
    manifest.parent().unwrap_or(manifest).to_path_buf()
}

/// Where cargo puts what it builds, seen from the root.
pub(crate) fn target_dir() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from)
}

/// The cargo that runs this task.
pub(crate) fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // Variables that this cargo set for xtask would make the inner one rebuild its dependencies.
    for (key, _) in std::env::vars_os() {
        let name = key.to_string_lossy();
        if name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&key);
        }
    }
    command.current_dir(root());
    command
}

/// The `forge` that npm installed, run in the repository root. Not the script in `node_modules/.bin`:
/// that one succeeds whatever `forge` says.
pub(crate) fn forge() -> Command {
    let arch = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    let os = match std::env::consts::OS {
        "macos" => "darwin",
        other => other,
    };
    let package = format!("node_modules/@foundry-rs/forge-{os}-{arch}");
    let mut command = Command::new(root().join(package).join("bin/forge"));
    command.current_dir(root());
    command
}

/// Says what starts, runs it with its output shown, and says how long it took.
pub(crate) fn step(what: &str, command: &mut Command) -> Result<()> {
    timed(what, || {
        let status =
            command.status().wrap_err_with(|| format!("cannot run {:?}", command.get_program()))?;
        if !status.success() {
            bail!("{what}: {} ended with {status}", program(command));
        }
        Ok(())
    })
}

/// As [`step`] for the one that goes on beside the others: its output comes in one piece when it is done. A file has
/// it meanwhile, and after a run that was cut off.
pub(crate) fn step_beside(what: &str, command: &mut Command) -> Result<()> {
    let log = root().join(target_dir()).join("beside.log");
    println!("==> {what}, beside what follows; its output so far is in {}", log.display());
    let start = Instant::now();
    let output = File::create(&log).wrap_err_with(|| format!("cannot write {}", log.display()))?;
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
    let status =
        command.status().wrap_err_with(|| format!("cannot run {:?}", command.get_program()))?;
    let said = fs::read(&log)?;
    let said = String::from_utf8_lossy(&said);
    println!("==> {what}\n{said}");
    done(what, start);
    ensure!(status.success(), "{what}: {} ended with {status}", program(command));
    Ok(())
}

/// The same command, which takes only what others leave of the processors.
pub(crate) fn patient(command: &Command) -> Command {
    let mut nice = Command::new("nice");
    nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
    nice.envs(command.get_envs().filter_map(|(key, value)| Some((key, value?))));
    nice.current_dir(command.get_current_dir().unwrap_or(&root()));
    nice
}

/// Does two things at the same time, both to their end.
///
/// # Errors
/// Those of both.
pub(crate) fn both(
    beside: impl FnOnce() -> Result<()> + Send,
    work: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let (work, beside) = thread::scope(|scope| {
        let beside = scope.spawn(beside);
        (work(), beside.join())
    });
    let beside = beside.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    match (beside, work) {
        (Err(beside), Err(work)) => Err(eyre!("{work:#}\nand {beside:#}")),
        (beside, work) => work.and(beside),
    }
}

/// Says what starts, does it, and says how long it took.
pub(crate) fn timed(what: &str, work: impl FnOnce() -> Result<()>) -> Result<()> {
    println!("==> {what}");
    let start = Instant::now();
    work()?;
    done(what, start);
    Ok(())
}

fn done(what: &str, start: Instant) {
    let took = start.elapsed();
    println!("    {what}: done in {}", seconds(took));
    DONE.lock().unwrap_or_else(PoisonError::into_inner).push((what.to_owned(), took));
}

/// Every step that was done, one a line, the longest first.
pub(crate) fn times() -> String {
    let mut done = DONE.lock().unwrap_or_else(PoisonError::into_inner).clone();
    done.sort_by_key(|(_, took)| std::cmp::Reverse(*took));
    done.iter().map(|(what, took)| format!("{:>12}  {what}\n", seconds(*took))).collect()
}

/// Says that a check is not made, and why.
pub(crate) fn leave_out(what: &str) {
    println!("    {what}");
    LEFT_OUT.lock().unwrap_or_else(PoisonError::into_inner).push(what.to_owned());
}

/// What [`leave_out`] was told.
pub(crate) fn left_out() -> Vec<String> {
    LEFT_OUT.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Whether a program can be run with these arguments and succeeds.
pub(crate) fn succeeds(program: &str, args: &[&str]) -> bool {
    Command::new(program)
        .args(args)
        .current_dir(root())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success())
}

pub(crate) fn seconds(duration: Duration) -> String {
    let secs = duration.as_secs();
    if secs < 60 {
        format!("{:.1} s", duration.as_secs_f64())
    } else {
        format!("{} min {:02} s", secs / 60, secs % 60)
    }
}

fn program(command: &Command) -> String {
    let mut words = vec![command.get_program().to_string_lossy().into_owned()];
    words.extend(command.get_args().map(|arg| arg.to_string_lossy().into_owned()));
    words.join(" ")
}
