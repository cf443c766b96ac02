"""A program that brings the libraftcs of an earlier release gets the node's as a worker."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster.tables.programs.worker import hello_of
from rig.table_cluster import BUILD, ROOT, support

RELEASE = Path(support.EARLIER_BUILD)
NATIVE = '''
#include <raftcs.h>
#include <raftcs_tables.h>
static raftcs_status_t run(raftcs_txn_t* txn) { return RAFTCS_OK; }
static const char* const tables[] = {"rows: str -> int", NULL};
static const raftcs_table_method_t methods[] = {{"command run() -> nil", run}, {NULL, NULL}};
static const raftcs_table_service_t service = {
    sizeof service, .tables = tables, .methods = methods, .flags = RAFTCS_TABLES_LOADS_FILES};
static const void* extension(void* context, const char* name) { return &service; }
int main(int argc, char** argv) {
  const raftcs_sm_type_t type = {sizeof type, .flags = RAFTCS_SM_TABLES, .id = "org.test.bank",
                                 .extension = extension}, *types = &type;
  return raftcs_tables_serve(argv[1], &types, 1, "1", NULL);
}
'''


class Library(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.plugin, self.old = self.folder / 'bank.run', (RELEASE / 'libraftcs.so').resolve()

    def check(self) -> None:
        self.assertEqual(hello_of(self.plugin, 'org.test.bank').libraries,
                         {(BUILD / 'libraftcs.so').resolve()})
        named = hello_of(self.plugin, 'org.test.bank', RAFTCS_LIBRARY=str(self.old))
        self.assertEqual(named.libraries, {self.old})

    def test_wheel(self) -> None:
        bundled = shutil.copytree(RELEASE / 'python/raftcs', self.folder / 'raftcs') / 'native/lib'
        bundled.mkdir(parents=True)
        (bundled / 'libraftcs.so.0').symlink_to(self.old)
        self.plugin.write_text('#!/usr/bin/env python3\n' + (RELEASE / 'bank.py').read_text())
        self.check()

    def test_rpath_and_runpath(self) -> None:
        """The earlier library also ignores the flag that it does not know."""
        for options in (['-no-pie', '-Wl,--disable-new-dtags'], ['-Wl,--enable-new-dtags']):
            subprocess.run([os.environ['CC'], '-xc', '-', f'-I{ROOT}/include', '-o', self.plugin,
                            f'-L{RELEASE}', '-lraftcs', f'-Wl,-rpath,{RELEASE}', *options],
                           input=NATIVE, text=True, check=True)
            self.check()


if __name__ == '__main__':
    if not support.EARLIER_BUILD:
        print('skipped:', support.NO_EARLIER_BUILD)
        sys.exit(77)
    unittest.main()
