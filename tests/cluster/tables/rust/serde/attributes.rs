//! Each attribute of serde stores the value, fails the call, or warns.

use crate::runner::{assert_fails, assert_panics};
use crate::scripted::{assert_logged, no_fields, put};
use raftcs::service::Data;
use raftcs::tables::*;
use raftcs::Result;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::Cell;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

crate::tests![
    exact_attributes_pass_without_a_warning,
    skip_serializing_cannot_erase_a_value,
    a_skipped_field_warns,
    a_value_that_would_change_is_refused,
    a_skipped_value_is_not_taken_for_an_erased_one,
    debug_shows_whether_a_value_is_erased,
    a_normalized_value_is_stored,
    an_argument_cannot_lose_a_value,
    a_doubtful_argument_warns,
    an_omitted_default_arrives,
    a_slow_default_is_computed,
    a_string_may_have_hash_order,
    one_sided_fields_are_refused,
    a_short_string_is_no_uuid,
    a_string_fits_a_stored_uuid,
    a_hidden_rename_warns,
    a_function_default_is_computed,
    a_cell_is_written_back,
    tags_and_flatten_are_refused,
];

/// Declares a row, and a service that stores it.
macro_rules! row {
    ($service:ident, $row:ident, $item:item) => {
        #[derive(Default, Serialize, Deserialize)]
        $item
        raftcs::serde_data!($row);
        crate::scripted!($service, i64, $row);
    };
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "std::ops::Range<u8>")]
struct Span {
    start: u8,
    end: u8,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
struct Wrapper {
    inner: i64,
}

#[derive(Debug, Default, Serialize, Deserialize)]
enum Colour {
    #[default]
    #[serde(rename = "red", alias = "rouge")]
    Red,
    #[serde(skip_serializing)]
    Unwritten,
    #[serde(rename(serialize = "green"))]
    Unread,
    #[serde(other)]
    Other,
}

row! { exact, Exact,
    #[serde(default, rename = "Renamed", rename_all = "camelCase", deny_unknown_fields)]
    #[derive(Debug)]
    #[repr(C)]
    struct Exact {
        #[serde(with = "Span")]
        first_span: std::ops::Range<u8>,
        #[serde(rename = "w", alias = "v")]
        wrapper: Wrapper,
        colour: Colour,
        #[serde(skip_serializing_if = "Option::is_none")]
        note: Option<String>,
        #[serde(skip_serializing_if = "HashMap::is_empty")]
        unordered: HashMap<u8, u8>,
    }
}

fn exact_attributes_pass_without_a_warning() -> Result<()> {
    let harness = Harness::new::<exact::Code>()?;
    let unordered = (0..20).zip(0..20).collect();
    let wrapper = Wrapper { inner: 3 };
    put(
        &harness,
        &0,
        &Exact { first_span: 1..2, wrapper, colour: Colour::Other, note: None, unordered },
    )?;
    put(&harness, &1, &no_fields())?;
    exact::run(&harness, |t| {
        let row = t.a.get(&0).unwrap().into_inner();
        assert_eq!((row.first_span, row.wrapper.inner, row.unordered.len()), (1..2, 3, 20));
        assert!(matches!(row.colour, Colour::Other));
    })?;
    assert!(harness.take_messages().is_empty());
    Ok(())
}

row! { secret, Secret,
    struct Secret { #[serde(skip_serializing)] hash: Option<u8>, #[serde(default)] logins: u8 }
}
row! { compared, Compared,
    #[derive(PartialEq)]
    struct Compared { #[serde(skip_serializing)] hash: Option<u8> }
}
raftcs::data! { struct Whole { hash: Option<u8>, logins: u8 = 0 } }
crate::scripted!(whole, i64, Whole);

fn skip_serializing_cannot_erase_a_value() -> Result<()> {
    let harness = Harness::new::<whole::Code>()?;
    let row = Whole { hash: Some(0), logins: 0 };
    put(&harness, &0, &row)?;
    harness.deploy::<secret::Code>()?;
    assert_logged(&harness, &["warning: ", "Secret.hash is never serialized"]);
    let update = secret::run(&harness, |t| t.a.get_mut(&0).unwrap().logins += 1);
    assert_fails(update, "Secret.hash would be erased");
    assert_fails(put(&harness, &1, &row), "Secret.hash would be erased");
    put(&harness, &1, &no_fields())?;
    secret::run(&harness, |t| assert_eq!(t.a.get_mut(&0).unwrap().hash, Some(0)))?;

    harness.deploy::<compared::Code>()?;
    let set = |hash| compared::run(&harness, move |t| t.a.get_mut(&0).unwrap().hash = hash);
    set(None)?;
    assert_fails(set(Some(1)), "Compared.hash would be erased");
    Ok(())
}

row! { cached, Cached,
    #[derive(PartialEq)]
    struct Cached { id: u64, #[serde(skip)] total: u64 }
}

fn a_skipped_field_warns() -> Result<()> {
    let harness = Harness::new::<cached::Code>()?;
    assert!(harness.take_messages().is_empty());
    cached::run(&harness, |t| t.a.insert(&0, &Cached { id: 1, total: 2 }))?;
    assert_logged(&harness, &["warning: ", "is not equal when it is read back"]);
    Ok(())
}

#[derive(Serialize, Deserialize)]
#[serde(try_from = "String")]
struct Login(String);

impl TryFrom<String> for Login {
    type Error = &'static str;
    fn try_from(text: String) -> std::result::Result<Login, Self::Error> {
        (text.len() >= 3).then_some(Login(text)).ok_or("too short")
    }
}

fn three() -> Option<u8> {
    Some(3)
}

fn is_three(value: &Option<u8>) -> bool {
    *value == three()
}

fn lowercase<'de, D: Deserializer<'de>>(source: D) -> std::result::Result<String, D::Error> {
    String::deserialize(source).map(|text| text.to_lowercase())
}

fn doubled<S: Serializer>(number: &u8, out: S) -> std::result::Result<S::Ok, S::Error> {
    out.serialize_u8(2 * number)
}

row! { lossy, Lossy,
    struct Lossy {
        #[serde(default = "three", skip_serializing_if = "Option::is_none")]
        retries: Option<u8>,
        #[serde(default = "three", skip_serializing_if = "is_three")]
        limit: Option<u8>,
        #[serde(deserialize_with = "lowercase")]
        email: String,
        #[serde(serialize_with = "doubled")]
        size: u8,
        logins: Vec<Login>,
        mark: Option<()>,
        colour: Colour,
    }
}

fn a_value_that_would_change_is_refused() -> Result<()> {
    let harness = Harness::new::<lossy::Code>()?;
    put(&harness, &0, &Lossy { retries: Some(1), ..Lossy::default() })?;
    let change =
        |edit: fn(&mut Lossy)| lossy::run(&harness, move |t| edit(&mut t.a.get_mut(&0).unwrap()));
    assert_fails(change(|row| row.retries = None), "field 'retries' is not serialized");
    assert_fails(change(|row| row.limit = Some(3)), "field 'limit' is not serialized");
    assert_fails(change(|row| row.size = 1), "Lossy.size would be read back");
    assert_fails(change(|row| row.logins.push(Login("x".into()))), "field 'logins': too short");
    assert_fails(change(|row| row.mark = Some(())), "field 'mark'");
    assert_fails(change(|row| row.colour = Colour::Unwritten), "field 'colour'");
    assert_fails(change(|row| row.colour = Colour::Unread), "field 'colour'");
    change(|row| row.logins.push(Login("ann".into())))
}

row! { padded, Padded,
    #[derive(Debug, PartialEq)]
    struct Padded { id: u64, #[serde(skip_serializing)] age: Option<u8>, #[serde(skip)] paid: bool }
}

fn a_skipped_value_is_not_taken_for_an_erased_one() -> Result<()> {
    let harness = Harness::new::<padded::Code>()?;
    padded::run(&harness, |t| t.a.insert(&0, &Padded { id: 1, age: None, paid: true }))
}

row! { printed, Printed,
    #[derive(Debug)]
    struct Printed { #[serde(skip_serializing)] hash: Option<u8> }
}

/// Redacts the field, so equal texts prove nothing.
impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("Secret")
    }
}

fn debug_shows_whether_a_value_is_erased() -> Result<()> {
    let harness = Harness::new::<whole::Code>()?;
    put(&harness, &0, &Whole { hash: Some(0), logins: 0 })?;
    harness.deploy::<printed::Code>()?;
    let set = |hash| printed::run(&harness, move |t| t.a.get_mut(&0).unwrap().hash = hash);
    set(None)?;
    assert_fails(set(Some(1)), "Printed.hash would be erased");
    Ok(())
}

row! { users, User, struct User { #[serde(deserialize_with = "lowercase")] email: String } }

fn a_normalized_value_is_stored() -> Result<()> {
    let harness = Harness::new::<users::Code>()?;
    put(&harness, &0, &User { email: "Bob".into() })?;
    assert!(harness.take_messages().is_empty());
    users::run(&harness, |t| t.a.insert(&0, &User { email: "Ann".into() }))?;
    users::run(&harness, |t| assert_eq!(t.a.get(&0).unwrap().email, "ann"))?;
    assert_logged(&harness, &["warning: ", "User.email is read back as another value"]);
    Ok(())
}

fn an_argument_cannot_lose_a_value() -> Result<()> {
    let (whole, lossy) = (Harness::new::<whole::Code>()?, Harness::new::<lossy::Code>()?);
    let marked = Lossy { retries: Some(1), mark: Some(()), ..Lossy::default() };
    let cases: [(_, &dyn Data, _); 5] = [
        (&whole, &Compared { hash: Some(1) }, "Compared.hash would be erased"),
        (&whole, &Printed { hash: Some(1) }, "Printed.hash would be erased"),
        (&whole, &BTreeMap::from([("hash".to_owned(), Some(None::<u8>))]), "arrive as None"),
        (&lossy, &marked, "argument 2 of 'put': Some(None) or Some(()) would arrive as None"),
        (&lossy, &Lossy::default(), "the default would replace field 'retries'"),
    ];
    for (harness, row, reason) in cases {
        let error = put(harness, &0, row).unwrap_err();
        assert!(error.text.contains(reason), "{error}");
        assert_eq!(error.outcome, raftcs::Outcome::NotApplied);
    }
    put(&whole, &0, &Compared { hash: None })
}

fn a_doubtful_argument_warns() -> Result<()> {
    #[derive(Serialize, Deserialize)]
    struct Undeclarable {
        #[serde(flatten)]
        rest: BTreeMap<String, u8>,
    }
    raftcs::serde_data!(Undeclarable);
    let harness = Harness::new::<whole::Code>()?;
    put(&harness, &0, &Undeclarable { rest: [("hash".into(), 1)].into() })?;
    assert!(harness.take_messages().is_empty());
    put(&harness, &0, &Secret { hash: Some(1), logins: 0 })?;
    assert_logged(&harness, &["warning: in a call of 'put'", "Secret.hash is not sent"]);
    Ok(())
}

fn present<'de, D: Deserializer<'de>>(
    source: D,
) -> std::result::Result<Option<Option<u8>>, D::Error> {
    Option::deserialize(source).map(Some)
}

#[derive(Debug, Serialize, Deserialize)]
struct Patch {
    #[serde(default = "three", skip_serializing_if = "is_three")]
    limit: Option<u8>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    note: Option<Option<u8>>,
}

raftcs::serde_data!(Patch);
raftcs::table_service! {
    struct Echo { unused: Table<u8, u8> }
    client EchoClient;
    query show(patch: Patch) -> String;
}

impl TableService for Echo {
    const ID: &'static str = "org.test.echo";
}

impl Echo {
    fn show(&self, _: &Context, patch: Patch) -> Answer<String> {
        Ok(format!("{patch:?}"))
    }
}

fn an_omitted_default_arrives() -> Result<()> {
    let echo = EchoClient::new(&Harness::new::<Echo>()?);
    for (limit, note) in [(Some(3), None), (None, Some(None))] {
        assert_eq!(echo.show(Patch { limit, note })?, format!("{:?}", Patch { limit, note }));
    }
    Ok(())
}

static SEASON: AtomicU64 = AtomicU64::new(0);

fn season() -> u64 {
    SEASON.load(Ordering::Relaxed)
}

/// A constant that is close to the present time.
fn seconds() -> u64 {
    static START: AtomicU64 = AtomicU64::new(u64::MAX);
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs();
    START.fetch_min(now, Ordering::Relaxed).min(now)
}

fn day() -> Option<Date> {
    Date::from_unix_days(seconds() as i64 / 86_400)
}

row! { games, Game,
    struct Game {
        #[serde(default = "season")]
        season: u64,
        #[serde(default = "seconds")]
        time: u64,
        #[serde(default = "day")]
        day: Option<Date>,
    }
}

fn a_slow_default_is_computed() -> Result<()> {
    let harness = Harness::new::<games::Code>()?;
    SEASON.store(1, Ordering::Relaxed);
    put(&harness, &0, &no_fields())?;
    games::run(&harness, |t| assert_eq!(t.a.get(&0).unwrap().season, 1))?;
    Harness::new::<whole::Code>()?.deploy::<games::Code>()
}

row! { tags, Tags,
    #[derive(Clone)]
    #[serde(from = "String", into = "String")]
    struct Tags(HashSet<char>);
}

impl From<String> for Tags {
    fn from(text: String) -> Tags {
        Tags(text.to_lowercase().chars().collect())
    }
}

impl From<Tags> for String {
    fn from(tags: Tags) -> String {
        tags.0.into_iter().collect()
    }
}

fn a_string_may_have_hash_order() -> Result<()> {
    let harness = Harness::new::<tags::Code>()?;
    let insert =
        |text: &'static str| tags::run(&harness, |t| t.a.insert(&0, &Tags(text.chars().collect())));
    (0..20).try_for_each(|_| insert("ab"))?;
    insert("abcdefgh")?;
    assert!(harness.take_messages().is_empty());
    insert("Abcdefgh")?;
    assert_logged(&harness, &["warning: ", "Tags is read back as another value"]);
    tags::run(&harness, |t| assert_eq!(t.a.get(&0).unwrap().into_inner().0.len(), 8))
}

row! { one_sided, OneSided,
    struct OneSided {
        #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
        total: Option<u8>,
        #[serde(rename(serialize = "label"), skip_serializing_if = "Option::is_none")]
        name: Option<u8>,
    }
}

fn one_sided_fields_are_refused() -> Result<()> {
    let harness = Harness::new::<one_sided::Code>()?;
    let insert =
        |total, name| one_sided::run(&harness, move |t| t.a.insert(&0, &OneSided { total, name }));
    assert_fails(insert(Some(1), None), "field 'total' is serialized but not deserialized");
    assert_fails(insert(None, Some(1)), "field 'label' is serialized but not deserialized");
    Ok(())
}

#[derive(Serialize, Deserialize)]
#[serde(from = "Uuid")]
struct Token(String);

impl From<Uuid> for Token {
    fn from(id: Uuid) -> Token {
        Token(id.to_string())
    }
}

raftcs::serde_data!(Login, Token);

fn a_short_string_is_no_uuid() -> Result<()> {
    assert_eq!([Login::declare(0), Token::declare(0)], ["str", "uuid"]);
    Ok(())
}

raftcs::data! {
    struct Ids { all: Vec<Uuid> }
    struct Logins { all: Vec<Login> }
    struct Guests { all: Vec<String> = vec!["guest".into()] }
}
crate::scripted!(ids, (Uuid, u8), Ids);
crate::scripted!(logins, (Login, u8), Logins);
crate::scripted!(guests, (Login, u8), Guests);

fn a_string_fits_a_stored_uuid() -> Result<()> {
    let harness = Harness::new::<ids::Code>()?;
    put(&harness, &(Uuid(11), 0), &Ids { all: vec![Uuid(12)] })?;
    let error = harness.deploy::<guests::Code>().unwrap_err();
    assert!(error.text.contains("'all': its default is no list[uuid]"), "{error}");

    harness.deploy::<logins::Code>()?;
    let insert = |key: &str, item: &str| {
        put(&harness, &(Login(key.into()), 0), &Logins { all: vec![Login(item.into())] })
    };
    let id = Uuid(10).to_string();
    insert(&id, &id)?;
    for other in ["ann", &id.to_uppercase()] {
        assert_fails(insert(&id, other), "field 'all'");
        assert_fails(insert(other, &id), "with a lower-case UUID");
    }
    logins::run(&harness, |t| {
        let items: Vec<_> = t.a.scan().map(|(_, row)| row.all[0].0.clone()).collect();
        assert_eq!(items, [Uuid(10).to_string(), Uuid(12).to_string()]);
    })?;

    harness.deploy::<ids::Code>()?;
    ids::run(&harness, |t| assert_eq!(t.a.get(&(Uuid(10), 0)).unwrap().all, [Uuid(10)]))?;
    assert!(Harness::new::<logins::Code>()?.deploy::<ids::Code>().is_err());
    Ok(())
}

row! { visits, Visits, struct Visits { #[serde(default, alias = "logins")] visits: u8 } }

fn a_hidden_rename_warns() -> Result<()> {
    let harness = Harness::new::<whole::Code>()?;
    put(&harness, &0, &Whole { hash: None, logins: 7 })?;
    harness.deploy::<visits::Code>()?;
    let serde_lists_aliases = Visits::declare(0).contains(" was ");
    if serde_lists_aliases {
        visits::run(&harness, |t| assert_eq!(t.a.get(&0).unwrap().visits, 7))?;
    } else {
        assert_logged(&harness, &["warning: ", "field 'visits': it is new", "'logins' is missing"]);
    }
    harness.deploy::<whole::Code>()?;
    if !serde_lists_aliases {
        assert_logged(&harness, &["warning: ", "'logins': it does not have the values"]);
    }
    assert!(harness.take_messages().is_empty());
    Ok(())
}

fn next_id() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    LAST.fetch_add(1, Ordering::Relaxed)
}

row! { orders, Order, struct Order { #[serde(default = "next_id")] id: u64 } }

fn a_function_default_is_computed() -> Result<()> {
    let harness = Harness::new::<orders::Code>()?;
    put(&harness, &0, &no_fields())?;
    put(&harness, &1, &no_fields())?;
    orders::run(&harness, |t| assert_ne!(t.a.get(&0).unwrap().id, t.a.get(&1).unwrap().id))?;
    let error = Harness::new::<whole::Code>()?.deploy::<orders::Code>().unwrap_err();
    assert!(error.text.contains("'id': it is new and its default is computed"), "{error}");
    Ok(())
}

row! { counters, Counter, struct Counter { hits: Cell<u8> } }

fn a_cell_is_written_back() -> Result<()> {
    let harness = Harness::new::<counters::Code>()?;
    assert!(harness.take_messages().is_empty());
    put(&harness, &0, &Counter::default())?;
    counters::run(&harness, |t| t.a.get_mut(&0).unwrap().hits.set(1))?;
    counters::run(&harness, |t| assert_eq!(t.a.get(&0).unwrap().hits.get(), 1))
}

fn tags_and_flatten_are_refused() -> Result<()> {
    #[derive(Serialize, Deserialize)]
    struct Flat {
        #[serde(flatten)]
        rest: BTreeMap<String, u8>,
    }
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Internal {
        One,
    }
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind", content = "value")]
    enum Adjacent {
        One(u8),
    }
    raftcs::serde_data!(Flat, Internal, Adjacent);
    for declare in [Flat::declare, Internal::declare, Adjacent::declare] {
        assert_panics(|| declare(0), "it has no fixed type");
    }
    Ok(())
}
