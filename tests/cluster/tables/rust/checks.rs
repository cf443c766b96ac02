//! Tables, hooks, types and mistakes, in a harness.

use crate::bank::{first, second};
use crate::jobs::{Jobs, JobsClient};
use crate::runner::{assert_fails, assert_panics};
use raftcs::service::{Service, WRONG_ARGUMENTS};
use raftcs::tables::internal::Declared;
use raftcs::tables::*;
use raftcs::{status, Result};
use std::cell::RefCell;
use std::collections::HashMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

crate::tests![
    scans_have_bounds_and_allow_writes,
    a_failure_discards_the_writes_of_its_call,
    timers_and_sessions_run_hooks,
    a_method_learns_its_user,
    users_cannot_read_a_shared_session,
    a_push_to_an_unknown_session_succeeds,
    a_deployment_renames_and_adds_fields,
    a_renamed_table_skips_unreadable_rows,
    values_pass_exactly_or_are_refused,
    declarations_have_defaults_and_docs,
    unsupported_types_are_refused_at_the_start,
];

raftcs::data! {
    #[derive(Clone, Debug, PartialEq)]
    pub enum Level { Low = -1, High = 20 }
    #[derive(Clone, Debug, PartialEq)]
    pub struct Id(usize);
    #[derive(Clone, Debug, PartialEq)]
    pub struct Note {
        /// A "type",
        /// in two lines.
        r#type: Level = Level::High,
        #[allow(dead_code)]
        spans: HashMap<String, (Id, Duration)>,
        when: Option<SystemTime>,
    }
}

raftcs::table_service! {
    /// Counts words.
    pub struct Words { counts: Table<String, i64>, spans: Table<u8, Duration> }
    pub client WordsClient;
    command add(words: String) -> usize;
    command drain(prefix: String) -> i64;
    command misbehave(how: String) -> ();
    command remind(name: String, delay: Duration, is_time_of_day: bool) -> ();
    command notify(session: i64) -> bool;
    command who() -> String;
    query between(start: String, stop: String, is_reversed: bool) -> Vec<(String, i64)>;
    /// Echoes.
    query echo(
        /// Any note.
        note: Note,
        limit: u8 = 3,
    ) -> Note;
}

impl TableService for Words {
    const ID: &'static str = "org.test.words";
    const TIMEOUT_MS: u32 = 1000;
    const ON_TIMER: TimerHook<Self> = Some(|_, ctx, name| {
        let now_ms = ctx.now_ms;
        ctx.push(name.parse()?, "rang", &[&now_ms]);
        Ok(())
    });
    const ON_SESSION_START: SessionHook<Self> = Some(|words, ctx| words.greet(ctx, "+"));
    const ON_SESSION_END: SessionHook<Self> = Some(|words, ctx| words.greet(ctx, "-"));
}

thread_local! {
    static KEPT: RefCell<Option<Scan<String, i64>>> = RefCell::new(None);
}

impl Words {
    fn who(&mut self, ctx: &mut Context) -> Answer<String> {
        Ok(format!("{} {}", ctx.caller, ctx.user))
    }

    fn greet(&mut self, ctx: &Context, sign: &str) -> Answer {
        if !ctx.caller.is_empty() {
            self.counts.insert(&format!("{sign}{}", ctx.caller), &(ctx.session() as i64));
        }
        Ok(())
    }

    fn add(&mut self, _: &mut Context, words: String) -> Answer<usize> {
        for word in words.split(' ') {
            *self.counts.get_or_insert(word, 0) += 1;
        }
        Ok(self.counts.len())
    }

    fn drain(&mut self, _: &mut Context, prefix: String) -> Answer<i64> {
        let mut total = 0;
        for (word, count) in self.counts.scan().prefix(&prefix) {
            assert!(self.counts.remove(&word) && !self.counts.contains_key(&word));
            total += *count;
        }
        Ok(total)
    }

    fn misbehave(&mut self, ctx: &mut Context, how: String) -> Answer {
        self.counts.insert("lost", &1);
        match how.as_str() {
            "refuse" => Err(Refused(7, "no".into()))?,
            "bad code" => Err(Refused(0, "no".into()))?,
            "error" => drop(how.parse::<i64>()?),
            "missing" => drop(self.counts.at("nothing")?),
            "long key" => self.counts.insert(&"k".repeat(2000), &1),
            "bad row" => *self.spans.get_or_insert(&1, Duration::ZERO) = Duration::MAX,
            "bad push" => drop(ctx.push(1, "real", &[&f64::NAN])),
            "kept" => {
                let earlier = KEPT.with(|kept| kept.replace(Some(self.counts.scan())));
                earlier.into_iter().flatten().for_each(drop)
            }
            "slow" => {
                crate::embedded::wait_for_release();
                self.counts.insert("late", &1)
            }
            _ => panic!("{how}"),
        }
        Ok(())
    }

