// sql_values.cpp: see sql_values.hpp.
#include "cli/sql/sql_values.hpp"

#include <strings.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "tools/common/packing.hpp"

namespace tools {

namespace {

bool is_query(const Statement& statement) { return statement.kind == StatementKind::kQuery; }

[[noreturn]] void refuse_binding(const Statement& statement, const std::string& why) {
  const std::string remedy =
      ". Add --numbers to bind such values as numbers, or --text to bind them as text. For some of "
      "each, add --text and write cast(? as numeric)";
  const std::string text = "a value can be text or a number" + why;
  if (is_query(statement)) throw Failure(kUsage, text + remedy);
  throw Failure(kUsage, text + ", so this attempt was not run" + remedy +
                            ". With --name, keep the name: an earlier attempt may have run, and "
                            "--text then returns its reply");
}

// Recognizes postal codes and phone numbers such as 01234 and +49.
bool is_written_as_code(std::string_view value) {
  return value.starts_with('+') ||
         (value.size() > 1 && value[0] == '0' && value[1] >= '0' && value[1] <= '9');
}

// Packs a decimal number as SQLite reads its literal. Returns false for any other value.
bool put_if_number(std::string& out, const std::string& value) {
  if (value.empty() || value.find_first_not_of("0123456789+-.eE") != std::string::npos)
    return false;
  const char* const end = value.data() + value.size();
  char* real_end = nullptr;
  const double real = std::strtod(value.c_str(), &real_end);
  if (real_end != end) return false;
  int64_t integer = 0;
  const auto parsed = std::from_chars(value.data() + (value[0] == '+' ? 1 : 0), end, integer);
  if (parsed.ec == std::errc() && parsed.ptr == end)
    Json::to_msgpack(integer, out);  // the shortest form, as drivers send under an idempotency key
  else
    put_real(out, real);
  return true;
}

// The statement and its parameters, as the first two values of an array. The values for which
// `is_number` is true are bound as numbers, if they are numbers.
template <class IsNumber>
std::string sql_and_values(const Statement& statement, const std::vector<std::string>& values,
                           IsNumber is_number) {
  std::string out;
  put_text(out, statement.text);
  put_array(out, values.size());
  for (size_t i = 0; i < values.size(); ++i)
    if (!is_number(i) || !put_if_number(out, values[i])) put_text(out, values[i]);
  return out;
}

// False for an INSERT whose values go straight into columns: those decide their type.
bool may_compute_with_values(const Statement& statement) {
  const std::string_view text = statement.text;
  const auto is_at = [&](size_t at, std::string_view word) {
    return strncasecmp(statement.text.c_str() + at, word.data(), word.size()) == 0;
  };
  if (statement.kind != StatementKind::kCommand) return is_query(statement);
  if (!is_at(0, "insert") && !is_at(0, "replace"))
    return is_at(0, "update") || is_at(0, "delete") || is_at(0, "with");
  constexpr std::string_view kValues = "values";
  const size_t rows_at = text.find_last_not_of("?0123456789(),; \t\r\n") + 1;
  return text.find_first_of("?:@$") < rows_at || !is_at(rows_at - kValues.size(), kValues);
}

// The readings of a statement, all text first. Where one value needs text and another a number,
// the two uniform readings can be wrong alike, so each value is also tried as the only number.
std::vector<std::string> readings_of(const Statement& statement,
                                     const std::vector<std::string>& values) {
  constexpr size_t kReadingsMax = 32;
  std::vector<std::string> readings;
  const auto add = [&](auto is_number) {
    // A change is tried with 08 as a number too, because a wrong one cannot be taken back.
    std::string reading = sql_and_values(statement, values, [&](size_t i) {
      return is_number(i) && !(is_query(statement) && is_written_as_code(values[i]));
    });
    if (std::ranges::find(readings, reading) == readings.end())
      readings.push_back(std::move(reading));
  };
  add([](size_t) { return false; });
  add([](size_t) { return true; });
  for (size_t only = 0; only < values.size() && readings.size() < kReadingsMax; ++only)
    add([only](size_t i) { return i == only; });
  return readings;
}

// What each reading does to the same state: [changes, digest], or null if it fails.
Json effects_of(SqlService& service, const Statement& statement,
                const std::vector<std::string>& readings) {
  const SqlMoment moment = new_moment();
  std::string query;
  put_array(query, 2);
  put_text(query, "effects");
  put_array(query, readings.size());
  for (const std::string& reading : readings) {
    put_array(query, 4);
    query += reading;
    put_integer(query, moment.time_ms);
    put_integer(query, moment.seed);
  }
  try {
    return service.unpacked(is_query(statement) ? service.read(query) : service.send(query, false),
                            0, readings.size());
  } catch (const SqlRefusal& refusal) {
    if (refusal.why() != SqlRefusal::kTooMuchWork) throw;
    refuse_binding(statement, ", and trying both exceeds the limits of a query");
  }
}

std::string effect_in_words(const Statement& statement, const Json& effect) {
  if (effect.is_null()) return "fails";
  if (is_query(statement)) return "has one result";
  return "changes " + effect.at(0).dump() + (effect.at(0) == 1 ? " row" : " rows");
}

// If all readings fail, the command reports SQLite's error.
void refuse_if_ambiguous(SqlService& service, const Statement& statement,
                         const std::vector<std::string>& values) {
  const std::vector<std::string> readings = readings_of(statement, values);
  if (readings.size() < 2) return;
  const Json effects = effects_of(service, statement, readings);
  for (const Json& effect : effects) {
    if (effect == effects.front()) continue;
    const std::string as_text = effect_in_words(statement, effects.front());
    std::string as_numbers = effect_in_words(statement, effect);
    if (as_numbers == as_text) as_numbers = is_query(statement) ? "another" : "makes other changes";
    refuse_binding(statement, std::string(": the statement ")
                                  .append(as_text)
                                  .append(" with text, but ")
                                  .append(as_numbers)
                                  .append(" with numbers"));
  }
}

}  // namespace

std::string bind_values(SqlService& service, const Statement& statement,
                        const std::vector<std::string>& values, NumberBinding binding) {
  if (values.empty()) return pack_sql(statement.text);
  if (binding == NumberBinding::kUnstated && may_compute_with_values(statement))
    refuse_if_ambiguous(service, statement, values);
  std::string out;
  put_array(out, 2);
  return out + sql_and_values(statement, values,
                              [binding](size_t) { return binding == NumberBinding::kNumbers; });
}

}  // namespace tools
