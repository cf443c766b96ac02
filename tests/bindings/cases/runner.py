"""The runner of the shared cases for Python, and the list of the verbs that every runner has.

    open [NAME=VALUE]...    replaces the client by one with these settings, connected to
                            RAFTCS_ENDPOINTS
    at ADDRESS              the same with only a server's address
    worker QUEUE CAPACITY   the same as a worker
    resume TOKEN [N=V]...   the same with an exported session
    connected MS            waits for the session
    leader                  the leader's id
    export, reopen, ack     the session's token; a new session; acknowledges what was read last
    close, leave            ends the session; closes the client but keeps the session

    submit SERVICE BYTES [MS], query SERVICE BYTES [MS]    the answer's code and bytes
    request                                                the next push: its id and bytes
    many KEY N              N increments, up to 1,000 at once: "half", then how many numbers came
                            and the largest
    collect KEY N           N increments at once; "ok" if an exported session lists exactly the
                            remaining ones after each reply
    put, get, del, cas, incr, append, range, watch, unwatch, watchprefix, unwatchprefix
    getwithin KEY MS INDEX  a get with bounded staleness and a minimum index; 0 means no bound
    getown KEY              a get with the consistency OWN_WRITES
    putversion              a put that returns the key's version
    version                 the service's latest version
    watchfrom KEY VERSION, watchprefixfrom PREFIX VERSION
    change                  the next change of a watched key
    crash KEY               puts 1, takes that change, puts 2 meanwhile, prints the change, and
                            exits without any cleanup
    putpassing KEY VALUE BOUND MS  writes an ephemeral key (BOUND "yes") or an expiring one (MS > 0)
    delprefix PREFIX        the number of deleted keys
    transact COMPARISON... do CHANGE...    comparisons are three words, changes KEY VALUE; "yes"
    fill PREFIX N           N keys PREFIX00000 and so on, a thousand in one transaction
    scan PREFIX             how many keys, the first and the last
    holder LOCK, leads ELECTION    the fencing token, the value, and the number of waiters
    follow WATCHER KEY [VERSION], followall WATCHER PREFIX, unfollow WATCHER    separate watchers
    told WATCHER            its next change
    toldall WATCHER N       reads N changes, whose keys must be in order: their number, the
                            first and the last
    named NAME VERB ...     submit, incr, delprefix or qput with this idempotency key
    qcreate, qput, job, done, fail    of the queue service
    work N                  runs N jobs in the binding's worker loop, and returns their sorted
                            payloads; the first run of a job "bad" fails, and that of "bare" fails
                            without a value or message. The handler of "lost" ends its own job,
                            and waits until it learns that
    lock CALLER NAME MS     the fencing token. Callers share the client if the binding's locks
                            belong to a client
    lead CALLER NAME VALUE MS    the same for an election
    ask CALLER NAME, turn CALLER the same as lock in two steps: starts waiting; returns the token
    held CALLER, lost CALLER     whether it is held; waits until it is not
    proclaim CALLER VALUE, unlock CALLER, resign CALLER

    sqlopen NAME [SERVICE]       a connection; statements outside a transaction take effect at once
    sql NAME STATEMENT [; VALUE...]    the rows, "none", or "changes N" for a write
    sqlnamed COMMAND NAME STATEMENT [; VALUE...]    the same with an idempotency key
    sqlfirst NAME STATEMENT      its first row; the other rows are not read
    sqlcount NAME STATEMENT      how many rows, and the sum of their first values
    sqlid NAME                   the last inserted rowid
    sqltogether NAME STATEMENT | STATEMENT...    sent as one batch
    sqlbegin, sqlcommit, sqlrollback NAME
    sqladd NAME N                runs N transactions in the binding's retry loop; each reads n from
                                 the table counter and writes n + 1
    sqlfollow NAME VERSION TABLE...    their changes after a version, or (-) from now on
    sqltold NAME                 the next change: its kind, table, the row as NAME=VALUE with the
                                 names sorted, the version, and "end" if it is the last one of its
                                 transaction; or "lost"
    sqltoldall NAME N            the first and the last n of N changes, each of which must add 1
    sqlunfollow NAME

A reply is "ok", the requested value, "refused CODE" from a state machine or SQLite (a conflict is
517), or "error NAME OUTCOME".
"""
import os
import sys
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote_from_bytes, unquote_to_bytes

import raftcs
from raftcs import errors, kv, queue, sql

OUTCOMES = ("none", "applied", "not_applied", "unknown")
WINDOW = 1000


def word(value):
    """A byte string, or None, as a word."""
    if value is None:
        return "-"
    return quote_from_bytes(value, safe="/:").replace("-", "%2D") or "%"


