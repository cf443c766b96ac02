//! The service of test_tasks.py, and tasks and capabilities in a harness.

use crate::runner::assert_fails;
use raftcs::tables::*;
use raftcs::Result;
use std::time::{Duration, UNIX_EPOCH};

crate::tests![
    a_name_replaces_and_cancels_a_task,
    a_task_takes_a_record,
    a_periodic_task_runs_at_once_and_can_be_scheduled,
    a_wrong_task_fails_the_call_that_schedules_it,
    only_the_start_hook_has_capabilities,
];

const HOUR: Duration = Duration::from_secs(3600);

raftcs::table_service! {
    pub struct Seats { counts: Table<String, i64> }
    client SeatsClient;
    command hold(seat: String, ms: i64) -> ();
    command tip(seat: String, unix_ms: i64) -> ();
    command keep(seat: String) -> ();
    task release(seat: String, amount: i64) -> ();
    task tick() -> (), every HOUR;
    shared_query count(key: String) -> i64;
    query clock() -> i64;
}

impl TableService for Seats {
    const ID: &'static str = "org.test.seats";
    const TIMEOUT_MS: u32 = 30_000;
    const ON_SESSION_START: SessionHook<Self> =
        Some(|seats, ctx| match ctx.capabilities().get("zone") {
            Some(zone) => seats.release(ctx, format!("zone:{zone}"), 1),
            None => Ok(()),
        });
}

impl Seats {
    fn hold(&mut self, ctx: &mut Context, seat: String, ms: i64) -> Answer {
        let delay = Duration::from_millis(ms.try_into()?);
        ctx.schedule(delay, Self::release, (seat.clone(), 1), Some(&seat));
        Ok(())
    }

    fn tip(&mut self, ctx: &mut Context, seat: String, unix_ms: i64) -> Answer {
        let time = UNIX_EPOCH + Duration::from_millis(unix_ms.try_into()?);
        ctx.schedule(time, Self::release, (seat, 10), None);
        Ok(())
    }

    fn keep(&mut self, ctx: &mut Context, seat: String) -> Answer {
        ctx.cancel(&seat);
        Ok(())
    }

    fn release(&mut self, _: &mut Context, seat: String, amount: i64) -> Answer {
        *self.counts.get_or_insert(&seat, 0) += amount;
        Ok(())
    }

    fn tick(&mut self, ctx: &mut Context) -> Answer {
        self.count_hour(ctx)
    }

    fn count_hour(&mut self, ctx: &mut Context) -> Answer {
        self.release(ctx, "tick".into(), 1)
    }

    fn count(&self, key: String) -> Answer<i64> {
        Ok(self.counts.get(&key).map_or(0, |count| *count))
    }

    fn clock(&self, ctx: &Context) -> Answer<i64> {
        Ok(ctx.now_ms)
    }
}

// This would be a duplicate definition if the client offered the task.
#[allow(dead_code)]
impl SeatsClient {
    fn release(&self) {}
}

raftcs::data! { struct Order { seats: Vec<String>, price: f64 } }

raftcs::table_service! {
    struct Orders { sums: Table<String, f64> }
    client OrdersClient;
    command order(how: String) -> ();
    task r#move(order: Order) -> ();
    /// Charges rent.
    task charge(price: f64 = 0.5) -> (), every HOUR;
    shared_query sum(key: String) -> f64;
    query capability_count() -> usize;
}

impl TableService for Orders {
    const ID: &'static str = "org.test.orders";
}

impl Orders {
    fn order(&mut self, ctx: &mut Context, how: String) -> Answer {
        let order = Order { seats: vec!["A1".into(), "A2".into()], price: 7.0 };
        match how.as_str() {
            "record" => ctx.schedule(HOUR, Self::r#move, (order,), None),
            "periodic" => ctx.schedule(HOUR, Self::charge, (10.0,), None),
            "range" => ctx.schedule(HOUR, Self::charge, (f64::NAN,), None),
            "command" => ctx.schedule(HOUR, Self::order, (how,), None),
            _ => ctx.schedule(HOUR, |_: &mut Self, _: &mut Context| (), (), None),
        }
        Ok(())
    }

    fn r#move(&mut self, _: &mut Context, order: Order) -> Answer {
        for seat in &order.seats {
            *self.sums.get_or_insert(seat, 0.0) += order.price;
        }
        Ok(())
    }

    fn charge(&mut self, ctx: &mut Context, price: f64) -> Answer {
        self.r#move(ctx, Order { seats: vec!["rent".into()], price })
    }

    fn sum(&self, key: String) -> Answer<f64> {
        Ok(*self.sums.at(&key)?)
    }

    fn capability_count(&self, ctx: &Context) -> Answer<usize> {
        Ok(ctx.capabilities().len())
    }
}

fn a_name_replaces_and_cancels_a_task() -> Result<()> {
    let harness = Harness::new::<Seats>()?;
    let seats = SeatsClient::new(&harness);
    for seat in ["", "", "kept"] {
        seats.hold(seat.into(), 5)?;
    }
    seats.keep("kept".into())?;
    harness.advance(HOUR)?;
    assert_eq!((seats.count("".into())?, seats.count("kept".into())?), (1, 0));
    Ok(())
}

fn a_task_takes_a_record() -> Result<()> {
    let harness = Harness::new::<Orders>()?;
    let orders = OrdersClient::new(&harness);
    orders.order("record".into())?;
    orders.order("record".into())?;
    harness.advance(HOUR)?;
    assert_eq!(orders.sum("A2".into())?, 14.0);
    Ok(())
}

fn a_periodic_task_runs_at_once_and_can_be_scheduled() -> Result<()> {
    let harness = Harness::new::<Orders>()?;
    let orders = OrdersClient::new(&harness);
    harness.advance(Duration::ZERO)?;
    assert_eq!(orders.sum("rent".into())?, 0.5);
    orders.order("periodic".into())?;
    harness.advance(2 * HOUR)?;
    assert_eq!(orders.sum("rent".into())?, 11.5);
    Ok(())
}

fn a_wrong_task_fails_the_call_that_schedules_it() -> Result<()> {
    let orders = OrdersClient::new(&Harness::new::<Orders>()?);
    assert_fails(orders.order("range".into()), "the task 'charge' is out of its range");
    assert_fails(orders.order("command".into()), "order, which is not a task");
    assert_fails(orders.order("closure".into()), "which is not a task");
    Ok(())
}

fn only_the_start_hook_has_capabilities() -> Result<()> {
    let harness = Harness::new::<Seats>()?;
    let seats = SeatsClient::new(&harness);
    harness.use_capabilities("gpu=a100,zone=eu")?;
    seats.keep("A1".into())?;
    assert!(harness.use_capabilities("zone=us").unwrap_err().text.contains("has started"));
    harness.use_session(2, "")?;
    seats.keep("A1".into())?;
    assert_eq!(seats.count("zone:eu".into())?, 1);
    let orders = OrdersClient::new(&Harness::new::<Orders>()?);
    assert_fails(orders.capability_count(), "only in ON_SESSION_START");
    Ok(())
}
