//! The files and contracts of `docker-compose-testnet.yml`.

mod certificate;
mod files;
mod https;
mod launch;
pub(crate) mod parameters;

pub use self::{
    files::{ENV_FILE, Owner, init_testnet, testnet_portal},
    launch::{TestnetContracts, launch_testnet},
    parameters::{L1_BLOCK_TIME_SECS, Testnet, TestnetAttester, TestnetOptions, TestnetValidator},
};
