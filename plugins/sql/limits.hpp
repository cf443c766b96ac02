// limits.hpp: how much work a statement may do ("Work limits" in README.md). The limits decide
// replies, so they are replicated state, and other defaults need a new behaviour version.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftcs_plugin.hpp"

namespace sql {

struct Limits {
  using Field = int64_t Limits::*;

  int64_t steps = 500'000'000;
  int64_t rows = 20'000'000;
  int64_t growth_mib = 8'192;
  int64_t temp_mib = 8'192;
  int64_t query_ms = 8'000;

  static Limits read(raftcs_sm::Files files);
  void write(raftcs_sm::Files files) const;

  static Field of_pragma(const char* name);       // NULL: it names no limit
  void set(Field field, std::string_view value);  // throws Sqlite::Refused
  std::string exceeded(Field field) const;        // the error message
};

constexpr Limits kLimitsBeforeVersion6{50'000'000, 200'000, 512, 256, 8'000};

}  // namespace sql
