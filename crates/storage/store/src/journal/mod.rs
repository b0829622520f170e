//! The journal of acknowledged transactions that are in no block.
//!
//! One task owns it. Requests that arrive while a transaction is being made durable are written
//! together in the next one, many in one row, so the cost of durability is shared. A row is removed
//! when none of its transactions is pending any more; rows with few pending ones are rewritten.

mod contents;
mod rows;

use alloy_primitives::{B256, Bytes, map::B256Set};
use ande_primitives::{MAX_TRANSACTION_BYTES, with_causes};
use parking_lot::Mutex;
use sqlx::SqlitePool;
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

pub use self::rows::MAX_JOURNAL_GROUP_BYTES;
use self::{
    contents::Contents,
    rows::{delete_rows, groups, insert_row, read_row, row_ids},
};
use crate::{Store, StoreError};

/// Largest journal: well above what a pool holds, so that only a fault reaches it.
pub const MAX_JOURNAL_BYTES: usize = 512 << 20;
/// Requests that may wait; more callers wait for a place.
const QUEUE: usize = 1024;
/// Bytes gathered for one database transaction.
const GATHER_BYTES: usize = 8 << 20;
/// Finished rows that may wait for the next write to remove them.
const MAX_DEAD_ROWS: usize = 64;

type Ack = oneshot::Sender<Result<(), StoreError>>;

enum Request {
    Append(Vec<(B256, Bytes)>, Ack),
    Prune(Box<dyn FnOnce() -> Vec<B256> + Send>, Ack),
    Load(oneshot::Sender<Result<Vec<(B256, Bytes)>, StoreError>>),
}

/// Handle of the journal's task.
#[derive(Debug)]
pub(crate) struct Journal {
    queue: Mutex<Option<mpsc::Sender<Request>>>,
    task: Mutex<Option<JoinHandle<()>>>,
}

impl Store {
    /// Stores transactions with their hashes; durable on return. Those already stored cost nothing.
    /// Concurrent calls share one write.
    ///
    /// # Errors
    /// A transaction is too long, the journal is full, or the database cannot be written; then none
    /// of the given ones may be acknowledged.
    pub async fn journal_append(&self, raws: &[(B256, Bytes)]) -> Result<(), StoreError> {
        if let Some((_, raw)) = raws.iter().find(|(_, raw)| raw.len() > MAX_TRANSACTION_BYTES) {
            return Err(StoreError::TooLarge {
                what: "a transaction",
                size: raw.len() as u64,
                limit: MAX_TRANSACTION_BYTES as u64,
            });
        }
        let (ack, done) = oneshot::channel();
        self.inner.journal.send(Request::Append(raws.to_vec(), ack)).await?;
        done.await.map_err(|_| StoreError::Closed)?
    }

    /// The stored transactions that are in no block, in the order in which they were stored. Forgets the others: after
    /// a start all that a row has counts as pending again.
    ///
    /// # Errors
    /// The database fails or a row is damaged.
    pub async fn journal_load(&self) -> Result<Vec<Bytes>, StoreError> {
        let (ack, done) = oneshot::channel();
        self.inner.journal.send(Request::Load(ack)).await?;
        let stored = done.await.map_err(|_| StoreError::Closed)??;
        let hashes: Vec<B256> = stored.iter().map(|(hash, _)| *hash).collect();
        let included = self.included(&hashes).await?;
        let (mut gone, mut pending) = (Vec::new(), Vec::new());
        for ((hash, raw), included) in stored.into_iter().zip(included) {
            if included {
                gone.push(hash);
            } else {
                pending.push(raw);
            }
        }
        self.journal_prune(|| gone).await?;
        Ok(pending)
    }

    /// Forgets transactions. They may come back from [`journal_load`](Self::journal_load) after a
    /// crash, unless they are in the chain. `gone` names them when it is the turn of this call: what is
    /// appended after that moment stays.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn journal_prune(
        &self,
        gone: impl FnOnce() -> Vec<B256> + Send + 'static,
    ) -> Result<(), StoreError> {
        let (ack, done) = oneshot::channel();
        self.inner.journal.send(Request::Prune(Box::new(gone), ack)).await?;
        done.await.map_err(|_| StoreError::Closed)?
    }
}

impl Journal {
    pub(crate) async fn start(
        writer: SqlitePool,
        readers: &SqlitePool,
    ) -> Result<Self, StoreError> {
        let mut owner = Owner { writer, contents: Contents::default() };
        for id in row_ids(readers).await? {
            owner.contents.adopt(id, &read_row(readers, id).await?);
        }
        let (sender, receiver) = mpsc::channel(QUEUE);
        let task = tokio::spawn(owner.run(receiver));
        Ok(Self { queue: Mutex::new(Some(sender)), task: Mutex::new(Some(task)) })
    }

    async fn send(&self, request: Request) -> Result<(), StoreError> {
        let queue = self.queue.lock().clone().ok_or(StoreError::Closed)?;
        queue.send(request).await.map_err(|_| StoreError::Closed)
    }

    /// Answers what waits, then ends the task.
    pub(crate) async fn close(&self) {
        drop(self.queue.lock().take());
        let task = self.task.lock().take();
        if let Some(task) = task
            && task.await.is_err()
        {
            tracing::error!("the task of the transaction journal panicked");
        }
    }
}

#[derive(Debug)]
struct Owner {
    writer: SqlitePool,
    contents: Contents,
}

