"""A C++ declaration that would lose data does not compile, and the error names the remedy."""
import os
import re
import subprocess
import unittest

from rig.checkout import ROOT

# Otherwise GCC reports an error at the definition of a macro.
AT_MACRO_USE = [] if 'clang' in os.environ.get('CXX', '') else ['-ftrack-macro-expansion=0']

SOURCE = '''
#include "raftcs_table_service.hpp"

struct Padded {
  int64_t listed = 0;
  bool omitted = false;
  RAFTCS_FIELDS(listed)
};
struct Misnamed {
  int64_t holder = 0;
  RAFTCS_FIELDS(holder)
  static constexpr raftcs::Renamed kRenamed[] = {{"owner", "holder"}};
};
struct Careless {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.careless"};
  raftcs::Table<int64_t, Padded> padded;
  raftcs::Table<int64_t, Misnamed> misnamed;
  RAFTCS_TABLES(padded, misnamed)
  static constexpr raftcs::Renamed kRenamed[] = {{"former", "padded"}};
  static constexpr std::string_view kSkipUnreadable[] = {"padded", "misspelt"};
  size_t size() const { return padded.size(); }
  static constexpr std::tuple kMethods{raftcs::Method<&Careless::size>("size")};
};
RAFTCS_PLUGIN("careless", "1.0.0", "example.org", "MIT", raftcs::TableService<Careless>)
'''

# Each class is on one line, so that a diagnostic's line number identifies it.
BAD_ROWS = (
    'struct Built { Built() {} int a = 0, b = 0; RAFTCS_FIELDS(a) };',
    'class Closed { int b = 0; public: int a = 0; RAFTCS_FIELDS(a) };',
    'struct OmitsBase : Base { int a = 0; RAFTCS_FIELDS(a) };',
    'struct OmitsOwn : Base { int a = 0; RAFTCS_FIELDS(cents) };',
    'struct Listed { int a = 0; RAFTCS_FIELDS(a) }; struct Extends : Listed { int b = 0; };')
ROWS = '''
#include "raftcs_table_service.hpp"

struct Base { int cents = 0; };
struct Tag {};
''' + '\n'.join(BAD_ROWS) + '''
int name = 0;
struct Whole : Tag { Whole() {} int name = 0, b = 0, c = 0; RAFTCS_FIELDS(c, name, b) };
class Hidden { int a = 0; public: virtual ~Hidden() = default; RAFTCS_FIELDS(a) };
struct Inherits : Hidden {};
struct OnlyBase : Base { RAFTCS_FIELDS(cents) };
struct Both : Base { int a = 0; RAFTCS_FIELDS(a, cents) };
struct Cached : Base { int a = 0; RAFTCS_FIELDS(a) static const bool kHasUnstoredMembers = true; };

template <class... Rows>
struct Shelf {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.shelf"};
  raftcs::Table<int, std::tuple<Rows...>> rows;
  RAFTCS_TABLES(rows)
  size_t size() const { return rows.size(); }
  static constexpr std::tuple kMethods{raftcs::Method<&Shelf::size>("size")};
};
auto& type = raftcs::service_type<Shelf<Built, Closed, OmitsBase, OmitsOwn, Extends, Whole, Hidden,
                                        Inherits, OnlyBase, Both, Cached>>();
'''


def diagnostics_of(source: str, *flags: str) -> str:
    command = [os.environ.get('CXX', 'c++'), '-std=c++20', '-fsyntax-only', f'-I{ROOT}/include']
    return subprocess.run([*command, *flags, '-x', 'c++', '-'], input=source, capture_output=True,
                          text=True).stderr


class CompileErrors(unittest.TestCase):
    def test_a_row_of_any_class_lists_each_member(self) -> None:
        text = diagnostics_of(ROWS, '-Wall', '-Wextra', '-Wpedantic', '-Wshadow', *AT_MACRO_USE)
        lines = ROWS.splitlines()
        places = re.findall(r'^(\S+):(\d+):\d+: (?:error|warning)', text, re.MULTILINE)
        self.assertEqual({lines[int(line) - 1] if file == '<stdin>' else file
                          for file, line in places}, set(BAD_ROWS), text)
        self.assertIn('kHasUnstoredMembers', text)

    def test_each_mistake_is_an_error(self):
        errors = '\n'.join(line for line in diagnostics_of(SOURCE).splitlines() if 'error' in line)
        for text in ('kHasUnstoredMembers = true', 'kRenamed names a field',
                     'kRenamed names a table', 'kSkipUnreadable names a table'):
            self.assertIn(text, errors)


if __name__ == '__main__':
    unittest.main()
