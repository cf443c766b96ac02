//! The benchmark's service as a Rust plugin. See ../shop.cpp.

use raftcs::tables::*;
use std::time::UNIX_EPOCH;

raftcs::data! {
    struct Account { id: i64, branch: i64, opened: i64, cents: i64, owner: String, email: String }
    struct Transfer { source: i64, target: i64, cents: i64, made: i64 }
    struct Site {
        tax: i64, ytd: i64, next_order: i64,
        name: String, street: String, city: String, state: String, zip: String,
    }
    struct Customer {
        discount: i64, since: i64, credit_limit: i64, balance: i64, ytd: i64, payments: i64,
        deliveries: i64, first: String, last: String, street: String, city: String, state: String,
        zip: String, phone: String, credit: String, data: String,
    }
    struct Item { price: i64, image: i64, name: String, data: String }
    struct Stock {
        quantity: i64, ytd: i64, orders: i64, remote: i64,
        dist0: String, dist1: String, dist2: String, dist3: String, dist4: String,
        dist5: String, dist6: String, dist7: String, dist8: String, dist9: String, data: String,
    }
    struct Order { customer: i64, made: i64, carrier: i64, lines: i64 }
    struct Line {
        item: i64, supplier: i64, delivered: i64, quantity: i64, amount: i64, dist: String,
    }
}

raftcs::table_service! {
    struct Shop {
        accounts: Table<i64, Account>,
        history: Table<i64, Transfer>,
        warehouses: Table<i64, Site>,
        districts: Table<(i64, i64), Site>,
        customers: Table<(i64, i64, i64), Customer>,
        items: Table<i64, Item>,
        stock: Table<(i64, i64), Stock>,
        orders: Table<(i64, i64, i64), Order>,
        undelivered: Table<(i64, i64, i64), bool>,
        lines: Table<(i64, i64, i64, i64), Line>,
    }
    client ShopClient;
    command transfer(id: i64, source: i64, target: i64, cents: i64) -> ();
    command new_order(w: i64, d: i64, c: i64, wanted: Vec<i64>, quantities: Vec<i64>) -> i64;
    query balance(id: i64) -> i64;
    query page(first: i64) -> Vec<Account>;
    query filtered_page(first: i64) -> Vec<Account>;
    query total() -> i64;
    command fill_accounts(first: i64, end: i64) -> ();
    command fill_stock(w: i64, d: i64) -> ();
    command fill_district(w: i64, d: i64) -> ();
    query audit_bank(first: i64, end: i64) -> Vec<i64>;
    query audit_district(w: i64, d: i64) -> Vec<i64>;
}

impl TableService for Shop {
    const ID: &'static str = "org.example.shop";
    const TIMEOUT_MS: u32 = 60_000;
}

fn pad(number: i64, length: usize) -> String {
    format!("{number:x>length$}")
}

fn unix_seconds() -> Answer<i64> {
    Ok(UNIX_EPOCH.elapsed()?.as_secs() as i64)
}

impl Stock {
    fn dist(&self, d: i64) -> &str {
        let Stock { dist0, dist1, dist2, dist3, dist4, dist5, dist6, dist7, dist8, dist9, .. } =
            self;
        [dist0, dist1, dist2, dist3, dist4, dist5, dist6, dist7, dist8, dist9][d as usize]
    }
}

impl Shop {
    fn transfer(
        &mut self,
        _: &mut Context,
        id: i64,
        source: i64,
        target: i64,
        cents: i64,
    ) -> Answer {
        let mut payer = self.accounts.at_mut(&source)?;
        if payer.cents < cents {
            return Err(Refused(1, "no funds".into()).into());
        }
        payer.cents -= cents;
        drop(payer);
        self.accounts.at_mut(&target)?.cents += cents;
        self.history.insert(&id, &Transfer { source, target, cents, made: unix_seconds()? });
        Ok(())
    }

    fn new_order(
        &mut self,
        _: &mut Context,
        w: i64,
        d: i64,
        c: i64,
        wanted: Vec<i64>,
        quantities: Vec<i64>,
    ) -> Answer<i64> {
        let mut district = self.districts.at_mut(&(w, d))?;
        let (order, tax) = (district.next_order, self.warehouses.at(&w)?.tax + district.tax);
        district.next_order += 1;
        let discount = self.customers.at(&(w, d, c))?.discount;
        let (made, lines) = (unix_seconds()?, wanted.len() as i64);
        self.orders.insert(&(w, d, order), &Order { customer: c, made, carrier: 0, lines });
        self.undelivered.insert(&(w, d, order), &true);
        let mut total = 0;
        for (n, (item, quantity)) in (0..).zip(wanted.into_iter().zip(quantities)) {
            let amount = quantity * self.items.at(&item)?.price;
            let mut held = self.stock.at_mut(&(w, item))?;
            held.quantity += if held.quantity >= quantity + 10 { -quantity } else { 91 - quantity };
            held.ytd += quantity;
            held.orders += 1;
            let dist = held.dist(d).to_owned();
            let line = Line { item, supplier: w, delivered: 0, quantity, amount, dist };
            self.lines.insert(&(w, d, order, n), &line);
            total += amount;
        }
        Ok(total * (100 - discount) * (100 + tax) / 10_000)
    }