def value_of(text):
    return None if text == "-" else unquote_to_bytes("" if text == "%" else text)


def sql_value(text):
    """i:5, r:1.5, t:text, b:bytes, -"""
    if text == "-":
        return None
    raw = unquote_to_bytes(text[2:])
    return {"i": int, "r": float, "t": bytes.decode, "b": bytes}[text[0]](raw)


def sql_word(value):
    if value is None:
        return "-"
    kind = {int: "i", float: "r", str: "t", bytes: "b"}[type(value)]
    return f"{kind}:" + (str(value) if kind in "ir" else word(
        value if kind == "b" else value.encode()))


def sql_rows(rows):
    return " ".join(",".join(map(sql_word, row)) for row in rows) or "none"


def sql_text(words):
    return " ".join(unquote_to_bytes(one).decode() for one in words)


def text_of(change):
    value = [] if change.value is None else [word(change.value)]
    return " ".join([change.event, word(change.key)] + value)


def summary(keys):
    """Returns the number of keys, if they are in order, and the first and the last key."""
    if keys != sorted(set(keys)):
        return "not in order"
    return " ".join([str(len(keys)), *(word(key) for key in keys[:1] + keys[-1:])])


class Runner:
    def __init__(self):
        self.client = None
        self.request = None
        self.last_job = None
        self.settings = {}
        self.locks = {}
        self.turns = {}
        self.watchers = {}
        self.databases = {}
        self.followers = {}
        self.threads = ThreadPoolExecutor()

    def open_with(self, settings, session=None):
        if self.client:
            self.client.close()
        self.client, self.settings = raftcs.Client(settings, session=session), settings
        self.kv, self.queue = kv.Kv(self.client), queue.Queue(self.client)
        return "ok"

    def open(self, *pairs):
        return self.open_with(dict(pair.split("=", 1) for pair in pairs))

    def at(self, address):
        return self.open_with(address)

    def resume(self, token, *pairs):
        return self.open_with(dict(pair.split("=", 1) for pair in pairs), bytes.fromhex(token))

    def worker(self, name, capacity):
        return self.open_with(queue.worker_settings(name, int(capacity)))

    def connected(self, ms):
        self.client.wait_connected(int(ms) / 1000)
        return "ok"

    def leader(self):
        return str(self.client.info().leader)

    def export(self):
        return self.client.export_session().hex()

    def reopen(self):
        self.client.reopen()
        return "ok"

    def ack(self):
        self.client.ack(self.request.id)
        return "ok"

    def close(self):
        self.client.close()
        return "ok"

    def leave(self):
        self.client.close(keep_session=True)
        return "ok"

    def submit(self, service, payload, ms=None):
        reply = self.client.submit(service, value_of(payload), timeout=ms and int(ms) / 1000)
        return f"{reply.app_code} {word(reply.data)}"

    def query(self, service, payload, ms=None):
        reply = self.client.query(service, value_of(payload), timeout=ms and int(ms) / 1000)
        return f"{reply.app_code} {word(reply.data)}"

    def named(self, name, verb, *words):
        if verb == "submit":
            reply = self.client.submit(words[0], value_of(words[1]), name=name)
            return f"{reply.app_code} {word(reply.data)}"
        if verb == "incr":
            return str(self.kv.incr(value_of(words[0]), int(words[1]), name=name))
        if verb == "delprefix":
            return str(self.kv.delete_prefix(value_of(words[0]), name=name))
        return str(self.queue.put(words[0], value_of(words[1]), command_name=name))

    def next_request(self):
        self.request = next(self.client.server_requests(20))
        return self.request

    def many(self, key, count):
        one = kv.incr(value_of(key))
        pending, seen, begun = deque(), set(), 0
        while len(seen) < int(count):
            if begun < int(count) and len(pending) < WINDOW:
                try:
                    pending.append(self.client.start_submit("kv", one.payload, timeout=60))
                    begun += 1
                    continue
                except errors.Busy:
                    pass
            seen.add(one.read(pending.popleft().result()))
            if len(seen) == int(count) // 2:
                print("half", flush=True)
        return f"{len(seen)} {max(seen)}"

    def collect(self, key, count):
        none = len(self.client.export_session())
        one = kv.incr(value_of(key)).payload
        pending = [self.client.start_submit("kv", one) for _ in range(int(count))]
        while pending:
            pending.pop(0).result()
            # Each command takes 9 bytes of a token. The token's other fields grow by less.
            named = (len(self.client.export_session()) - none) // 9
            if named != len(pending):
                return f"{named} named, {len(pending)} left"
        return "ok"

    def put(self, key, value):
        self.kv.put(value_of(key), value_of(value))
        return "ok"

    def putversion(self, key, value):
        return str(self.kv.put(value_of(key), value_of(value)))

    def version(self):
        return str(self.kv.version())

    def watchfrom(self, key, version, prefix=False):
        self.kv.watch(value_of(key), prefix, from_version=int(version))
        return "ok"

    def watchprefixfrom(self, key, version):
        return self.watchfrom(key, version, True)

    def get(self, key):
        return word(self.kv.get(value_of(key)))

    def getwithin(self, key, ms, index):
        return word(self.kv.get(value_of(key), max_age=int(ms) / 1000 or None,
                                min_index=int(index)))

    def getown(self, key):
        return word(self.kv.get(value_of(key), own_writes=True))

    def cas(self, key, expected, value):
        return "yes" if self.kv.cas(value_of(key), value_of(expected), value_of(value)) else "no"

    def incr(self, key, delta):
        return str(self.kv.incr(value_of(key), int(delta)))

    def append(self, key, value):
        self.kv.append(value_of(key), value_of(value))
        return "ok"

    def range(self, first, end, limit):
        found = self.kv.range(value_of(first), value_of(end), int(limit)).entries
        return " ".join(f"{word(key)}={word(value)}" for key, value in found)

    def putpassing(self, key, value, bound, ms):
        self.kv.put(value_of(key), value_of(value), bound=bound == "yes",
                    ttl=int(ms) / 1000 if int(ms) else None)
        return "ok"

    def transact(self, *words):
        at = words.index("do")
        comparisons = [
            (words[i], value_of(words[i + 1]),
             value_of(words[i + 2]) if words[i] == "value" else int(words[i + 2]))
            for i in range(0, at, 3)]
        changes = {value_of(words[i]): value_of(words[i + 1]) for i in range(at + 1, len(words), 2)}
        return "yes" if self.kv.transact(comparisons, changes) else "no"

    def fill(self, prefix, count):
        for begin in range(0, int(count), 1000):
            self.kv.transact([], {f"{prefix}{i:05}": "x" for i in range(begin, begin + 1000)})
        return "ok"

    def scan(self, prefix):
        return summary([key for key, _ in self.kv.scan(prefix, prefix=True)])

    def holder(self, name, ask="holder"):
        found = getattr(self.kv, ask)(value_of(name))
        return f"{found.fence} {word(found.value)} {found.waiting}" if found else "-"

    def leads(self, name):
        return self.holder(name, "leader")

    def follow(self, name, key, version=None, prefix=False):
        watcher = kv.Watcher(self.settings, value_of(key), prefix,
                             from_version=version and int(version))
        watcher.begin()
        self.watchers[name] = watcher
        return "ok"

    def followall(self, name, key):
        return self.follow(name, key, prefix=True)

    def unfollow(self, name):
        self.watchers.pop(name).close()
        return "ok"

    def told(self, name):
        return text_of(self.watchers[name].next())

    def toldall(self, name, count):
        return summary([self.watchers[name].next().key for _ in range(int(count))])

    def watch(self, key, prefix=False):
        self.kv.watch(value_of(key), prefix)
        return "ok"

    def unwatch(self, key, prefix=False):
        self.kv.unwatch(value_of(key), prefix)
        return "ok"

    def change(self):
        return text_of(kv.read_change(self.next_request()))

    def crash(self, key):
        self.kv.put(key, "1")
        change = self.change()
        self.kv.put(key, "2")
        print(change, flush=True)
        os._exit(0)

    def qcreate(self, name):
        self.queue.create(name)
        return "ok"

    def qput(self, name, payload):
        self.queue.put(name, value_of(payload))
        return "ok"

    def job(self):
        self.last_job = queue.read_job(self.next_request())
        return f"{self.last_job.queue} {word(self.last_job.payload)}"

    def done(self):
        self.queue.done(self.last_job)
        return "ok"

    def fail(self, reason):
        self.queue.fail(self.last_job, value_of(reason))
        return "ok"

    def work(self, count):
        seen = []

        def handle(job):
            seen.append(word(job.payload))
            if job.payload == b"bad" and job.attempt == 1:
                raise ValueError("bad")
            if job.payload == b"bare" and job.attempt == 1:
                raise Exception
            if job.payload == b"lost":
                self.queue.done(job)
                while self.queue.is_held(job):
                    time.sleep(0.01)

        while len(seen) < int(count):
            self.queue.work(handle, count=1)
        return " ".join(sorted(seen))

    def lock(self, caller, name, ms):
        self.locks[caller] = kv.Lock(self.settings, value_of(name), timeout=int(ms) / 1000)
        return str(self.locks[caller].acquire())

    def lead(self, caller, name, value, ms):
        self.locks[caller] = kv.Election(self.settings, value_of(name), value_of(value))
        return str(self.locks[caller].acquire(int(ms) / 1000))

    def ask(self, caller, name):
        self.locks[caller] = kv.Lock(self.settings, value_of(name))
        self.turns[caller] = self.threads.submit(self.locks[caller].acquire)
        return "ok"

    def turn(self, caller):
        return str(self.turns.pop(caller).result())

    def held(self, caller):
        return "yes" if self.locks[caller].held() else "no"

    def lost(self, caller):
        while self.locks[caller].held():
            time.sleep(0.01)
        return "ok"

    def proclaim(self, caller, value):
        self.locks[caller].proclaim(value_of(value))
        return "ok"

    def unlock(self, caller):
        self.locks[caller].release()
        return "ok"

    resign = unlock

    def sqlopen(self, name, service="sql"):
        self.databases[name] = sql.connect(self.client, service, isolation_level=None)
        return "ok"

    def sql(self, database, *words, **options):
        at = words.index(";") if ";" in words else len(words)
        values = [one.partition("=") for one in words[at + 1:]]
        if any(equals for _, equals, _ in values):
            values = {name: sql_value(value) for name, _, value in values}
        else:
            values = [sql_value(value) for value, _, _ in values]
        found = self.databases[database].execute(sql_text(words[:at]), values, **options)
        if found.description is None:
            return f"changes {max(found.rowcount, 0)}"
        return sql_rows(found)

    def sqlnamed(self, command, name, *words):
        return self.sql(name, *words, name=command)

    def sqlfirst(self, name, *words):
        return sql_rows([self.databases[name].execute(sql_text(words)).fetchone()])

    def sqlcount(self, name, *words):
        rows = [row[0] for row in self.databases[name].execute(sql_text(words))]
        return f"{len(rows)} {sum(rows)}"

    def sqlid(self, name):
        return str(self.databases[name].execute("select last_insert_rowid()").fetchone()[0])

    def sqltogether(self, name, *words):
        self.databases[name].executescript(sql_text(words).replace("|", ";"))
        return "ok"

    def sqlbegin(self, name):
        self.databases[name].execute("begin")
        return "ok"

    def sqlcommit(self, name):
        self.databases[name].commit()
        return "ok"

    def sqlrollback(self, name):
        self.databases[name].rollback()
        return "ok"

    def sqladd(self, name, count):
        def add(db):
            n, = db.execute("select n from counter").fetchone()
            db.execute("update counter set n = ?", [n + 1])

        for _ in range(int(count)):
            self.databases[name].transaction(add, attempts=1000)
        return "ok"

    def sqlfollow(self, name, version, *tables):
        since = None if version == "-" else int(version)
        changes = sql.Follower(self.settings, *tables, since=since,
                               service=self.databases[name].service)
        changes.begin()
        self.followers[name] = changes
        return "ok"

    def sqltold(self, name):
        change = self.followers[name].next()
        if change.kind == "lost":
            return "lost"
        row = ",".join(f"{column}={sql_word(value)}" for column, value in change.row.items())
        end = "end" if change.version == change.last else "more"
        return f"{change.kind} {change.table} {row} {change.version} {end}"

    def sqltoldall(self, name, count):
        numbers = [self.followers[name].next().row["n"] for _ in range(int(count))]
        is_right = numbers == list(range(numbers[0], numbers[0] + len(numbers)))
        return f"{numbers[0]} {numbers[-1]}" if is_right else f"not in order: {numbers}"

    def sqlunfollow(self, name):
        self.followers.pop(name).close()
        return "ok"

    def run(self, verb, *words):
        if verb == "request":
            request = self.next_request()
            return f"{request.id} {word(request.data)}"
        if verb == "del":
            return "yes" if self.kv.delete(value_of(words[0])) else "no"
        if verb == "delprefix":
            return str(self.kv.delete_prefix(value_of(words[0])))
        if verb.endswith("prefix"):
            return getattr(self, verb[:-len("prefix")])(*words, prefix=True)
        return getattr(self, verb)(*words)


def main():
    runner = Runner()
    for line in sys.stdin:
        try:
            answer = runner.run(*line.split())
        except (kv.KvError, queue.QueueError) as refusal:
            answer = f"refused {refusal.code}"
        except sql.Error as refusal:
            if isinstance(refusal, raftcs.RaftcsError):
                answer = f"error {refusal.name} {OUTCOMES[refusal.outcome]}"
            else:
                answer = f"refused {refusal.sqlite_errorcode}"
        except raftcs.RaftcsError as error:
            answer = f"error {error.name} {OUTCOMES[error.outcome]}"
        print(answer, flush=True)
    if runner.client:
        runner.client.close()


if __name__ == "__main__":
    main()
