//! An HTTP server that bounds what its clients can hold: connections, time, and the memory of requests and of
//! unread responses.

mod address;
mod budget;
mod capacity;
mod client;
mod connection;
mod hangup;
mod head_end;
mod header_timeout;
mod limits;
mod message_gate;
mod request_body;
mod request_budget;
mod server;
mod slots;
mod streams;

pub use budget::{Admitted, AnswerBudget, Room, Unsent};
pub use client::Client;
pub use hangup::Hangup;
pub use ipnet::IpNet;
pub use limits::{Limits, Shed, private_networks};
pub use request_body::Unread;
pub use request_budget::Reservation;
pub use server::{Answer, Server};
