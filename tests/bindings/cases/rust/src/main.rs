//! The runner of the shared cases for Rust; ../runner.py lists the verbs.

mod sql;

use raftcs::{
    block_on, status, Call, Change, Client, Comparison, Entry, Holder, Job, Kv, Lock, Locks,
    Options, Outcome, Queue, Reply, Result, Watcher, Write,
};
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io::BufRead;
use std::sync::Mutex;
use std::thread::{self, JoinHandle};
use std::time::Duration;

const WINDOW: usize = 1000;
const OUTCOMES: [(Outcome, &str); 4] = [
    (Outcome::None, "none"),
    (Outcome::Applied, "applied"),
    (Outcome::NotApplied, "not_applied"),
    (Outcome::Unknown, "unknown"),
];

fn word(value: &[u8]) -> String {
    let mut out = String::new();
    for byte in value {
        match byte {
            b'-' | b'%' | b'=' | 0..=b' ' | 0x7f.. => out += &format!("%{:02X}", byte),
            _ => out.push(char::from(*byte)),
        }
    }
    if out.is_empty() {
        out.push('%');
    }
    out
}

fn value_of(text: &str) -> Option<Vec<u8>> {
    if text == "-" {
        return None;
    }
    let mut parts = text.split('%');
    let mut value = parts.next().unwrap().as_bytes().to_vec();
    for part in parts.filter(|part| !part.is_empty()) {
        value.push(u8::from_str_radix(&part[..2], 16).unwrap());
        value.extend(part[2..].bytes());
    }
    Some(value)
}

fn bytes(text: &str) -> Vec<u8> {
    value_of(text).expect("a value")
}

fn number<T: std::str::FromStr>(text: &str) -> T {
    text.parse().ok().expect("a number")
}

fn yes(is: bool) -> String {
    if is { "yes" } else { "no" }.to_owned()
}

fn ok<T>(_: T) -> String {
    "ok".to_owned()
}

fn hex(text: &str) -> Vec<u8> {
    (0..text.len())
        .step_by(2)
        .map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap())
        .collect()
}

/// A client and the state that belongs to it.
struct Session {
    client: Client,
    kv: Kv,
    queue: Queue,
    request: Option<raftcs::Request>,
    watchers: HashMap<String, Watcher>,
}

fn text_of(change: Change) -> String {
    match change {
        Change::Put(entry) => format!("put {} {}", word(&entry.key), word(&entry.value)),
        Change::Delete { key, .. } => format!("del {}", word(&key)),
        Change::Lost { key, .. } => format!("lost {}", word(&key)),
    }
}

/// Checks that the keys are sorted, and returns their number and the first and last key.
fn summary(keys: &[Vec<u8>]) -> String {
    if keys.windows(2).any(|pair| pair[0] >= pair[1]) {
        return "not in order".to_owned();
    }
    let ends = keys.first().into_iter().chain(keys.last());
    ends.fold(keys.len().to_string(), |text, key| text + " " + &word(key))
}

fn holder_text(found: Option<Holder>) -> String {
    found.map_or("-".to_owned(), |found| {
        format!("{} {} {}", found.fence, word(&found.value), found.waiting)
    })
}

/// The callers that hold or wait for a lock.
struct Callers {
    locks: Locks,
    held: HashMap<String, Lock>,
    asking: HashMap<String, JoinHandle<Result<Lock>>>,
}

impl Callers {
    fn take(&mut self, caller: &str, lock: Result<Lock>) -> Result<String> {
        let lock = lock?;
        let fence = lock.fence().to_string();
        self.held.insert(caller.to_owned(), lock);
        Ok(fence)
    }

    fn is_held(&self, caller: &str) -> bool {
        self.held.get(caller).map_or(false, Lock::is_held)
    }

    /// Returns None for a verb that is not about locks.
    fn run(&mut self, verb: &str, words: &[&str]) -> Option<Result<String>> {
        let time = |at: usize| Duration::from_millis(number(words[at]));
        Some(match verb {
            "lock" => {
                let lock = self.locks.acquire_within(bytes(words[1]), time(2));
                self.take(words[0], lock)
            }
            "lead" => {
                let (name, value) = (bytes(words[1]), bytes(words[2]));
                let lock = self.locks.campaign_within(name, value, time(3));
                self.take(words[0], lock)
            }
            "ask" => {
                let (locks, name) = (self.locks.clone(), bytes(words[1]));
                let thread = thread::spawn(move || block_on(locks.acquire(name)));
                Ok(ok(self.asking.insert(words[0].to_owned(), thread)))
            }
            "turn" => {
                let lock = self.asking.remove(words[0]).unwrap().join().unwrap();
                self.take(words[0], lock)
            }
            "held" => Ok(yes(self.is_held(words[0]))),
            "lost" => {
                while self.is_held(words[0]) {
                    thread::sleep(Duration::from_millis(10));
                }
                Ok(ok(()))
            }
            "proclaim" => block_on(self.held[words[0]].proclaim(bytes(words[1]))).map(ok),
            "unlock" | "resign" => block_on(self.held.remove(words[0]).unwrap().release()).map(ok),
            _ => return None,
        })
    }
}

