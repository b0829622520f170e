//! A validator's keys, and the rules under which they sign.
//!
//! [`keys`] reads and writes key files. [`slashing_protection`] checks and records every vote and
//! checkpoint, in a node and in `ande-signer` alike. [`remote_signer`] is the protocol between the
//! two.

pub mod keys;
pub mod remote_signer;
pub mod slashing_protection;
