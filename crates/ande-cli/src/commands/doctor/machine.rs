//! Disk and limits of the process.

use std::{io::ErrorKind, path::Path};

use ande_node::config::NodeConfig;

use super::finding::{Findings, whole};

/// Files that a node has open beside its clients' connections: up to 900 each of state and index, about 1,000
/// connections beyond `rpc.connections`, database, peers.
const OWN_FILES: u64 = 3_300;

/// The data directory and the space it has.
pub(super) fn disk(config: &NodeConfig, min_free_mib: u64, findings: &mut Findings) {
    let dir = &config.data_dir;
    if dir.try_exists().is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) {
        let what = format!("this user may not look at data_dir {}", dir.display());
        return findings.warning("data-dir", what, "run the doctor as root or as the node's user");
    }
    // It is made at the first start, so what is there of its path decides.
    let Some(there) = dir.ancestors().find(|path| path.exists()) else { return };
    let there = if there.as_os_str().is_empty() { Path::new(".") } else { there };
    if !there.is_dir() {
        findings.fault(
            "data-dir",
            format!("data_dir {} lies below {}, which is a file", dir.display(), there.display()),
            "let data_dir name a directory",
        );
        return;
    }
    if let Err(error) = rustix::fs::access(there, rustix::fs::Access::WRITE_OK) {
        findings.fault(
            "data-dir",
            format!("data_dir {} cannot be made or written: {}", dir.display(), whole(&error)),
            "make that directory and give it to the node's user, unless systemd does (StateDirectory)",
        );
    }
    if let Ok(disk) = rustix::fs::statvfs(there) {
        let free = disk.f_bavail.saturating_mul(disk.f_frsize) >> 20;
        if free < min_free_mib {
            findings.fault(
                "disk-space",
                format!("{free} MiB are free below {}, {min_free_mib} are wanted", there.display()),
                "make room or move data_dir to a larger disk; a full disk stops the node",
            );
        }
    }
}

/// Files that may be open at one time: here, which need not be where the service runs.
pub(super) fn open_files(config: &NodeConfig, findings: &mut Findings) {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    // A node raises its limit to this.
    let Some(hard) = limit.maximum else { return };
    let wanted = OWN_FILES.saturating_add(config.rpc.limits.connections as u64);
    if hard < wanted {
        findings.warning(
            "open-files",
            format!(
                "this user may open {hard} files; {} connections and the node's own take {wanted}",
                config.rpc.limits.connections
            ),
            "raise the limit (LimitNOFILE=, ulimit -n) or lower rpc.connections",
        );
    }
}
