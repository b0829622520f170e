//! The benchmark's own network namespace, and the routes that lead through its TUN device.

use std::{env, net::Ipv4Addr, os::unix::process::CommandExt as _, process::Command};

use eyre::{Result, WrapErr as _, ensure};
use tappers::{Interface, Tun};

/// The source address of connections that bypass the TUN device.
pub(super) const CLIENT: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// In the namespace, this variable holds the process ID, which `exec` preserves. A variable that a
/// shell has exported therefore never makes the benchmark change the host's routes.
const INSIDE: &str = "BENCH_WAN";

/// Enters an inner namespace with a small table of TCP sockets (Linux 6.1 and later). The emulator
/// reads that table for each new connection, and the host's table takes many milliseconds to read.
const ENTER: &str = r#"
echo 4096 > /proc/sys/net/ipv4/tcp_child_ehash_entries
exec unshare --net "$@"
"#;

/// Creates the routing table 100, which leads to the TUN device and forces CUBIC. The kernel must not
/// cache TCP metrics, because it caches them by address and all validators share one address.
const SET_UP: &str = r#"
ip link set lo up
ip link set wan up mtu 1500 txqueuelen 20000
cd /proc/sys/net/ipv4
for key in conf/wan/route_localnet conf/wan/accept_local tcp_no_metrics_save; do echo 1 > $key; done
for key in conf/all/rp_filter conf/wan/rp_filter; do echo 0 > $key; done
ip route add 127.0.0.1 dev wan src 127.0.0.1 table 100 congctl lock cubic
ip rule add pref 90 lookup local
ip rule del pref 0
ip rule add pref 10 from "$1" lookup local
"#;

/// Sends the packets from and to the given ports through the TUN device, and no others.
const DIVERT: &str = r#"
ip rule flush table 100
for port; do
    for side in sport dport; do
        ip rule add pref 20 iif lo to 127.0.0.1 ipproto tcp $side $port lookup 100
    done
done
"#;

pub(super) fn is_entered() -> bool {
    env::var(INSIDE) == Ok(std::process::id().to_string())
}

/// Replaces this process with the same command in a new network namespace. Returns only on failure.
pub(super) fn enter() -> Result<()> {
    let error = Command::new("unshare")
        .args(["--map-root-user", "--net", "sh", "-c", ENTER, "sh"])
        .arg(env::current_exe()?)
        .args(env::args_os().skip(1))
        .env(INSIDE, std::process::id().to_string())
        .exec();
    Err(error).wrap_err("cannot run unshare; install util-linux")
}

/// Creates the TUN device and its routing table.
pub(super) fn open_device() -> Result<Tun> {
    let device = Tun::new_named(Interface::new("wan")?).wrap_err("cannot open /dev/net/tun")?;
    shell(SET_UP, [CLIENT.to_string()])?;
    Ok(device)
}

/// Routes the TCP connections of these ports through the TUN device.
pub(super) fn divert(ports: impl Iterator<Item = u16>) -> Result<()> {
    shell(DIVERT, ports.map(|port| port.to_string()))
}

fn shell(script: &str, args: impl IntoIterator<Item = String>) -> Result<()> {
    let script = format!("PATH=$PATH:/usr/sbin:/sbin{script}");
    let status = Command::new("sh").args(["-ec", &script, "sh"]).args(args).status()?;
    ensure!(status.success(), "cannot set up the routes of the benchmark; install iproute2");
    Ok(())
}
