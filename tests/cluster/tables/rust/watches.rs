//! Live queries in a harness and in an embedded node.

use crate::jobs::{Jobs, JobsClient};
use raftcs::live::{Watch, Watchable};
use raftcs::service::{ServerOptions, TestCluster};
use raftcs::tables::Harness;
use raftcs::{block_on, status, Result};
use std::future::Future;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};
use std::thread;
use std::time::Duration;

crate::tests![a_harness_has_watches, a_dropped_future_loses_no_result, an_equal_result_repeats];

// A service may have a method that is named as the trait's.
raftcs::methods! { Foreign; query find(name: String) -> i64; query watch() -> (); }

struct Idle;

impl Wake for Idle {
    fn wake(self: Arc<Self>) {}
}

fn a_harness_has_watches() -> Result<()> {
    let jobs = JobsClient::new(&Harness::new::<Jobs>()?);
    assert_eq!(jobs.watch().remove(1).err().unwrap().status, status::ERR_INVALID_ARGUMENT);
    let mut found = jobs.watch().find("a".into())?;
    assert_eq!(found.next().unwrap().unwrap_err().app_code, 1);
    assert!(found.next().is_none());
    jobs.put(7, "a".into(), "ready".into(), 0, None, false)?;
    assert_eq!(found.collect::<Result<Vec<_>>>()?, [7]);
    Ok(())
}

fn an_equal_result_repeats() -> Result<()> {
    let cluster = TestCluster::new(1, ServerOptions::default().with::<Jobs>())?;
    let remote = JobsClient::new(&cluster.node(0).client().with_repeat());
    let harness = Harness::new::<Jobs>()?;
    let local = JobsClient::new(&harness.with_repeat());
    let mut on_node = remote.watch().find("a".into())?;
    let mut in_harness = local.watch().find("a".into())?;
    let mut plain = JobsClient::new(&harness).watch().find("a".into())?;
    for due in 0..3 {
        remote.put(7, "a".into(), "".into(), due, None, false).wait()?;
        assert_eq!(on_node.next_timeout(Duration::from_secs(60)).unwrap()?, 7);
        local.put(7, "a".into(), "".into(), due, None, false)?;
        assert_eq!(in_harness.by_ref().collect::<Result<Vec<_>>>()?, [7]);
        assert_eq!(plain.next().is_some(), due == 0);
    }
    Ok(())
}

fn a_dropped_future_loses_no_result() -> Result<()> {
    let cluster = TestCluster::new(1, ServerOptions::default().with::<Jobs>())?;
    let client = cluster.node(0).client().blocking();
    let jobs = JobsClient::new(&client);
    assert_eq!(jobs.watch().remove(1).err().unwrap().status, status::ERR_INVALID_ARGUMENT);
    let mut found = Watchable::watch(&Foreign::on(&client, "jobs")).find("a".into())?;
    assert_eq!(found.next().unwrap().unwrap_err().app_code, 1);
    let waker = Waker::from(Arc::new(Idle));
    for _ in 0..2 {
        let late = found.next_timeout(Duration::from_millis(5)).unwrap();
        assert_eq!(late.unwrap_err().status, status::ERR_TIMED_OUT);
        let mut next = Box::pin(found.next_async());
        assert!(next.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
    }
    let ((), index) = jobs.put(7, "a".into(), "".into(), 0, None, false).with_index().wait()?;
    assert_eq!(found.next().unwrap()?, 7);
    assert!(found.index() >= index);

    let closer = found.closer();
    let task = async move { found.next_async().await.or(found.next()) };
    let waiter = thread::spawn(|| block_on(task));
    closer.close();
    assert!(waiter.join().unwrap().is_none());

    let mut untyped = Watch::untyped(&client, "jobs", b"\x92\xa4find\xa1a")?;
    assert_eq!(untyped.next().unwrap()?.data, [7]);
    let waiter = thread::spawn(move || untyped.next());
    client.close();
    assert!(waiter.join().unwrap().is_none());
    Ok(())
}
