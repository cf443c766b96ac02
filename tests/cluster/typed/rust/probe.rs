//! The services of probe.hpp in Rust.

use raftcs::service::*;
use std::collections::BTreeMap;

raftcs::record! {
    #[derive(Default)]
    struct Guest { name: String, age: Option<i64> }
    #[derive(Default)]
    struct Sample { flag: bool, real: f64, blob: Bytes, rooms: BTreeMap<i64, Vec<Guest>> }
    pub struct Probe { total: i64, events: Vec<String>, label: String }
    #[derive(Default)]
    pub struct Tape { text: String }
}

impl Default for Probe {
    fn default() -> Probe {
        Probe { total: 0, events: Vec::new(), label: "none".into() }
    }
}

raftcs::methods! { ProbeClient for Probe;
    command add(n: i64) -> i64;
    command risky(path: String) -> i64;
    command refuse(code: i64) -> ();
    subscription square(x: f64) -> f64;
    subscription zeros(size: i64) -> Bytes;
    command alarm(name: String, ms: Option<i64>) -> ();
    command relabel(text: String) -> (), since 2;
    query echo(sample: Sample) -> Sample;
    query get() -> i64;
    query history() -> Vec<String>;
}

impl Service for Probe {
    const ID: &'static str = "org.test.probe";
    const ON_TIMER: TimerHook<Self> = Some(|_, ctx, name| {
        let now_ms = ctx.now_ms;
        ctx.push(3, "rang", &[&name.to_owned(), &now_ms]);
    });
    const ON_SESSION_START: SessionHook<Self> =
        Some(|probe, ctx| probe.events.push(format!("{}+", ctx.session)));
    const ON_SESSION_END: SessionHook<Self> =
        Some(|probe, ctx| probe.events.push(format!("{}-", ctx.session)));
    const ON_INDEX_JUMP: Option<fn(&mut Self, u64)> = Some(|probe, to| probe.total = to as i64);
}

impl Probe {
    fn add(&mut self, _: &mut Context, n: i64) -> Answer<i64> {
        if !(0..=1_000_000).contains(&n) {
            return Err(Refused(7, "out of range".into()));
        }
        self.total += n;
        Ok(self.total)
    }
    fn risky(&mut self, _: &mut Context, path: String) -> Answer<i64> {
        self.total += 1000;
        assert!(std::fs::metadata(path).is_err(), "half done");
        Ok(self.total)
    }
    fn refuse(&mut self, _: &mut Context, code: i64) -> Answer {
        Err(Refused(code as i32, "no".into()))
    }
    fn square(&mut self, _: &mut Context, x: f64) -> Answer<f64> {
        Ok(x * x)
    }
    fn zeros(&mut self, _: &mut Context, size: i64) -> Answer<Bytes> {
        Ok(Bytes(vec![0; size as usize]))
    }
    fn alarm(&mut self, ctx: &mut Context, name: String, ms: Option<i64>) -> Answer {
        match ms {
            Some(ms) => ctx.after(ms, &name),
            None => ctx.cancel(&name),
        }
        Ok(())
    }
    fn relabel(&mut self, _: &mut Context, text: String) -> Answer {
        self.label = text;
        Ok(())
    }
    fn echo(&self, sample: Sample) -> Answer<Sample> {
        Ok(sample)
    }
    fn get(&self) -> Answer<i64> {
        Ok(self.total)
    }
    fn history(&self) -> Answer<Vec<String>> {
        Ok(self.events.clone())
    }
}

raftcs::methods! { TapeClient for Tape; command append(more: String) -> (); }

impl Tape {
    fn append(&mut self, _: &mut Context, more: String) -> Answer {
        self.text += &more;
        Ok(())
    }
}

impl Service for Tape {
    const ID: &'static str = "org.test.tape";
    const EARLY_REPLIES: bool = true;
    const SNAPSHOT_VERSION: u32 = 2;
    const SNAPSHOT: SnapshotHooks<Self> = Some((
        |tape, out| {
            out.write_all(&(tape.text.len() as u64).to_le_bytes())?;
            out.write_all(tape.text.as_bytes())
        },
        |tape, source, _| {
            source.read_exact(&mut [0; 8])?;
            source.read_to_string(&mut tape.text).map(drop)
        },
    ));
}
