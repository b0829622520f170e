//! A batch on its way to the settlement chain, and its row in the database.

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{Decodable as _, Encodable as _, RlpDecodable, RlpEncodable};
use ande_primitives::{BatchHeader, Checkpoint, DaPointer, QuorumCertificate};
use sqlx::{SqliteConnection, sqlite::SqliteRow};

use crate::{
    StoreError,
    checksum::{Checksum, KeyBytes, SUM_BYTES},
    sql::{RowReader, to_sql},
};

pub(crate) const TABLE: &str = "batches";
/// What [`decode`] reads.
pub(crate) const COLUMNS: &str =
    "SELECT batch_index, content_hash, start_height, end_height, state, record, data FROM batches ";
/// What [`decode_summary`] reads.
pub(crate) const WITHOUT_DATA: &str =
    "SELECT batch_index, content_hash, start_height, end_height, state, record,
     length(data) AS sealed_bytes FROM batches ";
/// Largest data of a batch: a full set of blobs with room to spare.
const MAX_DATA_BYTES: usize = 4 << 20;

/// How far a batch is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum BatchState {
    /// Cut, and perhaps certified.
    Created = 0,
    /// Its transaction was broadcast.
    Submitted = 1,
    /// In a settlement block that may still be reorganised.
    Included = 2,
    /// In a final settlement block.
    Finalized = 3,
    /// Given up; another attempt makes it [`Created`](Self::Created) again.
    Failed = 4,
}

impl BatchState {
    const ALL: [Self; 5] =
        [Self::Created, Self::Submitted, Self::Included, Self::Finalized, Self::Failed];

    fn from_sql(value: i64) -> Option<Self> {
        usize::try_from(value).ok().and_then(|index| Self::ALL.get(index)).copied()
    }

    /// Whether a batch may go from here to `next`. Staying is allowed; a reorganisation takes an
    /// included batch back; nothing leaves [`Finalized`](Self::Finalized).
    #[must_use]
    pub fn may_become(self, next: Self) -> bool {
        match self {
            Self::Finalized => next == Self::Finalized,
            // Somebody else may have posted the same batch, so it can be found on the settlement
            // chain, final even, from any state.
            _ => true,
        }
    }
}

impl std::fmt::Display for BatchState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Created => "created",
            Self::Submitted => "submitted",
            Self::Included => "included",
            Self::Finalized => "finalized",
            Self::Failed => "failed",
        })
    }
}

/// A batch with everything needed to post it again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchRow<Data = Bytes> {
    /// Its header.
    pub header: BatchHeader,
    /// Where its data is.
    pub da: DaPointer,
    /// Posting attempt.
    pub attempt: u32,
    /// How far it is.
    pub state: BatchState,
    /// Encoded skip records.
    pub skips: Bytes,
    /// Encoded blocks.
    pub data: Data,
    /// Signatures of the committee over the checkpoint.
    pub qc: Option<QuorumCertificate>,
    /// Hash of the settlement transaction that carries it.
    pub l1_tx: Option<B256>,
    /// Settlement block that includes it.
    pub l1_block: Option<u64>,
    /// When it was cut, milliseconds since the Unix epoch.
    pub created_at_ms: u64,
    /// When this row was last written, milliseconds since the Unix epoch.
    pub updated_at_ms: u64,
    /// Why the last attempt failed.
    pub error: Option<String>,
}

/// A batch without its data, which has up to a megabyte.
pub type BatchSummary = BatchRow<DataSize>;

/// Bytes of data that was not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataSize(pub usize);

impl BatchRow {
    /// What validators sign for it.
    #[must_use]
    pub fn checkpoint(&self) -> Checkpoint {
        Checkpoint {
            era: self.header.era,
            epoch: self.header.epoch,
            batch_index: self.header.batch_index,
            attempt: self.attempt,
            parent_batch_hash: self.header.parent_batch_hash,
            content_hash: self.header.content_hash(),
            da_hash: self.da.da_hash(),
        }
    }
}

