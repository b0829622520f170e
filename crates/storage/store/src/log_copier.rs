//! Copies SQLite's write-ahead log into the database while writing goes on.
//!
//! SQLite does that itself, inside the write that fills the log. A vote may wait behind that write. The copies that are made
//! here leave it less to do, but it still has to sync the database.

use parking_lot::Mutex;
use sqlx::SqlitePool;

/// Bytes of blocks between two copies. With journal and batches the log has several times as much.
const BLOCK_BYTES: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct LogCopier {
    /// Bytes of the blocks since the last copy began.
    bytes: Mutex<usize>,
}

impl LogCopier {
    /// Notes a committed block, and begins a copy on one of these connections if it is due.
    pub(crate) fn note_block(&self, length: usize, readers: &SqlitePool) {
        let mut bytes = self.bytes.lock();
        *bytes += length;
        if *bytes >= BLOCK_BYTES {
            *bytes = 0;
            tokio::spawn(copy(readers.clone()));
        }
    }
}

/// Waits for no reader or writer, and does nothing while another copy runs.
async fn copy(readers: SqlitePool) {
    if let Err(error) = sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&readers).await {
        tracing::debug!(%error, "background checkpoint of the SQLite WAL failed; leaving it to the writer");
    }
}

#[cfg(test)]
mod tests {
    use sqlx::{Connection as _, SqliteConnection};

    /// Older ones can lose a write when one connection begins the log anew while another copies it: the "WAL-reset bug".
    #[tokio::test]
    async fn sqlite_is_new_enough_for_a_copy_beside_the_writer() {
        let mut connection = SqliteConnection::connect("sqlite::memory:").await.unwrap();
        let version = sqlx::query_scalar("SELECT sqlite_version()").fetch_one(&mut connection);
        let version: String = version.await.unwrap();
        let numbers: Vec<u32> = version.split('.').map(|it| it.parse().unwrap()).collect();
        assert!(numbers >= vec![3, 51, 3], "{version}");
    }
}
