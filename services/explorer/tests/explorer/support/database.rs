//! Where the indexes of tests are: in files, or with `SYNOD_POSTGRES=postgres://user@host` each in a database of its own
//! on that server.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

/// Creates the database that belongs to a data directory, unless it is there; `None` where indexes are files.
pub(crate) async fn database_for(data: &Path) -> Option<String> {
    let server = std::env::var("SYNOD_POSTGRES").ok()?;
    let mut hasher = DefaultHasher::new();
    (std::process::id(), data).hash(&mut hasher);
    let name = format!("synod_{:016x}", hasher.finish());
    let url = format!("{server}/postgres");
    let (client, connection) = tokio_postgres::connect(&url, tokio_postgres::NoTls)
        .await
        .expect("the server of SYNOD_POSTGRES");
    let connection = tokio::spawn(connection);
    let sql = "SELECT count(*) FROM pg_database WHERE datname = $1";
    let found = client.query_one(sql, &[&name]).await.expect("an answer");
    if found.get::<_, i64>(0) == 0 {
        let sql = format!("CREATE DATABASE {name}");
        let created = client.batch_execute(&sql).await;
        created.expect("a new database");
    }
    drop(client);
    let _ = connection.await;
    Some(format!("{server}/{name}"))
}
