// Shop.java: the benchmark's service as a Java plugin. See shop.cpp.
// Methods and fields have the names that the other languages use.
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.raftcs.service.*;

@Service(value = "org.example.shop", timeoutMs = 60000)
public interface Shop {
    record Account(long id, long branch, long opened, long cents, String owner, String email) {
        Account plus(long more) {
            return new Account(id, branch, opened, cents + more, owner, email);
        }
    }

    record Transfer(long source, long target, long cents, long made) {}

    record Site(
            long tax, long ytd, long next_order, String name, String street, String city,
            String state, String zip) {
        Site afterOrder() {
            return new Site(tax, ytd, next_order + 1, name, street, city, state, zip);
        }
    }

    record Customer(
            long discount, long since, long credit_limit, long balance, long ytd, long payments,
            long deliveries, String first, String last, String street, String city, String state,
            String zip, String phone, String credit, String data) {}

    record Item(long price, long image, String name, String data) {}

    record Stock(
            long quantity, long ytd, long orders, long remote, String dist0, String dist1,
            String dist2, String dist3, String dist4, String dist5, String dist6, String dist7,
            String dist8, String dist9, String data) {
        Stock afterOrder(long taken) {
            long left = quantity - taken + (quantity >= taken + 10 ? 0 : 91);
            return new Stock(
                    left, ytd + taken, orders + 1, remote, dist0, dist1, dist2, dist3, dist4, dist5,
                    dist6, dist7, dist8, dist9, data);
        }

        String dist(long d) {
            String[] all = {dist0, dist1, dist2, dist3, dist4, dist5, dist6, dist7, dist8, dist9};
            return all[Math.toIntExact(d)];
        }
    }

    record Order(long customer, long made, long carrier, long lines) {}

    record Line(
            long item, long supplier, long delivered, long quantity, long amount, String dist) {}

    record InWarehouse(long w, long id) {}

    record InDistrict(long w, long d, long id) {}

    record InOrder(long w, long d, long order, long line) {}

    @Command({"id", "source", "target", "cents"})
    void transfer(long id, long source, long target, long cents);

    @Command({"w", "d", "c", "wanted", "quantities"})
    long new_order(long w, long d, long c, List<Long> wanted, List<Long> quantities);

    @Query("id") long balance(long id);
    @Query("first") List<Account> page(long first);
    @Query("first") List<Account> filtered_page(long first);
    @Query long total();
    @Command({"first", "end"}) void fill_accounts(long first, long end);
    @Command({"w", "d"}) void fill_stock(long w, long d);
    @Command({"w", "d"}) void fill_district(long w, long d);
    @Query({"first", "end"}) List<Long> audit_bank(long first, long end);
    @Query({"w", "d"}) List<Long> audit_district(long w, long d);

    final class Code extends TableService implements Shop {
        private final Table<Long, Account> accounts = new Table<>();
        private final Table<Long, Transfer> history = new Table<>();
        private final Table<Long, Site> warehouses = new Table<>();
        private final Table<InWarehouse, Site> districts = new Table<>();
        private final Table<InDistrict, Customer> customers = new Table<>();
        private final Table<Long, Item> items = new Table<>();
        private final Table<InWarehouse, Stock> stock = new Table<>();
        private final Table<InDistrict, Order> orders = new Table<>();
        private final Table<InDistrict, Boolean> undelivered = new Table<>();
        private final Table<InOrder, Line> lines = new Table<>();

        private static String pad(long number, int length) {
            String digits = Long.toString(number);
            return "x".repeat(Math.max(0, length - digits.length())) + digits;
        }

        private static Site site(long n) {
            return new Site(n, 0, 0, pad(n, 10), pad(n, 30), pad(n, 15), "xx", pad(n, 9));
        }

        public void transfer(long id, long source, long target, long cents) {
            Account payer = accounts.get(source);
            if (payer.cents < cents) {
                throw new Refused(1, "no funds");
            }
            accounts.set(source, payer.plus(-cents));
            accounts.set(target, accounts.get(target).plus(cents));
            history.set(id, new Transfer(source, target, cents, Instant.now().getEpochSecond()));
        }

