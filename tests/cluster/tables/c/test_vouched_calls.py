"""A key with the role vouch reads descriptions without a user, and runs methods only with one."""
import ctypes
import unittest
from ctypes import byref, c_char_p, c_void_p
from pathlib import Path

from rig.table_cluster import BUILD, TableCluster, program, support

from raftcs._ffi import ERR_MISUSE, ERR_PERMISSION_DENIED, CallOptions

NAMES = program('''
    @raftcs.service('org.test.names', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def write(self, ctx: raftcs.Context) -> str:
            return ctx.user

        @raftcs.query
        def read(self, ctx: raftcs.Context) -> str:
            return ctx.user
''')
ROLES = {'node': 'peer', 'plain': 'read,write', 'web': 'read,write,vouch', 'other': 'read:kv,vouch'}

lib = ctypes.CDLL(str(BUILD / 'libraftcs.so'))
lib.raftcs_call_prepare.restype = lib.raftcs_call_result.restype = c_void_p
lib.raftcs_call_text.restype = lib.raftcs_get_str.restype = c_char_p


class VouchedCalls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.files = files = Path(cls.cluster.folder)
        for key in ROLES:
            support.cli('keygen', files / key)
        (files / 'allow').write_text(''.join(
            f'{(files / f"{key}.pub").read_text().strip()} {key} {ROLES[key]}\n' for key in ROLES))
        cls.cluster.settings = [f'security.key={files}/node.key', f'security.allow={files}/allow']
        cls.cluster.install(1, 'names.run', NAMES)
        cls.cluster.found()
        cls.cluster.connect(**cls.settings_of('plain')).service('names').write()

    @classmethod
    def settings_of(cls, key):
        return {'security.key': f'{cls.files}/{key}.key',
                'security.server_keys': f'{cls.files}/node.pub'}

    def prepare(self, key, method):
        config, client = c_void_p(), c_void_p()
        self.assertEqual(lib.raftcs_config_create(byref(config)), 0)
        self.addCleanup(lib.raftcs_config_destroy, config)
        for name, value in self.settings_of(key).items():
            self.assertEqual(lib.raftcs_config_set(config, name.encode(), value.encode(), None), 0)
        self.assertEqual(
            lib.raftcs_connect(self.cluster.endpoints().encode(), config, byref(client), None), 0)
        self.addCleanup(lib.raftcs_disconnect, client)
        call = c_void_p(lib.raftcs_call_prepare(client, b'names', method))
        self.addCleanup(lib.raftcs_call_destroy, call)
        return call

    def assert_is_for_ann(self, call):
        self.assertEqual(lib.raftcs_get_str(c_void_p(lib.raftcs_call_result(call)), None), b'ann',
                         lib.raftcs_call_text(call))

    def test_prepared_calls(self):
        for_ann = CallOptions(struct_size=ctypes.sizeof(CallOptions), user=b'ann')
        for method in b'write', b'read':
            call = self.prepare('web', method)
            lib.raftcs_call_invoke(call, byref(for_ann))
            self.assert_is_for_ann(call)
            self.assertEqual(lib.raftcs_call_invoke(call, None), ERR_PERMISSION_DENIED)
        call = self.prepare('web', b'read')
        lib.raftcs_call_watch(call, byref(for_ann))
        lib.raftcs_call_next(call, ctypes.c_int64(60_000))
        self.assert_is_for_ann(call)

    def test_another_user_does_not_get_the_reply_of_an_idempotency_key(self):
        call = self.prepare('web', b'write')
        for user in b'ann', b'bob', b'ann':
            options = CallOptions(struct_size=ctypes.sizeof(CallOptions), user=user, name=b'order')
            status = lib.raftcs_call_invoke(call, byref(options))
            if user == b'ann':
                self.assert_is_for_ann(call)
            else:
                self.assertEqual(status, ERR_MISUSE)

    def test_the_description_still_needs_the_role_read(self):
        self.assertEqual(lib.raftcs_call_status(self.prepare('other', b'read')),
                         ERR_PERMISSION_DENIED)

    def test_the_command_line_describes_the_service(self):
        described = self.cluster.must('--key', self.files / 'web.key', '--server-key',
                                      self.files / 'node.pub', 'service', 'describe', 'names')
        self.assertIn('write()', described.stdout)


if __name__ == '__main__':
    unittest.main()
