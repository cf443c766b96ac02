"""Runs the systems in turns, and prints the table. transactions.sh starts it; see README.md."""
import itertools
import json
import os
import re
import signal
import statistics
import sys
from time import monotonic as now

from clusters import PATIENCE, SYSTEMS, Failed, counter, cpu, descriptors, read, send_signal

WORK, ROUNDS = sys.argv[1:3]
CHOSEN = os.environ["SYSTEMS"].split()
PARTS = os.environ.get("PARTS", "transfer new-order page sum").split()
SECONDS = float(os.environ.get("RUN_SECONDS", 1.5))
FIRST_PORT = int(os.environ.get("PORT", 25200))
PORTS = itertools.cycle(range(FIRST_PORT, FIRST_PORT + 200, 10))


def timed(cluster, name, method, in_flight, seconds, writes=False, drain=PATIENCE):
    """The rows of one run."""

    def usage():
        return cpu(cluster.pids[0]), cpu(*cluster.pids[1:]), cpu(cluster.load.process.pid)

    cluster.settle()
    logged, before = cluster.replicated_bytes(), usage()
    got = cluster.load.ask(f"run {method} {in_flight} {seconds} {drain}")
    if writes:
        cluster.settle()
    leader, followers, client = (1e6 * (end - start) / got["ops"]
                                 for start, end in zip(before, usage()))
    rows = {"a second": got["ops"] / got["seconds"]}
    if in_flight == 1:
        rows["p50 ms"] = 1e3 * got["p50"]
    elif method != "total":
        rows["p99 ms"] = 1e3 * got["p99"]
    rows["CPU us, members"] = leader + followers
    if in_flight > 1 and method != "total":
        rows["CPU us, client"] = client
    if in_flight > 1 and writes:
        rows["CPU us, leader alone"] = leader
        rows["log bytes"] = (cluster.replicated_bytes() - logged) / got["ops"]
    return {f"{name}, {in_flight}: {row}": value for row, value in rows.items()}


def audit(cluster, what, members):
    cluster.load.ask(f"audit {what} " + " ".join(map(str, cluster.ports[:members])))
    cluster.check_leader()


def fill(cluster, table, count):
    before = cluster.stored_bytes()
    cluster.load.ask("fill " + table)
    return {f"memory: bytes for a row of {table}": (cluster.stored_bytes() - before) / count}


def commands(cluster, name, method, audited):
    for _ in range(2):  # the first opens the connections
        cluster.load.ask(f"run {method} 64 0.1 {PATIENCE}")
    for in_flight, seconds, members in ((1, SECONDS / 2, 1), (64, SECONDS, 3)):
        rows = timed(cluster, name, method, in_flight, seconds, writes=True)
        audit(cluster, audited, members)
        yield rows


def beside_sums(cluster):
    """The latency of short calls while another client asks for one sum after the other."""

    def median_ms(method):
        return 1e3 * cluster.load.ask(f"run {method} 1 {SECONDS / 4} {PATIENCE}")["p50"]

    rows = {"one row, alone: p50 ms": median_ms("balance")}
    other = cluster.new_load()
    other.ask("audit bank")  # of no member: this only waits for the connection
    for name, method in (("one row", "balance"), ("transfer", "transfer")):
        other.tell(f"run total 1 {SECONDS / 4 + 0.1} {PATIENCE}")
        other.has_answered(0.03)  # lets the first sum begin
        rows[name + ", beside sums: p50 ms"] = median_ms(method)
        other.answer()
    audit(cluster, "bank", 1)
    return rows


