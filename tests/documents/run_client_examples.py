#!/usr/bin/env python3
"""run_client_examples.py: runs the code blocks of a binding's README unchanged.

    run_client_examples.py node|go|rust|java     with RAFTCS_BUILD_DIR

A wrapper supplies the code that the page leaves to the reader. The examples loop forever, so each
program is stopped once it has printed the expected output.
"""
import os
import subprocess
import sys
import threading
import unittest

from pages import BUILD, ROOT, Page, blocks, run, tool

GO = '''package main

import ("context"; "errors"; "fmt"; "log"; "raftcs")

var _ = errors.As
var endpoints = []string{"tcp://127.0.0.1:7001"}

func send(_ context.Context, payload []byte) error {
    fmt.Println("sent", string(payload))
    return nil
}

func run(ctx context.Context) error {
%s
    return nil
}

func main() { log.Fatal(run(context.Background())) }
'''
GO_SUM = '''
var sum int
fmt.Println(err, db.QueryRow("select sum(n) from stock").Scan(&sum), sum)
'''
RUST = '''#![allow(dead_code, unused_variables)]
const endpoints: &str = "tcp://127.0.0.1:7001";

fn send(payload: &[u8]) -> Result<(), String> {
    println!("sent {}", String::from_utf8_lossy(payload));
    Ok(())
}

async fn run() -> raftcs::Result<()> {
    %s
    Ok(())
}

fn main() {
    raftcs::block_on(run()).unwrap();
}
'''
RUST_SQL = '''fn run(endpoints: &str) -> raftcs::sql::Result<()> {
%s
    Ok(())
}

fn main() {
    run("127.0.0.1:7001").unwrap();
}
'''
NODE = '''const endpoints = 'tcp://127.0.0.1:7001';
const send = async (payload) => console.log('sent', String(payload));
%s
'''

JAVA = '''import java.sql.*;
import java.time.Duration;
import java.util.*;
import org.raftcs.*;
import org.raftcs.jdbc.*;

public class Main {
    static Client client = new Client("127.0.0.1:7001");
    static Kv<String, String> kv = Kv.of(client);

    static void send(byte[] payload) {
        System.out.println("sent " + new String(payload));
    }

    public static void main(String[] arguments) throws Exception {
%s
    }
}
'''


