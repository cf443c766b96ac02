//! One program for all tests, to save build time. The variable PROGRAM selects what it is.

mod bank;
mod checks;
mod embedded;
mod idioms;
mod indexes;
mod jobs;
mod manual;
mod model;
mod runner;
mod scripted;
mod tasks;
mod values;
mod versions;
mod watches;

use raftcs::service::{serve, Servable, ServerOptions, ServiceType};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const SIGTERM: i32 = 15;
static IS_STOPPING: AtomicBool = AtomicBool::new(false);

extern "C" {
    fn signal(number: i32, handler: extern "C" fn(i32)) -> usize;
}

extern "C" fn stop(_: i32) {
    IS_STOPPING.store(true, Ordering::Relaxed);
}

/// An embedded node if the arguments are settings, and otherwise a plugin.
fn run<S: Servable>() -> raftcs::Result<()> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if !words[0].contains('=') {
        return serve(&[ServiceType::of::<S>()]);
    }
    unsafe { signal(SIGTERM, stop) };
    let settings = words.iter().filter_map(|word| word.split_once('='));
    let options = ServerOptions::default().with::<S>();
    let _node = settings.fold(options, |all, (name, value)| all.set(name, value)).start()?;
    println!("ready language=rust");
    while !IS_STOPPING.load(Ordering::Relaxed) {
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

fn main() -> raftcs::Result<()> {
    match std::env::var("PROGRAM").unwrap_or_default().as_str() {
        "bank_1" => run::<bank::first::Bank>(),
        "bank_2" => run::<bank::second::Bank>(),
        "jobs_1" => run::<jobs::FirstJobs>(),
        "jobs_2" => run::<jobs::Jobs>(),
        "jobs_client" => jobs::run_client(),
        "tasks" => run::<tasks::Seats>(),
        "values" => run::<values::Values>(),
        "versions" => versions::run(),
        "unordered" => run::<checks::Unordered>(),
        _ => runner::run(
            &[
                checks::TESTS,
                idioms::TESTS,
                model::TESTS,
                manual::TESTS,
                indexes::TESTS,
                tasks::TESTS,
                versions::TESTS,
                watches::TESTS,
                embedded::TESTS,
            ]
            .concat(),
        ),
    }
}
