//! Results, row by row.

use crate::msgpack::Reader;
use crate::sql::{Error, FromSql, Result, ValueRef};
use std::any::type_name;

/// A column of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    name: String,
    declared: Option<String>,
}

impl Column {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The type that CREATE TABLE says, if it is a column of a table.
    pub fn decl_type(&self) -> Option<&str> {
        self.declared.as_deref()
    }

    /// One that is known by nothing else.
    pub(crate) fn named(name: String) -> Column {
        Column { name, declared: None }
    }

    fn read(reader: &mut Reader<'_>) -> Option<Column> {
        let mut parts = reader.value()?.array().into_iter();
        let mut text = || Some(String::from_utf8_lossy(&parts.next()?.bytes()).into_owned());
        let (name, declared) = (text()?, text()?);
        Some(Column { name, declared: Some(declared).filter(|text| !text.is_empty()) })
    }
}

/// A row, while a function reads it.
#[derive(Debug)]
pub struct Row<'a> {
    columns: &'a [Column],
    pub(crate) values: Vec<ValueRef<'a>>,
}

/// A column by its number, from 0, or by its name.
pub trait RowIndex {
    #[doc(hidden)]
    fn find(&self, columns: &[Column]) -> Option<usize>;
    #[doc(hidden)]
    fn text(&self) -> String;
}

impl RowIndex for usize {
    fn find(&self, columns: &[Column]) -> Option<usize> {
        Some(*self).filter(|at| *at < columns.len())
    }

    fn text(&self) -> String {
        self.to_string()
    }
}

impl RowIndex for &str {
    fn find(&self, columns: &[Column]) -> Option<usize> {
        columns.iter().position(|column| column.name.eq_ignore_ascii_case(self))
    }

    fn text(&self) -> String {
        format!("{:?}", self)
    }
}

impl<'a> Row<'a> {
    /// `packed` has a value for each column.
    pub(crate) fn of(columns: &'a [Column], packed: &'a [u8]) -> Row<'a> {
        Row { columns, values: read_row(&mut Reader(packed)).unwrap_or_default() }
    }

    /// The value of a column, as a type of the program. NULL is a None of an `Option`.
    pub fn get<I: RowIndex, T: FromSql>(&self, column: I) -> Result<T> {
        T::column_result(self.value(&column)?)
            .map_err(|cause| Error::of_column(&column.text(), type_name::<T>(), cause))
    }

    /// The value as it is.
    pub fn get_ref<I: RowIndex>(&self, column: I) -> Result<ValueRef<'a>> {
        self.value(&column)
    }

    fn value(&self, column: &impl RowIndex) -> Result<ValueRef<'a>> {
        let found = column.find(self.columns).and_then(|at| self.values.get(at));
        found.copied().ok_or_else(|| Error::Value(format!("there is no column {}", column.text())))
    }

    pub fn columns(&self) -> &'a [Column] {
        self.columns
    }
}

/// A result, and how far the program has read it.
pub(crate) struct Found {
    pub number: u64,
    pub columns: Vec<Column>,
    pub changes: u64,
    pub last_id: i64,
    /// There are more parts.
    pub has_more: bool,
    /// How many rows the program has had, also of earlier parts.
    pub seen: u64,
    /// How many more are here.
    pub left: u64,
    rows: Vec<u8>,
    at: usize, // the next one begins
}

impl Found {
    /// None: it is no result.
    pub fn read(reader: &mut Reader<'_>, number: u64) -> Option<Found> {
        let fields = reader.count()?;
        let columns = (0..reader.count()?).map(|_| Column::read(reader)).collect::<Option<_>>()?;
        let left = reader.count()?;
        let begin = reader.0;
        for _ in 0..left {
            read_row(reader)?;
        }
        let rows = begin[..begin.len() - reader.0.len()].to_vec();
        let (changes, last_id) = (reader.value()?.int() as u64, reader.value()?.int());
        for _ in 4..fields {
            reader.value()?;
        }
        let has_more = fields > 4;
        Some(Found { number, columns, changes, last_id, has_more, seen: 0, left, rows, at: 0 })
    }

    /// Is the next row in a part that is not here yet?
    pub fn is_cut(&self) -> bool {
        self.left == 0 && self.has_more
    }

    /// The next row of those that are here.
    pub fn next(&mut self) -> Option<Row<'_>> {
        self.left = self.left.checked_sub(1)?;
        self.seen += 1;
        let mut reader = Reader(&self.rows[self.at..]);
        let values = read_row(&mut reader)?;
        self.at = self.rows.len() - reader.0.len();
        Some(Row { columns: &self.columns, values })
    }
}

pub(crate) fn read_row<'a>(reader: &mut Reader<'a>) -> Option<Vec<ValueRef<'a>>> {
    (0..reader.count()?).map(|_| read_value(reader)).collect()
}

fn read_value<'a>(reader: &mut Reader<'a>) -> Option<ValueRef<'a>> {
    let code = reader.code()?;
    Some(match code {
        0xc0 => ValueRef::Null,
        0xcb => ValueRef::Real(f64::from_bits(reader.number(8)?)),
        0xc4..=0xc6 => ValueRef::Blob(reader.bytes(code)?),
        0xa0..=0xbf | 0xd9..=0xdb => ValueRef::Text(reader.bytes(code)?),
        _ => ValueRef::Integer(reader.integer(code)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// [[["item", "TEXT"], ["n", nil]], [["tea", 300], [nil, 1.5]], 0, 7], and the same with a mark
    /// that there is more.
    fn found(has_more: bool) -> Found {
        let rest =
            b"\x92\x92\xa4item\xa4TEXT\x92\xa1n\xc0\x92\x92\xa3tea\xcd\x01\x2c\x92\xc0\xcb\x3f\xf8\
                     \0\0\0\0\0\0\0\x07\x92\x05\x02";
        let (fields, end) = if has_more { (0x95, rest.len()) } else { (0x94, rest.len() - 3) };
        let data = [&[fields], &rest[..end]].concat();
        let mut reader = Reader(&data);
        let found = Found::read(&mut reader, 1).unwrap();
        assert!(reader.0.is_empty());
        found
    }

    #[test]
    fn rows_come_one_by_one_and_their_columns_by_number_or_name() {
        let mut found = found(false);
        let row = found.next().unwrap();
        assert_eq!(row.get::<_, String>("ITEM").unwrap(), "tea");
        assert_eq!(row.get::<_, i16>(1).unwrap(), 300);
        assert_eq!(row.columns()[0].decl_type(), Some("TEXT"));
        assert_eq!(row.columns()[1].decl_type(), None);
        let row = found.next().unwrap();
        assert_eq!(row.get::<_, Option<String>>("item").unwrap(), None);
        assert_eq!(row.get::<_, f64>("n").unwrap(), 1.5);
        assert!(found.next().is_none());
        assert_eq!((found.seen, found.last_id, found.is_cut()), (2, 7, false));
    }

    #[test]
    fn what_does_not_fit_is_an_error_that_says_where() {
        let mut found = found(true);
        let row = found.next().unwrap();
        let text = |result: Result<u8>| result.unwrap_err().to_string();
        assert_eq!(text(row.get("n")), "column \"n\" has 300, which is too large for u8");
        assert_eq!(text(row.get(0)), "column 0 is not of type u8");
        assert_eq!(text(row.get(2)), "there is no column 2");
        found.next().unwrap();
        assert!(found.is_cut());
    }
}
