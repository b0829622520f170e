//! A network for the members alone: each is in a namespace of its own, as if it were on a machine of
//! its own. Nothing of it is seen outside, and it ends with this program, however that ends.

use std::{env, os::unix::process::CommandExt as _, process::Command};

use ande_devnet::Launch;
use eyre::{Result, WrapErr as _, ensure};

/// Set in such a network.
const MADE: &str = "BENCH_NETWORK";

/// Makes the network and becomes a program in it. `eth0` of the members lead to a switch; by `desk`
/// this program reaches each member whatever happens to the others. The names of the namespaces stand
/// in /run.
const MAKE: &str = r#"
export BENCH_NETWORK=made PATH="$PATH:/usr/sbin:/sbin"
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add switch type bridge
ip link set switch up
for i in 1 2 3; do
    ip netns add member-$i
    ip link add member-$i type veth peer name eth0 netns member-$i
    ip link add desk-$i type veth peer name desk netns member-$i
    ip link set member-$i master switch up
    ip address add 10.0.$i.1/24 dev desk-$i
    ip link set desk-$i up
    ip -n member-$i address add 10.0.0.$i/24 dev eth0
    ip -n member-$i address add 10.0.$i.2/24 dev desk
    for link in lo eth0 desk; do ip -n member-$i link set $link up; done
done
exec "$0" "$@"
"#;

/// What becomes of packets: the state of the cable, and the queues of both its ends.
const SET: &str = r#"
ip link set "$0" "$1"
tc qdisc replace dev "$0" root "$2"
tc -n "$0" qdisc replace dev eth0 root "$3"
"#;

/// Starts this program again in a network of its own. Returns when it is in one, and where the system
/// allows none.
///
/// # Errors
/// When the program cannot be started.
pub(crate) fn enter() -> Result<()> {
    let make = || {
        let mut make = Command::new("unshare");
        make.args(["--map-root-user", "--net", "--mount", "sh", "-ec", MAKE]);
        make
    };
    if is_made() || !make().arg("true").output().is_ok_and(|output| output.status.success()) {
        return Ok(());
    }
    Err(make().arg(env::current_exe()?).args(env::args_os().skip(1)).exec().into())
}

/// Whether this program is in such a network.
pub(super) fn is_made() -> bool {
    env::var_os(MADE).is_some()
}

/// The link between a member and the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    Whole,
    /// The cable is pulled.
    Unplugged,
    /// Nothing comes in.
    Deaf,
    /// Nothing gets out.
    Mute,
}

/// Where a member runs: in a namespace, or on this machine where there are none.
#[derive(Clone, Copy, Debug)]
pub(super) struct Host(u16);

impl Host {
    /// One for each of three members.
    pub(super) const ALL: [Self; 3] = [Self(1), Self(2), Self(3)];

    /// Its address for the other members.
    pub(super) fn address(self) -> String {
        if is_made() { format!("10.0.0.{}", self.0) } else { "127.0.0.1".to_owned() }
    }

    /// Its address for this program.
    pub(super) fn desk(self) -> String {
        if is_made() { format!("10.0.{}.2", self.0) } else { "127.0.0.1".to_owned() }
    }

    /// A port, and with the next one nobody else's on this machine; `first` is that of the first host.
    pub(super) const fn port(self, first: u16) -> u16 {
        first + 2 * (self.0 - 1)
    }

    /// Starts a program here.
    pub(super) fn place(self, launch: Launch) -> Launch {
        if !is_made() {
            return launch;
        }
        let mut args = vec!["netns".into(), "exec".into(), self.name().into()];
        args.push(launch.program.into_os_string());
        args.extend(launch.args);
        Launch { program: "ip".into(), args, ..launch }
    }

    pub(super) fn set(self, link: Link) -> Result<()> {
        let cable = if link == Link::Unplugged { "down" } else { "up" };
        let queue = |loses| if loses { "blackhole" } else { "noqueue" };
        let (to, from) = (queue(link == Link::Deaf), queue(link == Link::Mute));
        let name = self.name();
        let set = Command::new("sh").args(["-ec", SET, &name, cable, to, from]).status();
        ensure!(set.wrap_err("no shell")?.success(), "the link of {name} cannot be made {link:?}");
        Ok(())
    }

    fn name(self) -> String {
        format!("member-{}", self.0)
    }
}
