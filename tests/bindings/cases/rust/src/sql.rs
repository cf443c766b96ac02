//! The verbs of sql.txt.

use crate::{bytes, ok, word};
use raftcs::sql::{
    aio, code, Batch, ChangeKind, Connection, Error, Follower, Result, Row, Value, ValueRef,
};
use raftcs::{block_on, Client};
use std::collections::HashMap;

/// A blocking and an asynchronous connection. Verbs that are not tied to one run on both.
struct Database {
    blocking: Connection,
    asynchronous: aio::Connection,
    changes: Option<Follower>,
}

#[derive(Default)]
pub struct Databases(HashMap<String, Database>);

fn text(words: &[&str]) -> String {
    let words: Vec<_> = words.iter().map(|word| String::from_utf8(bytes(word)).unwrap()).collect();
    words.join(" ")
}

fn value(word: &str) -> Value {
    let raw = || bytes(&word[2..]);
    let text = || String::from_utf8(raw()).unwrap();
    match word.as_bytes()[0] {
        b'i' => Value::Integer(text().parse().unwrap()),
        b'r' => Value::Real(text().parse().unwrap()),
        b't' => Value::Text(text()),
        b'b' => Value::Blob(raw()),
        _ => Value::Null,
    }
}

fn row_text(row: &Row<'_>) -> Result<String> {
    let values = (0..row.columns().len()).map(|at| {
        Ok(match row.get_ref(at)? {
            ValueRef::Null => "-".to_owned(),
            ValueRef::Integer(value) => format!("i:{}", value),
            ValueRef::Real(value) => format!("r:{}", value),
            ValueRef::Text(value) => format!("t:{}", word(value)),
            ValueRef::Blob(value) => format!("b:{}", word(value)),
        })
    });
    Ok(values.collect::<Result<Vec<_>>>()?.join(","))
}

fn run(db: &Connection, words: &[&str]) -> Result<String> {
    let at = words.iter().position(|word| *word == ";").unwrap_or(words.len());
    let (sql, values) = (text(&words[..at]), words.get(at + 1..).unwrap_or_default());
    let named: Vec<_> = values.iter().filter_map(|word| word.split_once('=')).collect();
    let rows = if named.is_empty() {
        let values: Vec<_> = values.iter().map(|word| value(word)).collect();
        db.query(&sql, &values[..], row_text)?
    } else {
        let values: Vec<_> = named.iter().map(|(name, word)| (*name, value(word))).collect();
        db.query(&sql, &values[..], row_text)?
    };
    if rows.columns().is_empty() {
        return Ok(format!("changes {}", db.changes()));
    }
    let rows = rows.collect::<Result<Vec<_>>>()?;
    Ok(if rows.is_empty() { "none".to_owned() } else { rows.join(" ") })
}

/// Runs a statement with an idempotency key, and then repeats it on the asynchronous connection.
fn named(db: &mut Database, name: &str, words: &[&str]) -> Result<String> {
    let answer = run(db.blocking.with_name(name), words)?;
    let at = words.iter().position(|word| *word == ";").unwrap_or(words.len());
    let values: Vec<_> = words.iter().skip(at + 1).map(|word| value(word)).collect();
    block_on(db.asynchronous.with_name(name).execute(&text(&words[..at]), &values[..]))?;
    Ok(answer)
}

fn count(db: &mut Database, sql: &str) -> Result<String> {
    let first = |row: &Row<'_>| row.get::<_, i64>(0);
    let found = db.blocking.query(sql, [], first)?.collect::<Result<Vec<_>>>()?;
    let (rows, sum) = block_on(async {
        let (mut rows, mut sum) = (0, 0);
        let mut found = db.asynchronous.query(sql, [], first).await?;
        while let Some(value) = found.next().await? {
            rows += 1;
            sum += value;
        }
        Ok::<_, Error>((rows, sum))
    })?;
    assert_eq!((rows, sum), (found.len(), found.iter().sum()));
    Ok(format!("{} {}", rows, sum))
}

fn together(db: &Connection, words: &[&str]) -> Result<()> {
    let mut batch = Batch::new();
    for statement in words.split(|word| *word == "|") {
        batch.add(&text(statement), [])?;
    }
    db.run(&batch)
}

fn add_one(db: &mut Connection) -> Result<()> {
    db.transaction(|tx| {
        let n: i64 = tx.query_row("select n from counter", [], |row| row.get("n"))?;
        tx.execute("update counter set n = ?", [n + 1])
    })
}

async fn add_one_more(db: &mut aio::Connection) -> Result<()> {
    db.transaction(|tx| {
        Box::pin(async move {
            let n: i64 = tx.query_row("select n from counter", [], |row| row.get("n")).await?;
            tx.execute("update counter set n = ?", [n + 1]).await
        })
    })
    .await
}

