//! An index has stored values, so a call fails if it reads an indexed field as another value.

use crate::runner::assert_fails;
use raftcs::service::{Data, Kind, Purpose, Value, Writer};
use raftcs::tables::*;
use raftcs::Result;
use serde::{Deserialize, Deserializer, Serialize};

crate::tests![
    a_normalized_field_can_have_an_index,
    a_stale_row_is_unreadable_until_it_is_stored_again,
    a_stale_value_cannot_be_stored,
    an_implementation_of_data_is_checked_too,
    equivalent_values_pass_without_a_warning,
];

/// A service with at most one index. `put` stores the row that `$make` gives for a text.
macro_rules! indexed {
    ($name:ident, $key:ty, $row:ty, $(($($field:literal),+))?, $make:expr) => {
        mod $name {
            use super::*;

            raftcs::table_service! {
                pub(super) struct Code {
                    rows: Table<$key, $row> $({ by_field: Index($($field),+) })?
                }
                client CodeClient;
                command put(text: String) -> ();
                command store_again() -> ();
                command rename(from: $key, to: $key) -> ();
            }

            impl TableService for Code {
                const ID: &'static str = "org.test.indexed";
            }

            impl Code {
                fn put(&mut self, _: &mut Context, text: String) -> Answer {
                    let (key, row) = $make(text);
                    self.rows.insert(&key, &row);
                    Ok(())
                }

                fn rename(&mut self, _: &mut Context, from: $key, to: $key) -> Answer {
                    self.rows.rename(&from, &to)
                }

                fn store_again(&mut self, _: &mut Context) -> Answer {
                    for (key, row) in self.rows.scan() {
                        self.rows.insert(&key, &row);
                    }
                    Ok(())
                }
            }
        }
    };
}

fn put(harness: &Harness, text: &str) -> Result<()> {
    harness.call("", "command", "put", &[&text.to_owned()])
}

fn store_again(harness: &Harness) -> Result<()> {
    harness.call("", "command", "store_again", &[])
}

type Read<'a, D> = std::result::Result<String, <D as Deserializer<'a>>::Error>;

fn lower_case<'a, D: Deserializer<'a>>(from: D) -> Read<'a, D> {
    Ok(String::deserialize(from)?.to_lowercase())
}

#[derive(Serialize, Deserialize)]
struct Plain {
    name: String,
}

#[derive(Serialize, Deserialize)]
struct Lower {
    #[serde(deserialize_with = "lower_case")]
    name: String,
}

#[derive(Serialize, Deserialize)]
#[serde(from = "Plain")]
struct Modern {
    name: String,
}

impl From<Plain> for Modern {
    fn from(Plain { name }: Plain) -> Modern {
        Modern { name: name.replace("Bombay", "Mumbai") }
    }
}

#[derive(Serialize, Deserialize)]
struct Host {
    address: std::net::IpAddr,
}

raftcs::serde_data!(Host, Plain, Lower, Modern, Exact);
raftcs::data! { struct Outer { id: Uuid, inner: Option<Lower> } }

indexed!(plain, i64, Plain, ("name"), |name| (1, Plain { name }));
indexed!(lower, i64, Lower, ("name"), |name| (1, Lower { name }));
indexed!(modern, i64, Modern, ("name"), |name| (1, Modern { name }));
indexed!(unindexed, i64, Modern, , |name| (1, Modern { name }));
indexed!(host, i64, Host, ("address"), |_| (1, Host { address: [0; 4].into() }));
indexed!(outer, i64, Outer, ("inner.name"), |_| (1, Outer { id: Uuid(1), inner: None }));

fn a_normalized_field_can_have_an_index() -> Result<()> {
    let harness = Harness::new::<lower::Code>()?;
    put(&harness, "ann")?;
    assert_fails(put(&harness, "Ann"), "index 'by_field'");
    put(&Harness::new::<host::Code>()?, "")?;
    put(&Harness::new::<outer::Code>()?, "")
}