impl Owner {
    async fn run(mut self, mut queue: mpsc::Receiver<Request>) {
        while let Some(first) = queue.recv().await {
            let mut appends = Vec::new();
            let mut bytes = 0;
            let mut next = Some(first);
            // Requests are answered in order; appends next to each other become one write.
            while let Some(request) = next {
                match request {
                    Request::Append(raws, ack) => {
                        bytes += raws.iter().map(|(_, raw)| raw.len()).sum::<usize>();
                        appends.push((raws, ack));
                    }
                    other => {
                        self.append(std::mem::take(&mut appends)).await;
                        self.answer(other).await;
                        break;
                    }
                }
                next = if bytes < GATHER_BYTES { queue.try_recv().ok() } else { None };
            }
            self.append(appends).await;
        }
        if let Err(error) = self.remove_dead().await {
            tracing::warn!(%error, "cannot prune the transaction journal; finished rows stay until the next start");
        }
        // A checkpoint of the log would only delay the end; the next open replays it.
    }

    async fn answer(&mut self, request: Request) {
        // A caller that stopped waiting needs no answer.
        match request {
            Request::Append(raws, ack) => self.append(vec![(raws, ack)]).await,
            Request::Prune(gone, ack) => drop(ack.send(self.prune(&gone()).await)),
            Request::Load(ack) => drop(ack.send(self.load().await)),
        }
    }

    async fn append(&mut self, requests: Vec<(Vec<(B256, Bytes)>, Ack)>) {
        if requests.is_empty() {
            return;
        }
        let mut seen = B256Set::default();
        let mut fresh = Vec::new();
        let mut acks = Vec::with_capacity(requests.len());
        for (raws, ack) in requests {
            fresh
                .extend(raws.into_iter().filter(|(hash, _)| {
                    self.contents.row_of(hash).is_none() && seen.insert(*hash)
                }));
            acks.push(ack);
        }
        let result = if fresh.is_empty() { Ok(()) } else { self.write(fresh).await };
        let failure = result.err().map(|error| {
            tracing::error!(error = %with_causes(&error), "the transaction journal cannot be written");
            with_causes(&error)
        });
        for ack in acks {
            let answer = match &failure {
                None => Ok(()),
                Some(reason) => Err(StoreError::Journal(reason.clone())),
            };
            // A caller that stopped waiting needs no answer.
            let _ = ack.send(answer);
        }
    }

    async fn write(&mut self, fresh: Vec<(B256, Bytes)>) -> Result<(), StoreError> {
        let size: usize = fresh.iter().map(|(_, raw)| raw.len()).sum();
        let stored = self.contents.bytes();
        if stored + size > MAX_JOURNAL_BYTES {
            return Err(StoreError::TooLarge {
                what: "the transaction journal",
                size: (stored + size) as u64,
                limit: MAX_JOURNAL_BYTES as u64,
            });
        }
        let groups = groups(&fresh);
        if groups.len() == 1 && self.contents.dead.is_empty() {
            // One statement commits by itself, which saves two ways to the database's thread and back.
            let id = insert_row(&self.writer, &fresh).await?;
            self.contents.adopt(id, &fresh);
            return Ok(());
        }
        let failed = || StoreError::sql("write the transaction journal");
        let mut tx = self.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let dead = std::mem::take(&mut self.contents.dead);
        delete_rows(&mut tx, &dead).await?;
        let mut written = Vec::new();
        for group in groups {
            written.push((insert_row(&mut *tx, group).await?, group));
        }
        tx.commit().await.map_err(failed())?;
        for (id, group) in written {
            self.contents.adopt(id, group);
        }
        Ok(())
    }

    async fn prune(&mut self, gone: &[B256]) -> Result<(), StoreError> {
        gone.iter().for_each(|hash| self.contents.finish(hash));
        if let Some(old) = self.contents.to_rewrite() {
            self.rewrite(&old).await
        } else if self.contents.dead.len() > MAX_DEAD_ROWS {
            self.remove_dead().await
        } else {
            Ok(())
        }
    }

    async fn remove_dead(&mut self) -> Result<(), StoreError> {
        if self.contents.dead.is_empty() {
            return Ok(());
        }
        let failed = || StoreError::sql("prune the transaction journal");
        let mut tx = self.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        delete_rows(&mut tx, &self.contents.dead).await?;
        tx.commit().await.map_err(failed())?;
        self.contents.dead.clear();
        Ok(())
    }

    /// Moves the pending transactions of mostly finished rows into new rows.
    async fn rewrite(&mut self, old: &[i64]) -> Result<(), StoreError> {
        let failed = || StoreError::sql("rewrite the transaction journal");
        let mut tx = self.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let mut kept = Vec::new();
        for id in old {
            for (hash, raw) in read_row(&mut *tx, *id).await? {
                if self.contents.row_of(&hash) == Some(*id) {
                    kept.push((hash, raw));
                }
            }
        }
        delete_rows(&mut tx, old).await?;
        delete_rows(&mut tx, &self.contents.dead).await?;
        let mut written = Vec::new();
        for group in groups(&kept) {
            written.push((insert_row(&mut *tx, group).await?, group));
        }
        tx.commit().await.map_err(failed())?;
        // First the old rows end: a new one may have got the id of one of them.
        kept.iter().for_each(|(hash, _)| self.contents.finish(hash));
        self.contents.dead.clear();
        for (id, group) in written {
            self.contents.adopt(id, group);
        }
        Ok(())
    }

    async fn load(&self) -> Result<Vec<(B256, Bytes)>, StoreError> {
        let mut stored = Vec::new();
        for id in self.contents.rows() {
            let row = read_row(&self.writer, id).await?;
            stored
                .extend(row.into_iter().filter(|(hash, _)| self.contents.row_of(hash) == Some(id)));
        }
        Ok(stored)
    }
}
