// tuning.cpp: see tuning.hpp.
#include "tuning.hpp"

#include <sqlite3.h>

#include <cstdlib>
#include <initializer_list>

namespace sql {
namespace {

struct TunedNumber {
  const char* name;
  int usual;
  bool echoes;  // setting it gives a row, too
};
constexpr TunedNumber kTunedNumbers[] = {
    {"analysis_limit", 0, true},        {"automatic_index", 1, false},
    {"busy_timeout", 0, true},          {"cache_size", -8000, false},
    {"cache_spill", 1, false},          {"cell_size_check", 0, false},
    {"checkpoint_fullfsync", 0, false}, {"fullfsync", 0, false},
    {"journal_size_limit", -1, true},   {"mmap_size", 0, true},
    {"soft_heap_limit", 0, true},       {"threads", 0, true},
    {"wal_autocheckpoint", 1000, true}};

const char* word_among(const char* word, std::initializer_list<const char*> words,
                       const char* otherwise = nullptr) {
  for (const char* one : words)
    if (sqlite3_stricmp(word, one) == 0) return one;
  return otherwise;
}

}  // namespace

std::optional<std::string> tuning_reply(const char* name, const char* value) {
  const auto is = [name](const char* other) { return sqlite3_stricmp(name, other) == 0; };
  for (const TunedNumber& one : kTunedNumbers) {
    if (!is(one.name)) continue;
    if (value != nullptr && !one.echoes) return "";
    const auto number = value != nullptr ? std::strtoll(value, nullptr, 10) : one.usual;
    return "select " + std::to_string(number) + " as " +
           (is("busy_timeout") ? "timeout" : one.name);
  }
  if (is("journal_mode")) {
    const std::string mode =
        word_among(value, {"delete", "persist", "memory", "wal", "off"}, "truncate");
    return "select '" + mode + "' as journal_mode";
  }
  if (is("locking_mode")) return "select 'normal' as locking_mode";
  if (is("secure_delete")) return "select 1 as secure_delete";
  if (is("wal_checkpoint")) return "select 0 as busy, 0 as log, 0 as checkpointed";
  if (is("encoding") && word_among(value, {"utf-8", "utf8"}) != nullptr) return "";
  if (word_among(
          name, {"auto_vacuum", "incremental_vacuum", "legacy_file_format", "optimize", "page_size",
                 "read_uncommitted", "shrink_memory", "synchronous", "temp_store"}) != nullptr)
    return "";
  return std::nullopt;
}

}  // namespace sql
