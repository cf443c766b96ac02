//! The service and the client of test_jobs.py in Rust.

use raftcs::live::Watchable;
use raftcs::tables::*;
use raftcs::{block_on, status, Client};
use std::time::Duration;

raftcs::data! {
    pub struct Job { name: String, state: String, due: i64, owner: Option<String>, urgent: bool }
}

raftcs::table_service! {
    pub struct FirstJobs { jobs: Table<i64, Job> }
    client FirstJobsClient;
    command put(id: i64, name: String, state: String, due: i64, owner: Option<String>,
        urgent: bool) -> ();
    command remove(id: i64) -> ();
    query whoami() -> i64;
}

raftcs::table_service! {
    pub struct Jobs {
        jobs: Table<i64, Job> {
            by_name: UniqueIndex("name"),
            by_state: Index("state", "due"),
            by_owner: UniqueIndex("owner"),
            by_urgent: Index("urgent", "$key"),
        }
    }
    pub client JobsClient;
    command put(id: i64, name: String, state: String, due: i64, owner: Option<String>,
        urgent: bool) -> ();
    command remove(id: i64) -> ();
    query whoami() -> i64;
    shared_query find(name: String) -> i64;
    shared_query owned(owner: Option<String>) -> Vec<i64>;
    shared_query urgent() -> Vec<i64>;
    shared_query next_up(count: usize) -> Vec<String>;
    shared_query between(state: String, low: i64, high: i64, reverse: bool) -> Vec<i64>;
    command postpone(delay: i64) -> i64;
    command swap(first: i64, second: i64) -> ();
    command rename(id: i64, name: String) -> i64;
}

macro_rules! first_methods {
    ($($service:ident),*) => {$(
        impl TableService for $service {
            const ID: &'static str = "org.test.jobs";
        }

        impl $service {
            fn put(&mut self, _: &mut Context, id: i64, name: String, state: String, due: i64,
                   owner: Option<String>, urgent: bool) -> Answer {
                self.jobs.insert(&id, &Job { name, state, due, owner, urgent });
                Ok(())
            }

            fn remove(&mut self, _: &mut Context, id: i64) -> Answer {
                self.jobs.remove(&id);
                Ok(())
            }

            fn whoami(&self, ctx: &Context) -> Answer<i64> {
                Ok(ctx.session() as i64)
            }
        }
    )*};
}
first_methods!(FirstJobs, Jobs);

impl Jobs {
    fn find(&self, name: String) -> Answer<i64> {
        Ok(self.by_name.get(&name).ok_or(Refused(1, "no such job".into()))?.0)
    }

    fn owned(&self, owner: Option<String>) -> Answer<Vec<i64>> {
        Ok(self.by_owner.scan().prefix(&owner).map(|(id, _)| id).collect())
    }

    fn urgent(&self) -> Answer<Vec<i64>> {
        Ok(self.by_urgent.scan().prefix(&true).map(|(id, _)| id).collect())
    }

    fn next_up(&self, count: usize) -> Answer<Vec<String>> {
        let ready = self.by_state.scan().prefix("ready");
        Ok(ready.take(count).map(|(_, job)| job.into_inner().name).collect())
    }

    fn between(&self, state: String, low: i64, high: i64, reverse: bool) -> Answer<Vec<i64>> {
        let scan = self.by_state.scan().from(&(state.clone(), low)).until(&(state, high));
        Ok(if reverse { scan.reversed() } else { scan }.map(|(id, _)| id).collect())
    }

    fn postpone(&mut self, _: &mut Context, delay: i64) -> Answer<i64> {
        let mut count = 0;
        for (id, _) in self.by_state.scan().prefix("ready") {
            self.jobs.at_mut(&id)?.due += delay;
            count += 1;
        }
        Ok(count)
    }

    fn swap(&mut self, _: &mut Context, first: i64, second: i64) -> Answer {
        let name = self.jobs.at(&first)?.into_inner().name;
        let other = std::mem::replace(&mut self.jobs.at_mut(&second)?.name, name);
        self.jobs.at_mut(&first)?.name = other;
        Ok(())
    }

    fn rename(&mut self, _: &mut Context, id: i64, name: String) -> Answer<i64> {
        self.jobs.at_mut(&id)?.name = name.clone();
        self.jobs.at_mut(&self.find(name)?)?.due += 1;
        Ok(self.jobs.at(&id)?.due)
    }
}

pub fn run_client() -> raftcs::Result<()> {
    let client = Client::open(&std::env::args().nth(1).unwrap())?;
    let jobs = JobsClient::new(&client);
    let mut names = jobs.watch().next_up(2)?;
    let mut found = jobs.watch().find("z".into())?;
    let mut session = jobs.watch().whoami()?;
    let put = |id, name: &str| jobs.put(id, name.into(), "done".into(), 0, None, false);
    let mut answer = |line: &str| -> raftcs::Result<String> {
        Ok(match line {
            "next" => names.next().unwrap()?.join(","),
            "quiet" => names.next_timeout(Duration::from_millis(200)).unwrap()?.join(","),
            "async" => block_on(found.next_async()).unwrap()?.to_string(),
            "whoami" => session.next().unwrap()?.to_string(),
            "duplicate" => put(90, "a").wait().map(|()| "applied".into())?,
            _ => {
                let ((), index) = put(91, "own").with_index().wait()?;
                let bounded = JobsClient::new(&client.with_min_index(index));
                format!("{index} {}", bounded.find("own".into()).wait()?)
            }
        })
    };
    for line in std::io::stdin().lines() {
        let text = answer(&line.unwrap()).unwrap_or_else(|error| match error.status {
            status::ERR_TIMED_OUT => "timeout".into(),
            status::ERR_ALREADY_EXISTS => "duplicate".into(),
            status::ERR_APPLY_REJECTED => format!("refused {}", error.app_code),
            _ => error.to_string(),
        });
        println!("{text}");
    }
    Ok(())
}
