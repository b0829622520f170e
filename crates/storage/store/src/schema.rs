//! The database schema, and the check that no newer version has written the database.

use std::path::Path;

use sqlx::{
    SqlSafeStr as _, SqlitePool,
    migrate::{Migration, MigrationType, Migrator},
};

use crate::{STORAGE_VERSION, StoreError, meta};

/// The migrations, oldest first. They are listed by hand, because `sqlx::migrate!` would compile
/// SQLite a second time, for the macro.
pub(crate) fn schema() -> Migrator {
    let files = [
        ("initial", include_str!("../migrations/0001_initial.sql")),
        ("forced", include_str!("../migrations/0002_forced.sql")),
        ("checkpoints", include_str!("../migrations/0003_checkpoints.sql")),
        ("drop_outbox", include_str!("../migrations/0004_drop_outbox.sql")),
    ];
    let migration = |(version, (name, sql)): (i64, (&'static str, &'static str))| {
        Migration::new(version, name.into(), MigrationType::Simple, sql.into_sql_str(), false)
    };
    Migrator::with_migrations((1..).zip(files).map(migration).collect())
}

/// Rejects a database that a newer version has written. Returns false for a database that is not
/// bound to a chain yet.
pub(crate) async fn check_version(pool: &SqlitePool, database: &Path) -> Result<bool, StoreError> {
    let Some(found) = meta::storage_version(pool, database).await? else { return Ok(false) };
    if found > STORAGE_VERSION {
        return Err(StoreError::NewerVersion { found });
    }
    let found: i64 = sqlx::query_scalar("SELECT COALESCE(MAX(version), 0) FROM _sqlx_migrations")
        .fetch_one(pool)
        .await
        .map_err(StoreError::sql("read the schema version"))?;
    let known = schema().iter().map(|migration| migration.version).max().unwrap_or(0);
    if found > known { Err(StoreError::NewerSchema { found, known }) } else { Ok(true) }
}
