//! The subcommands, each in its own file or folder.

mod attester;
mod batches;
mod bridge;
mod cluster;
mod config;
mod devnet;
mod doctor;
mod drain;
mod evidence;
mod fees;
mod haproxy;
mod healthcheck;
mod init;
mod init_follower;
mod join;
mod keys;
mod leadership_transfer;
mod man;
mod monitoring;
mod network;
mod owner;
mod parties;
mod pause;
mod payloads;
mod pool;
mod proposal;
mod recover;
mod restore;
mod schedule;
mod signer;
mod snapshot;
mod status;
mod tx;
mod validator;
mod verify_l1;
mod why_stalled;

pub(crate) use self::monitoring::MonitoringCommand;
pub(crate) use self::owner::OwnerCommand;
pub(crate) use self::{
    attester::AttesterCommand, batches::BatchesArgs, bridge::BridgeArgs, cluster::ClusterCommand,
    config::ConfigCommand, devnet::DevnetArgs, doctor::DoctorArgs, drain::DrainArgs,
    evidence::EvidenceArgs, fees::FeesArgs, haproxy::HaproxyCommand, healthcheck::HealthcheckArgs,
    init::InitCommand, keys::KeysCommand, leadership_transfer::TransferArgs, man::ManArgs,
    network::NetworkCommand, pause::PauseArgs, payloads::PayloadsArgs, pool::PoolCommand,
    proposal::ProposalCommand, recover::RecoverCommand, restore::RestoreArgs,
    schedule::ScheduleArgs, signer::SignerCommand, snapshot::SnapshotCommand, status::StatusArgs,
    tx::TxArgs, validator::ValidatorCommand, verify_l1::VerifyL1Args, why_stalled::WhyStalledArgs,
};
