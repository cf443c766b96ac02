//! The fields of an automatic snapshot, and the defaults that are stored with them.

pub(crate) use super::super::wire::Layout;
use super::super::wire::{Form, Writing, STATE_DEPTH_MAX};
use super::{Bytes, Data, Fields, Purpose, Value, Writer};
use std::any::type_name;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem::take;

/// The first key of a record in a stored default.
const RECORD_MARK: &str = "$record";
pub(crate) const KEY_STEP: &str = "$key";

#[derive(Default)]
struct Reading {
    path: String,
    defaults: BTreeMap<String, Bytes>,
}

thread_local! {
    /// `Data::read`, which services implement, has no parameter that could carry this.
    static READING: RefCell<Reading> = RefCell::default();
}

/// Returns the length that the path had.
fn extend(path: &mut String, step: &str) -> usize {
    let length = path.len();
    path.extend([if length == 0 { "" } else { "." }, step]);
    length
}

pub(crate) fn write_at<R>(out: &mut Writer, step: &str, write: impl FnOnce(&mut Writer) -> R) -> R {
    if out.purpose == Purpose::Call {
        return write(out);
    }
    let length = extend(&mut out.state.path, step);
    let result = write(out);
    out.state.path.truncate(length);
    result
}

pub(crate) fn read_at<R>(purpose: Purpose, step: &str, read: impl FnOnce() -> R) -> R {
    if purpose == Purpose::Call {
        return read();
    }
    let length = READING.with(|reading| extend(&mut reading.borrow_mut().path, step));
    let result = read();
    READING.with(|reading| reading.borrow_mut().path.truncate(length));
    result
}

fn whole(value: &dyn Data) -> Vec<u8> {
    let mut out = Writer::new(Purpose::State);
    out.state.form = Form::Whole;
    take(&mut out.put(value).bytes)
}

impl Writing {
    /// False if the path has another default: a custom `Data` may put several record types there.
    fn omit(&mut self, value: &dyn Data, bytes: &[u8]) -> bool {
        if !self.omitted.contains_key(&self.path) {
            self.omitted.insert(self.path.clone(), (bytes.to_vec(), whole(value)));
        }
        self.omitted[&self.path].0 == bytes
    }
}

/// The encoded fields that the writer's form includes, sorted by name.
fn fields_to_write<T: Fields>(record: &T, out: &mut Writer) -> Vec<(&'static str, Vec<u8>)> {
    let omits = match &out.state.form {
        Form::Snapshot => true,
        Form::Whole => false,
        Form::Digest(layout) => !layout.contains_key(type_name::<T>()),
    };
    let initial = omits.then(T::default);
    let before = initial.as_ref().map_or(Vec::new(), T::fields);
    let (outer, mut fields) = (take(&mut out.bytes), Vec::new());
    for (i, (name, value)) in record.fields().into_iter().enumerate() {
        write_at(out, name, |out| {
            let bytes = take(&mut out.put(value).bytes);
            let is_default = omits && Writer::of(before[i].1, Purpose::State).bytes == bytes;
            if !(is_default && out.state.omit(value, &bytes)) {
                fields.push((name, bytes));
            }
        });
    }
    out.bytes = outer;
    if let Form::Whole = out.state.form {
        fields.push((RECORD_MARK, vec![crate::msgpack::NIL]));
    }
    fields.sort_by_key(|field| field.0);
    fields
}

fn write_map(fields: Vec<(&str, Vec<u8>)>, out: &mut Writer) {
    out.map(fields.len());
    for (name, bytes) in fields {
        out.text(name).bytes.extend(bytes);
    }
}

pub(crate) fn write_record<T: Fields>(record: &T, out: &mut Writer) {
    write_map(fields_to_write(record, out), out);
}

pub(crate) fn layout_of<S: Fields>() -> Layout {
    let mut layout = Layout::new();
    S::add_own_layout(&mut layout);
    layout
}

