//! A node that starts again by itself, in a new era.

use std::{os::unix::process::CommandExt as _, process::Command};

use crate::node::Sockets;

/// Replaces this process by a fresh one with the same arguments and sockets. Returns only when it cannot.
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
    match sockets.give(command.args(arguments)) {
        Ok(()) => command.exec(),
        Err(error) => error,
    }
}