#[derive(Default)]
struct Runner {
    session: Option<Session>,
    callers: Option<Callers>,
    job: Option<Job>,
    databases: sql::Databases,
}

impl Runner {
    fn open(&mut self, options: Options, pairs: &[&str]) -> Result<String> {
        (self.session, self.databases) = Default::default();
        let options = pairs.iter().fold(options, |options, pair| {
            let (name, value) = pair.split_once('=').expect("NAME=VALUE");
            options.set(name, value)
        });
        let (held, asking) = (HashMap::new(), HashMap::new());
        self.callers = Some(Callers { locks: Locks::new(&options), held, asking });
        let client = options.open()?;
        let (kv, queue) = (Kv::new(&client), Queue::new(&client));
        self.session = Some(Session { client, kv, queue, request: None, watchers: HashMap::new() });
        Ok(ok(()))
    }

    fn run(&mut self, verb: &str, words: &[&str]) -> Result<String> {
        let options = Options::default(); // RAFTCS_ENDPOINTS names the servers
        match verb {
            "open" => return self.open(options, words),
            "at" => return self.open(Options::new(words[0]), &[]),
            "worker" => return self.open(options.worker(&[words[0]], number(words[1])), &[]),
            "resume" => return self.open(options.session(&hex(words[0])), &words[1..]),
            _ => {}
        }
        if let Some(result) = self.callers.as_mut().and_then(|callers| callers.run(verb, words)) {
            return result;
        }
        let session = self.session.as_mut().expect("a client");
        match verb {
            "job" => {
                let job = block_on(session.queue.next_job())?.expect("an open client");
                let text = format!("{} {}", job.queue, word(&job.payload));
                self.job = Some(job);
                Ok(text)
            }
            "done" => session.queue.done(self.job.as_ref().unwrap()).wait().map(ok),
            "fail" => {
                let reason = String::from_utf8(bytes(words[0])).unwrap();
                let job = self.job.as_ref().unwrap();
                session.queue.fail(job, &reason, Duration::ZERO).wait().map(ok)
            }
            "work" => session.work(number(words[0])),
            _ if verb.starts_with("sql") => self.databases.run(&session.client, verb, words),
            _ => session.run(verb, words),
        }
    }
}

impl Session {
    fn run(&mut self, verb: &str, words: &[&str]) -> Result<String> {
        let client = &self.client;
        match verb {
            "connected" => client.wait_connected(Duration::from_millis(number(words[0]))).map(ok),
            "leader" => Ok(client.leader().unwrap_or(0).to_string()),
            "export" => Ok(client.export_session()?.iter().map(|b| format!("{:02x}", b)).collect()),
            "reopen" => client.reopen().map(ok),
            "ack" => Ok(ok(client.ack(self.request.as_ref().unwrap()))),
            "close" => Ok(ok(client.close())),
            "leave" => Ok(ok(client.close_keeping_session())),
            "submit" => answer(limited(client, words).submit(words[0], &bytes(words[1]))),
            "query" => answer(limited(client, words).query(words[0], &bytes(words[1]))),
            "request" => {
                let request = self.next_request()?;
                Ok(format!("{} {}", request.id, word(&request.data)))
            }
            "named" => self.named(&client.with_name(words[0]), words[1], &words[2..]),
            "version" => self.kv.version().wait().map(|version| version.to_string()),
            "many" => self.many(&bytes(words[0]), number(words[1])),
            "collect" => self.collect(&bytes(words[0]), number(words[1])),
            "change" => {
                let request = self.next_request()?;
                Ok(text_of(Change::of(&request).expect("a change")))
            }
            "crash" => {
                self.kv.put(words[0], "1").wait()?;
                let change = block_on(self.kv.next_change())?.expect("an open client");
                self.kv.put(words[0], "2").wait()?;
                println!("{}", text_of(change));
                std::process::exit(0)
            }
            "transact" => self.transact(words),
            "fill" => self.fill(words[0], number(words[1])).map(ok),
            "follow" | "followall" | "unfollow" | "told" | "toldall" => self.watch(verb, words),
            "qcreate" => self.queue.create(words[0]).wait().map(ok),
            "qput" => self.queue.put(words[0], bytes(words[1])).wait().map(ok),
            _ => self.run_kv(verb, &bytes(words[0]), &words[1..]),
        }
    }

