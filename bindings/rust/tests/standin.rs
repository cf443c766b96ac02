//! These tests cover what the shared cases cannot. They use the scripted library of
//! tests/bindings/standin, which CMake substitutes for the real one.

use raftcs::{block_on, status, Client, Options, Outcome};

fn open(max: u32) -> Client {
    let options = Options::new("tcp://127.0.0.1:1").set("standin.outstanding_max", max);
    options.open().unwrap()
}

fn text(client: &Client, command: &str) -> String {
    String::from_utf8(client.submit("any", command.as_bytes()).wait().unwrap().data).unwrap()
}

#[test]
fn a_call_that_is_dropped_is_cancelled() {
    let client = open(1);
    drop(client.submit("any", b"never"));
    assert_eq!(text(&client, "echo room"), "room");
}

#[test]
fn a_push_waits_for_the_task_that_has_it() {
    let client = open(10);
    text(&client, "push 5");
    let next = || block_on(client.next_request()).unwrap().unwrap();
    let next_elsewhere = || std::thread::scope(|scope| scope.spawn(|| next().id).join().unwrap());
    let first = next();
    assert_eq!((first.id, next_elsewhere(), next_elsewhere()), (1, 2, 3));
    assert_eq!(text(&client, "acked"), "0");
    assert_eq!(next().id, 4); // `first` is still alive
    assert_eq!(text(&client, "acked"), "3");
    assert_eq!(next_elsewhere(), 5);
    assert_eq!(text(&client, "acked"), "4");
}

#[test]
fn calls_that_wait_for_room_end_at_close() {
    let client = open(1);
    let held = client.submit("any", b"hold");
    let waiting = client.submit("any", b"echo x");
    client.close();
    assert_eq!(held.wait().unwrap_err().status, status::ERR_CLOSED);
    assert_eq!(waiting.wait().unwrap_err().outcome, Outcome::NotApplied);
    assert!(block_on(client.next_request()).unwrap().is_none());
}

#[test]
fn requests_are_acknowledged_when_the_next_is_requested() {
    let client = open(10);
    text(&client, "push 3");
    for id in 1..3 {
        assert_eq!(block_on(client.next_request()).unwrap().unwrap().id, id);
    }
    assert_eq!(text(&client, "acked"), "1");
}

// These cases share one test, because the environment is global to the process.
#[test]
fn servers_are_those_given_or_of_the_environment() {
    std::env::remove_var("RAFTCS_ENDPOINTS");
    let error = Options::default().open().err().unwrap();
    assert_eq!(error.status, status::ERR_INVALID_ARGUMENT);
    Client::open("127.0.0.1:1").unwrap();
    std::env::set_var("RAFTCS_ENDPOINTS", "127.0.0.1:1");
    Options::default().open().unwrap();
}

#[test]
fn an_idempotency_key_of_a_wrong_length_is_explained() {
    let client = open(1);
    for size in [0, 129] {
        let error = client.with_name(&"k".repeat(size)).submit("any", b"").wait().unwrap_err();
        assert_eq!(error.status, status::ERR_INVALID_ARGUMENT);
        assert!(error.text.contains("1 to 128 bytes"), "{}", error);
    }
}

#[test]
fn a_text_with_a_nul_is_refused() {
    let error = open(1).submit("a\0b", b"").wait().unwrap_err();
    assert_eq!((error.status, error.outcome), (status::ERR_INVALID_ARGUMENT, Outcome::NotApplied));
    assert!(Client::open("a\0b").is_err());
}

#[test]
fn a_name_is_for_what_changes_something_outside_of_a_transaction() {
    use raftcs::sql::{aio, code, Connection, Error, Result};
    fn check<T>(refused: Result<T>) {
        match refused.err() {
            Some(Error::Sqlite { code: code::MISUSE, text, .. }) => {
                assert!(text.contains("outside of a transaction"), "{}", text)
            }
            other => panic!("{:?}", other),
        }
    }
    let db = Connection::over(&open(10), "shop").unwrap();
    check(db.with_name("tea-1").execute("select 1", []));
    check(db.with_name("tea-1").execute("begin", []));
    db.execute("begin", []).unwrap();
    check(db.with_name("tea-1").execute("delete from stock", []));
    db.execute("rollback", []).unwrap(); // the name was for one statement

    let mut db = aio::Connection::over(&open(10), "shop").unwrap();
    drop(db.with_name("tea-1").execute("delete from stock", []));
    block_on(db.execute("begin", [])).unwrap(); // nor is it for the next one then
    check(block_on(db.with_name("tea-1").execute("delete from stock", [])));
}