        public long new_order(long w, long d, long c, List<Long> wanted, List<Long> quantities) {
            Site district = districts.get(new InWarehouse(w, d));
            long tax = warehouses.get(w).tax + district.tax;
            districts.set(new InWarehouse(w, d), district.afterOrder());
            long discount = customers.get(new InDistrict(w, d, c)).discount;
            InDistrict order = new InDistrict(w, d, district.next_order);
            orders.set(order, new Order(c, Instant.now().getEpochSecond(), 0, wanted.size()));
            undelivered.set(order, true);
            long total = 0;
            for (int n = 0; n < wanted.size(); n++) {
                long item = wanted.get(n);
                long quantity = quantities.get(n);
                long amount = quantity * items.get(item).price;
                Stock held = stock.get(new InWarehouse(w, item));
                stock.set(new InWarehouse(w, item), held.afterOrder(quantity));
                Line line = new Line(item, w, 0, quantity, amount, held.dist(d));
                lines.set(new InOrder(w, d, order.id, n), line);
                total += amount;
            }
            return total * (100 - discount) * (100 + tax) / 10000;
        }

        public long balance(long id) {
            return accounts.get(id).cents;
        }

        public List<Account> page(long first) {
            return accounts.scan().from(first).page(100).rows();
        }

        public List<Account> filtered_page(long first) {
            var rows = accounts.scan().from(first).stream().map(Map.Entry::getValue);
            return rows.filter(row -> row.cents > 0).limit(100).toList();
        }

        public long total() {
            return accounts.values().stream().mapToLong(Account::cents).sum();
        }

        public void fill_accounts(long first, long end) {
            for (long n = first; n < end; n++) {
                Account row = new Account(n, n % 100, 1700000000, 1000000, pad(n, 16), pad(n, 24));
                accounts.set(n, row);
            }
        }

        public void fill_stock(long w, long d) {
            for (long n = d * 1000; n < (d + 1) * 1000; n++) {
                String s = pad(n, 24);
                Stock row = new Stock(50, 0, 0, 0, s, s, s, s, s, s, s, s, s, s, pad(n, 40));
                stock.set(new InWarehouse(w, n), row);
            }
        }

        public void fill_district(long w, long d) {
            if (d == 0) {
                warehouses.set(w, site(w));
            }
            districts.set(new InWarehouse(w, d), site(d));
            for (long n = 0; n < 100; n++) {
                Customer row = new Customer(
                        n % 50, 1700000000, 5000000, 0, 0, 0, 0, pad(n, 12), pad(n, 16), pad(n, 30),
                        pad(n, 15), "xx", pad(n, 9), pad(n, 16), "GC", pad(n, 400));
                customers.set(new InDistrict(w, d, n), row);
            }
            if (w == 0) {
                for (long n = d * 1000; n < (d + 1) * 1000; n++) {
                    items.set(n, new Item(100 + n, n, pad(n, 20), pad(n, 40)));
                }
            }
        }

        public List<Long> audit_bank(long first, long end) {
            var held = accounts.scan().from(first).until(end).stream().map(Map.Entry::getValue)
                    .toList();
            var moved = history.scan().from(first).until(end).stream().map(Map.Entry::getValue)
                    .toList();
            return List.of(
                    held.stream().mapToLong(Account::cents).sum(),
                    held.stream().mapToLong(row -> row.id * row.cents).sum(),
                    (long) moved.size(),
                    moved.stream().mapToLong(row -> (row.target - row.source) * row.cents).sum());
        }

        public List<Long> audit_district(long w, long d) {
            var held = stock.scan().from(w, d * 1000).until(w, (d + 1) * 1000).stream().toList();
            return List.of(
                    districts.get(new InWarehouse(w, d)).next_order,
                    orders.scan().prefix(w, d).stream().mapToLong(e -> e.getValue().lines).sum(),
                    undelivered.scan().prefix(w, d).stream().count(),
                    lines.scan().prefix(w, d).stream().mapToLong(e -> e.getValue().amount).sum(),
                    held.stream().mapToLong(e -> e.getValue().ytd * (100 + e.getKey().id)).sum(),
                    held.stream().mapToLong(e -> e.getValue().orders).sum());
        }
    }

    static void main(String[] arguments) {
        Services.serve(arguments, ServiceType.ofTables(Shop.class, Code::new));
    }
}
