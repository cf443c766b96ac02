"""A service whose rows hold transaction numbers, sessions and times, and a cluster that runs it."""
import json
from pathlib import Path

from rig.table_cluster import TableCluster, program

SOURCE = '''
    @dataclass
    class Note:
        text: str
        {field}

    @raftcs.service('org.test.desk', timeout_ms=60_000)
    class Service:
        notes = raftcs.Table(int, Note)
        logins = raftcs.Table(int, str)
        events = raftcs.Table(int, str)

        @raftcs.command
        def write(self, ctx: raftcs.Context, text: str, times: int = 1) -> int:
            self.notes[ctx.index] = Note(text * times)
            return ctx.index

        @raftcs.command
        def login(self, ctx: raftcs.Context, user: str) -> int:
            self.logins[ctx.session] = user
            return ctx.now_ms

        @raftcs.command
        def greet(self, ctx: raftcs.Context) -> None:
            for session, user in self.logins.items():
                ctx.push(session, 'hello', user)

        @raftcs.command
        def remind(self, ctx: raftcs.Context, name: str, delay_ms: int) -> None:
            ctx.after(delay_ms, name) if delay_ms else ctx.at(1, name)

        @raftcs.query
        def user(self, ctx: raftcs.Context) -> str:
            return self.logins.get(ctx.session, '')

        @raftcs.query
        def now(self, ctx: raftcs.Context) -> int:
            return ctx.now_ms

        @raftcs.query
        def sizes(self) -> list[int]:
            return [len(note.text) for note in self.notes.values()]

        @raftcs.query
        def history(self) -> list[str]:
            return list(self.events.values())

        def on_timer(self, ctx: raftcs.Context, name: str) -> None:
            if name == 'refused':
                raise raftcs.Refused(7, 'not today')
            if name == 'behind':
                time.sleep(0.1)
                ctx.at(1, name)
            self.events[ctx.index] = name

        def on_session_end(self, ctx: raftcs.Context) -> None:
            if ctx.session in self.logins:
                assert {ends}, 'no farewell'
                self.events[ctx.index] = self.logins[ctx.session] + ' left'
'''
HOUR_MS = 3_600_000


def desk(field='', ends=True):
    return program(SOURCE.format(field=field, ends=ends))


class Desk(TableCluster):
    def __init__(self, settings=()):
        super().__init__(1, settings)

    def begin(self, code, *options):
        self.install(1, 'desk.run', code)
        self.servers[1] = self.server(1, *options).start()
        self.in_cluster = {1}
        self.leader()
        return self.connect().service('desk')

    def deploy(self, code, service='desk'):
        self.install(1, 'desk.run', code)
        self.must('deployment', 'wait', service, self.folder_of(1) / 'desk.run')

    def timers(self, *options, service='desk'):
        return json.loads(self.must('-o', 'json', 'timer', 'list', service, *options).stdout)

    def export(self):
        path = Path(self.folder, 'desk.export')
        self.must('service', 'export', 'desk', path)
        return path

    def await_log(self, text):
        self.wait(text, lambda: text in self.servers[1].text())

    def await_fault(self, code, service='desk'):
        self.wait(f'the fault {code}', lambda: (self.fault(1, service) or {}).get('code') == code)
