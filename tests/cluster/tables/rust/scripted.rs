//! Services with two tables, whose command runs a closure of the test.

use raftcs::service::Data;
use raftcs::tables::{Endpoint, Harness};

#[macro_export]
macro_rules! scripted {
    ($name:ident, $key:ty, $row:ty) => {
        mod $name {
            use super::*;
            use std::cell::RefCell;

            raftcs::table_service! {
                pub(super) struct Code { pub a: Table<$key, $row>, pub b: Table<$key, $row> }
                client CodeClient;
                command run() -> ();
                command put(key: $key, row: $row) -> ();
            }

            impl TableService for Code {
                const ID: &'static str = "org.test.scripted";
            }

            type Script = Box<dyn FnOnce(&mut Code) -> Answer>;
            thread_local!(static SCRIPT: RefCell<Option<Script>> = RefCell::new(None));

            impl Code {
                fn run(&mut self, _: &mut Context) -> Answer {
                    SCRIPT.with(RefCell::take).unwrap()(self)
                }

                fn put(&mut self, _: &mut Context, key: $key, row: $row) -> Answer {
                    self.a.insert(&key, &row);
                    Ok(())
                }
            }

            #[allow(dead_code)]
            pub(super) fn try_run(
                harness: &Harness,
                script: impl FnOnce(&mut Code) -> Answer + 'static,
            ) -> raftcs::Result<()> {
                SCRIPT.with(|next| next.replace(Some(Box::new(script))));
                CodeClient::new(harness).run()
            }

            #[allow(dead_code)]
            pub(super) fn run(
                harness: &Harness,
                script: impl FnOnce(&mut Code) + 'static,
            ) -> raftcs::Result<()> {
                try_run(harness, |code| {
                    script(code);
                    Ok(())
                })
            }
        }
    };
}

/// Stores values of any type in table `a`, as a client in another language could.
pub fn put(harness: &Harness, key: &dyn Data, row: &dyn Data) -> raftcs::Result<()> {
    harness.call("", "command", "put", &[key, row])
}

/// A record that omits all of its fields.
pub fn no_fields() -> impl Data {
    std::collections::BTreeMap::<String, ()>::new()
}

#[track_caller]
pub fn assert_logged(harness: &Harness, parts: &[&str]) {
    let messages = harness.take_messages().join("\n");
    assert!(parts.iter().all(|part| messages.contains(part)), "{messages}");
}
