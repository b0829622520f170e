//! Settings of the sequencer, already checked by the node's configuration.

use std::time::Duration;

use crate::{ClockTolerance, Ordering};
use alloy_primitives::Address;
use ande_execution::COURIER;
use ande_primitives::{CLOCK_AHEAD_MS, MAX_BLOCK_BYTES, MAX_BLOCK_TRANSACTIONS};
use ande_txpool::SigningChain;
use ande_util::clock::Scheduled;
use tokio::sync::watch;

/// Settings for building and validating blocks.
#[derive(Clone, Debug)]
pub struct SequencerConfig {
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Whether blocks may have legacy transactions without a chain id; must be equal on all validators.
    pub takes_unprotected: bool,
    /// The L1 bridge contract that the genesis names. Its items in the forced queue are messages
    /// for the gate, such as deposits.
    pub bridge: Option<Address>,
    /// The account that gets the tips of this node's blocks from Prague on, in place of the signer.
    pub fee_recipient: watch::Receiver<Option<Address>>,
    /// Target time between blocks.
    pub block_time: Scheduled<Duration>,
    /// Maximum time without a block on an idle chain.
    pub heartbeat: Scheduled<Duration>,
    /// Maximum number of transactions in a block that this node builds.
    pub max_block_transactions: usize,
    /// Most bytes of RLP-encoded transactions in a block. A larger proposal is invalid, so it must
    /// be equal on all validators: a block that no batch can hold could never be settled.
    pub max_block_bytes: Scheduled<usize>,
    /// Size of unposted blocks above which this node shrinks its blocks (DA throttling).
    pub max_unposted_bytes: usize,
    /// Size of unposted blocks above which this node ends a block where the batch is full.
    pub fill_from_bytes: usize,
    /// Order inside blocks; must be equal on all validators.
    pub ordering: Ordering,
    /// How far from the local clock a proposal's timestamp may be before this node abstains.
    pub clock_tolerance: ClockTolerance,
    /// How long this node waits after a forced transaction is final on L1 before it proposes the
    /// transaction, if some validators have not reported reading it.
    pub forced_settling: Duration,
    /// Whether each block that this node builds or votes for has a second of its own, which external
    /// execution clients insist on. For block times of at least a second.
    pub own_second: Scheduled<bool>,
    /// Whether this node also validates the forced transactions of certified blocks against the
    /// queue, as an attester must. Other nodes believe the quorum.
    pub audits_forced: bool,
    /// Whether this node prevotes nil on a block that omits a due entry of its inclusion list.
    pub enforces_lists: Scheduled<bool>,
}

impl SequencerConfig {
    /// Defaults for a chain.
    #[must_use]
    pub fn new(l2_chain_id: u64) -> Self {
        Self {
            l2_chain_id,
            takes_unprotected: false,
            bridge: None,
            fee_recipient: watch::channel(None).1,
            block_time: Duration::from_secs(2).into(),
            heartbeat: Duration::from_secs(10).into(),
            max_block_transactions: MAX_BLOCK_TRANSACTIONS,
            max_block_bytes: (MAX_BLOCK_BYTES / 2).into(),
            fill_from_bytes: 0,
            max_unposted_bytes: 64 << 20,
            ordering: Ordering::Arrival,
            clock_tolerance: ClockTolerance {
                ahead: Duration::from_millis(CLOCK_AHEAD_MS),
                behind: Duration::from_secs(15),
            },
            forced_settling: Duration::from_secs(4),
            own_second: false.into(),
            audits_forced: false,
            enforces_lists: false.into(),
        }
    }

    /// For which chain transactions must be signed.
    pub(crate) fn signing_chain(&self) -> SigningChain {
        SigningChain {
            id: self.l2_chain_id,
            or_any: self.takes_unprotected,
            courier: self.bridge.map(|_| COURIER),
        }
    }
}
