//! The service of test_values.py.

use raftcs::tables::{
    Answer, Context, Date, Decimal, Json, Nanoseconds, Table, TableService, Uuid,
};
use std::collections::HashSet;
use std::time::SystemTime;

raftcs::data! {
    enum State { Open as "open", Sold as "sold" }
    struct Sample {
        when: SystemTime,
        day: Date,
        span: Nanoseconds,
        id: Uuid,
        price: Decimal,
        state: State,
        extra: Json,
        ratio: f32,
        hash: [u8; 4],
        tags: HashSet<String>,
        pair: (String, i64),
    }
}

type SampleKey = (Decimal, SystemTime, Uuid);

raftcs::table_service! {
    pub struct Values { samples: Table<SampleKey, Sample> }
    client ValuesClient;
    /// Stores a sample.
    command put(sample: Sample) -> Sample;
    query keys() -> Vec<SampleKey>;
}

impl TableService for Values {
    const ID: &'static str = "org.test.values";
}

impl Values {
    fn put(&mut self, _: &mut Context, sample: Sample) -> Answer<Sample> {
        let key = (sample.price.clone(), sample.when, sample.id);
        self.samples.insert(&key, &sample);
        Ok(self.samples.at(&key)?.into_inner())
    }

    fn keys(&self, _: &Context) -> Answer<Vec<SampleKey>> {
        Ok(self.samples.scan().map(|(key, _)| key).collect())
    }
}
