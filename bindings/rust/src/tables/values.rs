//! The conversions of the types that only table services support.

use super::formats::{parse_timestamp, timestamp_text, Date, Decimal, Json, Nanoseconds, Uuid};
use crate::service::{Data, Purpose, Value, Writer};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, Hash};
use std::time::{Duration, SystemTime};

fn read<T: Data>(value: &Value) -> Option<T> {
    T::read(value, Purpose::Call)
}

/// A type that is stored as a basic one. Each conversion gives None if it would not be exact.
macro_rules! converted {
    ($type:ty, $name:literal, $basic:ty, $to:expr, $from:expr) => {
        crate::data! { @impl [] $type,
            |_| $name.to_owned(),
            |this, out| {
                let to: fn(&Self) -> Option<$basic> = $to;
                match to(this) {
                    Some(basic) => basic.write(out),
                    None => out.invalid(),
                }
            },
            |value| read::<$basic>(value).and_then($from)
        }
    };
}

converted!(SystemTime, "timestamp", String, |it| timestamp_text(*it), |it| parse_timestamp(&it));
converted!(Date, "date", String, |it| Some(it.to_string()), |it| it.parse().ok());
converted!(Uuid, "uuid", String, |it| Some(it.to_string()), |it| it.parse().ok());
converted!(Decimal, "decimal", String, |it| Some(it.to_string()), |it| it.parse().ok());
converted!(Json, "json", String, |it| Some(it.0.clone()), |it| Some(Json(it)));
converted!(Nanoseconds, "duration", i64, |it| Some(it.0), |it| Some(Nanoseconds(it)));
converted!(Duration, "duration", i64, |it| it.as_nanos().try_into().ok(), |it| {
    it.try_into().ok().map(Duration::from_nanos)
});
converted!(usize, "uint64", u64, |it| Some(*it as u64), |it| it.try_into().ok());
converted!(isize, "int", i64, |it| Some(*it as i64), |it| it.try_into().ok());
// The library gives out a number whose nearest f32 is the value that it was given.
converted!(f32, "float32", f64, |it| Some((*it).into()), |it| {
    Some(it as f32).filter(|narrow| narrow.is_finite())
});

crate::data! { @impl [const N: usize] [u8; N],
    |_| format!("bytes[{N}]"),
    |this, out| out.binary(this),
    |value| value.raw()?.try_into().ok()
}

// Hash tables are written in order, so that a retry is the same call.
crate::data! { @impl [T: Data + Ord + Hash, S: BuildHasher + Default] HashSet<T, S>,
    |depth| BTreeSet::<T>::declare(depth),
    |this, out| {
        out.array(this.len());
        BTreeSet::from_iter(this).into_iter().for_each(|item| item.write(out))
    },
    |value| Some(read::<Vec<T>>(value)?.into_iter().collect())
}

crate::data! { @impl [K: Data + Ord + Hash, V: Data, S: BuildHasher + Default] HashMap<K, V, S>,
    |depth| BTreeMap::<K, V>::declare(depth),
    |this, out| {
        out.map(this.len());
        BTreeMap::from_iter(this).into_iter().for_each(|(key, item)| _ = out.put(key).put(item))
    },
    |value| Some(read::<BTreeMap<K, V>>(value)?.into_iter().collect())
}

/// The elements of a tuple: a key is an array, and any other tuple the record `{_0, _1}`.
pub(super) fn elements<'v, 'a>(value: &'v Value<'a>) -> Option<Vec<&'v Value<'a>>> {
    match value.pairs() {
        None => Some(value.items()?.iter().collect()),
        Some(pairs) => {
            let position = |key: &Value| key.text()?.strip_prefix('_')?.parse::<usize>().ok();
            let at = |i| Some(&pairs.clone().find(|pair| position(&pair[0]) == Some(i))?[1]);
            (0..pairs.len()).map(at).collect()
        }
    }
}

fn write_tuple(elements: &[&dyn Data], out: &mut Writer) {
    out.array(elements.len());
    elements.iter().for_each(|element| element.write(out));
}

macro_rules! tuples {
    ($(($($type:ident $i:tt),+))*) => {$(
        crate::data! { @impl [$($type: Data),+] ($($type,)+),
            |depth| format!("({})", [$($type::declare(depth)),+].join(", ")),
            |this, out| write_tuple(&[$(&this.$i),+], out),
            |value| {
                let given = elements(value).filter(|given| given.len() == [$($i),+].len())?;
                Some(($(read(given[$i])?,)+))
            }
        }
    )*};
}
tuples! {
    (A 0) (A 0, B 1) (A 0, B 1, C 2) (A 0, B 1, C 2, D 3) (A 0, B 1, C 2, D 3, E 4)
    (A 0, B 1, C 2, D 3, E 4, F 5) (A 0, B 1, C 2, D 3, E 4, F 5, G 6)
    (A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7)
}
