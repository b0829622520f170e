//! Signed receipts for pending transactions, and proofs that a transaction was delayed.
//!
//! On request a validator signs an [`Acceptance`](ande_primitives::Acceptance) of a transaction in
//! its mempool. Acceptances from more than a third of the stake, with a later certified block in
//! which the nonce is still unused, form a [`DelayProof`]. The contract `AndeSponsor` on L1 pays
//! the forced inclusion fee for such a proof. `docs/spec/delay-proofs.md` is the specification.
//!
//! | Type | Purpose |
//! |---|---|
//! | [`Issuer`] | signs a validator's own acceptances |
//! | [`Collector`] | serves `ande_getAcceptances` with the acceptances of all validators |
//! | [`HttpValidators`] | requests an acceptance from another node |
//! | [`DelayProof`] | the proof file, and its pure verifier |
//!
//! # Invariants
//!
//! * Anybody can request acceptances, so signatures and requests to other nodes are cached and rate
//!   limited. A request from another node never causes a further request.
//! * [`DelayProof::verify`] accepts exactly the proofs that the contract accepts. A shared test
//!   vector checks this.

mod collector;
mod issuer;
mod proof;
mod validators;
mod verify;

pub use collector::{Collector, Validators};
pub use issuer::{AcceptanceError, Issuer, Mempool};
pub use proof::{DelayProof, FileError, MAX_PROOF_BYTES, PROOF_VERSION};
pub use validators::HttpValidators;
pub use verify::{ChainFacts, Delay, ProofError, Terms, is_enough};