/// Adds nothing: after OR ROLLBACK a `Transaction` must not commit statements by themselves.
fn add_after_rollback(db: &mut Database) -> Result<()> {
    let ends = "insert or rollback into counter(rowid) select rowid from counter";
    let adds = "update counter set n = n + 1";
    let tx = db.blocking.begin()?;
    assert!(tx.execute(ends, []).is_err());
    assert_eq!(tx.execute(adds, []).unwrap_err().code(), Some(code::MISUSE));
    tx.rollback()?;
    block_on(async {
        let mut tx = db.asynchronous.begin().await?;
        assert!(tx.execute(ends, []).await.is_err());
        assert_eq!(tx.execute(adds, []).await.unwrap_err().code(), Some(code::MISUSE));
        assert!(tx.commit().await.is_err());
        Ok(())
    })
}

/// `changes()` after the commit is the committed count, not that of the trial run.
fn count_after_commit(db: &mut Database) -> Result<()> {
    let seat = i64::from(std::process::id());
    db.blocking.execute("create table if not exists free_seats(seat)", [])?;
    db.blocking.execute("insert into free_seats values (?)", [seat])?;
    let take = "delete from free_seats where seat = ?";
    let tx = db.blocking.begin()?;
    tx.execute(take, [seat])?;
    block_on(db.asynchronous.execute(take, [seat]))?;
    tx.commit()?;
    assert_eq!(db.blocking.changes(), 0);
    Ok(())
}

fn add(db: &mut Database, count: usize) -> Result<()> {
    add_after_rollback(db)?;
    count_after_commit(db)?;
    let mut added = 0;
    while added < count {
        let one = match added % 2 {
            0 => add_one(&mut db.blocking),
            _ => block_on(add_one_more(&mut db.asynchronous)),
        };
        match one {
            Ok(()) => added += 1,
            Err(Error::Conflict) => {} // thirty attempts may not be enough under contention
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn follow(db: &Database, version: &str, tables: &[&str]) -> Result<Follower> {
    match version {
        "-" => db.blocking.follow(tables),
        version => {
            block_on(db.asynchronous.follow_since(tables, version.parse().expect("a version")))
        }
    }
}

fn told(changes: &mut Follower) -> Result<String> {
    let change = block_on(changes.next_change())?;
    let kind = match change.kind {
        ChangeKind::Insert => "insert",
        ChangeKind::Update => "update",
        ChangeKind::Delete => "delete",
        ChangeKind::Lost => return Ok("lost".to_owned()),
    };
    let row = change.row();
    let text = row_text(&row)?;
    let names = row.columns().iter().map(|column| column.name());
    let row: Vec<_> =
        names.zip(text.split(',')).map(|(name, value)| [name, value].join("=")).collect();
    let end = if change.version == change.last { "end" } else { "more" };
    Ok(format!("{} {} {} {} {}", kind, change.table, row.join(","), change.version, end))
}

fn told_all(changes: &mut Follower, count: usize) -> Result<String> {
    let numbers = changes.take(count).map(|change| change?.row().get("n"));
    let numbers = numbers.collect::<Result<Vec<i64>>>()?;
    let is_right = numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]);
    Ok(if is_right {
        format!("{} {}", numbers[0], numbers[count - 1])
    } else {
        format!("not in order: {:?}", numbers)
    })
}

impl Databases {
    /// An SQLite error is returned as a reply rather than as a failure.
    pub fn run(&mut self, client: &Client, verb: &str, words: &[&str]) -> raftcs::Result<String> {
        match self.answer(client, verb, words[0], &words[1..]) {
            Ok(answer) => Ok(answer),
            Err(Error::Client(error)) => Err(error),
            Err(error) => Ok(format!("refused {}", error.code().expect("a code of SQLite"))),
        }
    }

    fn answer(
        &mut self,
        client: &Client,
        verb: &str,
        name: &str,
        words: &[&str],
    ) -> Result<String> {
        if verb == "sqlopen" {
            let service = words.first().unwrap_or(&"sql");
            let blocking = Connection::over(client, service)?;
            let asynchronous = aio::Connection::over(client, service)?;
            return Ok(ok(self
                .0
                .insert(name.to_owned(), Database { blocking, asynchronous, changes: None })));
        }
        if verb == "sqlnamed" {
            return named(self.0.get_mut(words[0]).expect("an open database"), name, &words[1..]);
        }
        let both = self.0.get_mut(name).expect("an open database");
        let db = &both.blocking;
        match verb {
            "sql" => run(db, words),
            "sqlfirst" => db.query_row(&text(words), [], row_text),
            "sqlcount" => count(both, &text(words)),
            "sqlid" => Ok(db.last_insert_rowid().to_string()),
            "sqltogether" => together(db, words).map(ok),
            "sqlbegin" => db.execute("begin", []).map(ok),
            "sqlcommit" => db.execute("commit", []).map(ok),
            "sqlrollback" => db.execute("rollback", []).map(ok),
            "sqlfollow" => {
                both.changes = Some(follow(both, words[0], &words[1..])?);
                Ok(ok(()))
            }
            "sqltold" => told(both.changes.as_mut().expect("a follower")),
            "sqltoldall" => {
                let count = words[0].parse().expect("a number");
                told_all(both.changes.as_mut().expect("a follower"), count)
            }
            "sqlunfollow" => Ok(ok(both.changes = None)),
            "sqladd" => add(both, words[0].parse().expect("a number")).map(ok),
            _ => panic!("no verb {}", verb),
        }
    }
}
