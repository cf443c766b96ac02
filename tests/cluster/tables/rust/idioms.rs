//! The idioms of ../idioms.txt, and further ways in which Rust code could lose data.

use crate::runner::assert_fails;
use crate::scripted;
use crate::scripted::{assert_logged, no_fields, put};
use raftcs::service::{Data, Kind, Purpose, Value, Writer, WRONG_ARGUMENTS};
use raftcs::tables::*;
use raftcs::Result;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};

crate::tests![
    every_idiom_has_a_case,
    change_in_place,
    read_twice,
    keep_old_row,
    swap,
    r#move,
    read_only,
    write_during_scan,
    nested_scans,
    pop_in_turn,
    failure_discards_all,
    service_state,
    undeclared_field,
    inexact_number,
    equal_map_keys,
    computed_argument,
    computed_new_field,
    rollback_update,
    rollback_move,
    rollback_swap,
    rollback_new_row,
    swapped_bounds,
    failure_details,
    defaults_are_classified,
    a_string_in_a_default_is_no_call,
    nested_records_pass_by_position,
    an_unreadable_value_is_not_stored,
    a_scan_fails_only_at_a_row_that_it_reaches,
    another_key_order_warns,
    a_pending_change_is_reported,
];

raftcs::data! {
    #[derive(Clone, Debug, PartialEq)]
    struct Job { id: i64, steps: Vec<i64> }
    struct OwnedJob { owner: i64 = -1, id: i64, steps: Vec<i64> }
    struct Ticket { id: i64 = 0, steps: Vec<i64> = Vec::new(), token: i64 = next_token() }
    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
    enum Priority { Low, High, Odd as "], \"}" }
    #[derive(Debug, PartialEq)]
    struct Nested {
        /// Has "quotes", a comma and a }.
        priority was rank: Priority = Priority::Odd,
        parts: BTreeMap<String, Vec<Option<([u8; 1], Job, Plain)>>>,
    }
    struct Stock { count: Even }
    struct Flag { is_set: Option<()> }
}
raftcs::record! { #[derive(Debug, Default, PartialEq)] struct Plain { count: i64 } }

scripted!(jobs, i64, Job);
scripted!(owned, i64, OwnedJob);
scripted!(tickets, i64, Ticket);
scripted!(prices, i64, BTreeMap<Decimal, f64>);
scripted!(nested, Priority, Nested);
scripted!(strict, Even, Stock);
scripted!(lax, i64, Plain);
scripted!(flags, i64, Flag);

fn next_token() -> i64 {
    static LAST: AtomicI64 = AtomicI64::new(0);
    LAST.fetch_add(1, Ordering::Relaxed)
}

/// A conversion of the program's own, which validates only when it reads.
struct Even(i64);

impl Data for Even {
    fn kind() -> Kind {
        i64::kind()
    }
    fn write(&self, out: &mut Writer) {
        self.0.write(out)
    }
    fn read(value: &Value, purpose: Purpose) -> Option<Even> {
        i64::read(value, purpose).filter(|number| number % 2 == 0).map(Even)
    }
}

fn job(id: i64) -> Job {
    Job { id, steps: vec![id] }
}

fn ids(table: &Table<i64, Job>) -> Vec<i64> {
    table.scan().map(|(_, row)| row.id).collect()
}

fn with_jobs(count: i64) -> Result<Harness> {
    let harness = Harness::new::<jobs::Code>()?;
    jobs::run(&harness, move |t| (0..count).for_each(|id| t.a.insert(&id, &job(id))))?;
    Ok(harness)
}

/// Runs older code on the rows 0 to 2, whose owners are 10 to 12. `owners` lists both tables.
fn after_rollback(owners: &'static [i64], script: fn(&mut jobs::Code)) -> Result<Harness> {
    let harness = Harness::new::<owned::Code>()?;
    for id in 0..3 {
        put(&harness, &id, &OwnedJob { owner: 10 + id, id, steps: vec![id] })?;
    }
    harness.deploy::<jobs::Code>()?;
    let warnings = harness.take_messages();
    assert!(warnings.len() == 1 && warnings[0].contains("'row.owner' is missing"), "{warnings:?}");
    jobs::run(&harness, script)?;
    harness.deploy::<owned::Code>()?;
    owned::run(&harness, move |t| {
        assert_eq!(Vec::from_iter(t.a.scan().chain(t.b.scan()).map(|it| it.1.owner)), owners)
    })?;
    Ok(harness)
}

fn every_idiom_has_a_case() -> Result<()> {
    let lines = include_str!("../idioms.txt").lines().filter(|line| !line.starts_with('#'));
    for idiom in lines.filter_map(|line| line.split_whitespace().next()) {
        assert!(TESTS.iter().any(|test| test.0.trim_start_matches("r#") == idiom), "{idiom}");
    }
    Ok(())
}

fn change_in_place() -> Result<()> {
    let harness = with_jobs(1)?;
    jobs::run(&harness, |t| t.a.get_mut(&0).unwrap().steps[0] = 7)?;
    jobs::run(&harness, |t| assert_eq!(t.a.get(&0).unwrap().steps, [7]))
}

/// The compiler allows one `RowMut` at a time.
fn read_twice() -> Result<()> {
    jobs::run(&with_jobs(1)?, |t| {
        t.a.get_mut(&0).unwrap().id += 1;
        t.a.get_mut(&0).unwrap().id += 1;
        assert_eq!(ids(&t.a), [2]);
    })
}

fn keep_old_row() -> Result<()> {
    jobs::run(&with_jobs(1)?, |t| {
        let old = t.a.get(&0).unwrap();
        t.a.insert(&0, &job(5));
        t.a.remove(&0);
        assert_eq!(*old, job(0));
    })
}

fn swap() -> Result<()> {
    let harness = with_jobs(2)?;
    jobs::try_run(&harness, |t| t.a.swap(&0, &1))?;
    assert_fails(jobs::try_run(&harness, |t| t.a.swap(&0, &9)), "table 'a' has no row");
    jobs::run(&harness, |t| assert_eq!(ids(&t.a), [1, 0]))
}

fn r#move() -> Result<()> {
    let harness = with_jobs(1)?;
    jobs::try_run(&harness, |t| t.a.rename(&0, &5))?;
    jobs::run(&harness, |t| assert_eq!((t.a.len(), &*t.a.get(&5).unwrap()), (1, &job(0))))
}

