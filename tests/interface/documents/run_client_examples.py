#!/usr/bin/env python3
"""run_client_examples.py: runs the code blocks of a binding's README and table page unchanged.

    run_client_examples.py node|go|rust|java     with RAFTCS_BUILD_DIR

A wrapper supplies the code that the page leaves to the reader. The examples loop forever, so each
program is stopped once it has printed the expected output.
"""
import os
import shlex
import shutil
import subprocess
import sys
import threading
import unittest
from unittest import mock

from pages import BUILD, ROOT, Page, blocks, run, tool

NODE_MODULES = os.environ.get('RAFTCS_NODE_MODULES', '')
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
GO_CLIENT = '''package main

import ("context"; "fmt"; "log"; "os"; "raftcs"; "raftcs/service")

type Job struct { Name, State string; Due int64 }
type NextUpArgs struct { Count int }

var Jobs = &service.TableService{ID: "org.example.jobs", PointersKeepOldRow: true}
var NextUp = service.TableQuery[NextUpArgs, []string](Jobs, "next_up", nil)
%s
func follow(ctx context.Context, client *raftcs.Client, show func([]string, error)) error {
%s
    return nil
}

func run(ctx context.Context) error {
%s
    return nil
}

func init() {
    if os.Args[len(os.Args)-1] == "call" {
        log.Fatal(run(context.Background()))
    }
}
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
RUST_CLIENT = '''
async fn run() -> raftcs::Result<()> {
    %s
    Ok(())
}

