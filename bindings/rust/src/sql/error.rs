//! What can go wrong with a database.

use crate::sql::sys;
use std::fmt;

/// SQLite's result codes, to compare [`Error::code`] with. Extended ones, such as 2067 for a value
/// that is not unique, have one of these in their lower 8 bits.
pub mod code {
    pub use crate::sql::sys::{
        SQL_BUSY as BUSY, SQL_CONSTRAINT as CONSTRAINT, SQL_ERROR as ERROR,
        SQL_INTERRUPT as INTERRUPT, SQL_MISMATCH as MISMATCH, SQL_MISUSE as MISUSE,
        SQL_RANGE as RANGE, SQL_TOOBIG as TOOBIG,
    };
}

/// How a call failed. Nothing has happened, unless [`may_have_happened`](Error::may_have_happened)
/// says otherwise.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// SQLite refuses a statement.
    Sqlite {
        /// SQLite's extended result code: 2067 is SQLITE_CONSTRAINT_UNIQUE.
        code: i32,
        /// Which one of a [`Batch`](crate::sql::Batch), from 0.
        statement: usize,
        text: String,
    },
    /// Others have changed what the transaction has read. Run it again from its beginning, as
    /// [`Connection::transaction`](crate::sql::Connection::transaction) does by itself.
    Conflict,
    /// The cluster has not done it, or nobody knows: an error as those of all other calls.
    Client(crate::Error),
    /// `query_row` has found no row; see [`OptionalExtension`].
    QueryReturnedNoRows,
    /// A column has another type than the program asks for, or there is no such column, or a
    /// parameter does not fit into SQLite's types. The text says which.
    Value(String),
    /// For the program's own functions, such as that of a transaction:
    /// `Error::Other("sold out".into())`.
    Other(Box<dyn std::error::Error + Send + Sync>),
}

/// Of what this module does.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a value is not of the type that was asked for.
#[derive(Debug)]
#[non_exhaustive]
pub enum FromSqlError {
    InvalidType,
    /// The integer does not fit.
    OutOfRange(i64),
    Other(Box<dyn std::error::Error + Send + Sync>),
}

impl Error {
    /// May the statement, or the transaction with all that it has done, have taken effect although
    /// the call failed? Look before you repeat it.
    pub fn may_have_happened(&self) -> bool {
        matches!(self, Error::Client(error) if error.may_have_happened())
    }

    /// SQLite's extended result code, if it has one to say. That of a conflict is 517.
    pub fn code(&self) -> Option<i32> {
        match self {
            Error::Sqlite { code, .. } => Some(*code),
            Error::Conflict => Some(sys::SQL_CONFLICT),
            _ => None,
        }
    }

    pub(crate) fn of_column(column: &str, wanted: &str, cause: FromSqlError) -> Error {
        Error::Value(match cause {
            FromSqlError::InvalidType => format!("column {} is not of type {}", column, wanted),
            FromSqlError::OutOfRange(value) => {
                format!("column {} has {}, which is too large for {}", column, value, wanted)
            }
            FromSqlError::Other(error) => format!("column {}: {}", column, error),
        })
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Sqlite { code, text, .. } => write!(f, "{} (SQLite's code {})", text, code),
            Error::Conflict => f.write_str(
                "transaction conflict: the read set changed; nothing was applied, so retry",
            ),
            Error::Client(error) => error.fmt(f),
            Error::QueryReturnedNoRows => f.write_str("the query returned no rows"),
            Error::Value(text) => f.write_str(text),
            Error::Other(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Error::Client(error) => Some(error),
            Error::Other(error) => Some(error.as_ref()),
            _ => None,
        }
    }
}

impl From<crate::Error> for Error {
    fn from(error: crate::Error) -> Error {
        Error::Client(error)
    }
}

/// `optional()` makes "no row" a None: `db.query_row(..).optional()?`.
pub trait OptionalExtension<T> {
    fn optional(self) -> Result<Option<T>>;
}

impl<T> OptionalExtension<T> for Result<T> {
    fn optional(self) -> Result<Option<T>> {
        match self {
            Ok(value) => Ok(Some(value)),
            Err(Error::QueryReturnedNoRows) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
