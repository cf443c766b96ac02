"""Prepared calls through plain FFI, by a wrapper that knows neither MessagePack nor any type."""
import ctypes
import re
import unittest
from ctypes import byref, c_char_p, c_int64, c_size_t, c_uint64, c_void_p
from typing import Any

from rig.table_cluster import BUILD, ROOT, TableCluster, program, support

from raftcs.kv import Kv
from raftcs.queue import Queue

HEADERS = ''.join((ROOT / 'include' / name).read_text()
                  for name in ('raftcs.h', 'raftcs_status.h', 'raftcs_value.h'))
CONSTANTS = {name: int(number) for name, number in re.findall(r'RAFTCS_(\w+) = (-?\d+)', HEADERS)}
KINDS = {number: name[5:].lower() for name, number in CONSTANTS.items() if name.startswith('KIND_')}
JOB = b'job(queue: str, job: int, attempt: int, payload: bytes, visibility_ms: int)'
TILL = program('''
    @raftcs.service("org.test.till", timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.query
        def put(self, name: str, tip: int = 0) -> tuple[str, int]:
            return name, tip
''')


class Handle(c_void_p):
    """ctypes does not convert a subclass to an integer."""


lib = ctypes.CDLL(str(BUILD / 'libraftcs.so'))
for result_type, functions in (
        (Handle, 'call_prepare call_from_push call_arguments call_result field scan get_bytes'),
        (c_char_p, 'call_text get_str field_name'), (c_int64, 'get_int field_count')):
    for function in functions.split():
        getattr(lib, f'raftcs_{function}').restype = result_type


def fields_of(record: Handle) -> list[bytes]:
    return [lib.raftcs_field_name(record, c_uint64(position))
            for position in range(lib.raftcs_field_count(record))]


def read(value: Handle) -> Any:
    kind = KINDS[lib.raftcs_get_kind(value, None)]
    if kind == 'record':
        return {name.decode(): read(lib.raftcs_field(value, name)) for name in fields_of(value)}
    if kind == 'tuple':
        return tuple(read(lib.raftcs_field(value, b'%d' % position))
                     for position in range(lib.raftcs_field_count(value)))
    if kind == 'list':
        item = lib.raftcs_scan(value)
        return [read(item) for _ in iter(lambda: lib.raftcs_next(item), 0)]
    if kind == 'bytes':
        size = c_size_t()
        return ctypes.string_at(lib.raftcs_get_bytes(value, None, byref(size)), size.value)
    if kind == 'str':
        return lib.raftcs_get_str(value, None).decode()
    return None if kind in ('nil', 'absent') else getattr(lib, f'raftcs_get_{kind}')(value, None)


def write(call: Handle, **arguments: Any) -> Handle:
    for name, value in arguments.items():
        place = lib.raftcs_call_arguments(call), name.encode()
        if isinstance(value, bool):
            lib.raftcs_set_bool(*place, value)
        elif isinstance(value, int):
            lib.raftcs_set_int(*place, c_int64(value))
        elif isinstance(value, str):
            lib.raftcs_set_str(*place, value.encode())
        else:
            lib.raftcs_set_bytes(*place, value, c_size_t(len(value)))
    return call