/// Writes a batch over the one with its number.
pub(crate) async fn write(
    tx: &mut SqliteConnection,
    index: i64,
    content: B256,
    row: &BatchRow,
) -> Result<(), StoreError> {
    if row.data.len() > MAX_DATA_BYTES {
        return Err(StoreError::TooLarge {
            what: "batch data",
            size: row.data.len() as u64,
            limit: MAX_DATA_BYTES as u64,
        });
    }
    let columns = Columns {
        index,
        content,
        start: to_sql("block height", row.header.start_height.0)?,
        end: to_sql("block height", row.header.end_height.0)?,
        state: i64::from(row.state as u8),
    };
    let key = columns.key();
    sqlx::query(
        "INSERT OR REPLACE INTO batches
         (batch_index, content_hash, start_height, end_height, state, record, data)
         VALUES (?, ?, ?, ?, ?, ?, ?)",
    )
    .bind(index)
    .bind(content.to_vec())
    .bind(columns.start)
    .bind(columns.end)
    .bind(columns.state)
    .bind(key.at(TABLE).seal(Record::from_row(row).bytes()))
    .bind(key.at(TABLE).seal(row.data.to_vec()))
    .execute(tx)
    .await
    .map_err(StoreError::sql("write a batch"))?;
    Ok(())
}

struct Columns {
    index: i64,
    content: B256,
    start: i64,
    end: i64,
    state: i64,
}

impl Columns {
    fn key(&self) -> KeyBytes {
        KeyBytes::new()
            .int(self.index)
            .bytes(self.content.as_slice())
            .int(self.start)
            .int(self.end)
            .int(self.state)
    }
}

/// Stored form of everything but the data. Options are lists of at most one element.
#[derive(RlpEncodable, RlpDecodable)]
struct Record {
    header: BatchHeader,
    da: DaPointer,
    attempt: u32,
    skips: Bytes,
    qc: Vec<QuorumCertificate>,
    l1_tx: Vec<B256>,
    l1_block: Vec<u64>,
    created_at_ms: u64,
    updated_at_ms: u64,
    error: Vec<String>,
}

impl Record {
    fn from_row(row: &BatchRow) -> Self {
        Self {
            header: row.header,
            da: row.da,
            attempt: row.attempt,
            skips: row.skips.clone(),
            qc: row.qc.iter().cloned().collect(),
            l1_tx: row.l1_tx.into_iter().collect(),
            l1_block: row.l1_block.into_iter().collect(),
            created_at_ms: row.created_at_ms,
            updated_at_ms: row.updated_at_ms,
            error: row.error.iter().cloned().collect(),
        }
    }

    fn bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.length());
        self.encode(&mut bytes);
        bytes
    }
}

pub(crate) fn decode(row: &SqliteRow) -> Result<BatchRow, StoreError> {
    let row = RowReader { table: TABLE, row };
    decode_with(&row, |checksum, index| Ok(checksum.unseal(index, row.blob("data")?)?.into()))
}

pub(crate) fn decode_summary(row: &SqliteRow) -> Result<BatchSummary, StoreError> {
    let row = RowReader { table: TABLE, row };
    let sealed = row.unsigned32("sealed_bytes")? as usize;
    decode_with(&row, |_, _| Ok(DataSize(sealed.saturating_sub(SUM_BYTES))))
}

/// `data` gets the checksum and the number of the row.
fn decode_with<Data>(
    row: &RowReader<'_>,
    data: impl FnOnce(Checksum<'_>, i64) -> Result<Data, StoreError>,
) -> Result<BatchRow<Data>, StoreError> {
    let columns = Columns {
        index: row.int("batch_index")?,
        content: row.hash("content_hash")?,
        start: row.int("start_height")?,
        end: row.int("end_height")?,
        state: row.int("state")?,
    };
    let key = columns.key();
    let (checksum, index) = (key.at(TABLE), columns.index);
    let record = checksum.unseal(index, row.blob("record")?)?;
    let record = Record::decode(&mut record.as_slice())
        .map_err(|error| checksum.corrupt(index, error.to_string()))?;
    if record.header.content_hash() != columns.content {
        return Err(checksum.corrupt(index, "the header does not match the row"));
    }
    let state = BatchState::from_sql(columns.state)
        .ok_or_else(|| checksum.corrupt(index, format!("unknown state {}", columns.state)))?;
    Ok(BatchRow {
        header: record.header,
        da: record.da,
        attempt: record.attempt,
        state,
        skips: record.skips,
        data: data(checksum, index)?,
        qc: record.qc.into_iter().next(),
        l1_tx: record.l1_tx.into_iter().next(),
        l1_block: record.l1_block.into_iter().next(),
        created_at_ms: record.created_at_ms,
        updated_at_ms: record.updated_at_ms,
        error: record.error.into_iter().next(),
    })
}
