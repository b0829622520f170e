//! Records when each node announces each block.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ande_client::rpc::Hex;
use ande_devnet::Node;
use ande_util::clock::now_ms;
use eyre::Result;
use futures::{SinkExt as _, StreamExt as _};
use serde::Deserialize as _;
use serde_json::Value;
use tokio::task::JoinSet;
use tokio_tungstenite::connect_async;

const SUBSCRIBE: &str =
    r#"{"jsonrpc":"2.0","id":1,"method":"eth_subscribe","params":["newHeads"]}"#;

/// Unix times in milliseconds, by height and node.
type Times = BTreeMap<u64, BTreeMap<usize, u64>>;

/// Subscriptions to `newHeads` on all nodes, which end when this is dropped.
pub(super) struct Heads {
    times: Arc<Mutex<Times>>,
    _tasks: JoinSet<()>,
}

impl Heads {
    pub(super) async fn watch(nodes: &[Node]) -> Result<Self> {
        let (times, mut tasks) = (Arc::<Mutex<Times>>::default(), JoinSet::new());
        for (index, node) in nodes.iter().enumerate() {
            let (mut socket, _) = connect_async(node.ws_url()).await?;
            socket.send(SUBSCRIBE.into()).await?;
            let times = times.clone();
            tasks.spawn(async move {
                while let Some(Ok(message)) = socket.next().await {
                    let now = now_ms();
                    let head: Value =
                        serde_json::from_slice(&message.into_data()).unwrap_or_default();
                    if let Ok(Hex(height)) = Hex::deserialize(&head["params"]["result"]["number"]) {
                        lock(&times).entry(height).or_default().insert(index, now);
                    }
                }
            });
        }
        Ok(Self { times, _tasks: tasks })
    }

    /// Returns when a node announced a block, as a Unix time in milliseconds.
    pub(super) fn announced(&self, node: usize, height: u64) -> Option<u64> {
        lock(&self.times).get(&height)?.get(&node).copied()
    }

    /// Returns the longest time between the first announcements of two blocks, in milliseconds.
    pub(super) fn longest_gap_ms(&self) -> u64 {
        let times = lock(&self.times);
        let first: Vec<_> = times.values().filter_map(|nodes| nodes.values().min()).collect();
        first.windows(2).map(|pair| pair[1].saturating_sub(*pair[0])).max().unwrap_or_default()
    }
}

fn lock(times: &Mutex<Times>) -> MutexGuard<'_, Times> {
    times.lock().unwrap_or_else(PoisonError::into_inner)
}
