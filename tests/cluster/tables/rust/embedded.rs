//! Table services and deterministic services in a node inside this process.

use crate::checks::{Words, WordsClient};
use crate::runner::assert_fails;
use raftcs::service::{Answer, Context, ServerOptions, Service, TestCluster};
use raftcs::tables::{self, Table, TableService};
use raftcs::Result;
use std::fs;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

crate::tests![
    a_push_to_an_unknown_session_succeeds_in_both_kinds,
    a_slow_call_is_abandoned,
    keys_are_reloaded,
    the_quota_has_a_code,
    blocking_queries_run_on_their_callers,
];

raftcs::record! { #[derive(Default)] struct Pusher { count: i64 } }
raftcs::methods! { PusherClient for Pusher; command notify(session: i64) -> bool; }

impl Service for Pusher {
    const ID: &'static str = "org.test.pusher";
}

impl Pusher {
    fn notify(&mut self, ctx: &mut Context, session: i64) -> Answer<bool> {
        Ok(ctx.push(session as u64, "hello", &[]))
    }
}

/// As in C++ and Python: the push is discarded, and the service continues.
fn a_push_to_an_unknown_session_succeeds_in_both_kinds() -> Result<()> {
    let cluster = TestCluster::new(1, ServerOptions::default().with::<Pusher>().with::<Words>())?;
    let client = cluster.node(0).client();
    for session in [-1, i64::MIN, 0, 123_456, i64::MAX] {
        assert!(PusherClient::new(client).notify(session).wait()?, "{session}");
        assert!(WordsClient::new(client).notify(session).wait()?, "{session}");
    }
    Ok(())
}

static HELD: Mutex<()> = Mutex::new(());

pub fn wait_for_release() {
    drop(HELD.lock());
}

fn a_slow_call_is_abandoned() -> Result<()> {
    let cluster = TestCluster::new(1, ServerOptions::default().with::<Words>())?;
    let words = WordsClient::new(cluster.node(0).client());
    let held = HELD.lock();
    assert_fails(words.misbehave("slow".into()).wait(), "deadline of 1000 ms");
    assert_eq!(words.add("a".into()).wait()?, 1);
    drop(held);
    assert_eq!(words.add("a".into()).wait()?, 1);
    Ok(())
}

fn the_quota_has_a_code() -> Result<()> {
    let cluster = TestCluster::new(1, ServerOptions::default().with::<Words>())?;
    let words = WordsClient::new(cluster.node(0).client());
    words.add("a".into()).wait()?;
    cluster.node(0).admin("table_quota_set", r#"{"mode": "fixed", "bytes": 1}"#)?;
    let error = words.add("b".into()).wait().unwrap_err();
    assert_eq!(error.status, raftcs::status::ERR_PLUGIN_FAILED);
    assert_eq!(error.app_code, raftcs::service::OVER_QUOTA);
    Ok(())
}

fn keys_are_reloaded() -> Result<()> {
    let folder = std::env::temp_dir().join(format!("raftcs-rust-keys-{}", std::process::id()));
    fs::create_dir(&folder).unwrap();
    let path = |name: &str| folder.join(name).display().to_string();
    let [node, ann] = ["node", "ann"].map(|name| {
        let made = std::process::Command::new("raftcs").args(["keygen", &path(name)]).output();
        assert!(made.unwrap().status.success());
        let key = fs::read_to_string(path(name) + ".pub").unwrap();
        format!("{} {name} peer,read,write,admin\n", key.trim())
    });
    fs::write(path("allow"), &node).unwrap();
    let options = ServerOptions::default().with::<Words>().set("security.key", path("node.key"));
    let cluster = TestCluster::new(1, options.set("security.allow", path("allow")))?;
    let server = cluster.node(0);
    fs::write(path("allow"), "nonsense").unwrap();
    assert!(server.reload().unwrap_err().text.contains("allow"));
    fs::write(path("allow"), node + &ann).unwrap();
    server.reload()?;
    let words =
        WordsClient::new(&server.client_options().set("security.key", path("ann.key")).open()?);
    words.add("a".into()).wait()?;
    assert_eq!(words.between("+a".into(), "+b".into(), false).wait()?[0].0, "+ann");
    fs::remove_dir_all(&folder).unwrap();
    Ok(())
}

raftcs::table_service! {
    struct Local { rows: Table<i64, i64> }
    client LocalClient;
    command put() -> ();
    query meet(readers: u64) -> String;
    query broken() -> ();
}

impl TableService for Local {
    const ID: &'static str = "org.test.local";
    const TIMEOUT_MS: u32 = 60_000;
}

fn this_thread(rows: u64) -> String {
    format!("{:?} sees {rows}", thread::current().id())
}

impl Local {
    fn put(&mut self, _: &mut tables::Context) -> tables::Answer {
        self.rows.insert(&1, &1);
        Ok(())
    }

    fn meet(&self, _: &tables::Context, readers: u64) -> tables::Answer<String> {
        static ARRIVED: AtomicU64 = AtomicU64::new(0);
        ARRIVED.fetch_add(1, SeqCst);
        while ARRIVED.load(SeqCst) < readers {
            thread::sleep(Duration::from_millis(1));
        }
        Ok(this_thread(self.rows.len() as u64))
    }

    fn broken(&self, _: &tables::Context) -> tables::Answer {
        panic!("on purpose")
    }
}

fn blocking_queries_run_on_their_callers() -> Result<()> {
    let cluster = TestCluster::new(1, ServerOptions::default().with::<Local>().with::<Pusher>())?;
    let client = cluster.node(0).client();
    // Stale, because a late read index would send the query to a worker.
    let local = LocalClient::new(&client.blocking().stale());
    local.put().wait()?;
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| assert_eq!(local.meet(4).wait().unwrap(), this_thread(1)));
        }
    });
    assert_fails(LocalClient::new(&client.blocking()).broken().wait(), "on purpose");
    assert_eq!(local.meet(0).wait()?, this_thread(1));
    assert_ne!(LocalClient::new(client).meet(0).wait()?, this_thread(1));
    // A query of a deterministic service is sent as usual.
    assert_ne!(client.blocking().query("pusher", b"nonsense").wait()?.app_code, 0);
    Ok(())
}
