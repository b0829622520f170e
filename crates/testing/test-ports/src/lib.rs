//! Reserves TCP ports that stay free until a test uses them.
//!
//! Binding port 0 gives an ephemeral port. Any outgoing connection can take such a port before the
//! service under test listens on it, or while that service restarts. [`reserve`] instead picks a
//! port from [`RANGE`], below the ephemeral range. A lock file keeps other test processes from
//! picking the same port until this process ends.

use std::{
    fs::{File, OpenOptions},
    io,
    net::{Ipv4Addr, TcpListener},
    ops::Range,
    path::PathBuf,
    sync::Mutex,
    time::{SystemTime, UNIX_EPOCH},
};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The ports to pick from. They are below Linux's default ephemeral range (32768 to 60999), and
/// avoid the documented devnet ports, which tests use without a lock.
pub const RANGE: Range<u16> = 20_000..30_000;

/// The lock files of this process, which are released when it ends.
static HELD: Mutex<Vec<File>> = Mutex::new(Vec::new());

/// Reserves a loopback TCP port for the life of this process. The port has no listener, and neither
/// an outgoing connection nor another caller of this function gets it.
///
/// # Errors
/// The lock directory cannot be created, or no port is left.
pub fn reserve() -> io::Result<u16> {
    // Each port keeps a file open, and `cargo test` runs all tests in one process. If raising the
    // limit fails, the old limit stays.
    let limit = getrlimit(Resource::Nofile);
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
    let dir = lock_dir()?;
    let start = start();
    for port in (start..RANGE.end).chain(RANGE.start..start) {
        let Ok(lock) = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(dir.join(port.to_string()))
        else {
            continue;
        };
        if lock.try_lock().is_ok() && is_free(port) {
            HELD.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push(lock);
            return Ok(port);
        }
    }
    Err(io::Error::new(
        io::ErrorKind::AddrInUse,
        format!("no free port from {} to {}", RANGE.start, RANGE.end),
    ))
}

/// Whether a listener could be opened on loopback.
#[must_use]
pub fn is_free(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
}

fn lock_dir() -> io::Result<PathBuf> {
    let dir = std::env::temp_dir().join("ande-ports");
    std::fs::create_dir_all(&dir)?;
    Ok(dir)
}

/// Picks the first port to try, so that processes that start together spread over the range.
fn start() -> u16 {
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.subsec_nanos());
    let spread = std::process::id().wrapping_mul(7919).wrapping_add(nanos);
    let width = u32::from(RANGE.end - RANGE.start);
    RANGE.start + u16::try_from(spread % width).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn nobody_gets_a_port_twice() {
        let threads: Vec<_> = (0..8)
            .map(|_| std::thread::spawn(|| (0..25).map(|_| reserve().unwrap()).collect::<Vec<_>>()))
            .collect();
        let ports: Vec<u16> = threads.into_iter().flat_map(|t| t.join().unwrap()).collect();
        assert_eq!(ports.iter().collect::<HashSet<_>>().len(), ports.len());
        assert!(ports.iter().all(|port| RANGE.contains(port) && is_free(*port)));
    }

    #[test]
    fn a_reserved_port_is_locked() {
        let port = reserve().unwrap();
        let lock = File::open(lock_dir().unwrap().join(port.to_string())).unwrap();
        assert!(lock.try_lock().is_err());
    }

    #[test]
    fn a_port_in_use_is_not_free() {
        let port = reserve().unwrap();
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).unwrap();
        assert!(!is_free(port));
        drop(listener);
        assert!(is_free(port));
    }
}