fn read_only() -> Result<()> {
    let harness = after_rollback(&[10, 11, 12], |t| assert_eq!(t.a.get_mut(&1).unwrap().id, 1))?;
    owned::run(&harness, |t| assert_eq!(t.a.get(&1).unwrap().steps, [1]))
}

fn write_during_scan() -> Result<()> {
    jobs::run(&with_jobs(50)?, |t| {
        let mut scan = t.a.scan().map(|(_, row)| row.id);
        assert_eq!(scan.nth(45), Some(45));
        t.a.get_mut(&46).unwrap().id = -1;
        assert_eq!(scan.next(), Some(-1));
        t.a.remove(&47);
        t.a.insert(&60, &job(60));
        assert_eq!(Vec::from_iter(scan), [48, 49, 60]);
    })
}

fn nested_scans() -> Result<()> {
    jobs::run(&with_jobs(15)?, |t| {
        for (key, row) in t.a.scan() {
            assert!(t.a.scan().until(&key).reversed().map(|it| it.1.id).eq((0..key).rev()));
            assert_eq!(t.a.get(&key), Some(row));
        }
    })
}

fn pop_in_turn() -> Result<()> {
    jobs::run(&with_jobs(20)?, |t| {
        t.a.scan().for_each(|(key, row)| t.b.insert(&key, &row));
        for id in 0..20 {
            for table in [&mut t.a, &mut t.b] {
                assert_eq!(table.scan().next().unwrap().0, id);
                table.remove(&id);
            }
        }
        assert!(t.a.is_empty() && t.b.is_empty());
    })
}

fn failure_discards_all() -> Result<()> {
    let harness = with_jobs(2)?;
    let halfway = jobs::run(&harness, |t| {
        t.a.remove(&0);
        let mut row = t.a.get_mut(&1).unwrap();
        row.id = 5;
        panic!("halfway")
    });
    assert_fails(halfway, "halfway");
    jobs::run(&harness, |t| assert_eq!(ids(&t.a), [0, 1]))
}

/// A service's struct can hold only tables, so swapping them is the only way to change it.
fn service_state() -> Result<()> {
    let swapped = jobs::run(&with_jobs(1)?, |t| std::mem::swap(&mut t.a, &mut t.b));
    assert_fails(swapped, "swapping the tables 'a' and 'b'");
    Ok(())
}

/// `data!` stores every field, so only a caller can have another one. See serde/attributes.rs too.
fn undeclared_field() -> Result<()> {
    let row = OwnedJob { owner: 1, id: 1, steps: vec![] };
    assert_eq!(put(&with_jobs(0)?, &0, &row).unwrap_err().app_code, WRONG_ARGUMENTS);
    Ok(())
}

fn inexact_number() -> Result<()> {
    let harness = Harness::new::<prices::Code>()?;
    let row = |number: i64| BTreeMap::from([(Decimal::default(), number)]);
    put(&harness, &0, &row(1 << 53))?;
    assert_eq!(put(&harness, &0, &row((1 << 53) + 1)).unwrap_err().app_code, WRONG_ARGUMENTS);
    assert_eq!(put(&harness, &u64::MAX, &row(1)).unwrap_err().app_code, WRONG_ARGUMENTS);
    Ok(())
}

