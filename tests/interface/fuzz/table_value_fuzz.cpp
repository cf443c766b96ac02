// table_value_fuzz.cpp: a type, a line break, and MessagePack values as its rows and keys.
//
// A value has one canonical form, which survives storage. Keys sort as their values do.
#include "tables/types/keys.hpp"
#include "tests/interface/fuzz/table_support.hpp"

namespace raftcs::fuzz {
namespace {

using tables::KeyUse;
using tables::Table;

std::optional<Table> bound_table(const std::string& key, const std::string& row) {
  Result<tables::Definition> code = tables::parse_definition("table t: " + key + " -> " + row);
  if (!code || !tables::bind("", &*code)) return std::nullopt;
  return code->tables.front();
}

void check_row(const tables::Type& type, std::string_view value) {
  std::string canonical;
  if (!canonicalize(type, value, &canonical, {tables::Source::method}).is_ok()) return;
  ++accepted;
  std::string again;
  require(canonicalize(type, canonical, &again).is_ok(), "a canonical value is refused");
  require(again == canonical, "a value has two canonical forms");
  std::string stored;
  tables::Out stored_out(&stored);
  to_stored(type, canonical, {}, &stored_out);
  std::string seen;
  tables::Out seen_out(&seen);
  require(from_stored(type, stored, &seen_out), "a stored row is too large to read");
  require(seen == canonical, "storing a row has changed it");
  std::string by_position;
  tables::Out position_out(&by_position);
  require(from_stored(type, stored, &position_out, tables::Layout::by_position),
          "a stored row is too large to read");
  for (const bool is_stored : {false, true}) {
    std::string back;
    require(canonicalize(type, by_position, &back, {tables::Source::method, is_stored}).is_ok() &&
                back == (is_stored ? stored : canonical),
            "a row by position differs from the row by name");
  }
}

// Returns the stored key, or nothing if the value is no key of the table.
std::optional<std::string> check_key(const Table& table, std::string_view value) {
  const Result<std::string> prefix = encode_key(table, value, KeyUse::prefix);
  const Result<std::string> bound = encode_key(table, value, KeyUse::bound);
  const Result<std::string> key = encode_key(table, value, KeyUse::whole);
  std::string canonical;
  require(key.is_ok() == canonicalize(table.key, value, &canonical).is_ok(),
          "keys and rows of one type accept different values");
  if (!key) return std::nullopt;
  require(bound && *bound == *key, "a key is not its own bound");
  require(prefix && *prefix <= *key && *key < tables::after_prefix(*prefix),
          "a key is outside its own prefix");
  std::string decoded;
  tables::Out out(&decoded);
  decode_key(table, *key, &out);
  for (const std::string& same : {decoded, canonical}) {
    const Result<std::string> again = encode_key(table, same, KeyUse::whole);
    require(again && *again == *key, "one value has two keys");
  }
  return *key;
}

// Rounding can only make unequal numbers equal, and then nothing is claimed.
bool is_known_less(const tables::Type& type, std::string_view a, std::string_view b) {
  if (type.kind == tables::Type::Kind::tuple) return false;
  const auto rank = [&type](std::string_view value) -> std::pair<long double, std::string> {
    std::string canonical;
    require(canonicalize(type, value, &canonical).is_ok(), "a key is not of its type");
    tables::In in(canonical);
    if (in->next_is_signed()) return {in->read_int("", INT64_MIN, INT64_MAX), ""};
    if (in.next_is_integer()) return {in->read_uint("", UINT64_MAX), ""};
    const std::string text(in.text());
    if (type.format != tables::Type::Format::decimal) return {0, text};
    return {std::strtold(text.c_str(), nullptr), ""};
  };
  return rank(a) < rank(b);
}

void check_values(std::string_view input) {
  const std::string type(take_until('\n', &input));
  const std::optional<Table> of_rows = bound_table("int", type);
  if (!of_rows) return;
  tables::In in(input);
  const std::string_view first = in.value();
  const std::string_view second = input.substr(first.size());  // it need not be well formed
  check_row(of_rows->row, first);
  check_row(of_rows->row, second);
  const std::optional<Table> of_keys = bound_table(type, "nil");
  if (!of_keys) return;
  const std::optional<std::string> first_key = check_key(*of_keys, first);
  const std::optional<std::string> second_key = check_key(*of_keys, second);
  if (first_key && second_key && is_known_less(of_keys->key, first, second))
    require(*first_key < *second_key, "keys do not sort as their values do");
}

}  // namespace

void make_seeds(const SeedSink& sink) {
  int number = 0;
  for (const TypedSample& sample : typed_samples())
    sink("type_" + std::to_string(++number), sample.type + "\n" + sample.value + sample.value);
}

}  // namespace raftcs::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  raftcs::fuzz::abort_at_failed_checks();
  raftcs::fuzz::check_values({reinterpret_cast<const char*>(data), size});
  return 0;
}
