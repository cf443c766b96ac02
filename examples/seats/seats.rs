//! Seat reservations: a hold expires unless it is confirmed, and its client is notified.

use raftcs::service::{serve, Answer, Context, Refused, Service, ServiceType, TimerHook};
use std::collections::BTreeMap;

raftcs::record! {
    #[derive(Default)]
    struct Holder { who: String, session: u64 }
    #[derive(Default)]
    pub struct Seats { held: BTreeMap<String, Holder> }
}

raftcs::methods! { pub SeatsClient for Seats;
    command hold(seat: String, who: String, ms: i64) -> u64;
    command confirm(seat: String) -> ();
    query owner(seat: String) -> Option<String>;
}

impl Service for Seats {
    const ID: &'static str = "org.example.seats";
    const ON_TIMER: TimerHook<Self> = Some(|seats, ctx, seat| {
        let (seat, holder) = seats.held.remove_entry(seat).expect("unknown timer");
        ctx.push(holder.session, "expired", &[&seat]);
    });
}

impl Seats {
    fn hold(&mut self, ctx: &mut Context, seat: String, who: String, ms: i64) -> Answer<u64> {
        if self.held.contains_key(&seat) {
            return Err(Refused(1, "taken".into()));
        }
        ctx.after(ms, &seat);
        self.held.insert(seat, Holder { who, session: ctx.session });
        Ok(ctx.index)
    }

    fn confirm(&mut self, ctx: &mut Context, seat: String) -> Answer {
        self.held.get(&seat).ok_or_else(|| Refused(2, "not held".into()))?;
        ctx.cancel(&seat);
        Ok(())
    }

    fn owner(&self, seat: String) -> Answer<Option<String>> {
        Ok(self.held.get(&seat).map(|holder| holder.who.clone()))
    }
}

pub fn main() -> raftcs::Result<()> {
    serve(&[ServiceType::of::<Seats>()]) // installed as seats.run
}