pub(crate) fn write_state<S: Fields>(state: &S, form: Form, out: &mut Writer) {
    let is_snapshot = matches!(form, Form::Snapshot);
    out.state.form = form;
    let mut fields = fields_to_write(state, out);
    let omitted = take(&mut out.state.omitted);
    if is_snapshot && !omitted.is_empty() {
        if fields.is_empty() {
            let first_declared = state.fields()[0].0;
            fields.push((first_declared, omitted[first_declared].0.clone()));
        }
        // The defaults go under a repeated key, the only place that release 0.4 skips.
        let defaults: BTreeMap<_, _> =
            omitted.into_iter().map(|(at, (_, whole))| (at, Bytes(whole))).collect();
        let table = Bytes(Writer::of(&defaults, Purpose::Call).bytes);
        fields.insert(0, (fields[0].0, Writer::of(&table, Purpose::Call).bytes));
    }
    write_map(fields, out);
}

/// The name of the first field that a snapshot cannot hold.
pub(crate) fn invalid_field<S: Fields>(state: &S) -> Option<&'static str> {
    let is_invalid = |(_, value): &(_, &dyn Data)| {
        let out = Writer::of(*value, Purpose::State);
        !out.is_valid || Value::parse(&out.bytes, STATE_DEPTH_MAX - 2).is_none()
    };
    state.fields().into_iter().find(is_invalid).map(|field| field.0)
}

pub(crate) fn by_name<'v, 'a>(value: &'v Value<'a>) -> Option<BTreeMap<&'a str, &'v Value<'a>>> {
    Some(value.pairs()?.map(|pair| (pair[0].text().unwrap_or(""), &pair[1])).collect())
}

fn as_record<'v, 'a>(value: &'v Value<'a>) -> Option<BTreeMap<&'a str, &'v Value<'a>>> {
    by_name(value).filter(|fields| fields.contains_key(RECORD_MARK))
}

/// Whether two parsed defaults are equal, apart from fields that only one build has.
fn agrees(stored: &Value, own: &Value) -> bool {
    if let Some((a, b)) = as_record(stored).zip(as_record(own)) {
        return a.iter().all(|(name, item)| b.get(name).map_or(true, |other| agrees(item, other)));
    }
    match (stored, own) {
        (Value::Array(a), Value::Array(b)) | (Value::Map(a), Value::Map(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(x, y)| agrees(x, y))
        }
        (Value::Float(a), Value::Float(b)) => a.to_bits() == b.to_bits(),
        (Value::Integer(a), Value::Integer(b)) => a == b,
        (Value::Bool(a), Value::Bool(b)) => a == b,
        (Value::Raw(a), Value::Raw(b)) => a == b,
        _ => matches!((stored, own), (Value::Nil, Value::Nil)),
    }
}

/// The writer's default at the current path, if this build has another.
fn other_default(own: &dyn Data) -> Option<Vec<u8>> {
    let Bytes(stored) = READING.with(|reading| {
        let reading = reading.borrow();
        reading.defaults.get(&reading.path).cloned()
    })?;
    let own = whole(own);
    let parse = |bytes| Value::parse(bytes, STATE_DEPTH_MAX);
    let is_same =
        stored == own || parse(&stored).zip(parse(&own)).map_or(false, |(a, b)| agrees(&a, &b));
    (!is_same).then(|| stored)
}

pub(crate) fn no_field(name: &str) -> String {
    format!("this build has no field '{}' that can hold its value", name)
}

pub(crate) fn read_record<T: Fields>(mut given: BTreeMap<&str, &Value>) -> Result<T, String> {
    let (initial, mut record, purpose) = (T::default(), T::default(), Purpose::State);
    for (name, own) in initial.fields() {
        let read = || match given.remove(name) {
            Some(item) => record.set_field(name, item, purpose),
            None => other_default(own).map_or(Some(()), |stored| {
                record.set_field(name, &Value::parse(&stored, STATE_DEPTH_MAX)?, purpose)
            }),
        };
        read_at(purpose, name, read).ok_or_else(|| no_field(name))?;
    }
    match given.keys().next() {
        // A later build may have added fields to a stored default.
        Some(name) if !given.contains_key(RECORD_MARK) => Err(no_field(name)),
        _ => Ok(record),
    }
}

