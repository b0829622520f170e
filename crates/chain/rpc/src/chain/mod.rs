//! The chain as clients see it: certified blocks whose state is here.

mod block_logs;
mod blocks;
mod feed;
mod feed_task;
mod headers;
mod logs;
mod milliseconds;
mod reference;
mod state;
mod transactions;

pub(crate) use self::{
    block_logs::{BlockLogs, Matches},
    blocks::{Body, block_rlp, envelope, eth_block, eth_transaction},
    feed::{Feed, Fresh, Listener},
    feed_task::feed,
    headers::{HeaderCache, Sealed},
    logs::{LOG_OVERHEAD, LogFilter, json_size, logs_of, matching_logs},
    milliseconds::{Timed, TimedBlock, TimedHeader, TimedReceipt},
    reference::Reference,
    state::{StateAt, receipts_of},
    transactions::{Found, find, locate},
};
