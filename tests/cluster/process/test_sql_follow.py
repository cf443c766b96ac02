#!/usr/bin/env python3
"""raftcs sql follow: each committed change of a row once and in order, on real servers."""
import csv
import io
import json
import unittest

from rig import support


class SqlFollow(unittest.TestCase):
    @classmethod
    def setUpClass(cls):  # with a short session timeout
        cls.cluster = cls.enterClassContext(support.Cluster(
            1, settings=('session.timeout_max_ms=1000',), plugins=('kv.so', 'sql.so')))
        cls.cluster.leader()

    def setUp(self):
        self.service = 's-' + self.id().rsplit('.', 1)[-1].replace('_', '-')[:40]
        self.cli('service', 'create', self.service, 'org.raftcs.sql')
        self.sql('create table orders(id integer primary key, item, n)')

    def cli(self, *arguments, code=0):
        result = self.cluster.cli(*arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result.stdout if code == 0 else result.stderr

    def sql(self, *arguments, code=0):
        return self.cli('sql', '-s', self.service, *arguments, code=code)

    def follow(self, *arguments, output='table', what='orders'):
        process = self.cluster.start_cli('-o', output, 'sql', '-s', self.service, 'follow',
                                         *arguments)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertEqual(process.stderr.readline(), f'following {what}\n')
        return process

    def end(self, process):
        out, err = process.communicate(timeout=30)
        self.assertEqual(process.returncode, 0, err)
        return out

    def test_each_output(self):
        outputs = [self.follow('--count', 4, output=output, what='all tables')
                   for output in ('table', 'json', 'csv')]
        self.sql("insert into orders values (1, 'tea' || char(10), 1.5), (2, char(27), x'00ff')")
        self.sql('delete from orders where id = 2')
        self.sql('alter table orders rename to "a\tb"')
        table, lines, rows = map(self.end, outputs)
        shown = [line.split('\t') for line in table.splitlines()]
        self.assertEqual([change[:3] for change in shown], [
            ['insert', 'orders', r'{"id":1,"item":"tea\n","n":1.5}'],
            ['insert', 'orders', r'{"id":2,"item":"\u001b","n":"AP8="}'],
            ['delete', 'orders', '{"id":2}'], ['lost', '-', '-']])
        versions = [int(change[3]) for change in shown]
        self.assertEqual(versions, sorted(set(versions)))
        first, second, third, _ = map(json.loads, lines.splitlines())
        self.assertEqual(first, {'change': 'insert', 'table': 'orders', 'version': versions[0],
                                 'last': versions[1], 'row': {'id': 1, 'item': 'tea\n', 'n': 1.5}})
        self.assertEqual((second['last'], third['row']), (versions[1], {'id': 2}))
        self.assertEqual(list(csv.reader(io.StringIO(rows)))[:2], [
            ['change', 'table', 'row', 'version'],
            ['insert', 'orders', json.dumps(first['row'], separators=(',', ':')),
             str(versions[0])]])

    def test_all_tables_never_omits_one_without_rowid(self):
        process = self.follow('--count', 1, what='all tables')
        self.sql('create table pairs(k primary key) without rowid;'
                 'insert into pairs values (1); insert into orders(id) values (1)')
        out, err = process.communicate(timeout=30)
        self.assertEqual((process.returncode, out), (1, ''))
        for said in (err, self.sql('follow', '--for', 1, code=1)):
            self.assertIn('pairs cannot be followed: it was made WITHOUT ROWID. Name the', said)

    def test_names_are_shown_as_other_output(self):
        self.sql('create table "a\tb"("x\x1b" integer primary key)')
        process = self.follow('a\tb', '--count', 1, what=r'"a\tb"')
        self.sql('insert into "a\tb" values (7)')
        self.assertEqual(self.end(process).split('\t')[:3], ['insert', r'"a\tb"', r'{"x\u001b":7}'])

    def test_each_change_comes_once_whatever_happens(self):
        process = self.follow('orders')

        def insert(ids):
            for i in ids:
                self.sql('insert into orders(id) values (?)', i)

        def expect(ids):
            found = [json.loads(process.stdout.readline().split('\t')[2])['id'] for _ in ids]
            self.assertEqual(found, list(ids))

        def sessions():
            return {each['id'] for each in json.loads(self.cli('-o', 'json', 'session', 'list'))}

        insert(range(3))
        expect(range(3))
        own = sessions()
        support.hold(process)
        insert(range(3, 6))
        support.wait_until(lambda: not own & sessions(), 'the sessions that end')
        process.send_signal(support.signal.SIGCONT)
        expect(range(3, 6))
        server = self.cluster.servers[1]
        server.kill()
        server.start()
        insert(range(6, 9))
        expect(range(6, 9))
        process.send_signal(support.signal.SIGINT)
        self.assertEqual(self.end(process), '')

    def test_a_change_feed_resumes_from_a_version(self):
        process = self.follow('orders', '--count', 2)
        for i in range(4):
            self.sql('insert into orders(id) values (?)', i)
        version = self.end(process).splitlines()[-1].split('\t')[3]
        later = self.sql('follow', 'orders', '--from', version, '--count', 2)
        self.assertEqual([line.split('\t')[2] for line in later.splitlines()],
                         ['{"id":%d,"item":null,"n":null}' % i for i in (2, 3)])
        lost = self.sql('follow', 'orders', '--from', 1, '--count', 1)  # before the feed began
        self.assertEqual(lost.split('\t')[:3], ['lost', '-', '-'])

    def test_errors_of_follow_name_their_cause(self):
        self.assertEqual(self.sql('follow', 'nothing', code=1), 'raftcs: no such table: nothing\n')
        self.assertIn('only 0 changes',
                      self.sql('follow', 'orders', '--for', 0.1, '--count', 1, code=1))
        self.sql('follow', 'orders', '--from', '-1', code=2)
        self.service = 'kv'
        self.assertIn('of type org.raftcs.sql?', self.sql('follow', code=1))
        self.service = 'nobody'
        self.assertIn('raftcs service create nobody org.raftcs.sql', self.sql('follow', code=1))


if __name__ == '__main__':
    unittest.main()
