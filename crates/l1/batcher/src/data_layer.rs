//! Submits batch data to the DA layer. After an interrupted submission it searches for the data
//! before it pays again.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes, keccak256};
use ande_consensus_api::{DataLayer, DataLayerError};
use ande_primitives::DaPointer;
use ande_store::Store;
use ande_util::failpoint::failpoint;
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

use crate::BatcherError;

/// Metadata key of the last submission: the hash of the data and the DA layer's height before it.
const BEGUN: &str = "batcher/layer_put";

type Put = Result<DaPointer, BatcherError>;

/// The running submission, which takes several DA blocks. It continues without a waiter, because a
/// cancelled request would leave it unknown whether the data is included.
#[derive(Debug, Default)]
pub(crate) struct Puts {
    running: Option<(B256, AbortOnDropHandle<Put>)>,
}

impl Puts {
    /// Returns a pointer to `data` once the DA layer has it.
    pub(crate) async fn get_or_start(
        &mut self,
        index: u64,
        data: &Bytes,
        layer: &Arc<dyn DataLayer>,
        store: &Store,
    ) -> Put {
        let key = keccak256(data);
        if self.running.as_ref().is_none_or(|(running, _)| *running != key) {
            let (data, layer, store) = (data.clone(), Arc::clone(layer), store.clone());
            let task = tokio::spawn(async move { put(index, key, &data, &*layer, &store).await });
            self.running = Some((key, AbortOnDropHandle::new(task)));
        }
        let done = match &mut self.running {
            Some((_, task)) => task.await,
            None => return Err(interrupted(index)),
        };
        self.running = None;
        done.unwrap_or_else(|_| Err(interrupted(index)))
    }
}

fn interrupted(index: u64) -> BatcherError {
    let source = DataLayerError::Pending("interrupted".to_owned());
    BatcherError::Layer { index, source }
}

/// Submits data unless the DA layer has it already: an earlier attempt may have lost only its
/// response.
async fn put(index: u64, key: B256, data: &Bytes, layer: &dyn DataLayer, store: &Store) -> Put {
    let failed = |source| BatcherError::Layer { index, source };
    let head = layer.height().await.map_err(failed)?;
    let begun = store.meta(BEGUN).await?.and_then(|bytes| Begun::decode(&bytes));
    if let Some(begun) = begun.filter(|begun| begun.data == key) {
        if begun.is_in_next && head <= begun.after {
            return Err(failed(DataLayerError::Unread(begun.after + 1)));
        }
        match layer.find(data, begun.after, head).await {
            Ok(Some(found)) => {
                info!(
                    batch = index,
                    height = found.height,
                    "batch data is already on the DA layer"
                );
                return Ok(found);
            }
            Ok(None) => {}
            // The DA node may never serve those heights again. Paying twice is better than not
            // posting.
            Err(DataLayerError::Refused(reason)) => {
                info!(
                    batch = index,
                    reason, "resubmitting batch data that may already be on the DA layer"
                );
            }
            Err(error) => return Err(failed(error)),
        }
    }
    store.put_meta(BEGUN, &Begun { data: key, after: head, is_in_next: false }.encode()).await?;
    failpoint("batcher-before-put").await;
    let pointer = layer.put(data, head).await;
    if let Err(DataLayerError::Unread(height)) = pointer {
        let begun = Begun { data: key, after: height.saturating_sub(1), is_in_next: true };
        store.put_meta(BEGUN, &begun.encode()).await?;
    }
    let pointer = pointer.map_err(failed)?;
    info!(
        batch = index,
        height = pointer.height,
        bytes = data.len(),
        "batch data submitted to the DA layer"
    );
    failpoint("batcher-after-put").await;
    Ok(pointer)
}

/// The record that is stored durably before data is submitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Begun {
    data: B256,
    after: u64,
    /// Whether the DA layer has reported that the block after `after` contains the data.
    is_in_next: bool,
}

impl Begun {
    fn encode(self) -> Vec<u8> {
        let mark: &[u8] = if self.is_in_next { &[1] } else { &[] };
        [self.data.as_slice(), &self.after.to_be_bytes(), mark].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (data, rest) = bytes.split_first_chunk::<32>()?;
        let (after, mark) = rest.split_first_chunk()?;
        Some(Self { data: data.into(), after: u64::from_be_bytes(*after), is_in_next: mark == [1] })
    }
}

