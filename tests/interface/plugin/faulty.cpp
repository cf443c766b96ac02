// faulty.cpp: the counter of faulty.hpp as a plugin, with its bug or (FAULTY_FIXED) without.
#include "faulty.hpp"

namespace {

bool has_bug() {
#ifdef FAULTY_FIXED
  return false;
#else
  return true;
#endif
}

struct InMemory : FaultyCounter<raftcs_sm::StateMachine, has_bug> {
  static constexpr raftcs_sm::Type kType{.id = "org.test.faulty", .timers = true};
};
struct WithFiles : FaultyCounter<raftcs_sm::FilesMachine, has_bug> {
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.faulty-files", .flags = RAFTCS_SM_ON_DISK, .timers = true};
};

}  // namespace

RAFTCS_PLUGIN("faulty", "1.0.0", "example.org", "MIT", InMemory, WithFiles)
