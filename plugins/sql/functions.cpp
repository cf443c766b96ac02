// functions.cpp: text, numbers and aggregates. Each does what Django's function of that name does.
#include "functions.hpp"

#include <algorithm>
#include <cmath>
#include <memory>

#include "function.hpp"
#include "regexp.hpp"

namespace sql {
namespace {

// regexp(pattern, text) is `text REGEXP pattern`. The pattern is read once for a statement.
void regexp(const Call& call) {
  if (call.has_null()) return;
  // One call is one step to SQLite, and may take a second.
  if (static_cast<const Deadline*>(sqlite3_user_data(call.context()))->has_passed())
    return sqlite3_result_error_code(call.context(), SQLITE_INTERRUPT);
  auto* kept = static_cast<const Regexp*>(sqlite3_get_auxdata(call.context(), 0));
  std::unique_ptr<const Regexp> made;
  if (kept == nullptr) {
    made = std::make_unique<const Regexp>(call.text(0));
    kept = made.get();
  }
  call.give(int64_t{kept->is_in(call.text(1))});
  if (made != nullptr)
    sqlite3_set_auxdata(call.context(), 0, const_cast<Regexp*>(made.release()),
                        [](void* old) { delete static_cast<Regexp*>(old); });
}

size_t longest(const Call& call) {
  return static_cast<size_t>(
      sqlite3_limit(sqlite3_context_db_handle(call.context()), SQLITE_LIMIT_LENGTH, -1));
}

bool begins_character(char c) { return (static_cast<uint8_t>(c) & 0xC0) != 0x80; }

// Returns the offset after `count` characters, and reduces `count` by those that were found.
size_t end_of(std::string_view text, int64_t* count) {
  size_t at = 0;
  for (; at < text.size(); ++at)
    if (begins_character(text[at]) && (*count)-- <= 0) {
      *count = 0;
      return at;
    }
  return at;
}

// Repeats `with` up to a length of `count` characters.
std::string filled(const Call& call, std::string_view with, int64_t count) {
  std::string out;
  while (count > 0 && !with.empty()) {
    const std::string_view part = with.substr(0, end_of(with, &count));
    if (out.size() + part.size() > longest(call))
      throw std::runtime_error("string or blob too big");
    out += part;
  }
  return out;
}

template <bool is_left>
void pad(const Call& call) {
  if (call.has_null()) return;
  const std::string_view text = call.text(0);
  int64_t missing = std::max<int64_t>(0, call.integer(1));
  const std::string_view kept = text.substr(0, end_of(text, &missing));
  const std::string more = filled(call, call.text(2), missing);
  call.give(is_left ? more + std::string(kept) : std::string(kept) + more);
}

void repeat(const Call& call) {
  if (call.has_null() || call.integer(1) < 0) return call.has_null() ? void() : call.give("");
  const std::string_view text = call.text(0);
  const auto count = static_cast<uint64_t>(call.integer(1));
  if (!text.empty() && count > longest(call) / text.size())
    throw std::runtime_error("string or blob too big");
  std::string out;
  for (uint64_t i = 0; i < count && !text.empty(); ++i) out += text;
  call.give(out);
}

void reverse(const Call& call) {
  if (call.has_null()) return;
  const std::string_view text = call.text(0);
  std::string out;
  out.reserve(text.size());
  for (size_t end = text.size(), at = end; at-- > 0;)
    if (begins_character(text[at]) || at == 0) {
      out += text.substr(at, end - at);
      end = at;
    }
  call.give(out);
}

void cot(const Call& call) {
  if (!call.has_null()) call.give(1 / std::tan(call.real(0)));
}

void bitxor(const Call& call) {
  if (!call.has_null()) call.give(call.integer(0) ^ call.integer(1));
}

// Welford's sums, which lose no digits when the values are large and near to each other.
struct Spread {
  int64_t count;
  double mean, squares;
};

void add_value(sqlite3_context* context, int, sqlite3_value** values) {
  if (sqlite3_value_type(values[0]) == SQLITE_NULL) return;
  auto* sum = static_cast<Spread*>(sqlite3_aggregate_context(context, sizeof(Spread)));
  if (sum == nullptr) return sqlite3_result_error_nomem(context);
  const double value = sqlite3_value_double(values[0]), before = value - sum->mean;
  sum->mean += before / static_cast<double>(++sum->count);
  sum->squares += before * (value - sum->mean);
}

template <bool is_sample, bool is_deviation>
void spread(sqlite3_context* context) {
  const auto* sum = static_cast<const Spread*>(sqlite3_aggregate_context(context, 0));
  const int64_t count = sum == nullptr ? 0 : sum->count - int64_t{is_sample};
  if (count <= 0) return;
  const double variance = sum->squares / static_cast<double>(count);
  sqlite3_result_double(context, is_deviation ? std::sqrt(variance) : variance);
}

void add_aggregate(sqlite3* db, const char* name, void (*give)(sqlite3_context*)) {
  if (sqlite3_create_function_v2(db, name, 1, kFunctionFlags, nullptr, nullptr, add_value, give,
                                 nullptr) != SQLITE_OK)
    throw std::bad_alloc();
}

}  // namespace

void add_functions(sqlite3* db, Deadline* deadline) {
  add_function<regexp>(db, "regexp", 2, deadline);
  add_function<pad<true>>(db, "lpad", 3);
  add_function<pad<false>>(db, "rpad", 3);
  add_function<repeat>(db, "repeat", 2);
  add_function<reverse>(db, "reverse", 1);
  add_function<cot>(db, "cot", 1);
  add_function<bitxor>(db, "bitxor", 2);
  add_aggregate(db, "var_pop", spread<false, false>);
  add_aggregate(db, "var_samp", spread<true, false>);
  add_aggregate(db, "stddev_pop", spread<false, true>);
  add_aggregate(db, "stddev_samp", spread<true, true>);
  add_digest_functions(db);
}

}  // namespace sql
