//! The same for asynchronous programs, in any runtime.
//!
//! ```no_run
//! # async fn run() -> raftcs::sql::Result<()> {
//! let mut db = raftcs::sql::aio::Connection::open("127.0.0.1:7001", "shop")?;
//! db.execute("update stock set n = n - 1 where item = ?", ["tea"]).await?;
//! let mut items = db.query("select item from stock", [], |row| row.get(0)).await?;
//! while let Some(item) = items.next().await? {
//!     let item: String = item;
//!     println!("{}", item);
//! }
//! drop(items);
//! db.transaction(|tx| {
//!     Box::pin(async move {
//!         let n: i64 = tx.query_row("select n from stock", [], |row| row.get(0)).await?;
//!         tx.execute("update stock set n = ?", [n + 1]).await
//!     })
//! })
//! .await
//! # }
//! ```
//!
//! Dropping a future cancels it. Whether its statement has happened is then not known.

use crate::sql::rows::Found;
use crate::sql::session::{Session, FROM_NOW_ON};
use crate::sql::{Batch, Column, Error, Follower, Params, Result, Row};
use crate::Client;
use std::future::Future;
use std::ops::{Deref, DerefMut};
use std::pin::Pin;
use std::time::Duration;

/// What a statement will give.
pub type Answer<'c, T> = Pin<Box<dyn Future<Output = Result<T>> + Send + 'c>>;

/// As [`sql::Connection`](crate::sql::Connection).
pub struct Connection {
    session: Session,
}

impl Connection {
    /// `endpoints` are the client addresses of some or all servers, with commas between them.
    pub fn open(endpoints: &str, service: &str) -> Result<Connection> {
        Ok(Connection { session: Session::open(endpoints, service)? })
    }

    /// Over a client that is there: many connections can share one.
    pub fn over(client: &Client, service: &str) -> Result<Connection> {
        Ok(Connection { session: Session::over(client, service)? })
    }

    /// With this time limit for each message.
    pub fn with_timeout(mut self, timeout: Duration) -> Connection {
        self.session.client = self.session.client.with_timeout(timeout);
        self
    }

    /// From now on any member answers what only reads outside a transaction. What others have just
    /// written may be missing.
    pub fn stale(mut self) -> Connection {
        self.session.client = self.session.client.stale();
        self
    }

    /// As [`sql::Connection::with_name`](crate::sql::Connection::with_name).
    pub fn with_name(&mut self, name: &str) -> &mut Connection {
        self.session.name = Some(name.to_owned());
        self
    }