pub(crate) fn read_state<S: Fields>(fields: &Value) -> Result<S, String> {
    let mut given = by_name(fields).ok_or("the fields are not a map")?;
    let mut defaults = BTreeMap::<String, Bytes>::new();
    if let Value::Map(items) = fields {
        if items.len() > 2 && items[0].raw() == items[2].raw() {
            defaults = (items[1].raw().and_then(|table| Value::parse(table, STATE_DEPTH_MAX)))
                .and_then(|table| Data::read(&table, Purpose::Call))
                .ok_or("the stored defaults are corrupt")?;
        }
    }
    given.retain(|name, _| !defaults.contains_key(*name));
    READING.with(|reading| reading.replace(Reading { path: String::new(), defaults }));
    let state = read_record(given);
    READING.with(RefCell::take);
    state
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One build of a service: the default of its records' currency, and any fields that it adds.
    macro_rules! build {
        ($name:ident, $currency:literal $(, $added:ident)?) => {
            mod $name {
                crate::record! {
                    pub struct Account { pub currency: String, $(pub $added: i64)? }
                    pub struct Bank { pub accounts: Vec<Account>, pub house: Account }
                }
                impl Default for Account {
                    fn default() -> Self {
                        Account { currency: $currency.into(), $($added: 3)? }
                    }
                }
                impl Default for Bank {
                    fn default() -> Self {
                        let house = Account { currency: $currency.into(), $($added: 9)? };
                        Bank { accounts: Vec::new(), house }
                    }
                }
            }
        };
    }
    build!(euro, "EUR");
    build!(dollar, "USD");
    build!(later, "EUR", fee);

    fn save<S: Fields>(state: &S, form: Form) -> Vec<u8> {
        let mut out = Writer::new(Purpose::State);
        write_state(state, form, &mut out);
        out.bytes
    }

    fn restore<S: Fields>(bytes: &[u8]) -> Result<S, String> {
        read_state(&Value::parse(bytes, STATE_DEPTH_MAX).unwrap())
    }

    fn euro_bank() -> euro::Bank {
        euro::Bank { accounts: vec![Default::default()], ..Default::default() }
    }

    #[test]
    fn a_changed_default_keeps_the_stored_values() {
        let stored = b"\x82\xa8accounts\xc4\x4d\x83\xb1accounts.currency\xc4\x04\xa3EUR\
            \xa5house\xc4\x17\x82\xa7$record\xc0\xa8currency\xa3EUR\
            \xaehouse.currency\xc4\x04\xa3EUR\xa8accounts\x91\x80";
        assert_eq!(save(&euro_bank(), Form::Snapshot), stored);
        let copy: dollar::Bank = restore(stored).unwrap();
        assert_eq!([&copy.accounts[0].currency, &copy.house.currency], ["EUR"; 2]);
        assert_eq!(
            save(&copy, Form::Digest(layout_of::<dollar::Bank>())),
            save(&euro_bank(), Form::Digest(layout_of::<euro::Bank>()))
        );
    }

    #[test]
    fn a_record_gains_and_loses_a_field() {
        let mut copy: later::Bank = restore(&save(&euro_bank(), Form::Snapshot)).unwrap();
        assert_eq!((copy.accounts[0].fee, copy.house.fee), (3, 9));
        let back: dollar::Bank = restore(&save(&copy, Form::Snapshot)).unwrap();
        assert_eq!([&back.accounts[0].currency, &back.house.currency], ["EUR"; 2]);
        copy.accounts[0].fee = 4;
        assert!(restore::<euro::Bank>(&save(&copy, Form::Snapshot)).is_err());
    }

    #[test]
    fn a_refused_value_is_named() {
        crate::record! { #[derive(Default)] struct Notes { count: i64, last: Option<Option<i64>> } }
        assert_eq!(invalid_field(&Notes { count: 0, last: Some(None) }), Some("last"));
    }
}
