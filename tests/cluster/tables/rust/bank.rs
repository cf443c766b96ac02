//! The two versions of the bank of test_bank.py.

use raftcs::tables::{Answer, Context, Refused, Table, TableService, TimerHook, Uuid};
use std::io::Read;
use std::time::{Duration, SystemTime};

raftcs::data! { pub struct Transfer { tag: String, id: String } }

fn random_id() -> Answer<String> {
    let mut bytes = [0; 16];
    std::fs::File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(Uuid(u128::from_le_bytes(bytes)).to_string())
}

macro_rules! bank {
    ($version:literal, $owner:ident $(was $former:ident)? $(, $credits:ident)?) => {
        use super::*;

        raftcs::data! {
            pub struct Account {
                cents: i64,
                pub $owner $(was $former)?: String,
                $(pub $credits: i64 = 0)?
            }
        }

        raftcs::table_service! {
            pub struct Bank {
                accounts: Table<String, Account>,
                history: Table<(String, u64), Transfer>,
            }
            pub client BankClient;
            command open(name: String, cents: i64) -> ();
            command transfer(source: String, target: String, cents: i64, tag: String,
                             $($credits: i64 = 1)?) -> String;
            command misbehave(how: String) -> ();
            subscription remind(ms: u64) -> ();
            query total() -> i64;
            query transfers(source: String) -> Vec<Transfer>;
            query account(name: String) -> Account;
            query version() -> i64;
        }

        impl TableService for Bank {
            const ID: &'static str = "org.test.bank";
            const ON_TIMER: TimerHook<Self> = Some(|bank, ctx, name| {
                let total = bank.total(ctx)?;
                ctx.push(name.parse()?, "total", &[&total]);
                Ok(())
            });
        }

        impl Bank {
            fn open(&mut self, _: &mut Context, name: String, cents: i64) -> Answer {
                let $owner = format!("owner of {name}");
                self.accounts.insert(&name, &Account { cents, $owner, $($credits: 0)? });
                Ok(())
            }

            fn transfer(&mut self, ctx: &mut Context, source: String, target: String, cents: i64,
                        tag: String, $($credits: i64)?) -> Answer<String> {
                self.accounts.at_mut(&source)?.cents -= cents;
                self.accounts.at_mut(&target)?.cents += cents;
                $(self.accounts.at_mut(&target)?.$credits += $credits;)?
                if self.accounts.at(&source)?.cents < 0 {
                    return Err(Refused(1, "no funds".into()).into());
                }
                let made = Transfer { tag, id: random_id()? };
                self.history.insert(&(source, ctx.index), &made);
                Ok(made.id)
            }

            fn misbehave(&mut self, ctx: &mut Context, how: String) -> Answer {
                self.open(ctx, "counterfeit".into(), 1000)?;
                if how == "segfault" {
                    unsafe { (8 as *mut u8).write_volatile(0) };
                }
                while how == "loop" {}
                panic!("{how}")
            }

            fn remind(&mut self, ctx: &mut Context, ms: u64) -> Answer {
                ctx.after(Duration::from_millis(ms), &ctx.session().to_string());
                ctx.at(SystemTime::now(), "cancelled");
                ctx.cancel("cancelled");
                Ok(())
            }

            fn total(&self, _: &Context) -> Answer<i64> {
                Ok(self.accounts.scan().map(|(_, account)| account.cents).sum())
            }

            fn transfers(&self, _: &Context, source: String) -> Answer<Vec<Transfer>> {
                let newest_first = self.history.scan().prefix(&(source,)).reversed();
                Ok(newest_first.map(|(_, row)| row.into_inner()).collect())
            }

            fn account(&self, _: &Context, name: String) -> Answer<Account> {
                Ok(self.accounts.at(&name)?.into_inner())
            }

            fn version(&self, _: &Context) -> Answer<i64> {
                Ok($version)
            }
        }
    };
}

pub mod first {
    bank!(1, owner);
}

pub mod second {
    bank!(2, holder was owner, credits);
}