    fn balance(&self, _: &Context, id: i64) -> Answer<i64> {
        Ok(self.accounts.at(&id)?.cents)
    }

    fn page(&self, _: &Context, first: i64) -> Answer<Vec<Account>> {
        Ok(self.accounts.scan().from(&first).page(100).rows)
    }

    fn filtered_page(&self, _: &Context, first: i64) -> Answer<Vec<Account>> {
        let rows = self.accounts.scan().from(&first).map(|(_, row)| row.into_inner());
        Ok(rows.filter(|row| row.cents > 0).take(100).collect())
    }

    fn total(&self, _: &Context) -> Answer<i64> {
        Ok(self.accounts.scan().map(|(_, row)| row.cents).sum())
    }

    fn fill_accounts(&mut self, _: &mut Context, first: i64, end: i64) -> Answer {
        for id in first..end {
            let account = Account {
                id,
                branch: id % 100,
                opened: 1_700_000_000,
                cents: 1_000_000,
                owner: pad(id, 16),
                email: pad(id, 24),
            };
            self.accounts.insert(&id, &account);
        }
        Ok(())
    }

    fn fill_stock(&mut self, _: &mut Context, w: i64, d: i64) -> Answer {
        for n in d * 1000..(d + 1) * 1000 {
            let stock = Stock {
                quantity: 50,
                ytd: 0,
                orders: 0,
                remote: 0,
                dist0: pad(n, 24),
                dist1: pad(n, 24),
                dist2: pad(n, 24),
                dist3: pad(n, 24),
                dist4: pad(n, 24),
                dist5: pad(n, 24),
                dist6: pad(n, 24),
                dist7: pad(n, 24),
                dist8: pad(n, 24),
                dist9: pad(n, 24),
                data: pad(n, 40),
            };
            self.stock.insert(&(w, n), &stock);
        }
        Ok(())
    }

    fn fill_district(&mut self, _: &mut Context, w: i64, d: i64) -> Answer {
        let site = |n| Site {
            tax: n,
            ytd: 0,
            next_order: 0,
            name: pad(n, 10),
            street: pad(n, 30),
            city: pad(n, 15),
            state: "xx".into(),
            zip: pad(n, 9),
        };
        if d == 0 {
            self.warehouses.insert(&w, &site(w));
        }
        self.districts.insert(&(w, d), &site(d));
        for n in 0..100 {
            let customer = Customer {
                discount: n % 50,
                since: 1_700_000_000,
                credit_limit: 5_000_000,
                balance: 0,
                ytd: 0,
                payments: 0,
                deliveries: 0,
                first: pad(n, 12),
                last: pad(n, 16),
                street: pad(n, 30),
                city: pad(n, 15),
                state: "xx".into(),
                zip: pad(n, 9),
                phone: pad(n, 16),
                credit: "GC".into(),
                data: pad(n, 400),
            };
            self.customers.insert(&(w, d, n), &customer);
        }
        if w == 0 {
            for n in d * 1000..(d + 1) * 1000 {
                let item = Item { price: 100 + n, image: n, name: pad(n, 20), data: pad(n, 40) };
                self.items.insert(&n, &item);
            }
        }
        Ok(())
    }

    fn audit_bank(&self, _: &Context, first: i64, end: i64) -> Answer<Vec<i64>> {
        let accounts: Vec<_> = self.accounts.scan().from(&first).until(&end).collect();
        let history: Vec<_> = self.history.scan().from(&first).until(&end).collect();
        Ok(vec![
            accounts.iter().map(|(_, row)| row.cents).sum(),
            accounts.iter().map(|(_, row)| row.id * row.cents).sum(),
            history.len() as i64,
            history.iter().map(|(_, row)| (row.target - row.source) * row.cents).sum(),
        ])
    }

    fn audit_district(&self, _: &Context, w: i64, d: i64) -> Answer<Vec<i64>> {
        let stock: Vec<_> =
            self.stock.scan().from(&(w, d * 1000)).until(&(w, (d + 1) * 1000)).collect();
        Ok(vec![
            self.districts.at(&(w, d))?.next_order,
            self.orders.scan().prefix(&(w, d)).map(|(_, row)| row.lines).sum(),
            self.undelivered.scan().prefix(&(w, d)).count() as i64,
            self.lines.scan().prefix(&(w, d)).map(|(_, row)| row.amount).sum(),
            stock.iter().map(|(key, row)| row.ytd * (100 + key.1)).sum(),
            stock.iter().map(|(_, row)| row.orders).sum(),
        ])
    }
}

fn main() -> raftcs::Result<()> {
    serve(&[ServiceType::of::<Shop>()])
}
