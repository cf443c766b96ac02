//! A connection that blocks.

use crate::sql::rows::Found;
use crate::sql::session::{Session, FROM_NOW_ON};
use crate::sql::{Batch, Column, Error, Follower, Params, Result, Row};
use crate::{block_on, Client};
use std::cell::{RefCell, RefMut};
use std::ops::Deref;
use std::time::Duration;

/// The database of a service. Each call blocks until its end; [`aio`](crate::sql::aio) has the same
/// for asynchronous programs.
pub struct Connection {
    session: RefCell<Session>,
}

impl Connection {
    /// `endpoints` are the client addresses of some or all servers, with commas between them.
    pub fn open(endpoints: &str, service: &str) -> Result<Connection> {
        Session::open(endpoints, service).map(Connection::of)
    }

    /// Over a client that is there: many connections can share one.
    pub fn over(client: &Client, service: &str) -> Result<Connection> {
        Session::over(client, service).map(Connection::of)
    }

    fn of(session: Session) -> Connection {
        Connection { session: RefCell::new(session) }
    }

    /// With this time limit for each message.
    pub fn with_timeout(mut self, timeout: Duration) -> Connection {
        let session = self.session.get_mut();
        session.client = session.client.with_timeout(timeout);
        self
    }

    /// From now on any member answers what only reads outside a transaction. What others have just
    /// written may be missing.
    pub fn stale(mut self) -> Connection {
        let session = self.session.get_mut();
        session.client = session.client.stale();
        self
    }

    /// For the next call, which changes something outside a transaction. It runs once under this name,
    /// whoever runs it again, from any process: each gets the first result, for a day. Another
    /// statement with the name fails with MISUSE.
    ///
    /// ```no_run
    /// # fn main() -> raftcs::sql::Result<()> {
    /// # let db = raftcs::sql::Connection::open("127.0.0.1:7001", "shop")?;
    /// db.with_name("order-4711").execute("insert into orders values (?)", [4711])?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn with_name(&self, name: &str) -> &Connection {
        self.session().name = Some(name.to_owned());
        self
    }

    /// Never while a function of the program runs, which may use the connection.
    fn session(&self) -> RefMut<'_, Session> {
        self.session.borrow_mut()
    }

    fn start(&self, sql: &str, params: impl Params) -> Result<Found> {
        let name = self.session().name.take();
        let statement = Batch::of(sql, params)?;
        block_on(self.session().run(&statement, name))
    }

    /// Runs a statement whose rows, if it gives any, are not looked at.
    pub fn execute(&self, sql: &str, params: impl Params) -> Result<()> {
        self.start(sql, params).map(drop)
    }

    /// Runs all statements of a text. They take effect together, or not at all, unless the text
    /// begins or ends transactions itself.
    pub fn execute_batch(&self, sql: &str) -> Result<()> {
        self.execute(sql, [])
    }

    /// Runs statements with parameters that take effect together, or not at all.
    pub fn run(&self, batch: &Batch) -> Result<()> {
        let name = self.session().name.take();
        block_on(self.session().run_all(batch, name))
    }

    /// The first row, as `read` makes it.
    pub fn query_row<T>(
        &self,
        sql: &str,
        params: impl Params,
        read: impl FnOnce(&Row<'_>) -> Result<T>,
    ) -> Result<T> {
        let mut found = self.start(sql, params)?;
        let row = self.session().next(&mut found);
        let value = row.map_or(Err(Error::QueryReturnedNoRows), |row| read(&row));
        self.session().leave(&found);
        value
    }

    /// The rows, as `read` makes them one by one.
    pub fn query<T, F: FnMut(&Row<'_>) -> Result<T>>(
        &self,
        sql: &str,
        params: impl Params,
        read: F,
    ) -> Result<Rows<'_, F>> {
        Ok(Rows { found: self.start(sql, params)?, connection: self, read })
    }

    /// The changes of these tables, or with `[]` of all, as others commit them, from now on. It has a
    /// session of its own. Since version 2 of the service.
    pub fn follow(&self, tables: &[&str]) -> Result<Follower> {
        block_on(self.session().follow(tables, FROM_NOW_ON))
    }

    /// The same from each change on that comes after the one with this version.
    pub fn follow_since(&self, tables: &[&str], version: i64) -> Result<Follower> {
        block_on(self.session().follow(tables, version))
    }

    /// How many rows the last INSERT, UPDATE or DELETE has changed, or the last [`Batch`]. In a
    /// transaction this counts as read, and so can be a conflict.
    pub fn changes(&self) -> u64 {
        self.session().changes()
    }

    /// The number of the row that was inserted last, or 0. In a transaction this counts as read.
    pub fn last_insert_rowid(&self) -> i64 {
        self.session().last_id()
    }

    /// Is no transaction open?
    pub fn is_autocommit(&self) -> bool {
        !self.session().in_transaction()
    }

    /// Runs a function as a transaction, again after each conflict, at most 30 times. What it does
    /// elsewhere, such as sending a mail, it then does again too. When it gives an error, nothing
    /// has happened.
    pub fn transaction<T>(&mut self, mut run: impl FnMut(&Connection) -> Result<T>) -> Result<T> {
        let mut attempt = 1;
        loop {
            let transaction = self.begin()?;
            let ended = run(&transaction).and_then(|value| transaction.commit().map(|()| value));
            if ended.is_ok() || !block_on(self.session().repeats(attempt)) {
                return ended;
            }
            attempt += 1;
        }
    }

    /// Begins a transaction that ends by [`commit`](Transaction::commit).
    pub fn begin(&mut self) -> Result<Transaction<'_>> {
        self.begin_by("begin")
    }

    /// The same, and waits for its turn among all who begin like this: for 5 seconds, then it gives up
    /// with [`code::BUSY`](crate::sql::code::BUSY). Others may write meanwhile.
    pub fn begin_immediate(&mut self) -> Result<Transaction<'_>> {
        self.begin_by("begin immediate")
    }

    fn begin_by(&mut self, statement: &str) -> Result<Transaction<'_>> {
        block_on(self.session().begin(statement))?;
        Ok(Transaction { connection: self })
    }
}

