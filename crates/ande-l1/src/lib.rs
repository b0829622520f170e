//! Settlement chain: what is final there, which validators the contract froze, and a transaction
//! manager that never loses or repeats a transaction.
//!
//! * [`L1Client`] asks the chain over several endpoints: one of them, or a majority.
//! * [`L1Reader::check_deployment`] refuses contracts that are not this node's; [`check_timing`] refuses
//!   times with which the chain would stop at every epoch.
//! * [`L1Reader`] follows the chain, stores frozen sets by epoch and the forced queue, and publishes
//!   an [`L1View`].
//! * [`ForkContract`] reads when forks begin, and signals that a validator is ready.
//! * [`TxManager`] sends the transactions of one key.
//! * [`BlobBundle`] computes what EIP-4844 blobs are sent with, [`BlobSource`] reads them back.

mod backlog;
mod beginning;
mod blobs;
mod block;
mod bridge;
mod client;
mod config;
mod coordinators;
mod deployment;
mod endpoint;
mod endpoints;
mod eras;
mod error;
mod final_state;
mod forced;
mod forks;
mod heads;
mod kept;
mod log_span;
mod pace;
mod poller;
mod quorum;
mod reader;
mod sets;
#[cfg(feature = "test-support")]
pub mod test_support;
mod timing;
mod tip;
mod trace;
mod transport;
mod tx;
mod validators;
mod view;

pub use backlog::ForcedBacklog;
pub use beginning::read_beginning;
pub use blobs::{
    Blob, BlobBundle, BlobForm, BlobSource, CommitmentAndProof, KzgError, can_stage, find_staging,
    staged_until, versioned_hash,
};
pub use block::L1Block;
pub use bridge::BridgeView;
pub use client::L1Client;
pub use config::{Finality, L1Config};
pub use coordinators::Coordinators;
pub use deployment::{ContractConfig, ContractRelease, read_config};
pub use endpoint::{Answer, EndpointStatus, Params, Standing};
pub use error::{DeploymentError, L1Error, unless_refused};
pub use forced::{FORCED_PAGE, read_forced};
pub use forks::{AnnouncedFork, ContractForks, ForkContract};
pub use kept::stored_owner;
pub use log_span::LogSpan;
pub use pace::Pace;
pub use reader::{L1Reader, ReaderError};
pub use sets::read_set;
pub use timing::{Timing, TimingError, check_timing};
pub use tip::{BatchTip, read_tip};
pub use trace::inner_calls;
pub use tx::{
    Broadcast, FeePolicy, Fees, MIN_BLOB_FEE, Prices, Queued, SPARE_GAS, TxConfig, TxError,
    TxManager, TxOutcome, TxRequest, TxStatus, TxTurn, classify_refusal,
};
pub use validators::{ValidatorInfo, ValidatorStatus};
pub use view::{ForcedView, L1View};
