//! Key types, and the public description of a written key file.

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_primitives::NodeId;
use clap::ValueEnum;
use serde::Serialize;

/// Kind of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Kind {
    /// secp256k1 key that signs votes and L1 transactions
    Validator,
    /// ed25519 key that identifies a node to its peers
    Node,
}

/// Public parts of a key that was written.
#[derive(Debug, Serialize)]
pub(crate) struct Written {
    pub(crate) file: PathBuf,
    /// `hex`, `pkcs8` or `keystore`.
    pub(crate) form: &'static str,
    /// Address of a secp256k1 key.
    pub(crate) validator: Option<Address>,
    /// Id of an ed25519 key.
    pub(crate) node: Option<NodeId>,
}

impl Written {
    pub(crate) fn lines(&self) -> String {
        let validator = self.validator.map(|it| format!("validator  {it}  "));
        let node = self.node.map(|it| format!("node       {it}  "));
        let public: String = [validator, node].into_iter().flatten().collect();
        format!("{public}{}\n", self.file.display())
    }
}