fn main() -> impl std::process::Termination {
    if std::env::args().any(|argument| argument == "call") {
        raftcs::block_on(run()).unwrap();
        std::process::exit(0);
    }
    serve(&[ServiceType::of::<Seats>()])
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
TYPESCRIPT_CLIENT = '''import { Client } from 'raftcs';
import Bank from './bank';

export async function call(client: Client) {
%s}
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
JAVA_CLIENT = '''import java.time.Duration;
import java.util.List;
import org.raftcs.*;
import org.raftcs.service.*;

public class Call extends TableService {
    record Job(String name, String state, long due) {}
    interface Jobs { List<String> nextUp(int count); }
%s
    static void show(List<String> names) {}

    static void follow(Client client) {
%s
    }

    public static void main(String[] arguments) {
%s
    }
}
'''


class ClientPage(Page):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, self.environment()))
        plugins = shutil.copytree(os.environ['RAFTCS_PLUGINS_DIR'], f'{self.folder}/plugins')
        self.endpoint = self.start(plugins)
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

    def deploy(self, type_id, *command):
        """Creates the service of a table page, whose program is the command."""
        script = f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n'
        os.chmod(self.write('service.new', script), 0o755)
        os.rename(f'{self.folder}/service.new', f'{self.folder}/plugins/service.run')
        name = type_id.split('.')[-1]
        run([tool('raftcs'), '-e', self.endpoint, 'service', 'create', name, type_id])

    def first_call(self, language, title, fence):
        source = blocks(f'bindings/{language}/README.md', title, fence)[0]
        return source.replace('127.0.0.1:7001', self.endpoint)

    def programs(self, language, fence, frame):
        """Builds one program from the kv block and the errors block, and one from the workers
        block."""
        page = f'bindings/{language}/README.md'
        first, errors, work = (blocks(page, heading, fence)[0]
                               for heading in ('The key-value store', 'Errors', 'Workers'))
        for source in (self.joined(first, errors), work):
            yield (frame % source).replace('127.0.0.1:7001', self.endpoint)

    @staticmethod
    def joined(first, errors):
        """Inserts the errors block before the first block's final loop, where a client exists."""
        at = first.rindex('\n\n') + 1
        return first[:at] + errors + first[at:]


class Node(ClientPage):
    def setUp(self):
        super().setUp()
        os.mkdir(os.path.join(self.folder, 'node_modules'))
        os.symlink(ROOT, os.path.join(self.folder, 'node_modules/raftcs'))

    @unittest.skipUnless(os.path.isdir(NODE_MODULES), 'needs the npm packages of deps.sh full')
    def test_table_service(self):
        page = 'docs/extend/tables-typescript.md'
        for name in ('@types', '.bin'):
            os.symlink(f'{NODE_MODULES}/{name}', f'{self.folder}/node_modules/{name}')
        for name, heading in (('bank.ts', 'Write the service'), ('unit.ts', 'Test it'),
                              ('embed.ts', 'Deploy or embed it')):
            self.write(name, blocks(page, heading, 'ts')[0])
        self.write('keyed.ts', TYPESCRIPT_CLIENT % blocks(page, 'Call it', 'ts')[0])
        compile_bank = blocks(page, 'Deploy or embed it', 'sh')[0].splitlines()[0]
        self.build(*compile_bank.replace('npx ', 'node_modules/.bin/').split(), 'unit.ts',
                   'embed.ts', 'keyed.ts')
        self.says(['node', 'unit.js'], '300')
        self.says(['node', 'embed.js'], "{ owner: 'ann', cents: 300 }")
        self.deploy('org.example.bank', 'node', f'{self.folder}/bank.js')
        self.write('call.mjs', self.first_call('node', 'raftcs for Node.js', 'js'))
        self.says(['node', 'call.mjs'], "{ owner: 'ann', cents: 300 }")

    def test_page(self):
        first, work = self.programs('node', 'js', NODE)
        self.says(['node', self.write('first.mjs', first)], 'blue 1', 'put blue')
        self.says(['node', self.write('work.mjs', work)], 'sent letter')


class Go(ClientPage):
    def setUp(self):
        super().setUp()
        self.build('go', 'mod', 'init', 'page')
        self.build('go', 'mod', 'edit', '-require', 'raftcs@v0.4.0',
                   '-replace', f'raftcs={ROOT}/bindings/go')

    def test_table_service(self):
        """The blocks on tasks, indexes and live queries are only compiled."""
        service, indexes, watch = (blocks('docs/extend/tables-go.md', heading, 'go')[0] for heading
                                   in ('Table services in Go', 'Indexes', 'Live queries'))
        call = self.first_call('go', 'raftcs for Go', 'go')
        keyed = blocks('docs/extend/tables-go.md', 'Call it', 'go')[0]
        call += 2 * f'{{\n{keyed}fmt.Println(balance, err)\n}}\n'
        self.write('main.go', service)
        self.write('tasks.go', 'package main\nimport ("time"; "raftcs/service")\n'
                   + blocks('docs/extend/tables-go.md', 'Tasks', 'go')[0])
        self.write('call.go', GO_CLIENT % (indexes, watch, call))
        self.build('go', 'build', '-o', 'page', '.')
        self.deploy('org.example.bank', f'{self.folder}/page')
        self.says([f'{self.folder}/page', 'call'], '500 <nil>', '505 <nil>', '505 <nil>')

    def test_page(self):
        first, work = self.programs('go', 'go', GO)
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
    def program(self, source):
        self.write('Cargo.toml', '[package]\nname = "page"\nversion = "0.1.0"\nedition = "2021"\n'
                   f'[dependencies]\nraftcs = {{ path = "{ROOT}/bindings/rust" }}\n')
        self.write('src/main.rs', source)
        self.build('cargo', 'build', '--quiet')
        return os.path.join(self.folder, 'target/debug/page')

    def program_says(self, source, *wanted):
        self.says([self.program(source)], *wanted)

    def test_page(self):
        first, work = self.programs('rust', 'rust', RUST)
        self.program_says(first, '2', 'Put(')
        self.program_says(work, 'sent letter')
        # A test of its own would compile the binding again.
        service = blocks('docs/extend/tables-rust.md', 'Table services in Rust', 'rust')[0]
        call = self.first_call('rust', 'raftcs for Rust', 'rust')
        call += blocks('docs/extend/tables-rust.md', 'Call it', 'rust')[0] + 'println!("paid");'
        program = self.program(service + RUST_CLIENT % call)
        self.deploy('org.example.theatre.seats', program)
        self.says([program, 'call'], 'Some("ann")', 'paid')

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
            'The key-value store', 'Errors', 'Keys', 'SQL', 'Workers'))
        self.program_says(first, 'blue 1', 'PUT Optional[blue]')
        self.program_says(''.join(f'{{\n{each}}}\n' for each in (*others, work)), 'hosts/a',
                          'true', 'sold', 'sent letter')

    def test_table_service(self):
        """The blocks on tasks, indexes and live queries are only compiled."""
        service, tasks, indexes, watch = (
            blocks('docs/extend/tables-java.md', heading, 'java')[0]
            for heading in ('Table services in Java', 'Tasks', 'Indexes', 'Live queries'))
        call = self.first_call('java', 'raftcs for the JVM', 'java')
        keyed = blocks('docs/extend/tables-java.md', 'Call it', 'java')[0]
        call += 2 * (f'try (Client client = new Client("{self.endpoint}")) {{\n'
                     f'{keyed}System.out.println("balance " + balance);\n}}\n')
        classes = f'{BUILD}/raftcs.jar:{self.folder}'
        self.build('javac', '-J-XX:TieredStopAtLevel=1', '-cp', classes,
                   self.write('Bank.java', service),
                   self.write('Call.java', JAVA_CLIENT % (tasks + indexes, watch, call)))
        java = ['java', '-XX:TieredStopAtLevel=1', '-cp', classes]
        self.deploy('org.example.bank', *java, 'Bank')
        self.says([*java, 'Call'], 'balance 500', 'balance 505', 'balance 505')


if __name__ == '__main__':
    pages = {'node': Node, 'go': Go, 'rust': Rust, 'java': Java}
    if len(sys.argv) != 2 or sys.argv[1] not in pages:
        print(__doc__)
        sys.exit(2)
    chosen = unittest.defaultTestLoader.loadTestsFromTestCase(pages[sys.argv[1]])
    sys.exit(0 if unittest.TextTestRunner(verbosity=2).run(chosen).wasSuccessful() else 1)
