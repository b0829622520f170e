//! The documents that methods and endpoints answer with.

mod batch;
mod bridge;
mod bridge_status;
mod certificate;
mod committee;
mod delay;
mod duties;
mod fee_status;
mod fees;
mod forced;
mod millis;
mod problem;
mod readiness;
mod recent_blocks;
mod status;
mod turn;

pub use self::fees::{
    AnnouncedPrice, FeeFund, FeePricing, Fees, LastReport, ScheduledChange, ValidatorFees,
};
pub use self::problem::{Check, Problem, Severity};
pub(crate) use self::{
    batch::{BatchView, TransactionProof, state_name},
    bridge::{DepositView, MessageProof, MessageState, MessageView},
    certificate::CertificateView,
    committee::{CommitteeView, ScheduleEntry},
    forced::{ForcedStatus, ForcedView},
    readiness::Readiness,
    recent_blocks::RecentBlocks,
    status::status,
};
pub use self::{
    bridge_status::{AttesterState, AttesterStatus, BridgeStatus, ProposalStatus, RecordStatus},
    delay::Delay,
    fee_status::FeeStatus,
};
