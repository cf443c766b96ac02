"""The languages that have a typed layer, and clusters that run their services.

Each language has the seat service of examples/seats, the services of probe.hpp, and a driver:

    DRIVER node SETTING=VALUE...          an embedded server with Seats and Probe
    DRIVER client SEAT SETTING=VALUE...   calls the seat service through the typed client
    DRIVER overflow SETTING=VALUE...      prints the error of a command that has no valid result
    DRIVER cluster                        for test_embedded.py; not in C++ and Python

Import this module before raftcs: it selects the library of RAFTCS_BUILD_DIR.
"""
import shutil
import sys
from pathlib import Path
from typing import NamedTuple, Sequence

from rig import embedded, support
from rig.checkout import BUILD, ROOT, add_to_path
from rig.members import Members

HERE = Path(__file__).resolve().parent
BUILT = BUILD / 'tests/cluster/typed'
add_to_path(ROOT / 'examples/seats')


class Language(NamedTuple):
    seats: Path
    probe: Path
    suffix: str  # of an installed plugin
    driver: Sequence[str]
    caller: str  # the language whose client calls it

    def install(self, folder: str) -> None:
        shutil.copy(self.seats, f'{folder}/seats{self.suffix}')
        shutil.copy(self.probe, f'{folder}/probe{self.suffix}')


LANGUAGES = {
    'cpp': Language(BUILT / 'typed_seats.so', BUILT / 'typed_probe.so', '.so',
                    [str(BUILT / 'typed_driver')], 'python'),
    'python': Language(ROOT / 'examples/seats/seats.py', HERE / 'probe.py', '.run',
                       [sys.executable, str(HERE / 'driver.py')], 'cpp'),
    # bindings.cmake writes these scripts where it finds the language's tools.
    **{name: Language(BUILT / f'{name}_seats', BUILT / f'{name}_probe', '.run',
                      [str(BUILT / f'{name}_driver')], 'python')
       for name in ('go', 'node', 'java', 'rust') if (BUILT / f'{name}_driver').exists()},
}


class TypedCluster(Members):
    """Up to four nodes: raftcs-server with the language's plugins, or its driver."""

    def __init__(self, language: Language, embedded: bool, settings: Sequence[str] = ()) -> None:
        super().__init__(4)
        self.settings = ['server.auto_services=false', 'client.request.timeout_ms=60000', *settings]
        self.language = language
        self.embedded = embedded
        language.install(self.plugins)

    def server(self, node: int, *more: str) -> support.Server:
        server = super().server(node, *more)
        if self.embedded:
            driver = [*self.language.driver, 'node']
            server.arguments = embedded.command_line(self, node, driver, more)
        return server

    def bootstrap(self, nodes: Sequence[int], *type_ids: str) -> None:
        self.found(nodes)
        self.leader()
        self.wait('the highest level', lambda: self.cli('level', 'raise', '--yes').returncode == 0)
        for type_id in type_ids:
            self.must('service', 'create', type_id.rpartition('.')[2], type_id)
