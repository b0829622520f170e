//! An HTTP/1 and HTTP/2 server on hyper that limits the resources its clients can hold.
//!
//! [`Server`] accepts connections and passes requests to a handler, which implements [`Answer`].
//! [`Limits`] bounds four resources:
//!
//! * **Connections**, in total and per client address. A peer that authenticates moves to a
//!   reserved slot ([`Client::reserve`]), so that clients cannot lock out validators.
//! * **Time**, for sending headers and reading responses, against slowloris attacks.
//! * **Request memory.** Bodies and WebSocket messages share one byte budget ([`Reservation`]).
//!   Only received bytes count, so a declared length reserves nothing.
//! * **Response memory.** A response counts against the [`AnswerBudget`] until it is sent.
//!
//! Handlers divide their own resources between addresses with a [`Quota`].
//!
//! An IPv6 /64 counts as one address. Behind a trusted proxy, the memory limits and quotas apply to the
//! address in `X-Forwarded-For`. [`Shed`] lists the reasons for which the server sheds load.

mod address;
mod budget;
mod caller;
mod capacity;
mod client;
mod connection;
mod hangup;
mod head_end;
mod header_timeout;
mod limits;
mod message_gate;
mod quota;
mod request_body;
mod request_budget;
mod server;
mod slot_table;
mod slots;
mod streams;

pub use budget::{Admitted, AnswerBudget, Room, Unsent};
pub use caller::Caller;
pub use capacity::SMALL_RESPONSE_BYTES;
pub use client::Client;
pub use hangup::Hangup;
pub use ipnet::IpNet;
pub use limits::{Limits, Shed};
pub use quota::{Permit, Quota};
pub use request_body::Unread;
pub use request_budget::Reservation;
pub use server::{Answer, Server};
