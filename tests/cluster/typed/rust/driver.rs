//! The Rust driver that languages.py describes. Given a node's address, it is a plugin.

mod probe;
#[path = "../../../../examples/seats/seats.rs"]
mod seats;

use probe::{Probe, Tape};
use raftcs::service::{read_push, serve, ServerOptions, ServiceType, TestCluster};
use raftcs::{block_on, Client, Options, Outcome, Result};
use seats::{Seats, SeatsClient};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);

fn run_node(settings: &[(&str, &str)]) -> Result<()> {
    let options = ServerOptions::default().with::<Seats>().with::<Probe>().on_leader(|leading| {
        println!("leads {}", leading.term);
        while !leading.ends_within(MINUTE) {}
        println!("follows {}", leading.term);
    });
    let node = settings.iter().fold(options, |all, (name, value)| all.set(name, value)).start()?;
    println!("ready language=rust");
    if settings.iter().any(|(name, _)| *name == "server.join") {
        node.join(MINUTE)?;
        let owner = SeatsClient::new(node.client()).owner("A1".into()).wait()?;
        println!("{} owns A1 here", owner.unwrap());
    }
    loop {
        std::thread::park();
    }
}

fn connect(settings: &[(&str, &str)]) -> Result<Client> {
    settings.iter().fold(Options::default(), |all, (name, value)| all.set(name, value)).open()
}

raftcs::methods! { Squares; command square(x: f64) -> f64; }

fn run_overflow(settings: &[(&str, &str)]) -> Result<()> {
    let client = connect(settings)?;
    let error = Squares::on(&client, "probe").square(1e200).wait().unwrap_err();
    println!("applied={} {}", u8::from(error.outcome == Outcome::Applied), error);
    Ok(())
}

async fn run_client(settings: &[(&str, &str)], seat: &str) -> Result<()> {
    let client = connect(settings)?;
    let seats = SeatsClient::new(&client);
    seats.hold(seat.into(), "bob".into(), 1).await?;
    let push = client.next_request().await?.unwrap();
    println!("{} expired", read_push::<String>(&push, "expired", 0).unwrap());
    for _ in 0..2 {
        SeatsClient::new(&client.with_name(seat))
            .hold(seat.into(), "ann".into(), 3_600_000)
            .await?;
    }
    seats.confirm(seat.into()).await?;
    let refusal = seats.hold(seat.into(), "bob".into(), 1).await.unwrap_err();
    println!("{} {}", refusal.app_code, refusal.text);
    println!("{}", seats.owner(seat.into()).await?.unwrap());
    Ok(())
}

fn run_cluster() -> Result<()> {
    let options = ServerOptions::default().with::<Seats>();
    println!("{}", options.start().err().unwrap());
    let mut cluster = TestCluster::new(3, options)?;
    SeatsClient::new(cluster.node(0).client()).hold("A1".into(), "ann".into(), 3_600_000).wait()?;
    cluster.stop(0);
    cluster.start(0)?;
    let node = cluster.node(0);
    println!("{}", SeatsClient::new(node.client()).owner("A1".into()).wait()?.unwrap());
    println!("{}", node.admin("nonsense", "{}").unwrap_err());
    println!("{}", node.admin("metrics", "{}")?);
    Ok(())
}

fn main() -> Result<()> {
    let words: Vec<String> = std::env::args().collect();
    let settings: Vec<_> = words[2..].iter().filter_map(|word| word.split_once('=')).collect();
    match words[1].as_str() {
        "node" => run_node(&settings),
        "client" => block_on(run_client(&settings, &words[2])),
        "overflow" => run_overflow(&settings),
        "cluster" => run_cluster(),
        _ if std::env::var_os("SERVE_SEATS").is_some() => seats::main(),
        _ => serve(&[ServiceType::of::<Probe>(), ServiceType::of::<Tape>()]),
    }
}
