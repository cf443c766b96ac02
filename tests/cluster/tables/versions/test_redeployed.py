"""Clients in Python and C, and the command line, across deployments and rollbacks."""
import asyncio
import ctypes
import json
import subprocess
import sys
import types
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from typing import Any, Callable

from shelf import Shelf, source_of
from rig.table_cluster import BUILD, raftcs, support

from raftcs._declared import Declared
from raftcs._ffi import OUTCOME_APPLIED
from raftcs.msgpack import pack


def module_of(version: str) -> Any:
    module = sys.modules[version] = types.ModuleType(version)
    exec('import raftcs\nfrom dataclasses import dataclass' + source_of(version), vars(module))
    return module


OLDER, NEWER = module_of('older'), module_of('zero_defaults')
BOB = NEWER.Item('bob')


class Redeployed(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.shelf = cls.enterClassContext(Shelf())

    def setUp(self) -> None:
        self.shelf.deploy('older')
        self.client = self.shelf.connect()
        self.newer = self.client.service(NEWER.Service)
        self.earlier_puts = len(self.shelf.observer.log())

    def puts(self) -> list[str]:
        return self.shelf.observer.log()[self.earlier_puts:]

    def assert_refused(self, method: Callable[..., Any], *arguments: Any) -> None:
        with self.assertRaises(raftcs.Refused) as caught:
            method(*arguments)
        self.assertEqual(caught.exception.code, raftcs.Refused.WRONG_ARGUMENTS)

    def gather(self, calls: Callable[[Any], list[Any]]) -> list[Any]:
        async def run() -> list[Any]:
            async with raftcs.AsyncClient({'client.endpoints': self.shelf.endpoints(),
                                           'client.request.timeout_ms': 90_000}) as client:
                return await asyncio.gather(*calls(client), return_exceptions=True)

        return asyncio.run(run())

    def test_a_newer_client_loses_only_defaults(self) -> None:
        for _ in range(2):  # the second time, its calls carry the declaration
            self.assert_refused(self.newer.put, BOB, 2)
            self.assertEqual(self.newer.put(BOB, 0), [BOB])
            self.assertEqual(self.newer.put(BOB, count=0), [BOB])
            self.assert_refused(self.newer.put, NEWER.Item('bob', 2))
            self.assertEqual(self.newer.put(BOB), [BOB])
        self.assertEqual(self.puts(), ['bob'] * 6)
        nested = {'a': (1, None), 'b': (2, BOB)}
        self.assertEqual(self.newer.echo.options(stale=True)(nested), nested)
        self.shelf.deploy('other_defaults')
        self.assertEqual(self.newer.put(BOB, 1), [BOB])

    def test_only_a_query_runs_without_a_default_that_is_set(self) -> None:
        newer = module_of('newer')
        service, bob = self.client.service(newer.Service), newer.Item('bob')
        self.assertEqual(service.echo({'a': (1, bob)}), {'a': (1, bob)})
        self.assert_refused(service.echo, {}, 1)
        self.shelf.deploy('no_count')
        self.assert_refused(service.put, bob)
        self.assertEqual(self.puts(), [])

    def test_an_omitted_default_is_checked_however_a_client_omits_it(self) -> None:
        owner, refused = {'owner': 'a'}, raftcs.Refused.WRONG_ARGUMENTS
        for default, code in (('bool = true', refused), ('bool = false', 0),
                              ('decimal = "0.10"', refused), ('decimal = "0.00"', 0)):
            argument = f'item: {{owner: str}}, dry: {default}'
            field = f'item: {{owner: str, dry: {default}}}'
            for declared, values in ((argument, [owner]), (argument, [owner, None]),
                                     (field, [owner])):
                reply = self.client.submit('shelf', pack(['put', *values]),
                                           _declared=Declared(f'command put({declared})', True))
                self.assertEqual(reply.app_code, code, (declared, values))

    def test_a_passed_default_is_omitted_only_if_it_is_an_empty_value(self) -> None:
        for kind, empty, other in (('bool', False, True), ('int', 0, 256), ('float', 0.0, 2.0),
                                   ('str', '', 'EUR'), ('list[int]', [], [0])):
            for value, code in ((empty, 0), (other, raftcs.Refused.WRONG_ARGUMENTS)):
                declared = Declared(f'command take(new: {kind} = #{pack(value).hex()})', True)
                reply = self.client.submit('shelf', pack(['take', value]), _declared=declared)
                self.assertEqual(reply.app_code, code, value)

    def test_only_the_first_call_needs_more_requests(self) -> None:
        def requests(call: Callable[[], Any]) -> int:
            before = self.client.info().submitted
            call()
            return self.client.info().submitted - before

        older = self.client.service(OLDER.Service)
        self.assertEqual(requests(lambda: older.put(OLDER.Item('ann'))), 1)
        self.assertEqual([requests(lambda: self.newer.put(BOB)) for _ in range(2)], [3, 1])
        self.shelf.deploy('newer')
        self.assertEqual([requests(older.take) for _ in range(2)], [2, 1])

    def test_an_older_client_reads_a_renamed_field_or_fails(self) -> None:
        older = self.client.service(OLDER.Service)
        self.shelf.deploy('newer')
        nested = {'a': (1, OLDER.Item('ann'))}
        self.assertEqual(older.echo(nested), nested)
        self.assertEqual(self.gather(lambda client: [client.service(OLDER.Service).take()]),
                         [OLDER.Item('taken')])
        self.shelf.deploy('undeclared')
        with self.assertRaisesRegex(raftcs.errors.Malformed, "applied.*'owner'.*'keeper'") as error:
            older.take()
        self.assertEqual(error.exception.outcome, OUTCOME_APPLIED)

    def test_a_keyed_retry_is_the_same_call_in_each_form(self) -> None:
        plain = pack(['put', {'holder': 'bob', 'level': 0}, 0])  # as release 0.5 sends it
        self.assertEqual(self.newer.put.options(name='first')(BOB), [BOB])
        self.assertEqual(self.client.submit('shelf', plain, name='first').app_code, 0)
        self.shelf.deploy('newer')
        self.client.submit('shelf', plain, name='second')
        for key in ('first', 'second'):
            self.assertEqual(self.newer.put.options(name=key)(BOB), [BOB])
        self.assertEqual(self.puts(), ['bob'] * 2)

    def test_pipelined_commands_keep_their_order(self) -> None:
        items = [NEWER.Item(str(number)) for number in range(50)]

        # A command that began after the first refusal could be applied, and keep the rest refused.
        async def run() -> list[Any]:
            settings = {'client.endpoints': self.shelf.endpoints(),
                        'client.request.timeout_ms': 90_000}
            async with raftcs.AsyncClient(settings, open=False) as client:
                calls = asyncio.gather(*(client.service(NEWER.Service).put(item) for item in items))
                while len(client._pending) < len(items) and not calls.done():
                    await asyncio.sleep(0)
                client.reopen()
                return await calls

        self.assertEqual(asyncio.run(run()), [[item] for item in items])
        self.assertEqual(self.puts(), [item.holder for item in items])

    def unopened(self, **options: Any) -> Any:
        """Its commands wait, so a test decides what happens before their first reply."""
        return self.enterContext(raftcs.Client(
            {'client.endpoints': self.shelf.endpoints(), 'client.request.timeout_ms': 90_000},
            open=False, **options))

    def test_a_command_is_not_resent_after_a_later_one(self) -> None:
        client = self.unopened()
        declared = Declared('command put(item: {owner: str}, count: int = 0)', False)
        first = client.start_submit('shelf', pack(['put', {'owner': 'a'}, 0]), _declared=declared)
        later = client.start_submit('shelf', pack(['put', {'owner': 'b'}]))
        client.reopen()
        self.assertEqual([first.result().app_code, later.result().app_code],
                         [raftcs.Refused.WRONG_ARGUMENTS, 0])
        self.assertEqual(self.puts(), ['b'])

    def test_blocking_callers_do_not_hinder_each_other(self) -> None:
        older = self.client.service(OLDER.Service)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: self.newer.put(BOB) if n % 2 else older.take(), range(64)))
        self.assertEqual(self.puts(), ['bob'] * 32)

    def test_a_resumed_session_does_not_repeat_an_adapted_command(self) -> None:
        declared = Declared('command put(item: {owner: str}, count: int = 0)', False)
        self.client.submit('shelf', pack(['put', {'owner': 'a'}, 0]), _declared=declared)
        payload = pack(['put', {'owner': 'b'}, 0])
        untaken = self.client.start_submit('shelf', payload, _declared=declared)
        token = self.client.export_session()
        support.wait_until(lambda: self.puts() == ['a', 'b'], 'the command is applied')
        self.client.close(keep_session=True)
        del untaken
        with self.assertRaises(raftcs.errors.OutcomeUnknown):
            self.unopened(session=token).submit('shelf', payload, _declared=declared)
        self.assertEqual(self.puts(), ['a', 'b'])

    def test_a_corrupt_declaration_is_refused(self) -> None:
        valid = 'command put(item: {owner: str})'
        for names, code in [({valid: None}, 0), *((each, 1_000_002) for each in (
                {}, {1: None}, {'timer': None}, {'command put()': None}, {valid: []}, {valid: 1},
                {valid + ' ' * 70_000: None}, {valid[:-1]: None}))]:
            call = b'\x94\xa3put\xd7\x01argnames' + pack(names) + pack({'owner': 'a'})
            self.assertEqual(self.client.submit('shelf', call).app_code, code, str(names)[:80])

    def test_a_query_of_an_embedded_node(self) -> None:
        node = self.enterContext(raftcs.Server({
            'server.id': 1, 'server.data': f'{self.shelf.folder}/embedded',
            'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0'},
            [OLDER.Service]))
        newer = self.enterContext(node.client()).service(NEWER.Service)
        for _ in range(3):
            self.assertEqual(newer.echo({'a': (1, BOB)}), {'a': (1, BOB)})

    def test_clients_by_name_notice_a_deployment(self) -> None:
        for_argument, for_result, for_field = (self.client.service('shelf') for _ in range(3))
        for each in (for_argument, for_result, for_field):
            self.assertEqual(each.take(), {'owner': 'taken'})
        self.shelf.deploy('other_defaults')
        taken = {'holder': 'taken', 'level': 9, 'day': date.max}
        self.assertEqual(for_argument.put({'owner': 'taken'}, count=2), [taken] * 2)
        self.assertEqual(for_result.take(), taken)
        self.assertEqual(for_field.put(taken), [taken] * 3)
        self.shelf.deploy('older')
        self.assertEqual(for_result.put({'owner': 'ann'}), [{'owner': 'ann'}])
        self.assert_refused(lambda: for_argument.put({'owner': 'ann'}, count=2))

    def put_from_command_line(self, *words: str) -> Any:
        return json.loads(subprocess.check_output(
            ['raftcs', '--endpoints', self.shelf.endpoints(), 'invoke', 'shelf', 'put', *words]))

    def test_the_command_line_takes_a_former_name(self) -> None:
        self.shelf.deploy('newer')
        self.assertEqual(self.put_from_command_line('{"owner": "ann"}'),
                         [{'holder': 'ann', 'level': 7}])

    def test_the_command_line_prints_the_reply_of_earlier_code(self) -> None:
        for version in ('older', 'reordered'):
            self.shelf.deploy(version)
            self.assertEqual(self.put_from_command_line('{"owner": "1"}', '--name', 'printed'),
                             [{'owner': '1'}])

    def test_prepared_calls_in_c(self) -> None:
        class Handle(ctypes.c_void_p):
            """Unlike its base class, ctypes does not convert it to an int."""

        c = ctypes.CDLL(str(BUILD / 'libraftcs.so'))
        for name in ('call_prepare', 'call_arguments', 'call_result', 'field', 'at_int'):
            getattr(c, 'raftcs_' + name).restype = Handle
        c.raftcs_get_str.restype = ctypes.c_char_p

        def prepare(field: bytes) -> Handle:
            call = c.raftcs_call_prepare(self.client._handle(), b'shelf', b'put')
            self.addCleanup(c.raftcs_call_destroy, call)
            c.raftcs_set_str(c.raftcs_field(c.raftcs_call_arguments(call), b'item'), field, b'cy')
            return call

        def first_item(call: Handle) -> Handle:
            self.assertEqual(c.raftcs_call_invoke(call, None), 0)
            return c.raftcs_at_int(c.raftcs_call_result(call), ctypes.c_int64(0))

        older = prepare(b'owner')
        self.shelf.deploy('zero_defaults')
        self.assertEqual(c.raftcs_get_str(first_item(older), b'owner'), b'cy')
        newer = prepare(b'holder')
        self.shelf.deploy('older')
        item = first_item(newer)
        self.assertEqual((c.raftcs_get_str(item, b'holder'), c.raftcs_get_int(item, b'level')),
                         (b'cy', 0))
        c.raftcs_set_int(c.raftcs_call_arguments(newer), b'count', ctypes.c_int64(1))
        c.raftcs_call_invoke(newer, None)
        self.assertEqual(c.raftcs_call_app_code(newer), raftcs.Refused.WRONG_ARGUMENTS)


if __name__ == '__main__':
    unittest.main()