    fn named(&self, client: &Client, verb: &str, words: &[&str]) -> Result<String> {
        let kv = Kv::new(client);
        match verb {
            "submit" => answer(client.submit(words[0], &bytes(words[1]))),
            "incr" => kv.increment(words[0], number(words[1])).wait().map(|sum| sum.to_string()),
            "delprefix" => block_on(kv.delete_prefix(words[0])).map(|count| count.to_string()),
            _ => {
                let job = Queue::new(client).put(words[0], bytes(words[1])).wait()?;
                Ok(job.to_string())
            }
        }
    }

    fn transact(&self, words: &[&str]) -> Result<String> {
        let at = words.iter().position(|word| *word == "do").unwrap();
        let values: Vec<_> = words.iter().map(|word| value_of(word)).collect();
        let value = |at: usize| values[at].as_deref();
        let key = |at: usize| value(at).expect("a key");
        let comparisons: Vec<_> = (0..at)
            .step_by(3)
            .map(|i| match words[i] {
                "value" => Comparison::Value(key(i + 1), value(i + 2)),
                "version" => Comparison::Version(key(i + 1), number(words[i + 2])),
                "lock" => Comparison::Lock(key(i + 1), number(words[i + 2])),
                _ => Comparison::Election(key(i + 1), number(words[i + 2])),
            })
            .collect();
        let writes: Vec<_> = (at + 1..words.len())
            .step_by(2)
            .map(|i| value(i + 1).map_or(Write::Delete(key(i)), |to| Write::Put(key(i), to)))
            .collect();
        self.kv.transact(&comparisons, &writes).wait().map(yes)
    }

    fn fill(&self, prefix: &str, count: usize) -> Result<()> {
        for begin in (0..count).step_by(1000) {
            let keys: Vec<_> =
                (begin..begin + 1000).map(|i| format!("{}{:05}", prefix, i)).collect();
            let writes: Vec<_> = keys.iter().map(|key| Write::Put(key.as_bytes(), b"x")).collect();
            self.kv.transact(&[], &writes).wait()?;
        }
        Ok(())
    }

    fn watch(&mut self, verb: &str, words: &[&str]) -> Result<String> {
        let name = words[0].to_owned();
        if let "follow" | "followall" = verb {
            let key = bytes(words[1]);
            let watcher = match words.get(2) {
                Some(version) => block_on(self.kv.watcher_from(key, number(version))),
                None if verb == "follow" => block_on(self.kv.watcher(key)),
                None => block_on(self.kv.watcher_prefix(key)),
            };
            return Ok(ok(self.watchers.insert(name, watcher?)));
        }
        if verb == "unfollow" {
            return Ok(ok(self.watchers.remove(&name)));
        }
        let watcher = self.watchers.get_mut(&name).unwrap();
        if verb == "told" {
            return block_on(watcher.next_change()).map(text_of);
        }
        let keys = watcher.take(number(words[1])).map(|change| match change {
            Ok(Change::Put(entry)) => Ok(entry.key),
            other => other.map(|_| Vec::new()),
        });
        Ok(summary(&keys.collect::<Result<Vec<_>>>()?))
    }

    fn run_kv(&self, verb: &str, key: &[u8], words: &[&str]) -> Result<String> {
        let kv = &self.kv;
        match verb {
            "put" => kv.put(key, bytes(words[0])).wait().map(ok),
            "putversion" => kv.put(key, bytes(words[0])).wait().map(|version| version.to_string()),
            "watchfrom" => kv.watch_from(key, number(words[0])).wait().map(ok),
            "watchprefixfrom" => kv.watch_prefix_from(key, number(words[0])).wait().map(ok),
            "get" => Ok(kv.get(key).wait()?.map_or("-".to_owned(), |value| word(&value))),
            "getown" => {
                let found = Kv::new(&self.client.own_writes()).get(key).wait()?;
                Ok(found.map_or("-".to_owned(), |value| word(&value)))
            }
            "getwithin" => {
                let mut client = self.client.with_min_index(number(words[1]));
                if words[0] != "0" {
                    client = client.with_max_age(Duration::from_millis(number(words[0])));
                }
                let found = Kv::new(&client).get(key).wait()?;
                Ok(found.map_or("-".to_owned(), |value| word(&value)))
            }
            "del" => kv.delete(key).wait().map(yes),
            "cas" => {
                let (expected, value) = (value_of(words[0]), value_of(words[1]));
                kv.compare_and_swap(key, expected.as_deref(), value.as_deref()).wait().map(yes)
            }
            "incr" => kv.increment(key, number(words[0])).wait().map(|sum| sum.to_string()),
            "append" => kv.append(key, bytes(words[0])).wait().map(ok),
            "range" => {
                let end = value_of(words[0]);
                let entries = block_on(kv.range(key, end.as_deref(), number(words[1])))?;
                let text =
                    |entry: &raftcs::Entry| format!("{}={}", word(&entry.key), word(&entry.value));
                Ok(entries.iter().map(text).collect::<Vec<_>>().join(" "))
            }
            "putpassing" => {
                let ttl =
                    Some(Duration::from_millis(number(words[2]))).filter(|ttl| !ttl.is_zero());
                kv.put_passing(key, bytes(words[0]), words[1] == "yes", ttl).wait().map(ok)
            }
            "delprefix" => block_on(kv.delete_prefix(key)).map(|count| count.to_string()),
            "scan" => {
                let keys = kv.scan_prefix(key).map(|entry| entry.map(|Entry { key, .. }| key));
                Ok(summary(&keys.collect::<Result<Vec<_>>>()?))
            }
            "holder" => kv.holder(key).wait().map(holder_text),
            "leads" => kv.leader(key).wait().map(holder_text),
            "watch" => kv.watch(key).wait().map(ok),
            "unwatch" => kv.unwatch(key).wait().map(ok),
            "watchprefix" => kv.watch_prefix(key).wait().map(ok),
            "unwatchprefix" => kv.unwatch_prefix(key).wait().map(ok),
            _ => panic!("no verb {}", verb),
        }
    }

