// mutant.hpp: known bugs that can be switched back in, to test the tests.
//
// RCS_MUTANT("EL-03") marks the place where the catalogue's bug EL-03 can be put back. Normally it
// is the constant false and costs nothing. In a build with RAFTCS_MUTANTS, the environment variable
// RAFTCS_BUG selects one bug for the life of the process. tests/model/mutants runs the tests
// against each bug. If they pass with one, a test is missing.
//
// Never build what you run with RAFTCS_MUTANTS.
#pragma once

#ifdef RAFTCS_MUTANTS
namespace raftcs {
bool is_mutant(const char* id);
}  // namespace raftcs
#define RCS_MUTANT(id)                                    \
  ([]() -> bool {                                         \
    static const bool selected = ::raftcs::is_mutant(id); \
    return selected;                                      \
  }())
#else
#define RCS_MUTANT(id) false
#endif
