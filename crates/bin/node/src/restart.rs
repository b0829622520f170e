//! Restarts the node in place when a new era begins or its role changes.

use std::{os::unix::process::CommandExt as _, process::Command};

use crate::node::Sockets;

/// Replaces this process with a new one that has the same arguments and listening sockets. Returns
/// only if that fails.
pub(crate) fn start_again(sockets: &Sockets) -> std::io::Error {
    let program = match std::env::current_exe() {
        Ok(program) => program,
        Err(error) => return error,
    };
    let mut arguments = std::env::args_os();
    let mut command = Command::new(program);
    if let Some(name) = arguments.next() {
        command.arg0(name);
    }
    sockets.give(command.args(arguments));
    command.exec()
}
