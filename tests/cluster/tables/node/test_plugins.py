"""Node.js plugins of both kinds: ES modules, replaced files, late errors and output."""
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster.tables.programs.worker import hello_of
from rig.table_cluster import ROOT, TableCluster, raftcs, support

CLASSES = {
    'deterministic': '''class Service {
      static service = { id: 'org.test.deterministic' };
      static commands = { run: { args: { lines: 'int' }, result: 'str' } };
      run(ctx, lines) { return say(lines); }
    }''',
    'tables': '''class Service {
      static service = { id: 'org.test.tables' };
      run = raftcs.command({ args: { lines: 'int' }, result: 'str' },
        (ctx, { lines }) => say(lines));
    }''',
}
IMPORTS = {
    'module': "import * as raftcs from 'raftcs'; import { word as part } from './part.mjs'; "
              "const word = await (import.meta.main && part);",
    'commonjs': "const raftcs = require('raftcs'), word = require.main === module && 'beside';",
}
LATE = b'''#!/usr/bin/env node
import { command, serve, table } from 'raftcs';
serve(class {
  static service = { id: 'org.test.late' };
  t = table('int', 'int');
  run = command({ args: { how: 'str' }, result: ['list', 'int'] }, (ctx, { how }) => {
    const ways = {
      table: () => setTimeout(() => this.t.set(1, 1), 50),
      context: () => process.nextTick(() => ctx.cancel('x')),
      caught: () => queueMicrotask(() => { try { this.t.set(1, 1); } catch {} }),
      thrown: () => process.nextTick(() => { throw null; }),
      rejected: () => setImmediate(async () => { await 0; throw new Error('no route'); }),
      awaits: async () => { this.t.set(1, 1); await 0; },
    };
    ways[how]?.();
    return [process.pid, this.t.size];
  });
});
'''
REQUIRE = "const raftcs = require('raftcs');"
STARTER = '''
const steps = [];
async function load() {
  await 0;
  await new Promise((resolve) => setTimeout(resolve));
  steps.push('loaded');
}
function main() {
  load();
  raftcs.startServing(class {
    static service = { id: 'org.test.NAME' };
    steps = raftcs.command({ result: ['list', 'str'] }, () => steps);
  });
  try { raftcs.startServing(); } catch (error) { steps.push(error.message.split('.')[0]); }
}
'''
STARTERS = {
    'top': REQUIRE + STARTER + 'main();',
    'module': "import * as raftcs from 'raftcs';" + STARTER + 'main();',
    'serve': REQUIRE + STARTER.replace('raftcs.startServing', 'raftcs.serve') + 'main();',
    'hooked': REQUIRE + STARTER + '''
      new (require('async_hooks').AsyncLocalStorage)().run(1, () => setImmediate(main));''',
    'deterministic': REQUIRE + CLASSES['deterministic'] + '''
      raftcs.startServing(Service);
      const say = () => 'returned';''',
}
CONSTANTS = '''#!/usr/bin/env node
const { query, serve } = require('raftcs');
serve(class {
  static service = { id: 'org.test.constants', strictFields: false };
  rates = { eur: 2 };
  seenCache = new Set();
  rate = query({ result: 'int' }, () => this.rates.eur);
});
'''
OLDER = '''#!/usr/bin/env node
process.env.RAFTCS_LIBRARY = 'BUILD/libraftcs.so';
const { Harness, query, serve } = require('raftcs');
let value = 1;
class Older {
  static service = { id: 'org.test.older' };
  get = query({ result: 'int' }, () => value);
}
const { get } = new Harness(Older).service;
value += get() + get.watch().next().value;
serve(Older);
'''


def plugin(kind: str, system: str) -> bytes:
    return f'''#!/usr/bin/env node
    {IMPORTS[system]}
    function say(lines) {{
      if (lines < 0) process.exit(1);
      for (let i = 0; i < lines; i++) console.log('.'.repeat(2000));
      console.log(`{kind} wrote ${{lines}} lines`);
      return word;
    }}
    {CLASSES[kind]}
    raftcs.serve(Service);
    '''.encode()


def start(cluster: TableCluster, system: str, kinds: tuple = tuple(CLASSES)) -> raftcs.Client:
    folder = cluster.folder_of(1)
    Path(cluster.folder, 'node_modules').mkdir()
    Path(cluster.folder, 'node_modules/raftcs').symlink_to(ROOT)
    (folder / 'part.mjs').write_text("export const word = 'beside';")
    # With an explicit type, Node.js does not guess the kind of a module.
    (folder / 'package.json').write_text(f'{{"type": "{system}"}}')
    for kind in kinds:
        cluster.install(1, f'{kind}.run', plugin(kind, system))
    cluster.found((1,))
    support.wait_until(lambda: set(kinds) <= {each['name'] for each in
                                              cluster.status(1).get('services', [])}, 'services')
    return cluster.connect()


