//! The verifier against the contract's test vector, and the limits of the signing services.

#![allow(clippy::unwrap_used, missing_docs)]

mod services;
mod verifier;