fn a_stale_row_is_unreadable_until_it_is_stored_again() -> Result<()> {
    let harness = Harness::new::<plain::Code>()?;
    put(&harness, "Bombay")?;
    harness.deploy::<modern::Code>()?;
    assert_eq!(harness.take_messages(), [""; 0]);
    for part in ["table 'rows'", "index 'by_field'", "field 'name'", "store each row again"] {
        assert_fails(store_again(&harness), part);
    }
    harness.deploy::<unindexed::Code>()?;
    store_again(&harness)?;
    harness.deploy::<modern::Code>()?;
    harness.take_messages();
    store_again(&harness)?;
    assert_eq!(harness.take_messages(), [""; 0]);
    Ok(())
}

fn a_stale_value_cannot_be_stored() -> Result<()> {
    let harness = Harness::new::<modern::Code>()?;
    assert_fails(put(&harness, "Bombay"), "index 'by_field'");
    put(&harness, "Mumbai")
}

struct Trimmed(String);

impl Data for Trimmed {
    fn kind() -> Kind {
        String::kind()
    }
    fn write(&self, out: &mut Writer) {
        self.0.write(out)
    }
    fn read(value: &Value, purpose: Purpose) -> Option<Self> {
        Some(Trimmed(String::read(value, purpose)?.trim_matches('~').into()))
    }
}

indexed!(raw_key, (i64, String), bool, ("$key.1"), |text| ((1, text), true));
indexed!(trimmed_key, (i64, Trimmed), bool, ("$key.1"), |text| ((1, Trimmed(text)), true));

fn an_implementation_of_data_is_checked_too() -> Result<()> {
    let harness = Harness::new::<raw_key::Code>()?;
    put(&harness, "~ann")?;
    harness.deploy::<trimmed_key::Code>()?;
    assert_fails(store_again(&harness), "move the row");
    harness.deploy::<raw_key::Code>()?;
    let [from, to] = ["~ann", "ann"].map(|name| (1i64, name.to_owned()));
    Endpoint::<()>::call(&harness, "", "command", "rename", &[&from, &to])?;
    harness.deploy::<trimmed_key::Code>()?;
    store_again(&harness)?;
    assert_fails(put(&harness, "~bob"), "index 'by_field'");
    Ok(())
}

/// Writes a timestamp in another form than the library's, as the usual crates do.
#[derive(Serialize, Deserialize)]
#[serde(try_from = "String")]
struct LocalTime(String);

impl TryFrom<String> for LocalTime {
    type Error = &'static str;
    fn try_from(text: String) -> std::result::Result<Self, Self::Error> {
        let local = text.replace("T08:30:00.000000000Z", "T09:30:00+01:00");
        local.contains('T').then_some(LocalTime(local)).ok_or("no time")
    }
}

#[derive(Serialize, Deserialize)]
enum Stage {
    Open,
    #[serde(other)]
    Closed,
}

#[derive(Serialize, Deserialize)]
struct Exact {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<Plain>,
    at: LocalTime,
    pair: (u8, Decimal),
    stage: Stage,
    unindexed: Lower,
}

indexed!(exact, i64, Exact, ("name", "owner.name", "at", "pair", "stage", "$key"), |name| {
    let at = LocalTime("2026-01-31T09:30:00+01:00".into());
    let (pair, unindexed) = ((1, Decimal::from_units(150, 2)), Lower { name: "a".into() });
    (1, Exact { name, owner: None, at, pair, stage: Stage::Open, unindexed })
});

fn equivalent_values_pass_without_a_warning() -> Result<()> {
    let harness = Harness::new::<exact::Code>()?;
    for name in ["", " Ann"] {
        put(&harness, name)?;
        store_again(&harness)?;
    }
    assert_eq!(harness.take_messages(), [""; 0]);
    Ok(())
}
