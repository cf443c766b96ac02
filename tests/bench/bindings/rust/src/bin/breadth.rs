//! The Rust client of ../../../../breadth.py. A call consumes its arguments, so a put copies them.

use raftcs::service::Bytes;
use raftcs::{Client, Kv, Result};
use std::collections::VecDeque;
use std::io::BufRead;

raftcs::data! {
    #[derive(Clone)]
    struct Account { id: i64, branch: i64, opened: i64, cents: i64, owner: String, email: String }
}

raftcs::methods! {
    Breadth;
    query get_one() -> i64;
    query get_scalars() -> Vec<i64>;
    query get_records() -> Vec<Account>;
    query get_bytes() -> Bytes;
    command put_one(value: i64) -> i64;
    command put_scalars(value: Vec<i64>) -> i64;
    command put_records(value: Vec<Account>) -> i64;
    command put_bytes(value: Bytes) -> i64;
}

fn main() -> Result<()> {
    let client = Client::open(&std::env::var("RAFTCS_ENDPOINTS").expect("endpoints"))?;
    let (service, kv) = (Breadth::on(&client, "breadth"), Kv::new(&client));
    let scalars = service.get_scalars().wait()?;
    let records = service.get_records().wait()?;
    let bytes = service.get_bytes().wait()?;
    for line in std::io::stdin().lock().lines() {
        let line = line.expect("a line");
        let words: Vec<&str> = line.split(' ').collect();
        let [in_flight, count] = [1, 2].map(|i| words[i].parse::<usize>().expect("a number"));
        macro_rules! run {
            ($call:expr, $items_in:expr) => {{
                let (mut calls, mut items) = (VecDeque::new(), 0);
                for done in 0..count {
                    while calls.len() < in_flight.min(count - done) {
                        calls.push_back($call);
                    }
                    items += calls.pop_front().expect("a call").wait().map($items_in)? as usize;
                }
                items
            }};
        }
        let items = match words[0] {
            "get_one" => run!(service.get_one(), i64::abs),
            "get_scalars" => run!(service.get_scalars(), |list| list.len()),
            "get_records" => run!(service.get_records(), |list| list.len()),
            "get_bytes" => run!(service.get_bytes(), |bytes| bytes.0.len()),
            "put_one" => run!(service.put_one(1), i64::abs),
            "put_scalars" => run!(service.put_scalars(scalars.clone()), i64::abs),
            "put_records" => run!(service.put_records(records.clone()), i64::abs),
            "put_bytes" => run!(service.put_bytes(bytes.clone()), i64::abs),
            _ => run!(kv.put("key", [b'v'; 256]), |_| 1),
        };
        println!("{items}");
    }
    Ok(())
}