class PlainFfi(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TableCluster(1))
        support.plugins_only(cls.cluster.folder_of(1), ('queue.so', 'counter.so'))
        cls.cluster.install(1, 'till.run', TILL)
        cls.cluster.found()

    def setUp(self) -> None:
        self.connect()

    def connect(self, timeout_ms: int = 90_000, capabilities: str = 'client=ffi') -> None:
        config, self.events, self.client = Handle(), Handle(), Handle()
        lib.raftcs_config_create(byref(config))
        self.addCleanup(lib.raftcs_config_destroy, config)
        for name, value in ((b'endpoints', self.cluster.endpoints()), (b'expiry', 'renew'),
                            (b'request.timeout_ms', timeout_ms), (b'capabilities', capabilities)):
            self.assertEqual(
                lib.raftcs_config_set(config, b'client.' + name, str(value).encode(), None), 0)
        lib.raftcs_queue_create(None, byref(self.events))
        self.addCleanup(lib.raftcs_queue_destroy, self.events)
        lib.raftcs_client_create(config, self.events, c_uint64(0), byref(self.client), None)
        self.addCleanup(lib.raftcs_disconnect, self.client)
        self.assertEqual(lib.raftcs_client_open(self.client), 0)

    def prepare(self, service: str, method: str) -> Handle:
        call = lib.raftcs_call_prepare(self.client, service.encode(), method.encode())
        self.addCleanup(lib.raftcs_call_destroy, call)
        return call

    def result(self, call: Handle) -> Any:
        result = read(lib.raftcs_call_result(call))
        self.assertEqual(lib.raftcs_call_status(call), 0, lib.raftcs_call_text(call))
        return result

    def invoke(self, service: str, method: str, **arguments: Any) -> Handle:
        call = write(self.prepare(service, method), **arguments)
        lib.raftcs_call_invoke(call, None)
        return call

    def call(self, service: str, method: str, **arguments: Any) -> Any:
        return self.result(self.invoke(service, method, **arguments))

    def assert_fails(self, call: Handle, status: str, text: str, app_code: int = 0) -> None:
        self.assertIn(text, lib.raftcs_call_text(call).decode())
        self.assertEqual((lib.raftcs_call_status(call), lib.raftcs_call_app_code(call)),
                         (CONSTANTS[f'ERR_{status}'], app_code))

    def next_event(self, kind: str) -> Handle:
        while True:
            event = Handle()
            lib.raftcs_queue_next(self.events, c_int64(90_000), byref(event))
            self.assertTrue(event, f'no {kind} arrived')
            self.addCleanup(lib.raftcs_event_destroy, event)
            if lib.raftcs_event_kind(event) == CONSTANTS[f'EVENT_{kind}']:
                return event

    def next_job(self) -> dict[str, Any]:
        data, size = Handle(), c_size_t()
        lib.raftcs_event_data(self.next_event('SERVER_REQUEST'), byref(data), byref(size))
        push = lib.raftcs_call_from_push(JOB, data, size)
        self.addCleanup(lib.raftcs_call_destroy, push)
        self.assertEqual(lib.raftcs_call_text(push), b'')
        return read(lib.raftcs_call_arguments(push))

    def test_one_key(self) -> None:
        key = b'\0\xff'
        self.call('kv', 'cas', key=key, value=b'')
        self.assert_fails(self.invoke('kv', 'cas', key=key, value=b'x'),
                          'APPLY_REJECTED', 'the comparison failed', 2)
        self.call('kv', 'cas', key=key, expected=b'', value=b'4')
        changed = self.call('kv', 'append', key=key, value=b'1')
        self.assertEqual(self.call('kv', 'get', key=key), {'value': b'41', **changed})
        self.assertEqual(self.call('kv', 'incr', key=key)['number'], 42)
        self.assertEqual(self.call('kv', 'incr', key=key, delta=-50)['number'], -8)
        self.assertGreater(self.call('kv', 'del', key=key)['version'], changed['version'])
        self.assert_fails(self.invoke('kv', 'get', key=key), 'APPLY_REJECTED', 'no such key', 1)

    def test_a_range_that_is_read_in_place(self) -> None:
        entries = [{'key': b'r/%d' % i, 'value': bytes([250 + i]) * 10_000} for i in range(3)]
        for entry in entries:
            entry.update(self.call('kv', 'put', **entry))
        start = {'from': b'r/'}
        self.assertEqual(self.call('kv', 'range', **start, to=b'r0'),
                         {'more': False, 'entries': entries})
        self.assertEqual(self.call('kv', 'range', **start, limit=1),
                         {'more': True, 'entries': entries[:1]})
        self.assertEqual(self.call('kv', 'del_prefix', prefix=b'r/')['count'], 3)
        self.assertEqual(self.call('kv', 'range', **start, to=b'r0')['entries'], [])

    def test_keys_expire(self) -> None:
        kv = Kv(self.cluster.connect())
        self.call('kv', 'put', key=b'bound', value=b'x', bound=True)
        self.call('kv', 'put', key=b'brief', value=b'x', ttl_ms=1)
        self.cluster.wait('the end of the TTL', lambda: kv.get('brief') is None)
        self.assertIsNotNone(kv.get('bound'))
        lib.raftcs_client_close(self.client, 0)
        self.cluster.wait('the end of the session', lambda: kv.get('bound') is None)

    def test_submitted_commands_survive_a_reset(self) -> None:
        call = self.prepare('kv', 'incr')
        for arguments in ({'delta': 10}, {}):
            lib.raftcs_call_reset(call)
            lib.raftcs_call_submit(write(call, key=b'n', **arguments), c_uint64(1), None, None)
        for number in (10, 11):
            lib.raftcs_call_complete(call, self.next_event('REPLY'))
            self.assertEqual(self.result(call)['number'], number)

    def test_a_worker(self) -> None:
        self.connect(capabilities='queue.worker=mail')
        self.assertIsNone(self.call('queue', 'create', queue='mail', policy='least_loaded',
                                    visibility_ms=600_000))
        job = self.call('queue', 'put', queue='mail', payload=b'\xff')
        self.assertEqual(self.next_job(), {**job, 'queue': 'mail', 'attempt': 1, 'payload': b'\xff',
                                           'visibility_ms': 600_000})
        self.call('queue', 'extend', **job, attempt=1)
        self.call('queue', 'fail', **job, attempt=1)
        self.assertEqual(self.next_job()['attempt'], 2)
        self.assert_fails(self.invoke('queue', 'done', **job, attempt=1),
                          'APPLY_REJECTED', 'does not hold the job', 3)
        # Without an attempt, this would be an operator's command, which ends any worker's job.
        self.assert_fails(self.invoke('queue', 'done', **job), 'NOT_FOUND', 'attempt is not set')
        self.call('queue', 'done', **job, attempt=2)
        self.call('queue', 'put', queue='mail', payload=b'', priority=9, delay_ms=600_000)
        mail, = self.call('queue', 'queues')
        self.assertEqual((mail['done'], mail['failed'], mail['delayed']), (1, 1, 1))
        self.assertEqual(mail, Queue(self.cluster.connect()).stats('mail'))

    def test_other_names_and_other_services(self) -> None:
        self.cluster.must('service', 'create', 'cache', 'org.raftcs.kv')
        self.assertEqual(self.call('cache', 'kv.incr', key=b'n')['number'], 1)
        self.assert_fails(self.prepare('cache', 'incr'), 'UNSUPPORTED', 'no typed methods')
        self.assert_fails(self.prepare('counter', 'get'), 'UNSUPPORTED', 'no typed methods')
        self.assert_fails(self.prepare('kv', 'set'), 'NOT_FOUND', "'set'; it has get, put")
        self.assert_fails(self.prepare('till', 'kv.put'), 'NOT_FOUND', 'it has put')

    def test_kv_has_no_live_queries(self) -> None:
        call = write(self.prepare('kv', 'get'), key=b'n')
        lib.raftcs_call_watch(call, None)
        lib.raftcs_call_next(call, c_int64(90_000))
        self.assert_fails(call, 'UNSUPPORTED', 'table service')

    def test_fields_are_listed(self) -> None:
        self.assertEqual(self.call('till', 'put', name='ann'), ('ann', 0))
        call = self.prepare('till', 'put')
        arguments = lib.raftcs_call_arguments(call)
        self.assertEqual(fields_of(arguments), [b'name', b'tip'])
        self.assertEqual(lib.raftcs_field_name(arguments, c_uint64(2)), b'')
        self.assert_fails(call, 'NOT_FOUND', 'put has 2 fields')
        lib.raftcs_call_reset(call)
        self.assertEqual(fields_of(lib.raftcs_field(arguments, b'tip')), [])
        self.assert_fails(call, 'INVALID_ARGUMENT', 'put.tip is int, not a record')
        self.assertEqual(fields_of(Handle()), [])

    def test_invoking_a_call_from_an_outage_is_not_retriable(self) -> None:
        self.cluster.servers[1].stop()
        try:
            self.connect(timeout_ms=1000)
            call = self.prepare('till', 'put')
        finally:
            self.cluster.servers[1].start()
        self.assertEqual(lib.raftcs_call_is_retriable(call), 1, 'preparing again may succeed')
        self.cluster.wait('a new call',
                          lambda: lib.raftcs_call_status(self.prepare('till', 'put')) == 0)
        self.assertNotEqual(lib.raftcs_call_invoke(write(call, name='ann'), None), 0)
        self.assertEqual(lib.raftcs_call_is_retriable(call), 0)
        lib.raftcs_call_reset(call)
        self.assertIn(b'prepare a new one', lib.raftcs_call_text(call))
        self.assertEqual(lib.raftcs_call_begin(call), 0)
        lib.raftcs_call_invoke(write(call, name='ann', tip=3), None)
        self.assertEqual(self.result(call), ('ann', 3))
        self.assertEqual(lib.raftcs_call_begin(call), 0)
        lib.raftcs_call_invoke(write(call, name='bob'), None)
        self.assertEqual(self.result(call), ('bob', 0))

    def test_begin_finds_a_service_that_was_missing(self) -> None:
        call = self.prepare('later', 'kv.incr')
        lib.raftcs_call_begin(call)
        self.assert_fails(call, 'NOT_FOUND', 'later')
        self.assertEqual(lib.raftcs_call_is_retriable(call), 0)
        self.cluster.must('service', 'create', 'later', 'org.raftcs.kv')
        self.assertEqual(lib.raftcs_call_begin(call), 0)
        lib.raftcs_call_invoke(write(call, key=b'n'), None)
        self.assertEqual(self.result(call)['number'], 1)

    def test_begin_cannot_repair_a_call_without_a_client(self) -> None:
        self.assertEqual(lib.raftcs_call_begin(Handle()), CONSTANTS['ERR_NO_MEMORY'])
        call = lib.raftcs_call_prepare(Handle(), b'till', b'put')
        self.addCleanup(lib.raftcs_call_destroy, call)
        failure = lib.raftcs_call_status(call)
        self.assertNotEqual(failure, 0)
        self.assertEqual(lib.raftcs_call_begin(call), failure)


if __name__ == '__main__':
    unittest.main()
