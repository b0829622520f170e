//! Failpoints: named places at which tests crash the process or inject a fault.
//!
//! Product code calls [`failpoint`] or [`failpoint_blocking`] around durable writes, and
//! [`corrupts`] where a test needs a faulty node. Without the cargo feature `failpoints` these
//! functions do nothing.
//!
//! With the feature, the environment variable `ANDE_FAILPOINT=<name>:<action>` arms one point:
//!
//! * `abort` ends the process at the first hit, like `kill -9`: nothing is flushed or unwound.
//! * `panic` panics at the first hit, and `hang` blocks there permanently.
//! * `corrupt` triggers one of the [`FAULTS`] at every hit.
//!
//! Every name must be listed in [`SETTLEMENT`], [`LAYER`], [`CHAIN`], [`GUARD`], [`REPLAY`] or
//! [`FAULTS`], so that crash tests can iterate over all points.

#[cfg(feature = "failpoints")]
mod armed;
#[cfg(feature = "test-support")]
pub mod test_support;

#[cfg(feature = "failpoints")]
pub use armed::{arm, is_armed};

/// Points on a batch's way to L1, in the order in which the batch reaches them.
pub const SETTLEMENT: [&str; 8] = [
    "batcher-after-create",
    "batcher-after-sign",
    "batcher-after-certify",
    "tx-after-journal",
    "tx-after-broadcast",
    "tx-after-mined",
    "batcher-after-post",
    "batcher-after-include",
];

/// Points around the submission of batch data to the DA layer, before the batch is certified.
pub const LAYER: [&str; 2] = ["batcher-before-put", "batcher-after-put"];

/// Points on the way from a transaction to a committed block and its state on disk.
pub const CHAIN: [&str; 25] = [
    "ingress-before-journal",
    "ingress-after-journal",
    "build-before-execute",
    "build-after-execute",
    "build-after-store",
    "validate-before-execute",
    "validate-after-execute",
    "validate-after-store",
    "execute-after-run",
    "execute-after-prepare",
    "sign-before-guard",
    "sign-after-guard",
    "commit-before-execute",
    "commit-after-execute",
    "store-before-commit",
    "store-after-commit",
    "commit-after-store",
    "commit-after-apply",
    "commit-after-pool",
    "state-before-write",
    "state-before-commit",
    "state-before-sync",
    "state-after-sync",
    "state-before-prune",
    "state-after-prune",
];

/// Points inside the writes to a slashing protection file. The last two are in its compaction.
pub const GUARD: [&str; 3] = ["guard-after-write", "guard-before-rename", "guard-after-rename"];

/// Points that a node reaches only at startup, when its state is behind its chain.
pub const REPLAY: [&str; 2] = ["replay-after-execute", "replay-after-commit"];

/// Faults that the action `corrupt` injects:
///
/// * `execute-balance`: execution produces a wrong balance.
/// * `sign-twice`: the validator equivocates.
/// * `build-without-forced`: the proposer leaves out forced transactions.
/// * `censor-senders`: the validator neither proposes nor lists the mempool transactions of senders
///   whose address begins with `0xce`.
/// * `forced-as-messages`: the validator treats forced transactions as bridge messages and runs no
///   fraud watch.
/// * `judge-lighter`: the validator votes against all proposers with less weight than its own.
pub const FAULTS: [&str; 6] = [
    "execute-balance",
    "sign-twice",
    "build-without-forced",
    "censor-senders",
    "forced-as-messages",
    "judge-lighter",
];

/// Whether the named fault is armed.
#[cfg(not(feature = "failpoints"))]
#[inline]
#[must_use]
pub const fn corrupts(_name: &'static str) -> bool {
    false
}

/// Whether the named fault is armed.
#[cfg(feature = "failpoints")]
#[must_use]
pub fn corrupts(name: &'static str) -> bool {
    armed::is_corrupt(name)
}

/// Triggers the named failpoint if it is armed.
#[cfg(not(feature = "failpoints"))]
#[inline]
pub async fn failpoint(_name: &'static str) {}

/// Triggers the named failpoint from synchronous code if it is armed.
#[cfg(not(feature = "failpoints"))]
#[inline]
pub const fn failpoint_blocking(_name: &'static str) {}

/// Triggers the named failpoint if it is armed.
#[cfg(feature = "failpoints")]
pub async fn failpoint(name: &'static str) {
    if armed::act(name) {
        std::future::pending().await
    }
}

/// Triggers the named failpoint from synchronous code if it is armed.
#[cfg(feature = "failpoints")]
pub fn failpoint_blocking(name: &'static str) {
    if armed::act(name) {
        loop {
            std::thread::park();
        }
    }
}
