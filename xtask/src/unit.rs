//! Checks of the systemd units, offline.

use std::process::Command;

use eyre::{Context as _, Result, ensure};

use crate::steps::{leave_out, root};

/// The binaries that have a unit in `deploy/systemd`.
pub(crate) const SERVICES: [&str; 2] = ["ande-node", "ande-signer"];
/// Highest exposure that passes, in tenths; an unrestricted unit has 96.
const EXPOSURE: &str = "15";

/// Checks that systemd understands every line, and how much each unit exposes.
///
/// # Errors
/// Unknown or contradicting settings; an exposure above the limit.
pub(crate) fn check() -> Result<()> {
    if Command::new("systemd-analyze").arg("--version").output().is_err() {
        leave_out("systemd-analyze is not installed: the systemd units are not checked");
        return Ok(());
    }
    SERVICES.into_iter().try_for_each(check_unit)
}

fn check_unit(service: &str) -> Result<()> {
    let (name, installed) = (format!("{service}.service"), format!("/usr/bin/{service}"));
    let file = root().join("deploy/systemd").join(&name);
    let unit = std::fs::read_to_string(&file).wrap_err_with(|| name.clone())?;
    ensure!(unit.contains(&installed), "{name} does not start {installed}");
    // systemd looks whether the program is there; any program will do.
    let dir = std::env::temp_dir().join(format!("ande-unit-{}", std::process::id()));
    std::fs::create_dir_all(&dir)?;
    let copy = dir.join(&name);
    std::fs::write(&copy, unit.replace(&installed, "/bin/sh"))?;
    let verified = Command::new("systemd-analyze").arg("verify").arg(&copy).output();
    std::fs::remove_dir_all(&dir)?;
    let verified = verified?;
    // It warns of what it does not know and calls that success; other units are not ours.
    let said = String::from_utf8_lossy(&verified.stderr);
    ensure!(verified.status.success() && !said.contains(&name), "{name}:\n{said}");
    let output = Command::new("systemd-analyze")
        .args(["security", "--offline=true", "--no-pager"])
        .arg(format!("--threshold={EXPOSURE}"))
        .arg(&file)
        .output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{name} exposes too much:\n{text}");
    println!("    {}", text.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default());
    Ok(())
}
