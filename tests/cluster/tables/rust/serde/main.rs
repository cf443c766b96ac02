//! Rows, keys, arguments and results whose types derive Serialize and Deserialize.

mod attributes;
mod indexes;
mod ordinary;
#[path = "../runner.rs"]
mod runner;
#[path = "../scripted.rs"]
mod scripted;

use raftcs::service::Data;
use raftcs::tables::*;
use raftcs::Result;
use runner::{assert_fails, assert_panics};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use std::num::NonZeroU8;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

tests![
    types_are_declared,
    values_pass_exactly,
    a_deployment_renames_and_adds_fields,
    unsupported_types_are_refused_at_the_start,
];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum State {
    Open,
    Sold,
}

/// Like the UUID of another crate: a string that is parsed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String")]
struct Id(String);

impl TryFrom<String> for Id {
    type Error = ParseError;
    fn try_from(text: String) -> std::result::Result<Id, ParseError> {
        text.parse::<Uuid>().map(|_| Id(text))
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Bid {
    #[serde(default = "euro")]
    currency: String,
    price: Decimal,
}

fn euro() -> String {
    "EUR".into()
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Lot {
    id: Id,
    state: State,
    times: (SystemTime, Duration, Nanoseconds, Date),
    others: (Uuid, Json, f32, [u8; 2], Bytes, NonZeroU8),
    tags: BTreeSet<String>,
    bids: HashMap<i32, Bid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hashes: Option<Vec<[u8; 1]>>,
}

#[derive(Serialize, Deserialize)]
struct Old {
    owner: String,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct New {
    holder: String,
    #[serde(default = "euro")]
    currency: String,
}

raftcs::serde_data!(Lot, Id, Old, New { New::holder was owner });

macro_rules! store {
    ($service:ident, $client:ident, $row:ty) => {
        raftcs::table_service! {
            struct $service { rows: Table<Id, $row> }
            client $client;
            command put(id: Id, row: $row) -> ();
            query all() -> Vec<(Id, $row)>;
        }

        impl TableService for $service {
            const ID: &'static str = "org.test.store";
        }

        impl $service {
            fn put(&mut self, _: &mut Context, id: Id, row: $row) -> Answer {
                self.rows.insert(&id, &row);
                Ok(())
            }

            fn all(&self, _: &Context) -> Answer<Vec<(Id, $row)>> {
                Ok(self.rows.scan().map(|(id, row)| (id, row.into_inner())).collect())
            }
        }
    };
}
store!(Lots, LotsClient, Lot);
store!(Before, BeforeClient, Old);
store!(After, AfterClient, New);

fn id() -> Id {
    Id(Uuid(7).to_string())
}

/// Lists an alias among its fields, as the code of newer versions of serde does.
#[derive(Serialize)]
struct Aliased {
    name: u8,
}

impl<'de> Deserialize<'de> for Aliased {
    fn deserialize<D: serde::Deserializer<'de>>(source: D) -> std::result::Result<Self, D::Error> {
        struct Fields;
        impl<'de> serde::de::Visitor<'de> for Fields {
            type Value = Aliased;
            fn expecting(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
                f.write_str("Aliased")
            }
            fn visit_map<A: serde::de::MapAccess<'de>>(
                self,
                mut map: A,
            ) -> std::result::Result<Aliased, A::Error> {
                use serde::de::Error;
                let first = map.next_entry::<String, u8>()?.ok_or(Error::missing_field("name"))?;
                match map.next_key::<String>()? {
                    Some(_) => Err(Error::duplicate_field("name")),
                    None => Ok(Aliased { name: first.1 }),
                }
            }
        }
        source.deserialize_struct("Aliased", &["label", "name", "title"], Fields)
    }
}

raftcs::serde_data!(Aliased);

fn types_are_declared() -> Result<()> {
    assert_eq!(
        Lot::declare(0),
        "{id: uuid, state: enum[\"open\", \"sold\"], times: (timestamp, duration, duration, date), \
         others: (uuid, json, float32, bytes[2], bytes, uint8), tags: set[str], \
         bids: map[int32, {currency: str = #c403455552 computed, price: decimal}], \
         hashes: optional[list[bytes[1]]] = #c0}"
    );
    assert_eq!(Aliased::declare(0), "{name was label was title: uint8}");
    Ok(())
}

fn values_pass_exactly() -> Result<()> {
    let harness = Harness::new::<Lots>()?;
    let lots = LotsClient::new(&harness);
    let (when, day) = (UNIX_EPOCH + Duration::new(1 << 32, 1), Date::new(2024, 2, 29).unwrap());
    let one = NonZeroU8::new(1).unwrap();
    let mut lot = Lot {
        id: id(),
        state: State::Sold,
        times: (when, Duration::new(1, 2), Nanoseconds(i64::MIN), day),
        others: (Uuid(u128::MAX), Json("[1.0]".into()), 0.1, [0, 255], Bytes(b"a".to_vec()), one),
        tags: ["é".into()].into(),
        bids: [(-1, Bid { currency: "USD".into(), price: Decimal::from_units(1250, 2) })].into(),
        hashes: None,
    };
    for hashes in [None, Some(vec![[200]])] {
        lot.hashes = hashes;
        lots.put(id(), lot.clone())?;
        assert_eq!(lots.all()?, [(id(), lot.clone())]);
    }
    lot.times.1 = Duration::MAX;
    assert_eq!(lots.put(id(), lot).unwrap_err().app_code, raftcs::service::WRONG_ARGUMENTS);
    Ok(())
}

fn a_deployment_renames_and_adds_fields() -> Result<()> {
    let harness = Harness::new::<Before>()?;
    BeforeClient::new(&harness).put(id(), Old { owner: "ann".into() })?;
    harness.deploy::<After>()?;
    assert_eq!(
        AfterClient::new(&harness).all()?[0].1,
        New { holder: "ann".into(), currency: euro() }
    );

    #[derive(Serialize, Deserialize)]
    struct Narrow {
        holder: char,
    }
    raftcs::serde_data!(Narrow { Narrow::holder was owner });
    store!(Strict, StrictClient, Narrow);
    harness.deploy::<Strict>()?;
    assert_fails(StrictClient::new(&harness).all(), "table 'rows' has a value that is no valid");
    Ok(())
}

fn unsupported_types_are_refused_at_the_start() -> Result<()> {
    #[derive(Serialize, Deserialize)]
    enum Shape {
        Point,
        Circle(f64),
    }
    #[derive(Serialize, Deserialize)]
    struct Drawing {
        shapes: Vec<Shape>,
    }
    #[derive(Serialize, Deserialize)]
    struct Chain(Option<Box<Chain>>);
    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum Any {
        Number(i64),
    }
    #[derive(Serialize, Deserialize)]
    struct Misspelt {
        name: String,
    }
    raftcs::serde_data!(Drawing, Chain, Any, Misspelt { Misspelt::nme was title });
    assert_panics(|| Drawing::declare(0), "Drawing.shapes: an enum variant holds data");
    assert_panics(|| Chain::declare(0), "it contains itself");
    assert_panics(|| Any::declare(0), "it has no fixed type");
    assert_panics(|| Misspelt::declare(0), "it has no field Misspelt::nme");
    Ok(())
}

fn main() -> Result<()> {
    if std::env::var("PROGRAM").as_deref() == Ok("ordinary") {
        return ordinary::run();
    }
    runner::run(&[TESTS, attributes::TESTS, indexes::TESTS].concat())
}
