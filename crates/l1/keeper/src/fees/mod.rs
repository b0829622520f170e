//! The services for fees: reports, payouts, the recipient of tips, and estimates of spending.

mod daily_rate;
mod payouts;
mod report_watch;
mod spending;
mod tips;

pub use payouts::claim_payouts;
pub use report_watch::watch_fee_reports;
pub use spending::{sample_fee_fund, sample_posting_account};
pub use tips::follow_tip_recipient;
