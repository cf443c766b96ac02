"""test_embedded.py LANGUAGE: its test cluster, admin calls and shutdown, and its typed client."""
import os
import re
import subprocess
import sys
import tempfile
import unittest

from languages import BUILD, LANGUAGES, ROOT, TypedCluster

NAME = sys.argv.pop(1)
DRIVER = LANGUAGES[NAME].driver
# The fence of the manual's program, and a script that reads the program from stdin and runs it.
MANUAL = {
    'go': ('go', 'cat > main.go; sed "s|[.][./]*/[.][.]|$ROOT|" '
           '"$ROOT/tests/cluster/typed/go/go.mod" '
                 '> go.mod; GOCACHE="$CASES/go" GOPROXY=off go run main.go'),
    'node': ('js', 'cat > main.mjs; mkdir node_modules; ln -s "$ROOT" node_modules/raftcs; '
                   'cp "$SEATS/seats.js" .; node main.mjs'),
    'java': ('java', 'cat > Main.java; java -XX:TieredStopAtLevel=1 '
                     '-cp "$BUILD/raftcs.jar:$BUILD/tests/cluster/typed/java" Main.java'),
    'rust': ('rust', 'cat > page.rs; cp "$SEATS/seats.rs" .; '
                     'sed "s/driver/page/; s|[.][./]*/[.][.]|$ROOT|" '
                     '"$ROOT/tests/cluster/typed/rust/Cargo.toml" > Cargo.toml; '
                     'cargo run --quiet --release --offline --target-dir "$CASES/rust"'),
}


class Embedded(unittest.TestCase):
    def test_cluster_in_one_process(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        out = subprocess.check_output([*DRIVER, 'cluster'], text=True, timeout=120,
                                      env={**os.environ, 'TMPDIR': folder})
        no_settings, owner, bad_verb, metrics = out.split('\n', 3)
        self.assertRegex(no_settings, '^INVALID_ARGUMENT: server.id')
        self.assertEqual(owner, 'ann')
        self.assertRegex(bad_verb, "^UNSUPPORTED: .*'nonsense'")
        self.assertIn('raftcs_sessions ', metrics)
        self.assertEqual(os.listdir(folder), [])

    def test_program_in_the_manual(self) -> None:
        fence, script = MANUAL[NAME]
        page = (ROOT / 'docs/extend/typed-languages.md').read_text('utf-8')
        (program,) = re.findall(f'```{fence}\n(.*?)```', page, re.S)
        cases = BUILD / 'tests/bindings/cases'
        variables = {'ROOT': ROOT, 'SEATS': ROOT / 'examples/seats', 'BUILD': BUILD, 'CASES': cases,
                     'PKG_CONFIG_PATH': cases / 'pkgconfig', 'LD_LIBRARY_PATH': BUILD}
        out = subprocess.check_output(
            ['sh', '-ec', script], input=program, text=True, env={**os.environ, **variables},
            cwd=self.enterContext(tempfile.TemporaryDirectory()))
        self.assertRegex(out, 'taken\n$')

    def test_client_of_another_language(self) -> None:
        cluster = self.enterContext(TypedCluster(LANGUAGES['python'], embedded=True))
        cluster.bootstrap((1,), 'org.example.seats')
        out = subprocess.check_output(
            [*DRIVER, 'client', 'A1', f'client.endpoints={cluster.endpoints()}'], text=True,
            timeout=90)
        self.assertEqual(out.splitlines(), ['A1 expired', '1 taken', 'ann'])


if __name__ == '__main__':
    unittest.main()
