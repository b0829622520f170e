//! `ande devnet --production`.
