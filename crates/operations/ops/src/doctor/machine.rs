//! Checks of the disk and of the process limits.

use std::{io::ErrorKind, path::Path};

use ande_config::NodeConfig;

use super::finding::{Findings, whole};

/// File descriptors that a node needs in addition to `rpc.connections`: up to 900 each for state
/// and index, about 1,000 extra connections, the database and peers.
const OWN_FILES: u64 = 3_300;

/// Checks that the data directory is writable and has enough free space.
pub(super) fn disk(config: &NodeConfig, min_free_mib: u64, findings: &mut Findings) {
    let dir = &config.data_dir;
    if dir.try_exists().is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) {
        let what = format!("this user may not access data_dir {}", dir.display());
        return findings.warning(
            "data-dir",
            what,
            "run `ande doctor` as root or as the node's user",
        );
    }
    let is_dangling = |path: &&Path| path.components().as_path().is_symlink() && !path.exists();
    if let Some(link) = dir.ancestors().find(is_dangling) {
        let what = format!("data_dir needs {}, a link whose target is missing", link.display());
        return findings.fault("data-dir", what, "mount the disk, or create the link's target");
    }
    // The node creates the directory at its first start, so check the nearest existing ancestor.
    let Some(there) = dir.ancestors().find(|path| path.exists()) else { return };
    let there = if there.as_os_str().is_empty() { Path::new(".") } else { there };
    if !there.is_dir() {
        findings.fault(
            "data-dir",
            format!("data_dir {} is under {}, which is a file", dir.display(), there.display()),
            "set data_dir to a directory",
        );
        return;
    }
    if let Err(error) = rustix::fs::access(there, rustix::fs::Access::WRITE_OK) {
        findings.fault(
            "data-dir",
            format!("data_dir {} cannot be created or written: {}", dir.display(), whole(&error)),
            "create the directory and make the node's user its owner, unless systemd does \
             (StateDirectory)",
        );
    }
    if let Ok(bytes) = ande_util::disk::free_bytes(there) {
        let free = bytes >> 20;
        if free < min_free_mib {
            findings.fault(
                "disk-space",
                format!(
                    "{free} MiB are free under {}, below the minimum of {min_free_mib}",
                    there.display()
                ),
                "free up space or move data_dir to a larger disk; a full disk stops the node",
            );
        }
    }
}

/// Checks the open file limit of this process, which may differ from that of the service.
pub(super) fn open_files(config: &NodeConfig, findings: &mut Findings) {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    // A node raises its soft limit to the hard limit.
    let Some(hard) = limit.maximum else { return };
    let wanted = OWN_FILES.saturating_add(config.rpc.limits.connections as u64);
    if hard < wanted {
        findings.warning(
            "open-files",
            format!(
                "the open file limit is {hard}, but {} connections and the node's own files need \
                 {wanted}",
                config.rpc.limits.connections
            ),
            "raise the limit (LimitNOFILE=, ulimit -n) or lower rpc.connections",
        );
    }
}
