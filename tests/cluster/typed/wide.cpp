// wide.cpp: a typed service with unsigned 64-bit arguments, which Python cannot declare.
#include <utility>

#include "raftcs_service.hpp"

namespace {

struct Wide {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.wide"};
  uint64_t value = UINT64_MAX;
  RAFTCS_FIELDS(value)
  uint64_t exchange(raftcs::Context&, uint64_t next) { return std::exchange(value, next); }
  static constexpr std::tuple kMethods{raftcs::Method<&Wide::exchange>("exchange", "next")};
};

}  // namespace

RAFTCS_PLUGIN("wide", "1.0.0", "raftcs", "same as raftcs", raftcs::Service<Wide>)