fn equal_map_keys() -> Result<()> {
    let row = BTreeMap::from([("1.5".to_owned(), 1), ("1.50".to_owned(), 2)]);
    let error = put(&Harness::new::<prices::Code>()?, &0, &row).unwrap_err();
    assert!(error.text.contains("have the same value"), "{error}");
    Ok(())
}

raftcs::table_service! {
    struct Tokens { _unused: Table<i64, i64> }
    client TokensClient;
    query echo(token: i64 = next_token(), other: Option<i64> = Some(next_token())) -> i64;
}

impl TableService for Tokens {
    const ID: &'static str = "org.test.tokens";
}

impl Tokens {
    fn echo(&self, _: &Context, token: i64, _: Option<i64>) -> Answer<i64> {
        Ok(token)
    }
}

fn computed_argument() -> Result<()> {
    let harness = Harness::new::<tickets::Code>()?;
    put(&harness, &0, &no_fields())?;
    put(&harness, &1, &no_fields())?;
    tickets::run(&harness, |t| assert_ne!(t.a.get(&0).unwrap().token, t.a.get(&1).unwrap().token))?;

    let harness = Harness::new::<Tokens>()?;
    assert_logged(&harness, &["warning: ", "'other' of 'echo' is computed only once"]);
    let omitted = || -> Result<i64> { harness.call("", "query", "echo", &[]) };
    assert_ne!(omitted()?, omitted()?);
    assert_eq!(TokensClient::new(&harness).echo(-5, None)?, -5);
    Ok(())
}

fn computed_new_field() -> Result<()> {
    let error = with_jobs(1)?.deploy::<tickets::Code>().unwrap_err();
    assert!(error.text.contains("'token': it is new and its default is computed"), "{error}");
    Ok(())
}

fn rollback_update() -> Result<()> {
    after_rollback(&[10, 11, 12], |t| {
        t.a.get_mut(&0).unwrap().id = 7;
        t.a.insert(&1, &job(8));
    })?;
    Ok(())
}

fn rollback_move() -> Result<()> {
    after_rollback(&[11, 10], |t| t.a.rename(&0, &2).unwrap())?;
    after_rollback(&[10, 11, 12], |t| t.a.rename(&0, &0).unwrap())?;
    after_rollback(&[12, 11, 10], |t| {
        for (key, row) in Vec::from_iter(t.a.scan()) {
            t.a.remove(&key);
            t.b.insert(&-key, &row);
        }
    })?;
    after_rollback(&[11, 12, 10], |t| {
        let value = t.a.get(&0).unwrap().into_inner();
        t.a.remove(&0);
        t.b.insert(&0, &value);
        t.b.get_mut(&0).unwrap().id = 7;
    })?;
    Ok(())
}

fn rollback_swap() -> Result<()> {
    after_rollback(&[12, 11, 10], |t| t.a.swap(&0, &2).unwrap())?;
    let by_row = after_rollback(&[11, 10, 12], |t| {
        let [first, second] = [0, 1].map(|key| t.a.get(&key).unwrap());
        t.a.insert(&0, &second);
        t.a.insert(&1, &first);
    })?;
    assert!(by_row.take_messages().is_empty());
    let by_value = after_rollback(&[10, 11, 12], |t| {
        let [first, second] = [0, 1].map(|key| t.a.get(&key).unwrap().into_inner());
        t.a.insert(&0, &second);
        t.a.insert(&1, &first);
    })?;
    assert_logged(&by_value, &["warning: ", "swap or rename"]);
    Ok(())
}

fn rollback_new_row() -> Result<()> {
    after_rollback(&[-1, 11, 12, -1], |t| {
        t.a.remove(&0);
        t.a.insert(&0, &job(7));
        drop(t.a.get(&1));
        t.a.insert(&3, &Box::new(job(8))); // probably at the address of the dropped row
    })?;
    Ok(())
}

fn swapped_bounds() -> Result<()> {
    let harness = with_jobs(6)?;
    jobs::run(&harness, |t| assert_eq!(t.a.scan().from(&5).until(&1).reversed().count(), 0))?;
    assert_logged(&harness, &["warning: ", "Give the lower bound first"]);
    Ok(())
}