/// A transaction: a connection whose statements take effect by [`commit`](Transaction::commit), all
/// or none. Dropped before that it is rolled back.
pub struct Transaction<'c> {
    connection: &'c Connection,
}

impl Transaction<'_> {
    /// It is over in any case. After an error nothing has happened, unless the error
    /// [`may_have_happened`](Error::may_have_happened).
    pub fn commit(self) -> Result<()> {
        self.execute("commit", [])
    }

    pub fn rollback(self) -> Result<()> {
        if self.session().was_rolled_back() {
            return Ok(());
        }
        self.execute("rollback", [])
    }
}

impl Deref for Transaction<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.connection
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        self.connection.session().abandon();
    }
}

/// The rows of a query. A large result comes in parts while they are read.
pub struct Rows<'c, F> {
    connection: &'c Connection,
    found: Found,
    read: F,
}

impl<F> Rows<'_, F> {
    /// None if the statement is none that gives rows.
    pub fn columns(&self) -> &[Column] {
        &self.found.columns
    }
}

impl<T, F: FnMut(&Row<'_>) -> Result<T>> Iterator for Rows<'_, F> {
    type Item = Result<T>;

    fn next(&mut self) -> Option<Result<T>> {
        while self.found.is_cut() {
            if let Err(error) = block_on(self.connection.session().load(&mut self.found)) {
                return Some(Err(error));
            }
        }
        let row = self.connection.session().next(&mut self.found)?;
        Some((self.read)(&row))
    }
}

impl<F> Drop for Rows<'_, F> {
    fn drop(&mut self) {
        self.connection.session().leave(&self.found);
    }
}