#[cfg(test)]
mod tests {
    use std::{
        path::Path,
        sync::atomic::{AtomicUsize, Ordering},
    };

    use ande_store::ChainIdentity;

    use super::*;

    /// A DA layer that accepts every submission and fails every search with this error.
    #[derive(Debug)]
    struct Forgetful(fn(String) -> DataLayerError);

    #[async_trait::async_trait]
    impl DataLayer for Forgetful {
        async fn height(&self) -> Result<u64, DataLayerError> {
            Ok(7)
        }

        async fn find(
            &self,
            _: &Bytes,
            _: u64,
            _: u64,
        ) -> Result<Option<DaPointer>, DataLayerError> {
            Err(self.0("pruned".into()))
        }

        async fn put(&self, data: &Bytes, _: u64) -> Result<DaPointer, DataLayerError> {
            Ok(DaPointer::calldata(data))
        }

        async fn get(&self, pointer: &DaPointer) -> Result<Bytes, DataLayerError> {
            Err(DataLayerError::Absent(pointer.height))
        }
    }

    /// A DA layer whose node has synced to a given height, and which includes submissions in block
    /// 20.
    #[derive(Debug)]
    struct Lagging(u64, AtomicUsize);

    #[async_trait::async_trait]
    impl DataLayer for Lagging {
        async fn height(&self) -> Result<u64, DataLayerError> {
            Ok(self.0)
        }

        async fn find(
            &self,
            data: &Bytes,
            after: u64,
            up_to: u64,
        ) -> Result<Option<DaPointer>, DataLayerError> {
            Ok((after + 1..=up_to).contains(&20).then(|| DaPointer::calldata(data)))
        }

        async fn put(&self, _: &Bytes, _: u64) -> Result<DaPointer, DataLayerError> {
            self.1.fetch_add(1, Ordering::Relaxed);
            Err(DataLayerError::Unread(20))
        }

        async fn get(&self, pointer: &DaPointer) -> Result<Bytes, DataLayerError> {
            Err(DataLayerError::Absent(pointer.height))
        }
    }

    async fn store(dir: &Path) -> Store {
        let identity = ChainIdentity {
            l1_chain_id: 1,
            consensus: Default::default(),
            coordinator: Default::default(),
            l2_chain_id: 2,
            genesis_hash: B256::ZERO,
        };
        Store::open(dir, identity).await.unwrap()
    }

    #[tokio::test]
    async fn data_is_paid_for_once_while_the_node_of_the_layer_is_behind() {
        let dir = tempfile::tempdir().unwrap();
        let (store, data) = (store(dir.path()).await, Bytes::from("data"));
        let mut layer = Lagging(0, AtomicUsize::new(0));
        for head in [7, 7, 19, 20] {
            layer.0 = head;
            assert_eq!(put(1, keccak256(&data), &data, &layer, &store).await.is_ok(), head == 20);
        }
        assert_eq!(layer.1.into_inner(), 1);
    }

    #[tokio::test]
    async fn data_is_put_again_only_when_the_layer_will_never_say_whether_it_has_it() {
        let dir = tempfile::tempdir().unwrap();
        let (store, data) = (store(dir.path()).await, Bytes::from("data"));
        let is_put =
            async |layer: Forgetful| put(1, keccak256(&data), &data, &layer, &store).await.is_ok();
        assert!(is_put(Forgetful(DataLayerError::Unreachable)).await, "nothing was begun");
        assert!(!is_put(Forgetful(DataLayerError::Unreachable)).await);
        assert!(is_put(Forgetful(DataLayerError::Refused)).await);
    }

    #[test]
    fn what_was_begun_is_read_again() {
        let begun = Begun { data: B256::repeat_byte(3), after: 77, is_in_next: false };
        assert_eq!(Begun::decode(&begun.encode()), Some(begun));
        assert_eq!(Begun::decode(&begun.encode()[1..]), None);
        assert_eq!(Begun::decode(&[]), None);
    }
}
