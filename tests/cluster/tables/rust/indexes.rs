//! Indexes in a harness.

use crate::runner::assert_fails;
use raftcs::tables::*;
use raftcs::{status, Outcome, Result};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

crate::tests![
    indexes_follow_a_model,
    pages_have_the_rows_of_the_loop,
    index_values_have_their_formats,
    index_mistakes_fail
];

raftcs::data! {
    enum Colour { Red, Blue as "blue" }
    struct Event { colour was hue: Colour, when: Option<SystemTime>, place: (u8, String) }
}

raftcs::table_service! {
    struct Plan {
        times: Table<u64, u64> { by_time: Index("$row") },
        events was happenings: Table<u8, Event> [skip_unreadable] {
            /// It covers each kind of field.
            by_all: UniqueIndex("place", "hue", "when"),
        },
    }
    client PlanClient;
    command random(seed: u64) -> ();
    command postpone(count: u64) -> usize;
    query compare_pages(count: usize) -> usize;
    command add(key: u8) -> u8;
    command misuse(how: String) -> ();
}

impl TableService for Plan {
    const ID: &'static str = "org.test.plan";
}

impl Plan {
    /// Times only rise, so an open scan must give the earliest row that it has not yielded.
    fn random(&mut self, _: &mut Context, mut seed: u64) -> Answer {
        let mut below = |limit: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) % limit
        };
        let mut model: BTreeMap<_, _> = (0..30).map(|key| (key, below(20))).collect();
        model.iter().for_each(|(key, time)| self.times.insert(key, time));
        let (mut scan, mut yielded) = (self.by_time.scan(), BTreeSet::new());
        for _ in 0..80 {
            let key = below(30);
            match (below(8), model.get_mut(&key)) {
                (0, _) => assert_eq!(self.times.remove(&key), model.remove(&key).is_some()),
                (1..=3, Some(time)) => {
                    *time += below(9);
                    *self.times.at_mut(&key)? = *time;
                }
                _ => {
                    let rest = model.iter().filter(|(key, _)| !yielded.contains(*key));
                    let first = rest.map(|(key, time)| (*time, *key)).min();
                    assert_eq!(scan.next().map(|(key, time)| (*time, key)), first);
                    yielded.extend(first.map(|(_, key)| key));
                }
            }
        }
        Ok(())
    }

    fn postpone(&mut self, _: &mut Context, count: u64) -> Answer<usize> {
        (0..count).for_each(|key| self.times.insert(&key, &key));
        for (key, _) in self.by_time.scan() {
            *self.times.at_mut(&key)? += count;
        }
        Ok(self.by_time.scan().from(&count).until(&(2 * count)).count())
    }

    fn compare_pages(&self, _: &Context, count: usize) -> Answer<usize> {
        fn looped(scan: impl Iterator<Item = (u64, Row<u64>)>, count: usize) -> Page<u64, u64> {
            let (keys, rows): (Vec<_>, _) = scan.take(count).map(|(key, row)| (key, *row)).unzip();
            Page { rows, last_key: keys.last().copied() }
        }
        assert_eq!(self.times.scan().page(count), looped(self.times.scan(), count));
        let page = self.by_time.scan().reversed().page(count);
        assert_eq!(page, looped(self.by_time.scan().reversed(), count));
        Ok(page.rows.len())
    }

    fn add(&mut self, _: &mut Context, key: u8) -> Answer<u8> {
        let (place, when) = ((1, "hall".to_owned()), UNIX_EPOCH + Duration::new(5, 6));
        let event = Event { colour: Colour::Blue, when: Some(when), place: place.clone() };
        self.events.insert(&key, &event);
        assert!(self.by_all.get(&(place.clone(), Colour::Red, when)).is_none());
        Ok(self.by_all.get(&(place, Colour::Blue, when)).unwrap().0)
    }

    fn misuse(&mut self, _: &mut Context, how: String) -> Answer {
        self.times.insert(&1, &1);
        let (mut row, mut scan) = (self.times.at_mut(&1)?, self.by_time.scan());
        assert!(scan.next().is_some());
        match how.as_str() {
            "RowMut" => *row += 1,
            "running scan" => scan = scan.reversed(),
            "out of range" => scan = self.by_time.scan().from(&Duration::MAX),
            _ => scan = self.by_time.scan().prefix("text"),
        }
        scan.next();
        Ok(())
    }
}

fn indexes_follow_a_model() -> Result<()> {
    let harness = Harness::new::<Plan>()?;
    let plan = PlanClient::new(&harness);
    (0..100).try_for_each(|seed| plan.random(seed))?;
    assert_eq!(plan.postpone(20_000)?, 20_000);
    assert_eq!(harness.take_messages(), [""; 0]);
    Ok(())
}

fn pages_have_the_rows_of_the_loop() -> Result<()> {
    let plan = PlanClient::new(&Harness::new::<Plan>()?);
    plan.postpone(20)?;
    for count in [0, 7, 99] {
        assert_eq!(plan.compare_pages(count)?, count.min(20));
    }
    Ok(())
}

fn index_values_have_their_formats() -> Result<()> {
    let plan = PlanClient::new(&Harness::new::<Plan>()?);
    assert_eq!(plan.add(7)?, 7);
    let error = plan.add(8).unwrap_err();
    assert_eq!((error.status, error.outcome), (status::ERR_ALREADY_EXISTS, Outcome::NotApplied));
    Ok(())
}

fn index_mistakes_fail() -> Result<()> {
    let plan = PlanClient::new(&Harness::new::<Plan>()?);
    for reason in ["RowMut", "running scan", "out of range", "must have the fields"] {
        assert_fails(plan.misuse(reason.into()), reason);
    }
    Ok(())
}