class ClientPage(Page):
    def setUp(self):
        super().setUp()
        self.endpoint = self.start()
        run([tool('raftcs'), '-e', self.endpoint, 'queue', 'create', 'mail'])
        run([tool('raftcs'), '-e', self.endpoint, 'queue', 'put', 'mail', 'letter'])
        self.write('raftcs.pc', 'Name: raftcs\nDescription: built\nVersion: 0\n'
                   f'Libs: -L{BUILD} -lraftcs\nCflags: -I{ROOT}/include\n')
        self.tools = {**self.environment(), 'PKG_CONFIG_PATH': self.folder, 'GOPROXY': 'off',
                      'GOFLAGS': '-mod=mod', 'CARGO_NET_OFFLINE': 'true'}

    def build(self, *command):
        run(command, cwd=self.folder, env=self.tools)

    def says(self, command, *wanted):
        """Runs the command until it has printed these lines in order, and then stops it."""
        process = subprocess.Popen(command, cwd=self.folder, env=self.tools, text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        timer = threading.Timer(60, process.kill)
        timer.start()
        said, left = '', list(wanted)
        with process:
            while left and (line := process.stdout.readline()):
                said += line
                left = left[left[0] in line:]
            process.kill()
        timer.cancel()
        self.assertFalse(left, said)

    def programs(self, language, title, fence, frame):
        """Builds one program from the first block and the errors block, and one from the workers
        block."""
        page = f'bindings/{language}/README.md'
        first, errors, work = (blocks(page, heading, fence)[0]
                               for heading in (title, 'Errors', 'Workers'))
        for source in (self.joined(first, errors), work):
            yield (frame % source).replace('127.0.0.1:7001', self.endpoint)

    @staticmethod
    def joined(first, errors):
        """Inserts the errors block before the first block's final loop, where a client exists."""
        at = first.rindex('\n\n') + 1
        return first[:at] + errors + first[at:]


class Node(ClientPage):
    def test_page(self):
        os.mkdir(os.path.join(self.folder, 'node_modules'))
        os.symlink(ROOT, os.path.join(self.folder, 'node_modules/raftcs'))
        first, work = self.programs('node', 'raftcs for Node.js', 'js', NODE)
        self.says(['node', self.write('first.mjs', first)], 'blue 1', 'put blue')
        self.says(['node', self.write('work.mjs', work)], 'sent letter')


class Go(ClientPage):
    def setUp(self):
        super().setUp()
        self.build('go', 'mod', 'init', 'page')
        self.build('go', 'mod', 'edit', '-require', 'raftcs@v0.4.0',
                   '-replace', f'raftcs={ROOT}/bindings/go')

    def test_page(self):
        first, work = self.programs('go', 'raftcs for Go', 'go', GO)
        for source, wanted in ((first, ('1 <nil>', 'colour')), (work, ('sent letter',))):
            self.write('main.go', source)
            self.build('go', 'build', '-o', 'page', '.')
            self.says([os.path.join(self.folder, 'page')], *wanted)

    def test_sql(self):
        page = 'bindings/go/README.md'
        run(['sh', '-ec', blocks(page, 'SQL', 'sh')[0]], env={
            **self.tools, 'RAFTCS_ENDPOINTS': self.endpoint,
            'PATH': tool('') + os.pathsep + os.environ['PATH']})
        program = blocks(page, 'SQL', 'go')[0].rstrip().removesuffix('}')
        program += blocks(page, 'SQL transactions', 'go')[0] + GO_SUM + '}\n'
        self.write('main.go', program.replace('127.0.0.1:7001', self.endpoint))
        self.build('go', 'build', '-o', 'page', '.')
        said = run([os.path.join(self.folder, 'page')], env=self.tools)
        self.assertEqual(said, '<nil>\nsold out\n<nil> <nil> 16\n')
        program = blocks(page, 'SQL', 'go')[0].rstrip().removesuffix('}')
        program += blocks(page, 'Following tables', 'go')[0] + '}\n'
        self.write('main.go', program.replace('127.0.0.1:7001', self.endpoint))
        self.build('go', 'build', '-o', 'page', '.')
        self.says([os.path.join(self.folder, 'page')], 'update stock map[item:milk n:7]')


class Rust(ClientPage):
    def program_says(self, source, *wanted):
        self.write('Cargo.toml', '[package]\nname = "page"\nversion = "0.1.0"\nedition = "2021"\n'
                   f'[dependencies]\nraftcs = {{ path = "{ROOT}/bindings/rust" }}\n')
        self.write('src/main.rs', source)
        self.build('cargo', 'build', '--quiet')
        self.says([os.path.join(self.folder, 'target/debug/page')], *wanted)

    def test_page(self):
        first, work = self.programs('rust', 'raftcs for Rust', 'rust', RUST)
        self.program_says(first, '2', 'Put(')
        self.program_says(work, 'sent letter')

    @unittest.skipUnless(os.path.exists(os.path.join(os.environ['RAFTCS_PLUGINS_DIR'], 'sql.so')),
                         'needs SQLite')
    def test_sql(self):
        run([tool('raftcs'), '-e', self.endpoint, 'service', 'create', 'shop', 'org.raftcs.sql'])
        source = RUST_SQL % ''.join(blocks('bindings/rust/README.md', 'SQL', 'rust') +
                                    blocks('bindings/rust/README.md', 'Following tables', 'rust'))
        self.program_says(source.replace('127.0.0.1:7001', self.endpoint),
                          'tea: 3', 'sold', 'tea is there', 'Update stock 7')


class Java(ClientPage):
    """Java compiles slowly, so all blocks that terminate are joined into one program."""

    def program_says(self, source, *wanted):
        source = (JAVA % source).replace('127.0.0.1:7001', self.endpoint)
        self.says(['java', '-XX:TieredStopAtLevel=1', '-cp', os.path.join(BUILD, 'raftcs.jar'),
                   self.write('Main.java', source)], *wanted)

    def test_page(self):
        page = 'bindings/java/README.md'
        run([tool('raftcs'), '-e', self.endpoint, 'service', 'create', 'shop', 'org.raftcs.sql'])
        first, *others, work = (blocks(page, heading, 'java')[0] for heading in (
            'raftcs for the JVM', 'Errors', 'Keys', 'Locks', 'SQL',
            'A session that outlives its process', 'Workers'))
        self.program_says(first, 'blue 1', 'PUT Optional[blue]')
        self.program_says(''.join(f'{{\n{each}}}\n' for each in (*others, work)), 'hosts/a',
                          'true', 'working as number', 'sold', 'sent letter')


if __name__ == '__main__':
    pages = {'node': Node, 'go': Go, 'rust': Rust, 'java': Java}
    if len(sys.argv) != 2 or sys.argv[1] not in pages:
        print(__doc__)
        sys.exit(2)
    chosen = unittest.defaultTestLoader.loadTestsFromTestCase(pages[sys.argv[1]])
    sys.exit(0 if unittest.TextTestRunner(verbosity=2).run(chosen).wasSuccessful() else 1)
