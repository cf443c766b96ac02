//! One replica's state, driven by the calls of docs/extend/plugin-protocol.md.

use super::channel::{Channel, PART_BYTES};
use super::context::{Context, PAYLOAD_BYTES_MAX};
use super::data::state;
use super::timers::Timers;
use super::wire::{split_call, Form, STATE_DEPTH_MAX};
use super::{Bytes, Data, Kind, Method, Purpose, Refused, Service, Value, Writer};
use super::{BAD_RESULT, NO_SUCH_METHOD, WRONG_ARGUMENTS};
use std::io::{self, BufWriter, Read, Write};

const NS_PER_MS: i64 = 1_000_000;
const REFUSAL_BYTES_MAX: usize = 1 << 16;
const TIMERS_PER_CALL_MAX: usize = 1000;
const STATE_MARKER: &str = "raftcs.state/1";
const MALFORMED_CALL: &str = "the node sent a malformed call";
const CORRUPT: &str = "the snapshot is corrupt, or no typed service wrote it";

/// An error fails the node's call.
pub(crate) type Fallible<T = ()> = Result<T, Box<dyn std::error::Error>>;

pub(crate) trait Handler {
    /// Returns the call's `done`.
    fn handle(&mut self, channel: &mut Channel, name: &str, fields: &[Value]) -> Fallible<Writer>;
}

pub(crate) struct Replica<S> {
    machine: Machine<S>,
    timers: Timers,
}

struct Machine<S> {
    state: S,
    methods: Vec<Method<S>>,
}

type Replies = Vec<(u32, i32, Bytes)>;

fn field<T: Data>(fields: &[Value], i: usize) -> Fallible<T> {
    Ok(fields.get(i).and_then(|value| T::read(value, Purpose::Call)).ok_or(MALFORMED_CALL)?)
}

impl<S: Service> Handler for Replica<S> {
    fn handle(&mut self, channel: &mut Channel, name: &str, fields: &[Value]) -> Fallible<Writer> {
        let mut replies = Replies::new();
        let mut digest = Fnv1a::new();
        match name {
            "create" => {}
            "leap" => {
                S::ON_INDEX_JUMP.ok_or(MALFORMED_CALL)?(&mut self.machine.state, field(fields, 1)?)
            }
            "snapshot" => {
                self.write(&mut BufWriter::with_capacity(PART_BYTES, channel), Form::Snapshot)?
            }
            "restore" => self.restore(channel, field(fields, 0)?)?,
            "digest" => self.write(&mut digest, Form::Digest(state::layout_of::<S>()))?,
            _ => {
                let mut context = Context {
                    index: 0,
                    session: 0,
                    now_ms: field::<i64>(fields, 1)? / NS_PER_MS,
                    version: field(fields, 0)?,
                    has_timer_hook: S::ON_TIMER.is_some(),
                    timers: &mut self.timers,
                    channel,
                };
                replies = self.machine.run(&mut context, name, fields)?;
            }
        }
        let mut done = Writer::new(Purpose::Call);
        done.array(5).text("done").put(&0).array(replies.len());
        for (entry, code, data) in replies {
            done.array(3).put(&entry).put(&code).put(&data);
        }
        done.put(&self.timers.next_ms().map(|at_ms| at_ms.saturating_mul(NS_PER_MS)))
            .put(&digest.0);
        Ok(done)
    }
}

impl<S: Service> Replica<S> {
    pub fn create() -> Box<dyn Handler> {
        let mut methods = S::methods();
        methods.sort_by_key(|method| method.name);
        let machine = Machine { state: S::default(), methods };
        Box::new(Replica { machine, timers: Timers::default() })
    }

    fn write(&self, out: &mut dyn Write, form: Form) -> Fallible {
        let mut header = Writer::new(Purpose::State);
        header.array(3).text(STATE_MARKER).put(&self.timers.deadlines_ms);
        match S::SNAPSHOT {
            Some(_) => ().write(&mut header),
            None => state::write_state(&self.machine.state, form, &mut header),
        }
        if !header.is_valid || Value::parse(&header.bytes, STATE_DEPTH_MAX).is_none() {
            let name = state::invalid_field(&self.machine.state).unwrap_or_default();
            let reason = "it holds Some(None), or more than 200 nested values";
            return Err(format!("cannot snapshot the field '{name}': {reason}").into());
        }
        out.write_all(&(header.bytes.len() as u64).to_le_bytes())?;
        out.write_all(&header.bytes)?;
        if let Some((write, _)) = S::SNAPSHOT {
            write(&self.machine.state, out)?;
        }
        Ok(out.flush()?)
    }

    fn restore(&mut self, channel: &mut Channel, format: u32) -> Fallible {
        let mut source = channel.snapshot();
        let (mut size, mut data) = ([0; 8], Vec::new());
        source.read_exact(&mut size)?;
        let size = u64::from_le_bytes(size);
        let is_whole = source.by_ref().take(size).read_to_end(&mut data)? as u64 == size;
        let header = Value::parse(&data, STATE_DEPTH_MAX).filter(|_| is_whole).ok_or(CORRUPT)?;
        let (timers, fields) = match header.items() {
            Some([marker, timers, fields]) if marker.text() == Some(STATE_MARKER) => {
                (timers, fields)
            }
            _ => return Err(CORRUPT.into()),
        };
        self.timers = Timers::new(Data::read(timers, Purpose::State).ok_or(CORRUPT)?);
        self.machine.state = S::default();
        match (fields, S::SNAPSHOT) {
            (Value::Nil, Some((_, read))) => read(&mut self.machine.state, &mut source, format)?,
            _ => self.machine.state = state::read_state(fields)?,
        }
        match source.read(&mut [0])? {
            0 => Ok(()),
            _ => Err("the snapshot is longer than what was read of it".into()),
        }
    }
}

