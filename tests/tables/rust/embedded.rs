//! Table services and deterministic services in a node inside this process.

use crate::checks::{Words, WordsClient};
use crate::runner::assert_fails;
use raftcs::service::{Answer, Context, ServerOptions, Service, TestCluster};
use raftcs::Result;
use std::fs;
use std::sync::Mutex;

crate::tests![
    a_push_to_an_unknown_session_succeeds_in_both_kinds,
    a_slow_call_is_abandoned,
    keys_are_reloaded,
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