def workloads(system):
    """Yields rows as soon as they are verified."""
    with SYSTEMS[system](system, WORK, next(PORTS)) as cluster:
        yield fill(cluster, "accounts", 100_000)
        if "new-order" in PARTS:
            yield fill(cluster, "stock", 80_000)
            cluster.load.ask("fill district")
        cluster.after_fill()
        yield {
            "memory: MiB of the leader, filled":
            counter("smaps_rollup", "Pss", cluster.pids[0]) / 1024
        }
        if "transfer" in PARTS:
            yield from commands(cluster, "transfer", "transfer", "bank")
        if "new-order" in PARTS:
            yield from commands(cluster, "new-order", "new_order", "district")
        if "page" in PARTS:
            cluster.load.ask(f"run page 64 0.1 {PATIENCE}")
            yield timed(cluster, "page", "page", 1, SECONDS / 4)
            yield timed(cluster, "page", "page", 64, SECONDS / 2)
            cluster.load.ask(f"run filtered_page 64 0.1 {PATIENCE}")
            yield timed(cluster, "filtered page", "filtered_page", 64, SECONDS / 2)
        if "sum" in PARTS:
            yield timed(cluster, "sum", "total", 1, SECONDS / 2)
            yield beside_sums(cluster)
            # Last, as raftcs leaves calls unfinished: 64 sums in Python take long.
            yield timed(cluster, "sum", "total", 64, SECONDS / 8,
                        drain=1 if "raftcs" in system else PATIENCE)


def durability(system):
    """Delays each fdatasync by 50 ms, and then stops the followers one by one."""
    strace = [
        "strace", "-fD", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fdatasync", "-e",
        "inject=fdatasync:delay_exit=50000"
    ]

    def writes_through(pid):
        flags = [
            re.search(r"flags:\s+(\d+)", read(path.replace("/fd/", "/fdinfo/")))
            for path, _ in descriptors(pid)
        ]
        return any(int(each[1], 8) & os.O_DSYNC for each in flags if each)

    with SYSTEMS[system](system, WORK, next(PORTS), strace) as cluster:
        cluster.load.ask("fill accounts")
        cluster.load.ask("run transfer 1 0 10")  # waits until a follower has caught up
        cluster.after_fill()
        yield {
            "p50 ms of a transfer, if fdatasync takes 50":
            1e3 * cluster.load.ask("run transfer 1 1 10")["p50"],
            "members that write with O_SYNC instead":
            sum(map(writes_through, cluster.pids))
        }
        for stopped in (1, 2):
            send_signal(signal.SIGSTOP, cluster.pids[stopped])
            cluster.load.tell("run transfer 1 0 10")
            acknowledged = cluster.load.answer()["ops"] if cluster.load.has_answered(
                20 if stopped == 1 else 3) else 0
            yield {f"acknowledged with {stopped} of 2 followers stopped": acknowledged}
            if acknowledged != 2 - stopped:
                raise Failed("the quorum is not two of three")


def cell(values):
    if not values:
        return "-"
    value = statistics.median(values)
    return f"{value:,.0f}" if value >= 100 or value == int(
        value) else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    measure, rounds = (durability, 1) if ROUNDS == "durability" else (workloads, int(ROUNDS))
    table, failures = {}, []
    with open(WORK + "/runs.jsonl", "w") as record:
        for turn in range(rounds):
            for system in CHOSEN[turn % len(CHOSEN):] + CHOSEN[:turn % len(CHOSEN)]:
                begin, run, rows, outcome = now(), f"round {turn + 1}, {system}", {}, "verified"
                try:
                    for more in measure(system):
                        rows.update(more)
                except Failed as why:
                    outcome = str(why)
                    failures.append(f"{run}: {why}")
                print(f"{run}: {outcome} ({now() - begin:.0f} s)", file=sys.stderr)
                print(json.dumps({"run": run, "outcome": outcome, **rows}), file=record, flush=True)
                for name, value in rows.items():
                    table.setdefault(name, {}).setdefault(system, []).append(value)
    lines = [[f"median of {rounds}", *CHOSEN]]
    lines += [[name, *(cell(values.get(system)) for system in CHOSEN)]
              for name, values in table.items()]
    width = max(len(line[0]) for line in lines)
    lines.insert(1, ["-" * width, *("-" * 9 + ":" for _ in CHOSEN)])
    for name, *cells in lines:
        print(f"| {name:{width}} | " + " | ".join(f"{each:>10}" for each in cells) + " |")
    for system, values in table.get("sum, 1: p50 ms", {}).items():
        if "raftcs" in system and statistics.median(values) > 2000:
            print(f"{system}: with the default deadline of 2 s, the sum would fail.")
    for failure in failures:
        print("Ended early: " + failure)
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
