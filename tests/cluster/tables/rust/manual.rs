//! The example of docs/extend/tables-rust.md.

use raftcs::tables::*;
use std::time::Duration;

raftcs::data! {
    struct Holder { who: String, session: u64, is_paid: bool = false }
}

raftcs::table_service! {
    struct Seats { held: Table<String, Holder> }
    client SeatsClient;
    /// Holds a seat until it is paid or the time is up.
    command hold(seat: String, who: String, time: Duration = Duration::from_secs(600)) -> ();
    command pay(seat: String) -> ();
    task expire(seat: String) -> ();
    query owner(seat: String) -> Option<String>;
}

impl TableService for Seats {
    const ID: &'static str = "org.example.theatre.seats";
}

impl Seats {
    fn hold(&mut self, ctx: &mut Context, seat: String, who: String, time: Duration) -> Answer {
        if self.held.contains_key(&seat) {
            return Err(Refused(1, "taken".into()).into());
        }
        self.held.insert(&seat, &Holder { who, session: ctx.session(), is_paid: false });
        ctx.schedule(time, Self::expire, (seat.clone(),), Some(&seat));
        Ok(())
    }

    fn pay(&mut self, ctx: &mut Context, seat: String) -> Answer {
        self.held.at_mut(&seat)?.is_paid = true;
        ctx.cancel(&seat);
        Ok(())
    }

    fn expire(&mut self, ctx: &mut Context, seat: String) -> Answer {
        ctx.push(self.held.at(&seat)?.session, "expired", &[&seat]);
        self.held.remove(&seat);
        Ok(())
    }

    fn owner(&self, _: &Context, seat: String) -> Answer<Option<String>> {
        Ok(self.held.get(&seat).map(|holder| holder.who.clone()))
    }
}

fn a_hold_expires() -> raftcs::Result<()> {
    let harness = Harness::new::<Seats>()?;
    let seats = SeatsClient::new(&harness);
    seats.hold("A1".into(), "ann".into(), Duration::from_secs(60))?;
    harness.advance(Duration::from_secs(60))?;
    assert_eq!(seats.owner("A1".into())?, None);
    let (_session, push) = harness.next_push().unwrap();
    assert_eq!(read_push(&push, "expired", 0), Some("A1".to_owned()));
    Ok(())
}

fn the_page_has_this_code() -> raftcs::Result<()> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../../docs/extend/tables-rust.md");
    let page = std::fs::read_to_string(path).unwrap();
    let blocks: Vec<_> = page.split("```rust\n").skip(1).take(2).collect();
    assert_eq!(blocks.len(), 2);
    for block in blocks {
        let code = block.split("```").next().unwrap().trim_start_matches("#[test]\n");
        assert!(include_str!("manual.rs").contains(code), "{code}");
    }
    Ok(())
}

crate::tests![a_hold_expires, the_page_has_this_code];
