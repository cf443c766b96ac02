//! The service of test_compiled_programs.py in Rust.

use raftcs::tables::*;
use serde::{Deserialize, Deserializer, Serialize};

fn trimmed<'a, D: Deserializer<'a>>(from: D) -> Result<String, D::Error> {
    Ok(String::deserialize(from)?.trim().to_owned())
}

#[derive(Default, Serialize, Deserialize)]
struct Visitor {
    #[serde(deserialize_with = "trimmed")]
    name: String,
    visits: i64,
    #[serde(skip)]
    summary: String,
}

raftcs::serde_data!(Visitor);
raftcs::table_service! {
    struct Ordinary { visitors: Table<u64, Visitor> { by_name: UniqueIndex("name") } }
    client OrdinaryClient;
    command visit(name: String) -> i64;
}

impl TableService for Ordinary {
    const ID: &'static str = "org.test.ordinary";
}

impl Ordinary {
    fn visit(&mut self, ctx: &mut Context, name: String) -> Answer<i64> {
        let name = name.trim().to_owned();
        let id = self.by_name.get(&name).map_or(ctx.index, |(id, _)| id);
        let mut row = self.visitors.get_or_insert(&id, Visitor { name, ..Visitor::default() });
        row.visits += 1;
        row.summary = format!("visit {} of {}", row.visits, row.name);
        log::info!("{}", row.summary);
        Ok(row.visits)
    }
}

pub fn run() -> raftcs::Result<()> {
    env_logger::Builder::new().filter_level(log::LevelFilter::Info).init();
    serve(&[ServiceType::of::<Ordinary>()])
}
