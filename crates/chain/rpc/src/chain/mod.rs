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
    blocks::{Body, block_rlp, block_size, envelope, eth_block, eth_transaction},
    feed::{Feed, Fresh, Listener},
    feed_task::feed,
    headers::{HeaderCache, Sealed},
    logs::{LOG_JSON_BYTES, LogFilter, json_size, logs_of},
    milliseconds::{Timed, TimedBlock, TimedHeader, TimedReceipt},
    reference::Reference,
    state::{StateAt, stored_receipts},
    transactions::{Found, find, find_accepted, locate},
};