    fn work(&self, count: usize) -> Result<String> {
        let seen = Mutex::new(Vec::new());
        self.queue.work(|job| {
            let mut seen = seen.lock().unwrap();
            seen.push(word(&job.payload));
            if seen.len() == count {
                self.client.stop_requests();
            }
            drop(seen);
            if job.payload == b"bare" && job.attempt == 1 {
                std::panic::resume_unwind(Box::new(()));
            }
            if job.payload == b"lost" && self.queue.done(job).wait().is_ok() {
                while self.queue.is_held(job) {
                    thread::sleep(Duration::from_millis(10));
                }
            }
            let is_bad = job.payload == b"bad" && job.attempt == 1;
            if is_bad {
                Err("bad")
            } else {
                Ok(())
            }
        })?;
        let mut seen = seen.into_inner().unwrap();
        seen.sort();
        Ok(seen.join(" "))
    }

    fn next_request(&mut self) -> Result<raftcs::Request> {
        let request = block_on(self.client.next_request())?.expect("an open client");
        self.request = Some(request.clone());
        Ok(request)
    }

    fn collect(&self, key: &[u8], count: usize) -> Result<String> {
        let none = self.client.export_session()?.len();
        let calls: Vec<_> = (0..count).map(|_| self.kv.increment(key, 1)).collect();
        for (i, call) in calls.into_iter().enumerate() {
            call.wait()?;
            let named = (self.client.export_session()?.len() - none) / 9;
            if named != count - 1 - i {
                return Ok(format!("{} named, {} left", named, count - 1 - i));
            }
        }
        Ok("ok".to_owned())
    }

    fn many(&self, key: &[u8], count: usize) -> Result<String> {
        let kv = Kv::new(&self.client.with_timeout(Duration::from_secs(60)));
        let mut calls = VecDeque::new();
        let mut seen = BTreeSet::new();
        for _ in 0..count {
            calls.push_back(kv.increment(key, 1));
            if calls.len() == WINDOW {
                take(&mut calls, &mut seen, count)?;
            }
        }
        while !calls.is_empty() {
            take(&mut calls, &mut seen, count)?;
        }
        Ok(format!("{} {}", seen.len(), seen.iter().next_back().unwrap()))
    }
}

fn take(calls: &mut VecDeque<Call<i64>>, seen: &mut BTreeSet<i64>, count: usize) -> Result<()> {
    let is_new = seen.insert(calls.pop_front().unwrap().wait()?);
    if is_new && seen.len() == count / 2 {
        println!("half");
    }
    Ok(())
}

/// Returns the client with the timeout in the request's third word, if there is one.
fn limited(client: &Client, words: &[&str]) -> Client {
    let ms = words.get(2).map(|text| Duration::from_millis(number(text)));
    ms.map_or_else(|| client.clone(), |ms| client.with_timeout(ms))
}

fn answer(call: Call<Reply>) -> Result<String> {
    call.wait().map(|reply| format!("{} {}", reply.app_code, word(&reply.data)))
}

fn main() {
    let mut runner = Runner::default();
    for line in std::io::stdin().lock().lines() {
        let line = line.unwrap();
        let words: Vec<&str> = line.split_whitespace().collect();
        println!(
            "{}",
            match runner.run(words[0], &words[1..]) {
                Ok(answer) => answer,
                Err(error) if error.status == status::ERR_APPLY_REJECTED => {
                    format!("refused {}", error.app_code)
                }
                Err(error) => {
                    eprintln!("{error}");
                    let outcome = OUTCOMES.iter().find(|(outcome, _)| *outcome == error.outcome);
                    format!("error {} {}", error.name(), outcome.unwrap().1)
                }
            }
        );
    }
}
