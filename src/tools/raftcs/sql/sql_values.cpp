// sql_values.cpp: see sql_values.hpp.
#include "raftcs/sql/sql_values.hpp"

#include <strings.h>

#include <charconv>
#include <cstdlib>
#include <optional>

#include "common/packing.hpp"

namespace tools {

namespace {

constexpr const char* kBindingRemedy =
    ", so this attempt was not run. Add --numbers to bind such values as numbers, or --text to "
    "bind them as text. For some of each, add --text and write cast(? as numeric). With --name, "
    "keep the name: an earlier attempt may have run, and --text then returns its reply";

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

// The statement and its parameters, as the first two values of an array.
std::string sql_and_values(const Statement& statement, const std::vector<std::string>& values,
                           NumberBinding binding) {
  std::string out;
  put_text(out, statement.text);
  put_array(out, values.size());
  for (const std::string& value : values)
    if (binding != NumberBinding::kNumbers || !put_if_number(out, value)) put_text(out, value);
  return out;
}

bool may_update_or_delete(const Statement& statement) {
  const auto is_verb = [&](std::string_view verb) {
    return strncasecmp(statement.text.c_str(), verb.data(), verb.size()) == 0;
  };
  return statement.kind == StatementKind::kCommand &&
         (is_verb("update") || is_verb("delete") || is_verb("with"));
}

// Tries each variant of a statement on the same state, and returns how many rows each changes.
// Steps of `try` can repeat a seed, so random() does not make them differ. Throws SqlRefusal.
std::vector<int64_t> changes_of(SqlService& service, const std::vector<std::string>& variants) {
  constexpr size_t kStepsEach = 4;
  // Unlike a statement's own count, this includes the triggers of a view.
  const std::string total = pack_sql("select total_changes()");
  const SqlMoment moment = new_moment();
  std::string query;
  put_array(query, 2);
  put_text(query, "try");
  put_array(query, kStepsEach * variants.size());
  for (size_t i = 0; i < variants.size(); ++i) {
    query += pack_sql(i == 0 ? "savepoint variant" : "rollback to variant");
    query += total;
    put_array(query, 4);
    query += variants[i];
    put_integer(query, moment.time_ms);
    put_integer(query, moment.seed);
    query += total;
  }
  Json steps = service.unpacked(service.send(query, false), 0, kStepsEach * variants.size());
  std::vector<int64_t> changes;
  const auto total_at = [&steps](size_t step) {
    return result_of(steps.at(step).at(0)).rows.at(0).at(0).get<int64_t>();
  };
  for (size_t i = 0; i < variants.size(); ++i)
    changes.push_back(total_at(kStepsEach * i + 3) - total_at(kStepsEach * i + 1));
  return changes;
}

std::string effect_in_words(std::optional<int64_t> changes) {
  if (!changes) return "fails";
  return "changes " + std::to_string(*changes) + (*changes == 1 ? " row" : " rows");
}

// Nullopt if SQLite refuses a variant.
std::optional<std::vector<int64_t>> try_variants(SqlService& service,
                                                 const std::vector<std::string>& variants) {
  try {
    return changes_of(service, variants);
  } catch (const SqlRefusal& refusal) {
    if (refusal.why() == SqlRefusal::kRefused) return std::nullopt;
    if (refusal.why() != SqlRefusal::kTooMuchWork && refusal.why() != SqlRefusal::kReplyTooLarge)
      throw;
    throw Failure(kUsage, std::string("a value can be text or a number, and trying both exceeds "
                                      "the limits of a query") +
                              kBindingRemedy);
  }
}

void refuse_if_ambiguous(SqlService& service, const std::string& text, const std::string& numbers) {
  const auto alone = [&](const std::string& variant) -> std::optional<int64_t> {
    const auto changes = try_variants(service, {variant});
    return changes ? std::optional(changes->front()) : std::nullopt;
  };
  // If both fail, the command reports SQLite's error.
  const auto both = try_variants(service, {text, numbers});
  const std::optional<int64_t> as_text = both ? both->front() : alone(text);
  const std::optional<int64_t> as_numbers = both ? both->back() : alone(numbers);
  if (as_text != as_numbers)
    throw Failure(kUsage, "a value can be text or a number: the statement " +
                              effect_in_words(as_text) + " with text, but " +
                              effect_in_words(as_numbers) + " with numbers" + kBindingRemedy);
}

}  // namespace

std::string bind_values(SqlService& service, const Statement& statement,
                        const std::vector<std::string>& values, NumberBinding binding) {
  if (values.empty()) return pack_sql(statement.text);
  const std::string bound = sql_and_values(statement, values, binding);
  if (binding == NumberBinding::kUnstated && may_update_or_delete(statement)) {
    const std::string numbers = sql_and_values(statement, values, NumberBinding::kNumbers);
    if (numbers != bound) refuse_if_ambiguous(service, bound, numbers);
  }
  std::string out;
  put_array(out, 2);
  return out + bound;
}

}  // namespace tools
