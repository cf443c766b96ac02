"""A C++ declaration that would lose data does not compile, and the error names the remedy."""
import os
import subprocess
import unittest

from rig.checkout import ROOT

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


class CompileErrors(unittest.TestCase):
    def test_each_mistake_is_an_error(self):
        compiler = [os.environ.get('CXX', 'c++'), '-std=c++20', '-fsyntax-only']
        run = subprocess.run([*compiler, f'-I{ROOT}/include', '-x', 'c++', '-'], input=SOURCE,
                             capture_output=True, text=True)
        errors = '\n'.join(line for line in run.stderr.splitlines() if 'error' in line)
        for text in ('kHasUnstoredMembers = true', 'kRenamed names a field',
                     'kRenamed names a table', 'kSkipUnreadable names a table'):
            self.assertIn(text, errors)


if __name__ == '__main__':
    unittest.main()
