//! L1 transactions of one key: journaled before they are sent, never lost, never repeated.

mod draft;
mod error;
mod fees;
mod funding;
mod journal;
mod key;
mod manager;
mod offer;
mod once;
mod refund_tag;
mod request;
mod retry;
mod send;
mod turn;
mod watch;

#[cfg(feature = "test-support")]
pub(crate) use draft::decode;
pub use error::TxError;
pub use fees::{FeePolicy, Fees, MAX_TRANSACTION_FEE, MIN_BLOB_FEE, Prices};
pub use journal::Recorder;
pub use key::TxKey;
pub use manager::{TxConfig, TxManager};
pub use once::Terms;
pub use refund_tag::{RefundTag, split_refund_tag};
pub use request::{TxOutcome, TxRequest, TxStatus, spare_gas};
pub use retry::RetryPause;
pub use send::{Broadcast, classify as classify_refusal};
pub use turn::{Queued, TxTurn};
