//! The clients of test_versions.py in Rust.

use raftcs::live::Watchable;
use raftcs::tables::{Answer, Context, Harness, Table, TableService};
use raftcs::{status, Client, Options, Outcome};

crate::tests![a_harness_adapts_an_older_client];

raftcs::data! {
    struct OlderItem { owner: Option<String> }
    struct NewerItem { holder was owner: Option<String>, level: i64 = 7 }
}

raftcs::table_service! {
    struct Older { puts: Table<i64, String> }
    client OlderClient;
    command put(item: OlderItem) -> Vec<OlderItem>;
    command take() -> OlderItem;
    shared_query echo(item: OlderItem) -> OlderItem;
}

raftcs::table_service! {
    struct Newer { puts: Table<i64, String> }
    client NewerClient;
    command put(item: NewerItem, count: Option<i64>) -> Vec<NewerItem>;
    command take(count: i64 = 1) -> OlderItem;
    shared_query echo(item: NewerItem) -> NewerItem;
}

raftcs::table_service! {
    struct ZeroCount { puts: Table<i64, String> }
    client ZeroCountClient;
    command put(item: NewerItem, count: i64 = 0) -> Vec<NewerItem>;
}

impl TableService for Older {
    const ID: &'static str = "org.test.shelf";
}

impl TableService for Newer {
    const ID: &'static str = "org.test.shelf";
}

impl TableService for ZeroCount {
    const ID: &'static str = "org.test.shelf";
}

impl Older {
    fn echo(&self, item: OlderItem) -> Answer<OlderItem> {
        Ok(item)
    }
    fn put(&mut self, _: &mut Context, item: OlderItem) -> Answer<Vec<OlderItem>> {
        Ok(vec![item])
    }
    fn take(&mut self, _: &mut Context) -> Answer<OlderItem> {
        Ok(OlderItem { owner: None })
    }
}

impl Newer {
    fn echo(&self, item: NewerItem) -> Answer<NewerItem> {
        Ok(item)
    }
    fn put(&mut self, _: &mut Context, item: NewerItem, _: Option<i64>) -> Answer<Vec<NewerItem>> {
        Ok(vec![item])
    }
    fn take(&mut self, _: &mut Context, _: i64) -> Answer<OlderItem> {
        Ok(OlderItem { owner: None })
    }
}

impl ZeroCount {
    fn put(&mut self, _: &mut Context, item: NewerItem, _: i64) -> Answer<Vec<NewerItem>> {
        Ok(vec![item])
    }
}

fn a_harness_adapts_an_older_client() -> raftcs::Result<()> {
    let older = OlderClient::new(&Harness::new::<Newer>()?);
    let ann = || OlderItem { owner: Some("ann".into()) };
    assert_eq!(older.put(ann())?[0].owner, ann().owner);
    assert_eq!(older.watch().echo(ann())?.next().unwrap()?.owner, ann().owner);
    Ok(())
}

fn answer(client: &Client, line: &str) -> raftcs::Result<String> {
    let older = OlderClient::new(client);
    let ann = OlderItem { owner: Some("ann".into()) };
    let (level, count) = match line {
        "older" => return Ok(older.put(ann).wait()?.remove(0).owner.unwrap()),
        "take" => return Ok(older.take().wait()?.owner.unwrap()),
        "passed default" => return Ok(NewerClient::new(client).take(1).wait()?.owner.unwrap()),
        "level" => (2, None),
        "count" => (7, Some(2)),
        _ => (7, None),
    };
    let bob = NewerItem { holder: Some("bob".into()), level };
    if line == "zero count" {
        return Ok(ZeroCountClient::new(client).put(bob, 0).wait()?.remove(0).holder.unwrap());
    }
    let items = NewerClient::new(client).put(bob, count).wait()?;
    Ok(format!("{} {} {}", items[0].holder.as_ref().unwrap(), items[0].level, items.len()))
}

pub fn run() -> raftcs::Result<()> {
    let mut options = Options::new(&std::env::args().nth(1).unwrap());
    if let Some(member) = std::env::args().nth(2) {
        options = options.set("client.reads_from", member);
    }
    let client = options.open()?;
    for line in std::io::stdin().lines() {
        match answer(&client, &line.unwrap()) {
            Ok(text) => println!("{text}"),
            Err(it) if it.status == status::ERR_MALFORMED && it.outcome == Outcome::Applied => {
                println!("malformed applied")
            }
            Err(error) => println!("{}", error.app_code),
        }
    }
    Ok(())
}
