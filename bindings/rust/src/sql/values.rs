//! SQLite's values, and how the types of a program become them and are made of them.

use crate::sql::{Error, FromSqlError, Result};

/// A value that is borrowed: of a row, or of a parameter.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ValueRef<'a> {
    Null,
    Integer(i64),
    Real(f64),
    /// The bytes as they are: SQLite does not check that they are UTF-8.
    Text(&'a [u8]),
    Blob(&'a [u8]),
}

/// A value of any type.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Null,
    Integer(i64),
    Real(f64),
    Text(String),
    Blob(Vec<u8>),
}

impl<'a> From<&'a Value> for ValueRef<'a> {
    fn from(value: &'a Value) -> ValueRef<'a> {
        match value {
            Value::Null => ValueRef::Null,
            Value::Integer(value) => ValueRef::Integer(*value),
            Value::Real(value) => ValueRef::Real(*value),
            Value::Text(value) => ValueRef::Text(value.as_bytes()),
            Value::Blob(value) => ValueRef::Blob(value),
        }
    }
}

/// What a type becomes as a parameter: something that it has, or something new.
#[derive(Clone, Debug, PartialEq)]
pub enum ToSqlOutput<'a> {
    Borrowed(ValueRef<'a>),
    Owned(Value),
}

impl<'a> From<ValueRef<'a>> for ToSqlOutput<'a> {
    fn from(value: ValueRef<'a>) -> ToSqlOutput<'a> {
        ToSqlOutput::Borrowed(value)
    }
}

impl<'a> From<&'a str> for ToSqlOutput<'a> {
    fn from(value: &'a str) -> ToSqlOutput<'a> {
        ValueRef::Text(value.as_bytes()).into()
    }
}

impl From<String> for ToSqlOutput<'_> {
    fn from(value: String) -> Self {
        ToSqlOutput::Owned(Value::Text(value))
    }
}

impl From<i64> for ToSqlOutput<'_> {
    fn from(value: i64) -> Self {
        ValueRef::Integer(value).into()
    }
}

/// A type that can be a parameter. For one of your own:
///
/// ```
/// # use raftcs::sql::{Result, ToSql, ToSqlOutput};
/// # struct Day(String);
/// impl ToSql for Day {
///     fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
///         Ok(self.0.as_str().into())
///     }
/// }
/// ```
pub trait ToSql {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>>;
}

/// A type that can be made of a column's value. For one of your own:
///
/// ```
/// # use raftcs::sql::{FromSql, FromSqlError, ValueRef};
/// # struct Day(String);
/// impl FromSql for Day {
///     fn column_result(value: ValueRef<'_>) -> Result<Day, FromSqlError> {
///         String::column_result(value).map(Day)
///     }
/// }
/// ```
pub trait FromSql: Sized {
    fn column_result(value: ValueRef<'_>) -> Result<Self, FromSqlError>;
}

/// SQLite has signed integers of 64 bits.
macro_rules! integers {
    ($($name:ty)*) => {$(
        impl ToSql for $name {
            fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
                let value = i64::try_from(*self);
                value.map(Into::into).map_err(|_| {
                    Error::Value(format!("{} is too large for an SQLite integer", self))
                })
            }
        }

        impl FromSql for $name {
            fn column_result(value: ValueRef<'_>) -> Result<Self, FromSqlError> {
                match value {
                    ValueRef::Integer(value) => {
                        Self::try_from(value).map_err(|_| FromSqlError::OutOfRange(value))
                    }
                    _ => Err(FromSqlError::InvalidType),
                }
            }
        }
    )*};
}

integers!(i8 i16 i32 i64 isize u8 u16 u32 u64 usize);

impl ToSql for f64 {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        Ok(ValueRef::Real(*self).into())
    }
}

impl FromSql for f64 {
    fn column_result(value: ValueRef<'_>) -> Result<f64, FromSqlError> {
        match value {
            ValueRef::Real(value) => Ok(value),
            ValueRef::Integer(value) => Ok(value as f64),
            _ => Err(FromSqlError::InvalidType),
        }
    }
}

impl ToSql for bool {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        Ok(i64::from(*self).into())
    }
}

impl FromSql for bool {
    fn column_result(value: ValueRef<'_>) -> Result<bool, FromSqlError> {
        i64::column_result(value).map(|value| value != 0)
    }
}

impl ToSql for str {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        Ok(self.into())
    }
}

impl ToSql for String {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        Ok(self.as_str().into())
    }
}

impl FromSql for String {
    fn column_result(value: ValueRef<'_>) -> Result<String, FromSqlError> {
        match value {
            ValueRef::Text(value) => String::from_utf8(value.to_owned())
                .map_err(|error| FromSqlError::Other(error.into())),
            _ => Err(FromSqlError::InvalidType),
        }
    }
}

impl ToSql for [u8] {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        Ok(ValueRef::Blob(self).into())
    }
}

impl<const N: usize> ToSql for [u8; N] {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        self[..].to_sql()
    }
}

impl ToSql for Vec<u8> {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        self[..].to_sql()
    }
}

impl FromSql for Vec<u8> {
    fn column_result(value: ValueRef<'_>) -> Result<Vec<u8>, FromSqlError> {
        match value {
            ValueRef::Blob(value) => Ok(value.to_owned()),
            _ => Err(FromSqlError::InvalidType),
        }
    }
}

impl<T: ToSql> ToSql for Option<T> {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        self.as_ref().map_or(Ok(ValueRef::Null.into()), ToSql::to_sql)
    }
}

impl<T: FromSql> FromSql for Option<T> {
    fn column_result(value: ValueRef<'_>) -> Result<Option<T>, FromSqlError> {
        match value {
            ValueRef::Null => Ok(None),
            value => T::column_result(value).map(Some),
        }
    }
}

impl ToSql for Value {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        Ok(ValueRef::from(self).into())
    }
}

impl FromSql for Value {
    fn column_result(value: ValueRef<'_>) -> Result<Value, FromSqlError> {
        Ok(match value {
            ValueRef::Null => Value::Null,
            ValueRef::Integer(value) => Value::Integer(value),
            ValueRef::Real(value) => Value::Real(value),
            ValueRef::Text(_) => Value::Text(String::column_result(value)?),
            ValueRef::Blob(value) => Value::Blob(value.to_owned()),
        })
    }
}

impl<T: ToSql + ?Sized> ToSql for &T {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        (**self).to_sql()
    }
}
