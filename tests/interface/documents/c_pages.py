"""c_pages.py: the pages on C, built as strict C99 from an installed prefix with pkg-config."""
import os
import signal
import subprocess
import sys
from pathlib import Path

from pages import BUILD, ROOT, Page, blocks, cluster, run, tool

SERVICE, GUIDE = 'docs/extend/tables-c.md', 'docs/extend/c-api.md'
STRICT = f'-std=c23 -Wall -Wextra -Wpedantic {os.environ.get("RAFTCS_WERROR_FLAG", "-Werror")}'
RICHEST = '''static raftcs_status_t find_richest(raftcs_txn_t* txn) {
%s
  return raftcs_set_value(raftcs_result(txn), NULL, richest);
}
'''
FURTHER_METHODS = '''{"command remind(ms: int)", remind},
    {"task notify(session: uint64)", notify},
    {"query richest() -> str", find_richest}, {NULL, NULL}'''
FRAGMENTS = '''#include <raftcs_call.h>
#include <stdio.h>
%s
int main(void) {
  raftcs_client_t* client = connect_for_long("127.0.0.1:7001");
  raftcs_call_t* call = raftcs_call_prepare(client, "bank", "open");
  int has_failed = !can_write(client);
  for (int i = 0; i < 2; ++i) {
    has_failed |= begin_opening(call, "cy") != RAFTCS_OK;
    has_failed |= invoke_once(call, "open cy") != RAFTCS_OUTCOME_APPLIED ||
                  raftcs_call_status(call) != RAFTCS_OK;
    raftcs_set_int(raftcs_call_arguments(call), "cents", 5); /* the next request must lack it */
  }
  print_statement(client, "ann");
  raftcs_call_destroy(call);
  raftcs_disconnect(client);
  return has_failed;
}
'''
# For each line of input, prints what the loop reports, and the outcome of its last attempt.
PAYMENT = '''#include <raftcs_call.h>
#include <stdio.h>
%s
static const char* name_of(int outcome) {
  if (outcome == RAFTCS_OUTCOME_APPLIED) return "applied";
  return outcome == RAFTCS_OUTCOME_UNKNOWN ? "unknown" : "not_applied";
}
int main(int argc, char** argv) {
  raftcs_client_t* client = connect_for_long(argv[argc - 1]);
  raftcs_call_t* call = raftcs_call_prepare(client, "bank", "transfer");
  raftcs_set_str(raftcs_call_arguments(call), "source", "ann");
  raftcs_set_str(raftcs_call_arguments(call), "target", "bob");
  raftcs_set_int(raftcs_call_arguments(call), "cents", 250);
  puts("ready");
  while (fflush(stdout) == 0 && getchar() != EOF) {
    const char* reported = name_of(invoke_once(call, "order-17"));
    printf("%%s %%s\\n", reported, name_of(raftcs_call_outcome(call)));
  }
  raftcs_call_destroy(call);
  raftcs_disconnect(client);
  return 0;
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
        return run(['bash', '-ec', self.with_port(script).replace('-std=c23', STRICT)],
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

    def test_the_call_with_an_idempotency_key_compiles(self) -> None:
        call = blocks(SERVICE, 'Call it', 'c')[0]
        self.write('pay.c', f'#include <raftcs_call.h>\nvoid pay(raftcs_call_t* call) {{{call}}}\n')
        self.shell('cc -std=c99 -fsyntax-only $(pkg-config --cflags raftcs) pay.c')

    def test_the_harness_runs_the_bank(self):
        self.write('bank.c', blocks(SERVICE, 'A bank', 'c')[0])
        source = blocks('docs/extend/testing-services.md', 'In C', 'c')[0]
        self.assertEqual(self.shell(self.client('unit', source)), '')

    def test_the_retry_loop_never_denies_a_payment_to_a_paused_node(self) -> None:
        self.write('bank.c', blocks(SERVICE, 'A bank', 'c')[0])
        # An attempt must outlast the 2 s of silence after which a client drops its connection.
        loop = blocks(GUIDE, 'Errors and retries', 'c')[0].replace('5000', '2500')
        self.write('pay.c', PAYMENT % (loop + blocks(GUIDE, 'Settings', 'c')[0]))
        flags = '$(pkg-config --cflags --libs raftcs)'
        self.shell(f'mkdir plugins; cc -std=c99 -shared -fPIC -o plugins/bank.so bank.c {flags}\n'
                   f'cc -std=c99 -o pay pay.c {flags}')
        endpoint = self.start(f'{self.folder}/plugins')
        bank = f'raftcs -e {endpoint} invoke bank'
        self.shell(f'{bank} open ann 1000; {bank} open bob')
        payer = self.enterContext(subprocess.Popen(
            [f'{self.folder}/pay', endpoint], env=self.tools, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))

        def pay() -> list[str]:
            print(file=payer.stdin, flush=True)
            return payer.stdout.readline().split()

        self.assertEqual(payer.stdout.readline(), 'ready\n')
        node = self.cluster.node(1).process
        node.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(node.pid, os.WUNTRACED)
            last_attempt = 'unknown'
            while last_attempt == 'unknown':  # until the client has given the connection up
                reported, last_attempt = pay()
                self.assertEqual(reported, 'unknown')
        finally:
            node.send_signal(signal.SIGCONT)
        while (reported := pay()[0]) != 'applied':
            self.assertEqual(reported, 'unknown')
        self.assertEqual(self.shell(f'{bank} statement ann'), '[{"target":"bob","cents":250}]\n')

    def test_the_clients_call_the_bank(self):
        further = (blocks(SERVICE, 'Tasks', 'c')[0] +
                   RICHEST % blocks(SERVICE, 'Memory', 'c')[0])
        tables = 'static const char* const tables'
        self.write('bank.c', blocks(SERVICE, 'A bank', 'c')[0]
                   .replace(tables, further + tables).replace('{NULL, NULL}', FURTHER_METHODS))
        fragments = ''.join(blocks(GUIDE, heading, 'c')[0] for heading in (
            'Keeping a call', 'Without a quorum', 'Arguments and results', 'Errors and retries',
            'Settings'))
        self.write('ffi.py', self.with_port(blocks(GUIDE, 'From other languages', 'python')[0]))
        said = self.shell("trap 'kill $!; wait' EXIT\n" + blocks(SERVICE, 'A bank', 'sh')[0] +
                          self.client('bank_client', blocks(GUIDE, 'A first call', 'c')[0]) +
                          self.client('fragments', FRAGMENTS % fragments) +
                          self.client('loop', blocks(GUIDE, 'An event loop', 'c')[0]) +
                          f'{sys.executable} ffi.py\nraftcs invoke bank richest\n')
        self.assertIn('900\n[{"target":"bob","cents":100}]\n650\n100 to bob\n250 to bob\n'
                      '1: 649 left\n', said)
        self.assertIn('10: 595 left\nthe bank has 3 accounts\n400\n"ann"\n', said)
