//! What both kinds of connection do: they ask the protocol what is to be sent, and send it.

use crate::msgpack::Reader;
use crate::sql::pause::{pause, pause_after};
use crate::sql::protocol::Protocol;
use crate::sql::rows::{Found, Row};
use crate::sql::{sys, Batch, Error, Follower, Result, ValueRef};
use crate::{status, Call, Client, Options, Outcome, Reply};

const ATTEMPTS: u32 = 30; // of a transaction that meets conflicts
pub(crate) const FROM_NOW_ON: i64 = -1; // instead of a version, for who follows tables

pub(crate) struct Session {
    protocol: Protocol,
    pub client: Client,
    service: String,
    /// Of the next statement. It is taken when that is asked for, as a future may never run.
    pub name: Option<String>,
    /// Has the transaction met one?
    has_conflict: bool,
    /// A `Transaction` exists whose program has not ended it, though an error may have.
    expects_transaction: bool,
    /// Of each statement of the last batch that changed rows.
    changes: Vec<u64>,
    changed_by: u64, // the first result of that batch
    last_id: i64,
    id_by: u64,
    farewell: Option<Call<Reply>>, // nobody waits for its end
}

impl Session {
    pub fn open(endpoints: &str, service: &str) -> Result<Session> {
        // Nothing that a program would miss is lost with the client's session.
        Session::over(&Options::new(endpoints).set("client.expiry", "renew_any").open()?, service)
    }

    pub fn over(client: &Client, service: &str) -> Result<Session> {
        Ok(Session {
            protocol: Protocol::new()?,
            client: client.clone(),
            service: service.to_owned(),
            name: None,
            has_conflict: false,
            expects_transaction: false,
            changes: Vec::new(),
            changed_by: 0,
            last_id: 0,
            id_by: 0,
            farewell: None,
        })
    }

    pub async fn follow(&self, tables: &[&str], since: i64) -> Result<Follower> {
        Follower::begin(&self.client, &self.service, tables, since).await
    }

    /// The result of the last one.
    pub async fn run(&mut self, statements: &Batch, name: Option<String>) -> Result<Found> {
        self.settle()?;
        if self.was_rolled_back() {
            let text = "an earlier error ended the transaction: drop it and begin a new one";
            return Err(Error::Sqlite { code: sys::SQL_MISUSE, statement: 0, text: text.into() });
        }
        if name.is_some() && (self.in_transaction() || !statements.changes_anything) {
            let text = "an idempotency key needs a write statement outside of a transaction";
            return Err(Error::Sqlite { code: sys::SQL_MISUSE, statement: 0, text: text.into() });
        }
        if statements.may_commit {
            self.saw_changes(sys::SQL_SAW_CHANGES_LATER);
        }
        let script = statements.script.as_ref().filter(|_| name.is_none());
        self.protocol.run(script.unwrap_or(&statements.packed))?;
        self.talk(name.as_deref()).await?;
        let mut found = self.read(statements.changes_rows)?;
        if statements.may_commit && found.columns.is_empty() {
            while let Some(row) = found.next() {
                if let [ValueRef::Integer(result), ValueRef::Integer(changes), _] = row.values[..] {
                    self.changes[(result as u64 - self.changed_by) as usize] = changes as u64;
                }
            }
        }
        self.expects_transaction &= self.in_transaction(); // the program may run COMMIT itself
        Ok(found)
    }

    /// As by `OR ROLLBACK`. Further statements of the `Transaction` must not commit by themselves.
    pub fn was_rolled_back(&self) -> bool {
        self.expects_transaction && !self.in_transaction()
    }

    pub async fn run_all(&mut self, batch: &Batch, name: Option<String>) -> Result<()> {
        if batch.count == 0 {
            return Ok(());
        }
        self.run(batch, name).await.map(drop)
    }

    pub async fn begin(&mut self, statement: &str) -> Result<()> {
        self.has_conflict = false;
        let name = self.name.take(); // which is refused
        self.run(&Batch::of(statement, ())?, name).await?;
        self.expects_transaction = true;
        Ok(())
    }

    /// The next part of a large result. After an error there are no more rows.
    pub async fn load(&mut self, found: &mut Found) -> Result<()> {
        found.has_more = false;
        self.settle()?;
        self.protocol.more(found.number)?;
        self.talk(None).await?;
        let seen = found.seen;
        *found = self.read(false)?;
        found.seen = seen;
        Ok(())
    }

