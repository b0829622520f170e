//! The version of the SQLite library that the binary is linked with.

use sqlx::{Connection as _, SqliteConnection};

use crate::StoreError;

/// Returns the version of the linked SQLite library, such as `3.51.3`.
///
/// # Errors
/// SQLite cannot open an in-memory database.
pub async fn sqlite_version() -> Result<String, StoreError> {
    let read = async {
        let mut connection = SqliteConnection::connect("sqlite::memory:").await?;
        sqlx::query_scalar("SELECT sqlite_version()").fetch_one(&mut connection).await
    };
    read.await.map_err(StoreError::sql("reading the SQLite version"))
}
