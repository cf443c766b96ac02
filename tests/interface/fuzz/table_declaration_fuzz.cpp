// table_declaration_fuzz.cpp: successive deployments of a table service, separated by '|'.
//
// Binding must reach a fixed point, or the leader would propose schemas forever. A row that one
// deployment has written must be readable by every later one, and by the tools.
#include <map>

#include "table_store/store.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/types/description.hpp"
#include "tests/interface/fuzz/table_support.hpp"

namespace raftcs::fuzz {
namespace {

using tables::Type;

// False: the type has no short value.
bool write_example(const Type& type, tables::Out* out) {
  static const std::vector<TypedSample> samples = typed_samples();
  const auto write_parts = [&] {
    return std::all_of(type.parts.begin(), type.parts.end(),
                       [&](const Type& part) { return write_example(part, out); });
  };
  if (!type.choices.empty()) {
    out->raw(type.choices.back());
    return true;
  }
  switch (type.kind) {
    case Type::Kind::record:
      out->map(type.fields.size());
      return std::all_of(type.fields.begin(), type.fields.end(), [&](const tables::Field& field) {
        return write_example(field.type, &out->text(field.name));
      });
    case Type::Kind::list:
    case Type::Kind::tuple:
      out->array(type.parts.size());
      return write_parts();
    case Type::Kind::map:
      out->map(1);
      return write_parts();
    case Type::Kind::optional:
      return write_parts();
    case Type::Kind::integer:
      out->natural(type.max);
      return true;
    case Type::Kind::bytes:
      if (type.max > 100) return false;
      out->bytes(std::string(type.max, 'x'));
      return true;
    default: {
      // A `str` that is bound to a stored `uuid` takes only UUIDs.
      const std::string_view name = type.format == Type::Format::uuid ? "uuid" : type.name;
      for (const TypedSample& sample : samples)
        if (sample.type == name) out->raw(sample.value);
      return true;
    }
  }
}

std::string read_row(const tables::Table& table, const std::string& stored) {
  std::string seen;
  tables::Out out(&seen);
  require(from_stored(table.row, stored, &out), "a stored row is too large to read");
  std::string canonical;
  const Status status = canonicalize(table.row, seen, &canonical);
  require(status.is_ok() || table.has_unknown_choices, "a stored row is invalid", status.text());
  return seen;
}

void replace_row(const tables::Table& table, std::string* stored) {
  if (!stored->empty()) read_row(table, *stored);
  std::string example;
  tables::Out example_out(&example);
  if (!write_example(table.row, &example_out)) return;
  std::string canonical;
  const Status status = canonicalize(table.row, example, &canonical);
  require(status.is_ok(), "a declared type refuses its example", status.text());
  const std::string replaced = std::exchange(*stored, {});
  tables::Out out(stored);
  to_stored(table.row, canonical, replaced, &out);
  require(read_row(table, *stored) == canonical, "storing a row has changed it");
}

void read_as_tool(const std::string& schema, std::map<store::Space, std::string>& rows) {
  const auto store = store::Store::create().value();
  require(store->put(store::kSchemaKey, schema).is_ok(), "the schema cannot be stored");
  const auto stored = tables::stored_tables(store->tree());
  require(stored.is_ok(), "the tools cannot read the schema", stored.status().text());
  for (const tables::Table& table : *stored)
    if (!rows[table.space].empty()) read_row(table, rows[table.space]);
}

void deploy_all(std::string_view input) {
  std::string schema;
  std::map<store::Space, std::string> rows;  // one for each table
  while (!input.empty()) {
    Result<tables::Definition> code = tables::parse_definition(take_until('|', &input));
    if (!code) continue;
    require(!describe(*code, "org.test.fuzz").empty(), "the code has no description");
    const Result<std::string> grown = tables::bind(schema, &*code);
    if (!grown) {
      require(grown.status().code() != RAFTCS_ERR_PLUGIN_ABI, "the new schema cannot be parsed",
              grown.status().text());
      continue;
    }
    schema = *grown;
    const Result<std::string> again = tables::bind(schema, &*code);
    require(again.is_ok(), "code does not fit its own schema", again.status().text());
    require(*again == schema, "a second binding has changed the schema", *again);
    require(code->hazards.empty(), "code has a hazard against its own schema");
    for (const tables::Table& table : code->tables) replace_row(table, &rows[table.space]);
  }
  if (schema.empty()) return;
  ++accepted;
  read_as_tool(schema, rows);
}

}  // namespace

void make_seeds(const SeedSink& sink) {
  int number = 0;
  for (const TypedSample& sample : typed_samples()) {
    const std::string table = "table t: int -> {a: " + sample.type;
    sink("type_" + std::to_string(++number), table + "}|" + table + ", b: int = 7}|" + table + "}");
  }
  sink("methods",
       "service @\"doc\"\ntable t: (str, date) -> nil\ntimer\nsession_end\n"
       "command c(a: str = \"x\" @\"doc\", b: list[int] = []) -> bool\nquery q()\n");
  sink("rename",
       "table t: enum[1] -> {a: int = 1, c: optional[str]}|"
       "table t: enum[2] -> {b was a: int}|table t: enum[1] -> {d was b was e: int = 2}");
  sink("nested",
       "table t: str -> {a: list[{b: int = 1}] = #928080}|"
       "table t: str -> {a: list[{c: {d: enum[1] = 1} = {}}]}|table t: str -> {}");
  sink("late_rename",
       "table t: int -> {a: int = 1}|table t: int -> {b: int = 2}|table u: int -> int|"
       "table u was t: int -> {b was a: int} skip_unreadable");
  sink("widening", "table t: int8 -> {a: {b: uint8}}|table t: int -> {a: optional[{b: int}]}");
  sink("str_for_uuid", "table t: uuid -> {a: uuid}|table t: str -> {a: str}");
  sink("element_names",
       "table t: (a: int, b: int) -> set[(c: str)]|table t: (b: int, a: int) -> set[(str)]|"
       "table t: (a: int, d: int) -> set[(e: str)]");
  sink("deepest", "table t: int -> {a:{a:{a:{a:{a:{a:{a:{a:{a:{a:{a:{}}}}}}}}}}}}");
}

}  // namespace raftcs::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  raftcs::fuzz::abort_at_failed_checks();
  raftcs::fuzz::deploy_all({reinterpret_cast<const char*>(data), size});
  return 0;
}