    /// The next row of those that are here. The program has seen it with this.
    pub fn next<'a>(&mut self, found: &'a mut Found) -> Option<Row<'a>> {
        let flags = if found.left == 0 { sys::SQL_SAW_END } else { 0 };
        self.protocol.saw(found.number, found.seen + found.left.min(1), flags);
        found.next()
    }

    /// The program does not read on.
    pub fn leave(&mut self, found: &Found) {
        if found.has_more {
            self.protocol.saw(found.number, found.seen, sys::SQL_SAW_ENOUGH);
        }
    }

    pub fn changes(&mut self) -> u64 {
        self.saw_changes(sys::SQL_SAW_CHANGES);
        self.changes.iter().sum()
    }

    fn saw_changes(&mut self, flag: i32) {
        self.protocol.saw(self.changed_by, self.changes.len() as u64, sys::SQL_SAW_BATCH | flag);
    }

    pub fn last_id(&mut self) -> i64 {
        self.protocol.saw(self.id_by, 0, sys::SQL_SAW_LAST_ID);
        self.protocol.last_id()
    }

    pub fn in_transaction(&self) -> bool {
        self.protocol.in_transaction()
    }

    /// After an attempt of a transaction that has failed: is there to be another one? Then it is
    /// time for it now.
    pub async fn repeats(&self, attempt: u32) -> bool {
        let repeats = self.has_conflict && attempt < ATTEMPTS;
        if repeats {
            pause_after(attempt).await;
        }
        repeats
    }

    /// Rolls back, without waiting for the end.
    pub fn abandon(&mut self) {
        self.expects_transaction = false;
        if !self.in_transaction() || self.settle().is_err() {
            return;
        }
        let asked =
            Batch::of("rollback", []).and_then(|rollback| self.protocol.run(&rollback.packed));
        if asked.is_ok() && self.protocol.message().is_some() {
            self.farewell = Some(self.send(None));
        }
    }

    async fn talk(&mut self, name: Option<&str>) -> Result<()> {
        while let Some(time) = self.protocol.message().map(|message| message.pause) {
            pause(time).await;
            let reply = self.send(name).await;
            self.protocol.answer(reply)?;
        }
        Ok(())
    }

    fn send(&self, name: Option<&str>) -> Call<Reply> {
        let message = self.protocol.message().expect("a pending message");
        let client = match (name, message.same) {
            (Some(name), Some(same)) => self.client.with_name_of(name, same),
            _ if self.in_transaction() => self.client.fresh(),
            _ => self.client.clone(),
        };
        let send = if message.is_query { Client::query } else { Client::submit };
        send(&client, &self.service, message.data)
    }

    /// Answers what nobody has waited for: a future that was dropped has cancelled its message.
    fn settle(&mut self) -> Result<()> {
        while let Some(message) = self.protocol.message() {
            let outcome = if message.is_query { Outcome::NotApplied } else { Outcome::Unknown };
            let error = crate::Error::refusal(status::ERR_CANCELLED, "");
            self.protocol.answer(Err(crate::Error { outcome, ..error }))?;
        }
        Ok(())
    }

    fn read(&mut self, changes_rows: bool) -> Result<Found> {
        let results = self.protocol.results();
        self.has_conflict |= matches!(results, Err(Error::Conflict));
        let results = results?;
        let mut reader = Reader(results.data);
        let numbers = results.number..results.number + u64::from(results.count);
        let found: Option<Vec<Found>> =
            numbers.clone().map(|number| Found::read(&mut reader, number)).collect();
        let mut found = found.unwrap_or_default();
        if changes_rows {
            self.changes = found.iter().map(|result| result.changes).collect();
            self.changed_by = numbers.start;
        }
        for result in &found {
            let is_new = changes_rows || result.last_id != self.last_id;
            if result.last_id != 0 && is_new {
                self.last_id = result.last_id;
                self.id_by = result.number;
            }
        }
        found.pop().ok_or_else(|| {
            crate::Error::refusal(crate::sys::ERR_MALFORMED, "malformed SQL result")
                .into()
        })
    }
}
