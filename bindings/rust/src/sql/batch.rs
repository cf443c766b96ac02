//! Statements that are sent together.

use crate::msgpack::{pack_bytes, STR};
use crate::sql::protocol::changes_of;
use crate::sql::{sys, Params, Result};

/// Statements that take effect together, or not at all:
///
/// ```no_run
/// # fn main() -> raftcs::sql::Result<()> {
/// # let db = raftcs::sql::Connection::open("127.0.0.1:7001", "shop")?;
/// let mut batch = raftcs::sql::Batch::new();
/// for (item, n) in [("tea", 3), ("salt", 5)] {
///     batch.add("insert into stock values (?, ?)", (item, n))?;
/// }
/// db.run(&batch)?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Batch {
    /// [[sql, parameters], ...]
    pub(crate) packed: Vec<u8>,
    pub(crate) count: u32,
    pub(crate) changes_rows: bool,
    pub(crate) changes_anything: bool,
    pub(crate) may_commit: bool,
    /// The packed text, if the batch is one text of several statements without parameters.
    pub(crate) script: Option<Vec<u8>>,
}

impl Default for Batch {
    fn default() -> Batch {
        let packed = vec![0xdd, 0, 0, 0, 0];
        Batch {
            packed,
            count: 0,
            changes_rows: false,
            changes_anything: false,
            may_commit: false,
            script: None,
        }
    }
}

impl Batch {
    pub fn new() -> Batch {
        Batch::default()
    }

    /// One statement.
    pub(crate) fn of(sql: &str, params: impl Params) -> Result<Batch> {
        let mut batch = Batch::new();
        batch.add(sql, params)?;
        if sql.contains(';') {
            let mut script = Vec::new();
            pack_bytes(&mut script, STR, sql.as_bytes());
            let values = &batch.packed[6 + script.len()..]; // after two array headers and the text
            batch.script = (values == [0x90]).then_some(script);
        }
        Ok(batch)
    }

    /// One more statement.
    pub fn add(&mut self, sql: &str, params: impl Params) -> Result<()> {
        let end = self.packed.len();
        self.packed.push(0x92);
        pack_bytes(&mut self.packed, STR, sql.as_bytes());
        if let Err(error) = params.pack(&mut self.packed) {
            self.packed.truncate(end);
            return Err(error);
        }
        self.count += 1;
        self.packed[1..5].copy_from_slice(&self.count.to_be_bytes());
        let (kind, changes_anything) = changes_of(sql);
        self.changes_rows |= kind == sys::SQL_KIND_COMMAND;
        self.may_commit = kind == sys::SQL_KIND_COMMIT || kind == sys::SQL_KIND_RELEASE;
        self.changes_anything |= changes_anything;
        Ok(())
    }
}
