"""c_pages.py: the pages on C, built as strict C99 from an installed prefix with pkg-config."""
import os
import sys
from pathlib import Path

from pages import BUILD, ROOT, Page, blocks, cluster, run, tool

SERVICE, GUIDE = 'docs/extend/tables-c.md', 'docs/extend/c-api.md'
STRICT = f'-std=c99 -Wall -Wextra -Wpedantic {os.environ.get("RAFTCS_WERROR_FLAG", "-Werror")}'
RICHEST = '''static raftcs_status_t find_richest(raftcs_txn_t* txn) {
%s
  return raftcs_set_value(raftcs_result(txn), NULL, richest);
}
'''
FURTHER_METHODS = '''{"command remind(ms: int)", remind}, {"timer", on_timer},
    {"query richest() -> str", find_richest}, {NULL, NULL}'''
FRAGMENTS = '''#include <raftcs_call.h>
#include <stdio.h>
%s
int main(void) {
  raftcs_client_t* client = connect_for_long("127.0.0.1:7001");
  raftcs_call_t* call = raftcs_call_prepare(client, "bank", "open");
  raftcs_set_str(raftcs_call_arguments(call), "name", "cy");
  const int has_failed = invoke_once(call, "open cy") || invoke_once(call, "open cy");
  print_statement(client, "ann");
  raftcs_call_destroy(call);
  raftcs_disconnect(client);
  return has_failed;
}
'''


class CPages(Page):
    def setUp(self):
        super().setUp()
        prefix = Path(self.folder, 'prefix')
        for component in ('library', 'development'):
            run(['cmake', '--install', BUILD, '--prefix', prefix, '--component', component])
        libraries = next(prefix.rglob('libraftcs.so')).parent
        self.tools = {**os.environ, 'PKG_CONFIG_PATH': f'{libraries}/pkgconfig',
                      'LD_LIBRARY_PATH': str(libraries), 'PATH': f'{tool("")}:{os.environ["PATH"]}'}
        free = set(cluster.free_ports(100))
        self.port = min(port for port in free if free.issuperset(range(port, port + 10)))

    def with_port(self, text):
        return text.replace('7001', str(self.port))

    def shell(self, script):
        return run(['bash', '-ec', self.with_port(script).replace('-std=c99', STRICT)],
                   cwd=self.folder, env=self.tools)

    def client(self, name, source):
        """The commands that build and run it."""
        self.write(f'{name}.c', self.with_port(source))
        return blocks(GUIDE, 'A first call', 'sh')[0].replace('bank_client', name)

    def test_the_pages_show_the_examples(self):
        for name, page, heading in (('bank.c', SERVICE, 'A bank'),
                                    ('bank_client.c', GUIDE, 'A first call')):
            self.assertEqual(Path(ROOT, 'examples', name).read_text(),
                             blocks(page, heading, 'c')[0])

    def test_the_harness_runs_the_bank(self):
        self.write('bank.c', blocks(SERVICE, 'A bank', 'c')[0])
        source = blocks('docs/extend/testing-services.md', 'In C', 'c')[0]
        self.assertEqual(self.shell(self.client('unit', source)), '')

    def test_the_clients_call_the_bank(self):
        further = ('#include <stdio.h>\n#include <stdlib.h>\n' +
                   blocks(SERVICE, 'Timers and pushes', 'c')[0] +
                   RICHEST % blocks(SERVICE, 'Memory', 'c')[0])
        tables = 'static const char* const tables'
        self.write('bank.c', blocks(SERVICE, 'A bank', 'c')[0]
                   .replace(tables, further + tables).replace('{NULL, NULL}', FURTHER_METHODS))
        fragments = ''.join(blocks(GUIDE, heading, 'c')[0] for heading in (
            'Arguments and results', 'Errors and retries', 'Settings'))
        self.write('ffi.py', self.with_port(blocks(GUIDE, 'From other languages', 'python')[0]))
        said = self.shell("trap 'kill $!; wait' EXIT\n" + blocks(SERVICE, 'A bank', 'sh')[0] +
                          self.client('bank_client', blocks(GUIDE, 'A first call', 'c')[0]) +
                          self.client('fragments', FRAGMENTS % fragments) +
                          self.client('loop', blocks(GUIDE, 'An event loop', 'c')[0]) +
                          f'{sys.executable} ffi.py\nraftcs invoke bank richest\n')
        self.assertIn('900\n[{"target":"bob","cents":100}]\n650\n100 to bob\n250 to bob\n'
                      '1: 649 left\n', said)
        self.assertIn('10: 595 left\nthe bank has 3 accounts\n400\n"ann"\n', said)