fn failure_details() -> Result<()> {
    let harness = Harness::new::<prices::Code>()?;
    let scripts: [fn(&mut prices::Code) -> Answer; 4] = [
        |_| panic!("oops"),
        |t| t.a.at(&0).map(drop),
        |t| {
            t.a.insert(&0, &[(Decimal::default(), f64::NAN)].into());
            Ok(())
        },
        |t| {
            t.a.get_or_insert(&0, [(Decimal::default(), f64::NAN)].into());
            Ok(())
        },
    ];
    for script in scripts {
        assert!(!prices::try_run(&harness, script).unwrap_err().text.contains(file!()));
        assert_logged(&harness, &["error: ", concat!("at ", file!())]);
    }
    let chain = std::ffi::CString::new([0xff]).unwrap().into_string().unwrap_err();
    assert_fails(prices::try_run(&harness, |_| Err(chain.into())), "invalid utf-8");
    assert_logged(&harness, &["caused by: Utf8Error"]);
    Ok(())
}

fn defaults_are_classified() -> Result<()> {
    fn random_seed() -> u64 {
        7
    }
    raftcs::data! {
        struct All {
            a: Option<String> = Some("a".into()),
            b: Vec<u8> = Vec::new(),
            c: i64 = job(1).id,
            d: u64 = random_seed(),
        }
    }
    assert_eq!(
        All::declare(0),
        "{a: optional[str] = #a161, b: list[uint8] = #90, c: int = #01 computed, \
         d: uint64 = #07 computed}"
    );
    Ok(())
}

fn a_string_in_a_default_is_no_call() -> Result<()> {
    raftcs::data! {
        struct Offer { label: String = "A 7\" disc: buy now (free)".into() }
        struct Stamp { age: bool = "(".is_empty() || std::time::UNIX_EPOCH.elapsed().is_ok() }
    }
    assert!(!Offer::declare(0).contains("computed"));
    assert_eq!(Stamp::declare(0), "{age: bool = #c3 computed}");
    Ok(())
}

fn nested_row() -> Nested {
    let part = vec![None, Some(([7], job(1), Plain { count: 2 }))];
    Nested { priority: Priority::Odd, parts: [("a".into(), part)].into() }
}

fn nested_records_pass_by_position() -> Result<()> {
    let harness = Harness::new::<nested::Code>()?;
    put(&harness, &Priority::Low, &nested_row())?;
    nested::run(&harness, |t| assert_eq!(*t.a.get(&Priority::Low).unwrap(), nested_row()))
}

fn an_unreadable_value_is_not_stored() -> Result<()> {
    let harness = Harness::new::<strict::Code>()?;
    let insert = |key, count| {
        strict::run(&harness, move |t| t.a.insert(&Even(key), &Stock { count: Even(count) }))
    };
    insert(0, 2)?;
    assert_fails(insert(0, 1), "Stock rejects it: field 'count'");
    assert_fails(insert(1, 2), "Even rejects it");
    let refused = strict::try_run(&harness, |t| {
        t.a.at_mut(&Even(0))?.count.0 += 1;
        Err(Refused(7, "odd".into()).into())
    });
    assert_eq!(refused.unwrap_err().app_code, 7);

    let harness = Harness::new::<flags::Code>()?;
    assert_fails(flags::run(&harness, |t| t.a.insert(&0, &Flag { is_set: Some(()) })), "'is_set'");
    Ok(())
}

fn a_scan_fails_only_at_a_row_that_it_reaches() -> Result<()> {
    let harness = Harness::new::<lax::Code>()?;
    put(&harness, &0, &Plain { count: 0 })?;
    put(&harness, &2, &Plain { count: 1 })?;
    harness.deploy::<strict::Code>()?;
    strict::run(&harness, |t| assert!(t.a.scan().next().is_some()))?;
    assert_fails(strict::run(&harness, |t| t.a.scan().for_each(drop)), "field 'count'");
    Ok(())
}

fn another_key_order_warns() -> Result<()> {
    let harness = Harness::new::<nested::Code>()?;
    put(&harness, &Priority::Low, &nested_row())?;
    put(&harness, &Priority::High, &nested_row())?;
    nested::run(&harness, |t| assert_eq!(t.a.scan().next().unwrap().0, Priority::High))?;
    assert_logged(&harness, &["warning: ", "differs from the key type's Ord"]);
    Ok(())
}

fn a_pending_change_is_reported() -> Result<()> {
    let harness = with_jobs(1)?;
    jobs::run(&harness, |t| {
        let scan = t.a.scan();
        let _unchanged = t.a.get_mut(&0).unwrap();
        scan.for_each(drop);
    })?;
    let stale = jobs::run(&harness, |t| {
        let scan = t.a.scan();
        let mut row = t.a.get_mut(&0).unwrap();
        row.id = 5;
        scan.for_each(drop);
    });
    assert_fails(stale, "without the changes of its RowMut");
    assert_fails(jobs::run(&harness, |t| std::mem::forget(t.a.get_mut(&0))), "was leaked");
    Ok(())
}
