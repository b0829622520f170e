//! Creates networks: the genesis, the transactions on L1, and the files of the nodes.

pub mod fees;
pub mod genesis;
pub mod nodes;