class Plugins(unittest.TestCase):
    def test_es_modules(self) -> None:
        with TableCluster(1) as cluster:
            client = start(cluster, 'module')
            for kind in CLASSES:
                self.assertEqual(client.service(kind).run(0), 'beside')
            self.assertNotRegex(cluster.servers[1].text(), r'\(node:\d+\)')  # a warning

    def test_start_serving_returns_and_background_work_finishes(self) -> None:
        with TableCluster(1) as cluster:
            for name, code in STARTERS.items():
                cluster.install(1, f'{name}.run',
                                f'#!/usr/bin/env node\n{code}'.replace('NAME', name).encode())
            client = start(cluster, 'module', ())
            support.wait_until(lambda: set(STARTERS) <= {
                each['name'] for each in cluster.status(1).get('services', [])}, 'the services')
            self.assertEqual(client.service('deterministic').run(0), 'returned')
            for name in ('top', 'module', 'serve', 'hooked'):
                steps = client.service(name).steps
                support.wait_until(lambda steps=steps: 'loaded' in steps(), f'the load of {name}')
                self.assertEqual(steps(), ['startServing() was called twice', 'loaded'])
                self.assertIsNone(cluster.fault(1, name))

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_a_harness_and_a_worker_run_on_an_earlier_library(self) -> None:
        with TableCluster(1) as cluster:
            cluster.install(1, 'older.run',
                            OLDER.replace('BUILD', support.EARLIER_BUILD).encode())
            older = start(cluster, 'commonjs', ()).service('older')
            support.wait_until(lambda: any(each['name'] == 'older' for each in
                                           cluster.status(1).get('services', [])), 'the service')
            self.assertEqual(older.get(), 3)

    def test_a_worker_reports_late_errors_and_continues(self) -> None:
        with TableCluster(1) as cluster:
            cluster.install(1, 'late.run', LATE)
            late = start(cluster, 'module', ()).service('late')
            support.wait_until(lambda: any(each['name'] == 'late' for each in
                                           cluster.status(1).get('services', [])), 'the service')
            pid, _ = late.run('')
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'await'):
                late.run('awaits')
            self.assertIsNone(cluster.fault(1, 'late'))
            log = cluster.servers[1].text
            for count, how in enumerate(('table', 'context', 'caught', 'thrown', 'rejected'), 1):
                self.assertEqual(late.run(how), [pid, 0])
                support.wait_until(lambda count=count: count == len(re.findall(
                    'code has failed outside of a call: (Error|null)', log())), how)
            support.wait_until(lambda: 'late_error' in str(cluster.fault(1, 'late')), 'health')
            self.assertEqual(late.run(''), [pid, 0])

    def test_own_modules_outside_the_file_are_reported(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / 'node_modules').mkdir()
        (folder / 'node_modules/raftcs').symlink_to(ROOT)
        (folder / 'node_modules/installed.js').touch()
        (folder / 'part.js').touch()
        (folder / 'part.mjs').write_text("export const word = 'beside';")
        file = folder / 'tables.run'
        for system, line, loads_files in (
                ('commonjs', b"require('installed'); require('fs'); // from './absent'", False),
                ('commonjs', b"require('./pa' + 'rt');", True),
                ('commonjs', b"const later = () => require('./part');", True),
                ('commonjs', b"const later = () => `${__dirname}/rates.json`;", True),
                ('commonjs', b"// node_modules/a/b.js\nvar c = __dirname;\n// src/d.ts", False),
                ('commonjs', b"/** __dirname */\nlet m = process.argv[1] === __filename;", False),
                ('module', b'', True)):
            file.write_bytes(plugin('tables', system).replace(b'\n', b'\n' + line + b'\n', 1))
            hello = hello_of(file, 'org.test.tables')
            self.assertEqual(hello.loads_files, loads_files, line)
        (folder / 'part.mjs').write_text("export const word = 'changed';")
        self.assertNotEqual(hello_of(file, 'org.test.tables').version, hello.version)

    def test_plugin_check_lists_constants_and_accepts_them(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / 'node_modules').mkdir()
        (folder / 'node_modules/raftcs').symlink_to(ROOT)
        file = folder / 'constants.run'
        file.write_text(CONSTANTS)
        file.chmod(0o755)
        checker = Path(support.BUILD, 'bin/raftcs-plugin-check')
        output = subprocess.check_output([checker, '--count', '5', file], text=True, timeout=120)
        self.assertIn("the field 'rates' is a constant", output)
        self.assertIn('strictFields is false', output)
        self.assertNotIn('seenCache', output)

    def test_output_continues_after_a_burst(self) -> None:
        with TableCluster(1) as cluster:
            client = start(cluster, 'commonjs')
            for kind in CLASSES:
                client.service(kind).run(500)
                support.wait_until(lambda kind=kind: client.service(kind).run(1) and
                                   f'{kind} wrote 1 lines' in cluster.servers[1].text(), 'output')

    def test_the_old_code_restarts_after_a_refused_deployment(self) -> None:
        with TableCluster(1) as cluster:
            service = start(cluster, 'commonjs', ('tables',)).service('tables')
            self.assertEqual(service.run(0), 'beside')
            cluster.install(1, 'tables.run', b'#!/usr/bin/env node\nhalf written (')
            support.wait_until(lambda: cluster.fault(1, 'tables'), 'the refusal')
            self.assertIn('SyntaxError', str(cluster.fault(1, 'tables')))
            with self.assertRaises(raftcs.errors.PluginFailed):
                service.run(-1)
            self.assertEqual(service.run(0), 'beside')


if __name__ == '__main__':
    unittest.main()