    fn remind(
        &mut self,
        ctx: &mut Context,
        name: String,
        delay: Duration,
        is_time_of_day: bool,
    ) -> Answer {
        match is_time_of_day {
            true => ctx.at(SystemTime::now() + delay, &name),
            false => ctx.after(delay, &name),
        }
        Ok(())
    }

    fn notify(&mut self, ctx: &mut Context, session: i64) -> raftcs::service::Answer<bool> {
        Ok(ctx.push(session as u64, "hello", &[]))
    }

    fn between(
        &self,
        _: &Context,
        start: String,
        stop: String,
        is_reversed: bool,
    ) -> Answer<Vec<(String, i64)>> {
        let scan = self.counts.scan().from(&start).until(stop.as_str());
        let scan = if is_reversed { scan.reversed() } else { scan };
        Ok(scan.map(|(word, count)| (word, *count)).collect())
    }

    fn echo(&self, _: &Context, note: Note, _limit: u8) -> Answer<Note> {
        Ok(note)
    }
}

fn start() -> Result<(Harness, WordsClient<Harness>)> {
    let harness = Harness::new::<Words>()?;
    Ok((harness.clone(), WordsClient::new(&harness)))
}

fn all(words: &WordsClient<Harness>) -> Result<String> {
    Ok(format!("{:?}", words.between("".into(), "~".into(), false)?))
}

