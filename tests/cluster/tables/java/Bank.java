// Bank.java: the two versions of bank.py in Java.
import java.lang.reflect.Field;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.raftcs.service.*;

interface Bank {
    record Transfer(String tag, String id) {}

    record Position(String source, long index) {}

    @Command({"name", "cents"}) void open(String name, long cents);
    @Command("how") void misbehave(String how) throws Exception;
    @Command(value = "ms", subscription = true) void remind(long ms);
    @Query long total();
    @Query("source") List<Transfer> transfers(String source);
    @Query long version();

    @Service("org.test.bank")
    interface First extends Bank {
        record Account(long cents, String owner) {}

        @Command({"source", "target", "cents", "tag"})
        String transfer(String source, String target, long cents, String tag);

        @Query("name") Account account(String name);
    }

    @Service("org.test.bank")
    interface Second extends Bank {
        record Account(long cents, @Renamed("owner") String holder, @Default("0") long credits) {}

        @Command({"source", "target", "cents", "tag", "credits"})
        String transfer(String source, String target, long cents, String tag, @Default("1") long n);

        @Query("name") Account account(String name);
    }

    abstract class Common extends TableService implements Bank {
        private final Table<Position, Transfer> history = new Table<>();

        String record(String source, long balance, String tag) {
            if (balance < 0) {
                throw new Refused(1, "no funds");
            }
            Transfer made = new Transfer(tag, UUID.randomUUID().toString());
            history.set(new Position(source, context().index()), made);
            return made.id;
        }

        public void misbehave(String how) throws Exception {
            open("counterfeit", 1000);
            if (how.equals("segfault")) {
                Class<?> unsafe = Class.forName("sun.misc.Unsafe");
                Field only = unsafe.getDeclaredField("theUnsafe");
                only.setAccessible(true);
                unsafe.getMethod("putLong", long.class, long.class).invoke(only.get(null), 8L, 0L);
            }
            while (how.equals("loop")) {
                Thread.onSpinWait();
            }
            throw new Exception(how);
        }

        public void remind(long ms) {
            context().after(ms, Long.toString(context().session()));
            context().at(Instant.now(), "cancelled");
            context().cancel("cancelled");
        }

        public void onTimer(String name) { context().push(Long.parseLong(name), "total", total()); }

        public List<Transfer> transfers(String source) {
            var rows = history.scan().prefix(source).reversed();
            return rows.stream().map(Map.Entry::getValue).toList();
        }
    }

    final class FirstCode extends Common implements First {
        private final Table<String, Account> accounts = new Table<>();

        public void open(String name, long cents) {
            accounts.set(name, new Account(cents, "owner of " + name));
        }

        public String transfer(String source, String target, long cents, String tag) {
            accounts.compute(source, (name, a) -> new Account(a.cents() - cents, a.owner()));
            accounts.compute(target, (name, a) -> new Account(a.cents() + cents, a.owner()));
            return record(source, account(source).cents(), tag);
        }

        public long total() { return accounts.values().stream().mapToLong(Account::cents).sum(); }
        public Account account(String name) { return accounts.get(name); }
        public long version() { return 1; }
    }

    final class SecondCode extends Common implements Second {
        private final Table<String, Account> accounts = new Table<>();

        public void open(String name, long cents) {
            accounts.set(name, new Account(cents, "owner of " + name, 0));
        }

        private void add(String name, long cents, long credits) {
            Account a = accounts.get(name);
            accounts.set(name, new Account(a.cents() + cents, a.holder(), a.credits() + credits));
        }

        public String transfer(String source, String target, long cents, String tag, long credits) {
            add(source, -cents, 0);
            add(target, cents, credits);
            return record(source, account(source).cents(), tag);
        }

        public long total() { return accounts.values().stream().mapToLong(Account::cents).sum(); }
        public Account account(String name) { return accounts.get(name); }
        public long version() { return 2; }
    }
}
