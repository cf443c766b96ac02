"""The services of the procedures, and callers that stay connected and never retry."""
import contextlib
import itertools
import json
import threading
import time

from rig.table_cluster import program, support

ROW_BYTES = 1000
PAUSE_S = 0.2
SOURCE = '''
    @raftcs.service('org.test.NAME', timeout_ms=60_000)
    class Service:
        history = raftcs.Table(int, bytes)
        orders = raftcs.Table(int, int)

        @raftcs.command
        def fill(self, ctx: raftcs.Context, rows: int, size: int) -> None:
            first = len(self.history)
            for key in range(first, first + rows):
                self.history[key] = bytes(size)

        @raftcs.command
        def order(self, ctx: raftcs.Context) -> int:
            self.orders[len(self.orders)] = 1
            return len(self.orders)

        @raftcs.query
        def total(self) -> int:
            return len(self.orders)
'''
KEYS = (f'order-{number}' for number in itertools.count())
KEYS_LOCK = threading.Lock()


def code_of(name):
    return program(SOURCE.replace('NAME', name))


def new_key():
    with KEYS_LOCK:
        return next(KEYS)


class Caller(threading.Thread):
    """Repeats a call until it is stopped or the call fails."""

    def __init__(self, call):
        super().__init__(daemon=True)
        self.call, self.calls, self.failure, self.slowest_s = call, 0, None, 0
        self.turn, self.stopped = threading.Lock(), threading.Event()
        self.start()

    def run(self):
        while not self.stopped.wait(PAUSE_S):
            with self.turn:
                begin = time.monotonic()
                try:
                    self.call()
                except Exception as failure:  # noqa: BLE001  (Load.check raises it)
                    self.failure = failure
                    return
                self.calls += 1
                self.slowest_s = max(self.slowest_s, time.monotonic() - begin)


class Load:
    """Orders of one service from a client and through a gateway, and a client that reads."""

    def __init__(self, name, client, gateway):
        self.name, self.client, self.gateway = name, client, gateway
        self.service = client.service(name)
        self.other_orders = self.service.total()
        self.writers = [Caller(self.order), Caller(self.order_over_http)]
        self.callers = [*self.writers, Caller(self.service.total)]

    def order(self):
        self.service.order.options(name=new_key())()

    def order_over_http(self):
        answer = self.gateway.ask('POST', f'/v1/services/{self.name}/order', json.dumps({}),
                                  Idempotency_Key=new_key(), Content_Type='application/json')
        assert answer.status == 200, answer

    def acknowledged(self):
        return self.other_orders + sum(each.calls for each in self.writers)

    def restored_to(self, orders):
        self.other_orders += orders - self.acknowledged()

    @contextlib.contextmanager
    def paused(self, writers_only=False):
        with contextlib.ExitStack() as turns:
            for each in self.writers if writers_only else self.callers:
                turns.enter_context(each.turn)
            yield

    def check(self):
        """No call has failed, all callers make progress, and each order was applied once."""
        for each in self.callers:
            wanted = each.calls + 2
            support.wait_until(
                lambda each=each, wanted=wanted: each.failure or each.calls >= wanted,
                f'the callers of {self.name}')
            if each.failure:
                raise AssertionError(f'a call to {self.name} has failed') from each.failure
        with self.paused():
            assert self.service.total() == self.acknowledged()

    def take_slowest_s(self):
        with self.paused():
            slowest_s = max(each.slowest_s for each in self.callers)
            for each in self.callers:
                each.slowest_s = 0
        return slowest_s

    def stop(self):
        for each in self.callers:
            each.stopped.set()
        for each in self.callers:
            each.join()