    /// Runs a statement whose rows, if it gives any, are not looked at.
    pub fn execute(&mut self, sql: &str, params: impl Params) -> Answer<'_, ()> {
        let (statement, name) = (Batch::of(sql, params), self.session.name.take());
        Box::pin(async move { self.session.run(&statement?, name).await.map(drop) })
    }

    /// Runs all statements of a text. They take effect together, or not at all.
    pub fn execute_batch(&mut self, sql: &str) -> Answer<'_, ()> {
        self.execute(sql, [])
    }

    /// Runs statements with parameters that take effect together, or not at all.
    pub fn run<'c>(&'c mut self, batch: &'c Batch) -> Answer<'c, ()> {
        let name = self.session.name.take();
        Box::pin(async move { self.session.run_all(batch, name).await })
    }

    /// The first row, as `read` makes it.
    pub fn query_row<'c, T>(
        &'c mut self,
        sql: &str,
        params: impl Params,
        read: impl FnOnce(&Row<'_>) -> Result<T> + Send + 'c,
    ) -> Answer<'c, T> {
        let (statement, name) = (Batch::of(sql, params), self.session.name.take());
        Box::pin(async move {
            let mut found = self.session.run(&statement?, name).await?;
            let row = self.session.next(&mut found);
            let value = row.map_or(Err(Error::QueryReturnedNoRows), |row| read(&row));
            self.session.leave(&found);
            value
        })
    }

    /// The rows, as `read` makes them one by one.
    pub fn query<'c, T, F: FnMut(&Row<'_>) -> Result<T> + Send + 'c>(
        &'c mut self,
        sql: &str,
        params: impl Params,
        read: F,
    ) -> Answer<'c, Rows<'c, F>> {
        let (statement, name) = (Batch::of(sql, params), self.session.name.take());
        Box::pin(async move {
            let found = self.session.run(&statement?, name).await?;
            Ok(Rows { session: &mut self.session, found, read })
        })
    }

    /// As [`sql::Connection::follow`](crate::sql::Connection::follow).
    pub async fn follow(&self, tables: &[&str]) -> Result<Follower> {
        self.session.follow(tables, FROM_NOW_ON).await
    }

    /// As [`sql::Connection::follow_since`](crate::sql::Connection::follow_since).
    pub async fn follow_since(&self, tables: &[&str], version: i64) -> Result<Follower> {
        self.session.follow(tables, version).await
    }

    /// As [`sql::Connection::changes`](crate::sql::Connection::changes).
    pub fn changes(&mut self) -> u64 {
        self.session.changes()
    }

    /// As [`sql::Connection::last_insert_rowid`](crate::sql::Connection::last_insert_rowid).
    pub fn last_insert_rowid(&mut self) -> i64 {
        self.session.last_id()
    }

    /// Is no transaction open?
    pub fn is_autocommit(&self) -> bool {
        !self.session.in_transaction()
    }

    /// As [`sql::Connection::transaction`](crate::sql::Connection::transaction), with a function
    /// that gives a future.
    pub async fn transaction<T>(
        &mut self,
        mut run: impl for<'t> FnMut(&'t mut Connection) -> Answer<'t, T>,
    ) -> Result<T> {
        let mut attempt = 1;
        loop {
            let mut transaction = self.begin().await?;
            let ended = match run(&mut transaction).await {
                Ok(value) => transaction.commit().await.map(|()| value),
                Err(error) => {
                    drop(transaction);
                    Err(error)
                }
            };
            if ended.is_ok() || !self.session.repeats(attempt).await {
                return ended;
            }
            attempt += 1;
        }
    }

    /// Begins a transaction that ends by [`commit`](Transaction::commit).
    pub async fn begin(&mut self) -> Result<Transaction<'_>> {
        self.session.begin("begin").await?;
        Ok(Transaction { connection: self })
    }

    /// The same, and waits for its turn among all who begin like this: for 5 seconds, then it gives up
    /// with [`code::BUSY`](crate::sql::code::BUSY). Others may write meanwhile.
    pub async fn begin_immediate(&mut self) -> Result<Transaction<'_>> {
        self.session.begin("begin immediate").await?;
        Ok(Transaction { connection: self })
    }
}

/// As [`sql::Transaction`](crate::sql::Transaction).
pub struct Transaction<'c> {
    connection: &'c mut Connection,
}

impl Transaction<'_> {
    /// It is over in any case.
    pub async fn commit(mut self) -> Result<()> {
        self.execute("commit", []).await
    }

    pub async fn rollback(mut self) -> Result<()> {
        if self.session.was_rolled_back() {
            return Ok(());
        }
        self.execute("rollback", []).await
    }
}

impl Deref for Transaction<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.connection
    }
}

impl DerefMut for Transaction<'_> {
    fn deref_mut(&mut self) -> &mut Connection {
        self.connection
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        self.session.abandon();
    }
}

/// The rows of a query. A large result comes in parts while they are read.
pub struct Rows<'c, F> {
    session: &'c mut Session,
    found: Found,
    read: F,
}

impl<F> Rows<'_, F> {
    /// None if the statement is none that gives rows.
    pub fn columns(&self) -> &[Column] {
        &self.found.columns
    }

    /// None: that was all.
    pub async fn next<T>(&mut self) -> Result<Option<T>>
    where
        F: FnMut(&Row<'_>) -> Result<T>,
    {
        while self.found.is_cut() {
            self.session.load(&mut self.found).await?;
        }
        self.session.next(&mut self.found).map(|row| (self.read)(&row)).transpose()
    }
}

impl<F> Drop for Rows<'_, F> {
    fn drop(&mut self) {
        self.session.leave(&self.found);
    }
}
