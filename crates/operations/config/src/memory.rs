//! How much memory this process may use.

use std::{fs, path::Path};

/// Returns the machine's memory in bytes, or the cgroup limit if that is lower. Returns `None` if
/// neither can be read.
pub(super) fn limit() -> Option<u64> {
    let machine = machine_total(Path::new("/"));
    let group = fs::read_to_string("/proc/self/cgroup").ok().as_deref().and_then(group_limit);
    machine.into_iter().chain(group).min()
}

/// Returns the machine's memory in bytes. systemd's `ProcSubset=pid` hides `/proc/meminfo`, and the
/// sum over the NUMA nodes in sysfs is the same figure.
fn machine_total(root: &Path) -> Option<u64> {
    let total_in = |dir: &Path| total(&fs::read_to_string(dir.join("meminfo")).ok()?);
    total_in(&root.join("proc")).or_else(|| {
        let nodes = fs::read_dir(root.join("sys/devices/system/node")).ok()?;
        nodes.filter_map(|node| total_in(&node.ok()?.path())).reduce(u64::saturating_add)
    })
}

/// Returns `MemTotal` of a `meminfo` file, in bytes.
fn total(meminfo: &str) -> Option<u64> {
    let line = meminfo.lines().find_map(|line| line.split_once("MemTotal:"))?.1;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1 << 10)
}

/// Returns the lowest `memory.max` of the cgroup in `/proc/self/cgroup` and its ancestors.
fn group_limit(cgroup: &str) -> Option<u64> {
    let group = cgroup.lines().find_map(|line| line.strip_prefix("0::/"))?;
    let inner = Path::new("/sys/fs/cgroup").join(group);
    inner
        .ancestors()
        .take_while(|dir| dir.starts_with("/sys/fs/cgroup"))
        .filter_map(|dir| fs::read_to_string(dir.join("memory.max")).ok()?.trim().parse().ok())
        .min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_total_is_read_in_bytes() {
        let text = "MemTotal:       24689812 kB\nMemFree:         1 kB\n";
        assert_eq!(total(text), Some(24_689_812 << 10));
        assert_eq!(total("MemFree: 1 kB"), None);
        assert_eq!(total("MemTotal: many kB"), None);
        assert!(limit().is_some_and(|bytes| bytes > 1 << 20));
    }

    #[test]
    fn the_total_is_known_without_proc_meminfo() {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(machine_total(root.path()), None);
        for node in 0..2 {
            let dir = root.path().join(format!("sys/devices/system/node/node{node}"));
            fs::create_dir_all(&dir).unwrap();
            fs::write(dir.join("meminfo"), format!("Node {node} MemTotal:    1000 kB\n")).unwrap();
        }
        assert_eq!(machine_total(root.path()), Some(2_000 << 10));
    }
}
