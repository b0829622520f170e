//! An HTTP server that bounds what its clients can hold: connections, time, and memory for answers that they do not take.

mod budget;
mod connection;
mod hangup;
mod header_timeout;
mod server;

pub use budget::{Admitted, AnswerBudget, Room, Unsent};
pub use hangup::Hangup;
pub use server::{Answer, Server};