impl<S: Service> Machine<S> {
    fn run(&mut self, context: &mut Context, name: &str, fields: &[Value]) -> Fallible<Replies> {
        match name {
            "apply" => return self.apply(context, fields[2].items().ok_or(MALFORMED_CALL)?),
            "query" => {
                let (code, data) = self.dispatch("query", context, &fields[3])?;
                return Ok(vec![(0, code, data)]);
            }
            "timer" => {
                for _ in 0..TIMERS_PER_CALL_MAX {
                    match S::ON_TIMER.zip(context.timers.take_due(context.now_ms)) {
                        Some((hook, timer)) => hook(&mut self.state, context, &timer),
                        None => break,
                    }
                }
            }
            _ => {
                let hook =
                    if name == "session_started" { S::ON_SESSION_START } else { S::ON_SESSION_END };
                context.session = field(fields, 2)?;
                hook.ok_or(MALFORMED_CALL)?(&mut self.state, context);
            }
        }
        Ok(Replies::new())
    }

    fn apply(&mut self, context: &mut Context, commands: &[Value]) -> Fallible<Replies> {
        let (mut replies, mut reply_bytes) = (Replies::new(), 0);
        for (entry, command) in (0u32..).zip(commands) {
            let command = command.items().ok_or(MALFORMED_CALL)?;
            context.index = field(command, 0)?;
            context.session = field(command, 1)?;
            let (code, data) = self.dispatch("command", context, &command[2])?;
            reply_bytes += data.0.len();
            if reply_bytes <= PAYLOAD_BYTES_MAX {
                replies.push((entry, code, data));
            } else {
                context.channel.deliver("reply", &[&entry, &code, &data])?; // keeps `done` bounded
            }
        }
        Ok(replies)
    }

    /// Replicas compare the sentences of refusals, so they must never change.
    fn dispatch(
        &mut self,
        kind: &str,
        context: &mut Context,
        payload: &Value,
    ) -> Fallible<(i32, Bytes)> {
        let (name, given) = payload.raw().and_then(split_call).unwrap_or_default();
        if name == "$methods" && kind == "query" && given.is_empty() {
            return Ok((0, self.describe(context.version)));
        }
        let method = match self.methods.iter().find(|method| method.name == name) {
            Some(method) if method.kind == kind && method.since <= context.version => method,
            _ => return Ok(refusal(NO_SUCH_METHOD, "no such method")),
        };
        Ok(match (method.run)(&mut self.state, context, &given) {
            None => {
                let expected = Kind::spell_members(&method.arguments);
                refusal(WRONG_ARGUMENTS, &format!("wrong arguments: expected {name}({expected})"))
            }
            Some(Ok(out)) if out.is_valid && out.bytes.len() <= PAYLOAD_BYTES_MAX => {
                (0, Bytes(out.bytes))
            }
            Some(Ok(_)) => refusal(
                BAD_RESULT,
                "the method ran, but its result is too large or not of the declared type",
            ),
            Some(Err(Refused(code @ 1..=999_999, sentence))) => refusal(code, &sentence),
            Some(Err(_)) => {
                return Err(format!("{name} needs a refusal code from 1 to 999999").into())
            }
        })
    }

    fn describe(&self, version: u32) -> Bytes {
        let methods = self.methods.iter().filter(|method| method.since <= version);
        let mut out = Writer::new(Purpose::Call);
        out.array(2).text("raftcs.methods/1").map(3).text("type").text(S::ID);
        out.text("version").put(&version).text("methods").array(methods.clone().count());
        for method in methods {
            out.map(4).text("name").text(method.name).text("kind").text(method.kind);
            Kind::describe_members(&method.arguments, out.text("arguments"));
            method.result.describe(out.text("result"));
        }
        Bytes(out.bytes)
    }
}

fn refusal(code: i32, sentence: &str) -> (i32, Bytes) {
    let end =
        (0..=sentence.len().min(REFUSAL_BYTES_MAX)).rfind(|&at| sentence.is_char_boundary(at));
    (code, Bytes(sentence[..end.unwrap_or(0)].into()))
}

/// Changes with the names of the fields, as the digest of an equal state does.
pub(crate) fn layout_hash<S: Service>() -> u64 {
    let mut records: Vec<_> = state::layout_of::<S>().values().map(|all| all.join(" ")).collect();
    records.sort();
    let mut hash = Fnv1a::new();
    hash.add(records.join(",").as_bytes());
    hash.0
}

struct Fnv1a(u64);

impl Fnv1a {
    fn new() -> Fnv1a {
        Fnv1a(0xcbf2_9ce4_8422_2325)
    }

    fn add(&mut self, data: &[u8]) {
        for &byte in data {
            self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        }
    }
}

impl Write for Fnv1a {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        self.add(data);
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
