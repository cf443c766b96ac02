// limits.cpp: see limits.hpp.
#include "limits.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>

#include "packing.hpp"
#include "raftcs_sqlite.hpp"

namespace sql {
namespace {

constexpr char kLimitsFile[] = "limits";

struct LimitRule {
  Limits::Field field;
  const char* pragma;
  int64_t least, most;
  const char* unit;
};
// In the order of the file.
constexpr LimitRule kLimitRules[] = {
    {&Limits::steps, "raftcs_max_steps", 1'000'000, 1'000'000'000'000, "steps of SQLite's machine"},
    {&Limits::rows, "raftcs_max_rows", 1'000, 1'000'000'000'000, "changed rows"},
    {&Limits::growth_mib, "raftcs_max_growth_mib", 256, 1 << 20, "MiB of new pages"},
    {&Limits::temp_mib, "raftcs_max_temp_mib", 16, 1 << 20, "MiB in a temporary file"},
    {&Limits::query_ms, "raftcs_max_query_ms", 100, 86'400'000, "ms for a query"}};

const LimitRule& rule_of(Limits::Field field) {
  return *std::find_if(std::begin(kLimitRules), std::end(kLimitRules) - 1,
                       [field](const LimitRule& rule) { return rule.field == field; });
}

}  // namespace

Limits Limits::read(raftcs_sm::Files files) {
  Limits limits;
  const auto file = files.find(kLimitsFile);
  if (!file) return limits;
  const std::string bytes = file->read(0, file->size());
  Unpacker in(bytes);
  for (const LimitRule& rule : kLimitRules) limits.*rule.field = in.next().integer;
  return limits;
}

void Limits::write(raftcs_sm::Files files) const {
  Packer out;
  for (const LimitRule& rule : kLimitRules) out.integer(this->*rule.field);
  raftcs_sm::File file = files.open(kLimitsFile);
  file.write(0, out.str());
  file.truncate(out.size());
}

Limits::Field Limits::of_pragma(const char* name) {
  for (const LimitRule& rule : kLimitRules)
    if (sqlite3_stricmp(name, rule.pragma) == 0) return rule.field;
  return nullptr;
}

void Limits::set(Field field, std::string_view value) {
  const LimitRule& rule = rule_of(field);
  int64_t number = 0;
  const char* const end = value.data() + value.size();
  if (std::from_chars(value.data(), end, number).ptr != end || number < rule.least ||
      number > rule.most)
    throw raftcs_sm::Sqlite::Refused(
        SQLITE_ERROR, std::string(rule.pragma) + " must be an integer from " +
                          std::to_string(rule.least) + " to " + std::to_string(rule.most));
  this->*field = number;
}

std::string Limits::exceeded(Field field) const {
  const LimitRule& rule = rule_of(field);
  return "the limit of " + std::to_string(this->*field) + " " + rule.unit +
         " is exceeded: do less at once, or raise the limit with PRAGMA " + rule.pragma + " = N";
}

}  // namespace sql
