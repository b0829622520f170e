//! Access to the settlement chain (L1): reading the contracts and sending transactions.
//!
//! # Quorum reads
//!
//! [`L1Client`] spreads requests over several JSON-RPC endpoints. By default it fails over from one
//! endpoint to the next. A client made with [`L1Client::by_majority`] accepts a block, call or log
//! only if more than half of the *configured* endpoints return the same result. Endpoints that are
//! down count against the majority, so a minority can never decide. [`LogSpan`] adapts log requests
//! to each provider's range limit, and [`L1Client::probe_size_limits`] finds endpoints that would
//! reject a large transaction.
//!
//! # Commands
//!
//! Commands use the same client and the same transaction manager as the node.
//! [`L1Client::for_command`] waits out rate limits and brief failures, says what it waits for, and
//! never reads a state that is older than a receipt which it has seen. [`L1Client::provider`] puts
//! alloy's contract bindings on top of it. [`TxManager::send_once`] sends a command's call.
//!
//! # Reading the contracts
//!
//! [`L1Reader`] polls L1 with quorum reads and publishes an [`L1View`]. It copies eras, frozen
//! validator sets and forced transactions into the store.
//!
//! * Consensus data is stored only from final L1 blocks, as [`Finality`] defines them, and is
//!   stored before the view shows it.
//! * Stored data is immutable. If L1 later contradicts it, the reader fails with a [`ReaderError`]
//!   and the node must exit.
//! * An L1 outage is not fatal. The view reports it, and the reader keeps retrying.
//!
//! Before a node signs anything, [`L1Reader::check_deployment`] verifies that the contracts match
//! its configuration and genesis. [`check_timing`] rejects settings with which the chain would
//! stall at every epoch. [`ForkContract`] reads hard fork times and signals readiness, and
//! [`BridgeView`] holds the bridge's withdrawal roots and its [`OpenProposal`]. [`RootRecord`]
//! encodes the call that records a root. A bridge that fails after an upgrade does not stop the reader.
//!
//! Chains of different releases differ in what their contracts can do. Callers ask
//! [`ConsensusCapabilities`] and [`BridgeCapabilities`], and never compare versions.
//!
//! # Sending transactions
//!
//! [`TxManager`] sends the transactions of one key, which no other program may use.
//!
//! * **Nonce management.** Each signed transaction is written to a journal, with its nonce and a
//!   *purpose* string, before it is broadcast. After a crash, a call with the same purpose and
//!   content resumes that transaction instead of sending a duplicate. A transaction that is reorged
//!   out is broadcast again. A [`TxTurn`] keeps several nonces in flight, in order.
//! * **Fee bumping.** A transaction that is not mined in time is replaced at the same nonce
//!   (replace-by-fee) with fees at least a tenth higher, or doubled if it has blobs. Fees never
//!   exceed the [`FeePolicy`]; at that limit the transaction waits.
//! * **Cancellation.** L1 mempools do not mix blob and regular transactions of one account. A stuck
//!   transaction of the other kind is replaced with an empty one.
//!
//! Validators take turns to send the calls that anybody may send ([`TakeoverTimer`]). The keeper and the
//! bridge send theirs through a [`MaintenanceSender`].
//!
//! # Blobs
//!
//! [`BlobBundle`] computes the KZG commitments and proofs for EIP-4844 blobs. [`BlobSource`]
//! fetches blobs from beacon nodes and verifies them against their versioned hashes.

mod admin;
mod attesters;
mod backlog;
mod backoff;
mod beginning;
mod blobs;
mod block;
mod bridge_end;
mod broadcast;
mod cached_view;
mod client;
mod compat;
mod config;
mod coordinators;
mod deployment;
mod development;
mod endpoint;
mod endpoints;
mod eras;
mod error;
mod final_state;
mod forced;
mod forks;
mod heads;
mod lag;
mod launch;
mod log_span;
mod maintenance;
mod mined;
mod pace;
mod poller;
mod provider;
mod quorum;
mod rate_limit;
mod reader;
mod root_record;
mod sets;
mod size_limit;
mod takeover;
#[cfg(feature = "test-support")]
pub mod test_support;
mod timing;
mod tip;
mod transport;
mod tx;
mod validators;
mod view;
mod withdrawal_log;
mod withdrawal_roots;

pub use admin::{OpenProposal, watch_proposals};
pub use attesters::{Attestation, AttesterCommittee};
pub use backlog::ForcedBacklog;
pub use beginning::read_beginning;
pub use blobs::{
    Blob, BlobBundle, BlobForm, BlobSource, CommitmentAndProof, KzgError, can_stage, find_staging,
    staged_until, versioned_hash,
};
pub use block::{L1Block, max_transaction_gas};
pub use bridge_end::BridgeStall;
pub use broadcast::Outgoing;
pub use cached_view::stored_owner;
pub use client::{ANY_CHAIN, L1Client, decoder_limits};
pub use compat::{
    BridgeCapabilities, ConsensusCapabilities, LimitedBridge, recovery_end,
    token_bridge_queues_debts, trace_submissions,
};
pub use config::{Finality, L1Config};
pub use coordinators::Coordinators;
pub use deployment::{ContractConfig, read_config};
pub use development::{is_development_chain, is_development_chain_id};
pub use endpoint::{Answer, EndpointStatus, Params, Standing, bounded};
pub use error::{DeploymentError, L1Error, unless_refused};
pub use forced::{FORCED_PAGE, read_forced};
pub use forks::{AnnouncedFork, ContractForks, ForkContract, parameter_change};
pub use launch::LaunchProgress;
pub use log_span::LogSpan;
pub use maintenance::{CallOutcome, MaintenanceError, MaintenanceSender};
pub use mined::{Executed, MinedTransaction};
pub use pace::Pace;
pub use provider::is_oversized;
pub use reader::{L1Reader, ReaderError};
pub use root_record::{RootClaim, RootRecord, newest_settled_batch};
pub use sets::read_set;
pub use size_limit::{SIZE_LIMIT_REMEDY, SizeLimit};
pub use takeover::{TakeoverTimer, keeper_rank, takeover_delay};
pub use timing::{Timing, TimingError, check_timing};
pub use tip::{BatchTip, read_tip};
pub use transport::rpc_client;
pub use tx::{
    Broadcast, FeePolicy, Fees, MAX_TRANSACTION_FEE, MIN_BLOB_FEE, Prices, Queued, Recorder,
    RefundTag, RetryPause, Terms, TxConfig, TxError, TxKey, TxManager, TxOutcome, TxRequest,
    TxStatus, TxTurn, classify_refusal, spare_gas, split_refund_tag,
};
pub use validators::{ValidatorInfo, ValidatorStatus};
pub use view::{ForcedView, L1View};
pub use withdrawal_log::{
    find_withdrawal, store_return, store_withdrawal, stored_return, stored_withdrawal,
};
pub use withdrawal_roots::{BridgeGuard, BridgeView};
