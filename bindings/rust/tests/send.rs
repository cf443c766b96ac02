//! Multi-threaded runtimes spawn only futures that are `Send`. The compiler is the check here: older
//! versions of Rust count even the arguments that an awaited call has consumed.

use raftcs::sql::aio::{Answer, Connection};
use raftcs::sql::{Batch, Value};

pub fn every_sql_call_is_send(db: &mut Connection) -> Answer<'_, ()> {
    Box::pin(async move {
        db.execute("select 1", []).await?;
        db.execute("select ?, ?", ("tea", 3)).await?;
        db.execute("select :n", [(":n", Value::Integer(3))]).await?;
        db.execute_batch("select 1").await?;
        db.run(&Batch::new()).await?;
        let _: i64 = db.query_row("select 1", [], |row| row.get(0)).await?;
        let _: Option<i64> = db.query("select 1", [], |row| row.get(0)).await?.next().await?;
        db.begin().await?.commit().await?;
        db.begin_immediate().await?.rollback().await?;
        db.follow(&["stock"]).await?.next_change().await?;
        db.follow_since(&["stock"], 1).await?;
        db.transaction(|tx| tx.execute("select 1", [])).await
    })
}
