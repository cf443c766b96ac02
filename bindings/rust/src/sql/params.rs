//! The values of a statement's parameters.

use crate::msgpack::{pack_bytes, pack_integer, BIN, STR};
use crate::sql::{Result, ToSql, ToSqlOutput, ValueRef};

/// Values for the parameters of a statement: `[]` for none, an array of one type, a tuple, or
/// [`params!`](crate::params) for `?` and `?2`; [`named_params!`](crate::named_params) or pairs of
/// names and values for `:name`. A slice has any number of them: `&values[..]`.
pub trait Params {
    #[doc(hidden)]
    fn pack(&self, out: &mut Vec<u8>) -> Result<()>;
}

/// Values of several types: `params![item, 3, None::<String>]`.
#[macro_export]
macro_rules! params {
    ($($value:expr),* $(,)?) => {
        &[$(&$value as &dyn $crate::sql::ToSql),*] as &[&dyn $crate::sql::ToSql]
    };
}

/// Values by name: `named_params! {":item": item, ":n": 3}`.
#[macro_export]
macro_rules! named_params {
    ($($name:literal : $value:expr),* $(,)?) => {
        &[$(($name, &$value as &dyn $crate::sql::ToSql)),*] as &[(&str, &dyn $crate::sql::ToSql)]
    };
}

fn pack_value(out: &mut Vec<u8>, value: &dyn ToSql) -> Result<()> {
    let value = value.to_sql()?;
    match match &value {
        ToSqlOutput::Borrowed(value) => *value,
        ToSqlOutput::Owned(value) => value.into(),
    } {
        ValueRef::Null => out.push(0xc0),
        ValueRef::Integer(value) => pack_integer(out, value),
        ValueRef::Real(value) => {
            out.push(0xcb);
            out.extend(value.to_be_bytes());
        }
        ValueRef::Text(value) => pack_bytes(out, STR, value),
        ValueRef::Blob(value) => pack_bytes(out, BIN, value),
    }
    Ok(())
}

/// How many values follow: `short` is the code for up to 15 of them, `long` for any number.
pub(crate) fn pack_count(out: &mut Vec<u8>, short: u8, long: u8, count: usize) {
    if count < 16 {
        out.push(short | count as u8);
    } else {
        out.push(long);
        out.extend((count as u32).to_be_bytes());
    }
}

impl Params for () {
    fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
        pack_count(out, 0x90, 0xdd, 0);
        Ok(())
    }
}

/// Older compilers make a future `Send` only if the arguments of its awaited calls are, too.
#[cfg(awaits_keep_arguments)]
type NoValue<'a> = &'a (dyn ToSql + Sync + 'a);
#[cfg(not(awaits_keep_arguments))]
type NoValue<'a> = &'a (dyn ToSql + 'a);

/// `[]`. With a second implementation for empty arrays its type could not be inferred.
impl Params for [NoValue<'_>; 0] {
    fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
        ().pack(out)
    }
}

impl<P: Params + ?Sized> Params for &P {
    fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
        (**self).pack(out)
    }
}

impl<T: ToSql> Params for [T] {
    fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
        pack_count(out, 0x90, 0xdd, self.len());
        self.iter().try_for_each(|value| pack_value(out, value))
    }
}

impl<T: ToSql> Params for [(&str, T)] {
    fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
        pack_count(out, 0x80, 0xdf, self.len());
        self.iter().try_for_each(|(name, value)| {
            // The service has the names without their sign.
            pack_bytes(out, STR, name.trim_start_matches([':', '@', '$']).as_bytes());
            pack_value(out, value)
        })
    }
}

macro_rules! arrays {
    ($($length:literal)*) => {$(
        impl<T: ToSql> Params for [T; $length] {
            fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
                self[..].pack(out)
            }
        }

        impl<T: ToSql> Params for [(&str, T); $length] {
            fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
                self[..].pack(out)
            }
        }
    )*};
}

arrays!(1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16);

macro_rules! tuples {
    () => {};
    ($first:ident $($other:ident)*) => {
        impl<$first: ToSql, $($other: ToSql),*> Params for ($first, $($other,)*) {
            #[allow(non_snake_case)]
            fn pack(&self, out: &mut Vec<u8>) -> Result<()> {
                let ($first, $($other,)*) = self;
                [$first as &dyn ToSql, $($other),*].pack(out)
            }
        }
        tuples!($($other)*);
    };
}

tuples!(A B C D E F G H I J K L M N O P);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sql::Value;

    fn packed(params: impl Params) -> Vec<u8> {
        let mut out = Vec::new();
        params.pack(&mut out).unwrap();
        out
    }

    #[test]
    fn the_same_values_in_each_form_are_the_same() {
        let wanted = b"\x92\xd9\x03tea\x03";
        let borrowed = &[&"tea" as &dyn ToSql, &3];
        assert_eq!(packed(params!["tea", 3]), wanted);
        assert_eq!(packed(("tea".to_owned(), Some(3u8))), wanted);
        assert_eq!(packed(&[Value::Text("tea".into()), Value::Integer(3)][..]), wanted);
        assert_eq!(packed(borrowed), wanted);
        assert_eq!(packed([]), packed(()));
        assert_eq!(packed([&b"\0\xff"[..]]), b"\x91\xc4\x02\0\xff");
        assert_eq!(packed([0u8; 16])[..6], [0xdd, 0, 0, 0, 16, 0]);
        assert_eq!(packed((None::<i64>, 1.5, true)), b"\x93\xc0\xcb\x3f\xf8\0\0\0\0\0\0\x01");
    }

    #[test]
    #[cfg(not(awaits_keep_arguments))]
    fn an_empty_array_may_have_its_type() {
        let none: [&dyn ToSql; 0] = [];
        assert_eq!(packed(none), packed(()));
    }

    #[test]
    fn names_are_without_their_sign() {
        let wanted = b"\x81\xd9\x01n\x03";
        assert_eq!(packed(named_params! {":n": 3}), wanted);
        assert_eq!(packed([("@n", 3)]), wanted);
    }

    #[test]
    fn an_integer_that_sqlite_does_not_have_is_an_error() {
        let error = [u64::MAX].pack(&mut Vec::new()).unwrap_err();
        assert_eq!(error.to_string(), "18446744073709551615 is too large for an SQLite integer");
        assert_eq!(packed([i64::MAX as u64]), packed([i64::MAX]));
    }
}