fn scans_have_bounds_and_allow_writes() -> Result<()> {
    let (_, words) = start()?;
    assert_eq!(words.add("b ab aa c ab".into())?, 4);
    assert_eq!(words.between("ab".into(), "c".into(), true)?, [("b".into(), 1), ("ab".into(), 2)]);
    assert_eq!(words.drain("a".into())?, 3);
    assert_eq!(all(&words)?, r#"[("b", 1), ("c", 1)]"#);
    Ok(())
}

fn a_failure_discards_the_writes_of_its_call() -> Result<()> {
    let (_, words) = start()?;
    let refusal = words.misbehave("refuse".into()).unwrap_err();
    assert_eq!((refusal.app_code, refusal.text.as_str()), (7, "no"));
    for (how, reason) in [
        ("bad code", "from 1 to 999999"),
        ("error", "invalid digit"),
        ("missing", "table 'counts' has no row"),
        ("long key", "a key of table 'counts'"),
        ("bad row", "a row of table 'spans': expected duration"),
        ("bad push", "the push 'real'"),
        ("oops", "panic: oops"),
    ] {
        assert_fails(words.misbehave(how.into()), reason);
    }
    assert_eq!(all(&words)?, "[]");
    words.misbehave("kept".into())?;
    assert_fails(words.misbehave("kept".into()), "after its call had ended");
    Ok(())
}

fn a_method_learns_its_user() -> Result<()> {
    let (harness, words) = start()?;
    harness.use_session(5, "gateway")?;
    harness.use_user("bob")?;
    assert_eq!(words.who()?, "gateway bob");
    Ok(())
}

fn users_cannot_read_a_shared_session() -> Result<()> {
    let harness = Harness::new::<Jobs>()?;
    let jobs = JobsClient::new(&harness);
    harness.use_session(5, "gateway")?;
    assert_eq!(jobs.whoami()?, 5);
    harness.use_user("bob")?;
    assert_fails(jobs.whoami(), "share it");
    Ok(())
}

fn timers_and_sessions_run_hooks() -> Result<()> {
    let (harness, words) = start()?;
    let rang = || harness.next_push().map(|(to, push)| (to, read_push::<i64>(&push, "rang", 0)));
    harness.use_session(5, "ann")?;
    words.remind("8".into(), Duration::from_micros(1500), false)?;
    words.remind("9".into(), Duration::from_secs(3600), true)?;
    harness.advance(Duration::from_secs(3599))?;
    assert_eq!([rang(), rang()], [Some((8, Some(2))), None]);
    harness.advance(Duration::from_secs(600))?;
    assert_eq!(rang().unwrap().0, 9);
    words.remind("no number".into(), Duration::ZERO, false)?;
    assert_fails(harness.advance(Duration::from_millis(1)), "invalid digit");
    harness.end_session(5)?;
    assert_eq!(all(&words)?, r#"[("+ann", 5), ("-ann", 5)]"#);
    Ok(())
}

fn a_push_to_an_unknown_session_succeeds() -> Result<()> {
    let (harness, words) = start()?;
    assert!(words.notify(-1)?);
    assert_eq!(harness.next_push().unwrap().0, u64::MAX);
    Ok(())
}

fn a_deployment_renames_and_adds_fields() -> Result<()> {
    let harness = Harness::new::<first::Bank>()?;
    let (old, new) = (first::BankClient::new(&harness), second::BankClient::new(&harness));
    old.open("a".into(), 5)?;
    let fields = |account: second::Account| (account.holder, account.credits);
    assert_eq!(fields(new.account("a".into())?), ("owner of a".into(), 0));
    harness.deploy::<second::Bank>()?;
    old.transfer("a".into(), "a".into(), 1, "tag".into())?;
    assert_eq!(fields(new.account("a".into())?), ("owner of a".into(), 1));
    assert_eq!(harness.deploy::<Misfit>().unwrap_err().status, status::ERR_VERSION_MISMATCH);

    raftcs::record! { #[derive(Default)] struct Cents { cents: i64 } }
    let account: Result<Cents> = harness.call("", "query", "account", &[&"a".to_owned()]);
    assert_eq!(account?.cents, 5);
    Ok(())
}

raftcs::record! { #[derive(Default)] struct Plain { days: Vec<i8> } }
raftcs::table_service! { struct Misfit { accounts: Table<String, Plain> } client MisfitClient; }

impl TableService for Misfit {
    const ID: &'static str = "org.test.bank";
}

raftcs::data! {
    enum FewerLevels { High = 20 }
}

raftcs::table_service! {
    struct Sales { sales: Table<u8, Level> }
    client SalesClient;
    command add(key: u8, level: Level) -> ();
}

impl TableService for Sales {
    const ID: &'static str = "org.test.shop";
}

impl Sales {
    fn add(&mut self, _: &mut Context, key: u8, level: Level) -> Answer {
        self.sales.insert(&key, &level);
        Ok(())
    }
}

raftcs::table_service! {
    struct Orders { orders was sales: Table<u8, FewerLevels> [skip_unreadable] }
    client OrdersClient;
    query readable() -> usize;
}

impl TableService for Orders {
    const ID: &'static str = "org.test.shop";
}

impl Orders {
    fn readable(&self, _: &Context) -> Answer<usize> {
        Ok(self.orders.scan().count())
    }
}

fn a_renamed_table_skips_unreadable_rows() -> Result<()> {
    let harness = Harness::new::<Sales>()?;
    SalesClient::new(&harness).add(1, Level::Low)?;
    SalesClient::new(&harness).add(2, Level::High)?;
    harness.deploy::<Orders>()?;
    assert!(harness.take_messages().concat().contains("the enum lacks -1"));
    assert_eq!(OrdersClient::new(&harness).readable()?, 1);
    Ok(())
}

fn values_pass_exactly_or_are_refused() -> Result<()> {
    let (harness, words) = start()?;
    let spans = HashMap::from([("a".into(), (Id(usize::MAX), Duration::new(9, 1)))]);
    let note = Note { r#type: Level::Low, spans, when: Some(UNIX_EPOCH - Duration::new(1, 1)) };
    assert_eq!(words.echo(note.clone(), 0)?, note);
    let distant = Note { when: Some(UNIX_EPOCH + Duration::from_secs(1 << 40)), ..note };
    assert_eq!(words.echo(distant, 0).unwrap_err().app_code, WRONG_ARGUMENTS);
    let negative: Result<()> =
        harness.call("", "command", "remind", &[&"1".to_owned(), &Nanoseconds(-1), &false]);
    assert_fails(negative, "the argument 'delay' is no valid core::time::Duration");
    Ok(())
}

fn declarations_have_defaults_and_docs() -> Result<()> {
    let note = concat!(
        r#"{type: enum[-1, 20]<"Low": -1, "High": 20> = #14 @"A \"type\",\nin two lines.", "#,
        "spans: map[str, (uint64, duration)], when: optional[timestamp]}"
    );
    assert_eq!(
        Words::methods().pop().unwrap().0,
        format!(
            r#"query echo(note: {note} @"Any note.", limit: uint8 = #03) -> {note} @"Echoes.""#
        )
    );
    assert_eq!(Words::doc(), "Counts words.");
    assert_eq!(Misfit::tables()[0].declaration, "accounts: str -> {days: list[int8]}");
    Ok(())
}

fn unsupported_types_are_refused_at_the_start() -> Result<()> {
    raftcs::data! { struct Tree { children: Vec<Tree> } }
    assert_panics(|| <Tree as raftcs::service::Data>::declare(0), "Tree contains itself");

    let mut plugin = std::process::Command::new(std::env::current_exe().unwrap());
    let output = plugin.arg("address").env("PROGRAM", "unordered").output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.lines().last().unwrap().contains("only a table service can use"), "{text}");
    Ok(())
}

raftcs::record! { #[derive(Default)] pub struct Unordered { all: HashMap<u8, u8> } }
raftcs::methods! { UnorderedClient for Unordered; }

impl Service for Unordered {
    const ID: &'static str = "org.test.unordered";
}
