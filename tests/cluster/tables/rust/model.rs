//! Runs seeded random programs on a table and on a `BTreeMap`.

use raftcs::tables::*;
use std::collections::BTreeMap;
use std::sync::mpsc::channel;

crate::tests![a_table_behaves_like_a_btree_map];

const KEYS: u64 = 40;

raftcs::data! {
    #[derive(Clone, Debug, Default, PartialEq)]
    struct Item { numbers: Vec<u64> }
}
crate::scripted!(items, u64, Item);

/// Two scans stay open throughout. The model of each is the range that it has yet to visit.
fn run_program(mut seed: u64, table: &mut Table<u64, Item>, map: &mut BTreeMap<u64, Item>) {
    let mut below = |limit: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) % limit
    };
    let (mut up, mut down) = (table.scan(), table.scan().reversed());
    let (mut up_rest, mut down_rest) = (0..KEYS, 0..KEYS);
    for step in 0..60 {
        let (a, b) = (below(KEYS), below(KEYS));
        match below(10) {
            0 | 1 => {
                let item = Item { numbers: vec![step, b] };
                table.insert(&a, &item);
                map.insert(a, item);
            }
            2 => assert_eq!(table.remove(&a), map.remove(&a).is_some()),
            3 => {
                table.get_or_insert(&a, Item::default()).numbers.push(b);
                map.entry(a).or_default().numbers.push(b);
            }
            4 => {
                let rows = map.get(&a).cloned().zip(map.get(&b).cloned());
                let swapped = rows.map(|(first, second)| map.extend([(a, second), (b, first)]));
                assert_eq!(table.swap(&a, &b).ok(), swapped);
            }
            5 => {
                let moved = map.remove(&a).map(|row| map.insert(b, row));
                assert_eq!(table.rename(&a, &b).is_ok(), moved.is_some());
            }
            6 => {
                up_rest = a.min(b)..a.max(b);
                down_rest = up_rest.clone();
                let scan = || table.scan().from(&up_rest.start).until(&up_rest.end);
                (up, down) = (scan(), scan().reversed());
            }
            _ => {
                for _ in 0..a % 6 {
                    let first = map.range(up_rest.clone()).next();
                    assert_eq!(up.next().as_ref().map(|(key, row)| (key, &**row)), first);
                    up_rest.start = first.map_or(up_rest.start, |(key, _)| key + 1);
                    let last = map.range(down_rest.clone()).next_back();
                    assert_eq!(down.next().as_ref().map(|(key, row)| (key, &**row)), last);
                    down_rest.end = last.map_or(down_rest.end, |(key, _)| *key);
                }
            }
        }
        assert_eq!((table.len(), table.get(&b).as_deref()), (map.len(), map.get(&b)));
    }
}

fn a_table_behaves_like_a_btree_map() -> raftcs::Result<()> {
    let harness = Harness::new::<items::Code>()?;
    let mut committed = BTreeMap::new();
    for seed in 0..100 {
        let (mut map, is_refused) = (committed.clone(), seed % 5 == 4);
        let (sender, receiver) = channel();
        let result = items::try_run(&harness, move |t| {
            assert_eq!(map, t.a.scan().map(|(key, row)| (key, row.into_inner())).collect());
            run_program(seed, &mut t.a, &mut map);
            match is_refused {
                true => Err(Refused(1, "discarded".into()).into()),
                false => Ok(sender.send(map)?),
            }
        });
        match result {
            Ok(()) => committed = receiver.recv().unwrap(),
            Err(error) => assert_eq!(error.app_code, 1, "seed {seed}: {error}"),
        }
    }
    assert!(harness.take_messages().is_empty());
    Ok(())
}
