// definition.cpp: see definition.hpp.
#include "tables/types/definition.hpp"

#include <algorithm>
#include <cfloat>
#include <charconv>
#include <cmath>
#include <set>

#include "tables/types/index_fields.hpp"

namespace raftcs::tables {
namespace {

constexpr int kTypeDepthMax = 12;  // below the nesting that the MessagePack reader skips
constexpr size_t kTablesMax = 1000;
constexpr size_t kTaskNameBytesMax = 200, kTaskSignatureBytesMax = 16 << 10;
constexpr int64_t kPeriodMaxMs = int64_t{3660} * 86'400'000;
constexpr std::string_view kNameCharacters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";

struct Scalar {
  std::string_view name;
  Type::Kind kind;
  int64_t min = 0;
  uint64_t max = 0;
  Type::Format format = Type::Format::none;
};
constexpr Scalar kScalars[] = {
    {"nil", Type::Kind::nil},
    {"bool", Type::Kind::boolean},
    {"float", Type::Kind::real},
    {"str", Type::Kind::text},
    {"bytes", Type::Kind::bytes},
    {"int", Type::Kind::integer, INT64_MIN, INT64_MAX},
    {"int8", Type::Kind::integer, INT8_MIN, INT8_MAX},
    {"int16", Type::Kind::integer, INT16_MIN, INT16_MAX},
    {"int32", Type::Kind::integer, INT32_MIN, INT32_MAX},
    {"uint8", Type::Kind::integer, 0, UINT8_MAX},
    {"uint16", Type::Kind::integer, 0, UINT16_MAX},
    {"uint32", Type::Kind::integer, 0, UINT32_MAX},
    {"uint64", Type::Kind::integer, 0, UINT64_MAX},
    {"timestamp", Type::Kind::text, 0, 0, Type::Format::timestamp},
    {"date", Type::Kind::text, 0, 0, Type::Format::date},
    {"duration", Type::Kind::integer, INT64_MIN, INT64_MAX, Type::Format::duration},
    {"uuid", Type::Kind::text, 0, 0, Type::Format::uuid},
    {"decimal", Type::Kind::text, 0, 0, Type::Format::decimal},
    {"json", Type::Kind::text, 0, 0, Type::Format::json},
    {"float32", Type::Kind::real, 0, 0, Type::Format::float32},
    {"enum", Type::Kind::integer, INT64_MIN, INT64_MAX, Type::Format::enumeration},
    {"set", Type::Kind::list, 0, 0, Type::Format::set},
    {"list", Type::Kind::list},
    {"map", Type::Kind::map},
    {"optional", Type::Kind::optional},
};

constexpr std::string_view kKeyTypes =
    "a string, bytes, an integer, a time, a UUID, a decimal, an enumeration or a tuple of those";

bool is_ordered(const Type& type) {
  return type.format != Type::Format::json &&
         (type.kind == Type::Kind::text || type.kind == Type::Kind::bytes ||
          type.kind == Type::Kind::integer);
}

// The names that a programmer of C or SQL would try first.
std::string advice_on_type(std::string_view name) {
  if (name.ends_with("_t") && type_named(name.substr(0, name.size() - 2)))
    return "; write '" + std::string(name.substr(0, name.size() - 2)) + "'";
  if (name == "double" || name == "float64" || name == "real") return "; write 'float'";
  if (name == "string" || name == "text" || name == "char") return "; write 'str'";
  if (name == "long" || name == "integer") return "; write 'int'";
  return name == "void" ? "; write 'nil', or no result" : "";
}

int hex_value(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  return digit >= 'a' && digit <= 'f' ? digit - 'a' + 10 : -1;
}

// Parses one line. The first error is kept, and ends the input.
class LineParser {
 public:
  LineParser(std::string_view line, Detail detail, size_t* default_bytes)
      : rest_(line), detail_(detail), default_bytes_(*default_bytes) {}

  Status parse(Definition* into) {
    const std::string_view line = rest_;
    const std::string kind = word();
    if (kind == "table")
      table_or_index(into);
    else if (kind == "service")
      into->doc = doc();
    else if (kind == "warning")
      into->warnings.push_back(doc());
    else if (kind == "loads_files")
      into->loads_files = true;
    else if (kind == "old_binding")
      into->has_old_binding = true;
    else if (kind == "schema_2" && detail_ == Detail::stored)
      doc();
    else
      into->methods.push_back(method(kind));
    return end_of(line, RAFTCS_ERR_PLUGIN_ABI);
  }

  Result<Method> parse_message() {
    const std::string_view line = rest_;
    Method made{.name = word()};
    expect("(");
    made.arguments = fields(")", 1);
    RCS_TRY(end_of(line, RAFTCS_ERR_INVALID_ARGUMENT));
    return made;
  }

 private:
  Status end_of(std::string_view line, raftcs_status_t code) {
    if (!skip_spaces().empty()) fail("expected the end");
    if (error_.empty()) return Status::ok();
    return {code,
            "the declaration '" + std::string(line.substr(0, 200)) + "' is invalid: " + error_};
  }
  void fail(const std::string& why) {
    if (error_.empty())
      error_ = why + (rest_.empty() ? "" : ", before '" + std::string(rest_.substr(0, 20)) + "'");
    rest_ = {};
  }
  std::string_view skip_spaces() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(' '), rest_.size()));
    return rest_;
  }
  bool take(std::string_view token) {
    if (!skip_spaces().starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }
  void expect(std::string_view token) {
    if (!take(token)) fail("expected '" + std::string(token) + "'");
  }
  std::string_view take_span(std::string_view characters) {
    const std::string_view span = rest_.substr(0, rest_.find_first_not_of(characters));
    rest_.remove_prefix(span.size());
    return span;
  }
  std::string word() {
    skip_spaces();
    const std::string_view found = take_span(kNameCharacters);
    if (found.empty() || found[0] <= '9') fail("expected a name");
    return std::string(found);
  }
  bool next_is_name() {
    const size_t end = skip_spaces().find_first_not_of(kNameCharacters);
    const size_t next = rest_.find_first_not_of(' ', end);
    return next != std::string_view::npos && rest_[next] == ':';
  }

  // Requires: the opening quote is taken.
  std::string string() {
    std::string text;
    while (!rest_.empty() && rest_[0] != '"') {
      const bool is_escape = rest_[0] == '\\';
      if (is_escape && rest_.find_first_of("\"\\n", 1) != 1) fail("this escape is unknown");
      if (rest_.empty()) break;
      text += !is_escape ? rest_[0] : rest_[1] == 'n' ? '\n' : rest_[1];
      rest_.remove_prefix(is_escape ? 2 : 1);
    }
    expect("\"");
    if (!is_utf8(text)) fail("a string is not UTF-8");
    return text;
  }
  std::string doc() { return take("@\"") ? string() : std::string(); }
  int64_t integer(const char* wanted) {
    skip_spaces();
    int64_t number = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    if (error != std::errc()) fail(std::string("expected ") + wanted);
    return number;
  }

  bool take_dropped_mark() { return detail_ == Detail::stored && take("-"); }

  void table_or_index(Definition* into) {
    const bool is_dropped = take_dropped_mark();
    Table made{.name = word(), .is_dropped = is_dropped};
    while (take("was ")) made.other_names.push_back(word());
    expect(":");
    const bool is_unique = take("unique index ");
    if (is_unique || take("index ")) return into->indexes.push_back(index(made.name, is_unique));
    if (!into->indexes.empty()) fail("declare all tables before the indexes");
    made.key = type(1);
    if (!is_key_type(made.key)) fail("a key is " + std::string(kKeyTypes));
    expect("->");
    made.row = type(1);
    made.skips_unreadable = take("skip_unreadable");
    into->tables.push_back(std::move(made));
  }

  TableIndex index(const std::string& name, bool is_unique) {
    TableIndex made{.name = name, .table_name = word(), .layout = {.is_unique = is_unique}};
    expect("(");
    do {
      skip_spaces();
      if (made.fields.emplace_back(take_span(std::string(kNameCharacters) + "$.")).empty())
        fail("expected the name of a field");
    } while (take(","));
    expect(")");
    return made;
  }

  Method method(const std::string& kind) {
    if (kind == "timer") return {Method::Kind::timer};
    if (kind == "session_start") return {Method::Kind::session_start};
    if (kind == "session_end") return {Method::Kind::session_end};
    if (kind == "task") return task();
    if (kind != "command" && kind != "subscription" && kind != "query")
      fail("a method is a command, subscription, query, task, timer, session_start or session_end");
    Method made{kind == "query" ? Method::Kind::query : Method::Kind::command, word()};
    made.is_subscription = kind == "subscription";
    expect("(");
    made.arguments = fields(")", 1);
    if (take("->")) made.result = type(1);
    made.doc = doc();
    return made;
  }

  Method task() {
    Method made{Method::Kind::task, word()};
    expect("(");
    made.arguments = fields(")", 1);
    if (take("->") && type(1).kind != Type::Kind::nil) fail("a task has no result");
    if (take("every ")) {
      made.period_ms = integer("the period in milliseconds");
      if (made.period_ms < 1 || made.period_ms > kPeriodMaxMs)
        fail("the period of a task is from 1 ms to 10 years");
      for (const Field& argument : made.arguments)
        if (!argument.fallback) fail("each argument of a periodic task needs a default");
    }
    made.doc = doc();
    made.task_signature = "command _(" + text_of(made.arguments, Detail::stored) + ")";
    if (made.name.size() > kTaskNameBytesMax || made.task_signature.size() > kTaskSignatureBytesMax)
      fail("a task's name has at most 200 bytes, and its arguments with their defaults 16 KiB");
    return made;
  }

  Type type(int depth) {
    if (depth > kTypeDepthMax) return fail("types are nested more than 12 deep"), Type();
    if (take("{")) {
      Type record(Type::Kind::record, "record");
      record.fields = fields("}", depth + 1);
      return record;
    }
    if (take("(")) {
      Type tuple(Type::Kind::tuple, "tuple");
      const bool has_names = next_is_name();
      do {
        if (has_names) tuple.element_names.push_back(word()), expect(":");
        tuple.parts.push_back(type(depth + 1));
      } while (take(","));
      expect(")");
      if (std::set(tuple.element_names.begin(), tuple.element_names.end()).size() !=
          tuple.element_names.size())
        fail("the name of an element occurs twice");
      return tuple;
    }
    const std::string name = word();
    std::optional<Type> known = type_named(name);
    if (!known) return fail("there is no type '" + name + "'" + advice_on_type(name)), Type();
    Type made = std::move(*known);
    if (made.format == Type::Format::enumeration) choices(&made);
    if (made.kind == Type::Kind::integer && take("<")) made.members = members();
    if (made.kind == Type::Kind::bytes && take("[")) {
      const int64_t size = integer("the number of bytes");
      if (size < 0) fail("the number of bytes is negative");
      made.format = Type::Format::fixed_size;
      made.max = static_cast<uint64_t>(size);
      expect("]");
    }
    if (made.kind < Type::Kind::list) return made;
    expect("[");
    made.parts.push_back(type(depth + 1));
    const Type::Kind first = made.parts[0].kind;
    if (made.kind == Type::Kind::optional && first == Type::Kind::optional)
      fail("an optional type cannot hold another one");
    if (made.format == Type::Format::set && !is_key_type(made.parts[0]))
      fail("an item of a set is " + std::string(kKeyTypes));
    if (made.kind == Type::Kind::map) {
      if (!is_ordered(made.parts[0]) || first == Type::Kind::bytes)
        fail("the keys of a map are strings or integers");
      expect(",");
      made.parts.push_back(type(depth + 1));
    }
    expect("]");
    return made;
  }

  void choices(Type* of) {
    expect("[");
    if (skip_spaces().starts_with('"')) of->kind = Type::Kind::text;
    std::set<std::string> seen;
    do {
      Out out(&of->choices.emplace_back());
      if (of->kind == Type::Kind::text) expect("\"");
      of->kind == Type::Kind::text ? out.text(string()) : out.integer(integer("an enum value"));
      if (!seen.insert(of->choices.back()).second) fail("an enum value occurs twice");
    } while (take(","));
    expect("]");
  }

  // A name that stands for several numbers, such as "unknown", identifies no member.
  MemberNumbers members() {
    MemberNumbers all;
    std::set<std::string> repeated;
    do {
      expect("\"");
      const std::string name = string();
      expect(":");
      if (!all.emplace(name, integer("the number of a member")).second) repeated.insert(name);
    } while (take(","));
    expect(">");
    for (const std::string& name : repeated) all.erase(name);
    return all;
  }

  std::vector<Field> fields(std::string_view end, int depth) {
    std::vector<Field> all;
    if (take(end)) return all;
    std::set<std::string> names;
    const auto new_name = [&](bool is_dropped) {
      std::string name = word();
      if (!is_dropped && !names.insert(name).second) fail("the name '" + name + "' occurs twice");
      return name;
    };
    do {
      const bool is_dropped = take_dropped_mark();
      Field field{.name = new_name(is_dropped), .is_dropped = is_dropped};
      Out(&field.packed_name).text(field.name);
      while (take("was ")) field.other_names.push_back(new_name(is_dropped));
      expect(":");
      field.type = type(depth);
      const bool is_argument = end == ")";
      if (take("="))
        field.fallback = fallback(field.type, is_argument ? Source::caller : Source::other);
      field.is_computed = !is_argument && take("computed");
      if (!field.fallback && !field.is_computed && !is_dropped &&
          field.type.kind == Type::Kind::optional)
        field.fallback = kNil;
      field.doc = doc();
      all.push_back(std::move(field));
    } while (take(","));
    expect(end);
    return all;
  }

  std::string fallback(const Type& of, Source source) {
    std::string given = literal(of), canonical;
    if (detail_ == Detail::stored || !error_.empty()) return given;
    if (const Status status = canonicalize(of, given, &canonical, {source}); !status.is_ok())
      fail("the default is wrong: " + status.text());
    default_bytes_ += canonical.size();
    if (default_bytes_ > kDefaultsBytesMax) fail("the defaults of the service exceed 64 MiB");
    return canonical;
  }

  // A default can have megabytes, and the event loop parses the schema.
  std::string hex_bytes() {
    const char* digit = rest_.data();
    const auto count = static_cast<size_t>(
        std::find_if(digit, digit + rest_.size(), [](char each) { return hex_value(each) < 0; }) -
        digit);
    std::string bytes(count / 2, '\0');
    for (char *byte = bytes.data(), *end = byte + bytes.size(); byte != end; ++byte, digit += 2)
      *byte = static_cast<char>(16 * hex_value(digit[0]) + hex_value(digit[1]));
    rest_.remove_prefix(count);
    if (count == 0 || count % 2 != 0) fail("expected pairs of hexadecimal digits");
    return bytes;
  }

  // Nothing: the next number is an integer.
  std::optional<double> real() {
    const size_t mark = skip_spaces().find_first_not_of("-0123456789");
    if (mark == 0 || mark == std::string_view::npos || rest_.find_first_of(".eE") != mark)
      return std::nullopt;
    double number = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
    if (error != std::errc()) return fail("this number does not fit into a float"), std::nullopt;
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    return number;
  }

  std::string literal(const Type& of) {
    std::string value;
    Out out(&value);
    if (take("#")) {
      value = hex_bytes();
    } else if (take("\"")) {
      out.text(string());
    } else if (take("true")) {
      out.boolean(true);
    } else if (take("false")) {
      out.boolean(false);
    } else if (take("nil")) {
      out.raw(kNil);
    } else if (take("[]")) {
      out.array(0);
    } else if (take("{}")) {
      out.map(0);
    } else if (const std::optional<double> number = real()) {
      const Type& inner = of.kind == Type::Kind::optional ? of.parts.at(0) : of;
      const bool is_rounded = inner.format == Type::Format::float32 && std::abs(*number) <= FLT_MAX;
      out.real(is_rounded ? static_cast<double>(static_cast<float>(*number)) : *number);
    } else {
      out.integer(integer("a default value"));
    }
    return value;
  }

  std::string_view rest_;
  const Detail detail_;
  size_t& default_bytes_;  // of all lines
  std::string error_;
};

Result<Definition> parse_lines(std::string_view text, Detail detail) {
  Definition all;
  size_t default_bytes = 0;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    RCS_TRY(LineParser(line, detail, &default_bytes).parse(&all));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  std::set<std::string> names;
  for (const Table& table : all.tables) {
    if (table.is_dropped) continue;
    std::vector<std::string> its_names = table.other_names;
    its_names.push_back(table.name);
    for (const std::string& name : its_names)
      if (!names.insert("table " + name).second)
        return {RAFTCS_ERR_PLUGIN_ABI, "the table '" + name + "' is declared twice"};
  }
  for (const TableIndex& index : all.indexes)
    if (!names.insert("table " + index.name).second)
      return {RAFTCS_ERR_PLUGIN_ABI, "the table or index '" + index.name + "' is declared twice"};
  RCS_TRY(resolve_indexes(&all));
  for (const Method& method : all.methods)
    if (method.name.empty() ? all.find(method.kind) != &method : !names.insert(method.name).second)
      return {RAFTCS_ERR_PLUGIN_ABI, "the method or hook '" + method.name + "' is declared twice"};
  if (all.tables.size() > kTablesMax)
    return {RAFTCS_ERR_PLUGIN_ABI, "a service has at most 1,000 tables"};
  return all;
}

}  // namespace

bool is_key_type(const Type& type) {
  return type.kind == Type::Kind::tuple
             ? std::all_of(type.parts.begin(), type.parts.end(), is_ordered)
             : is_ordered(type);
}

bool Table::is_named(std::string_view wanted) const {
  return !is_dropped && (name == wanted || std::ranges::count(other_names, wanted) != 0);
}

const Method* Definition::find(Method::Kind kind, std::string_view name) const {
  for (const Method& method : methods)
    if (method.kind == kind && method.name == name) return &method;
  return nullptr;
}

Result<Definition> parse_definition(std::string_view text) {
  return parse_lines(text, Detail::signature);
}

Result<Method> parse_message(std::string_view declaration) {
  size_t default_bytes = 0;
  return LineParser(declaration, Detail::signature, &default_bytes).parse_message();
}

// `int64` is only another spelling, so schemas and descriptions that older releases read say `int`.
std::optional<Type> type_named(std::string_view name) {
  const auto* known = std::ranges::find(kScalars, name == "int64" ? "int" : name, &Scalar::name);
  if (known == std::end(kScalars)) return std::nullopt;
  Type type(known->kind, known->name, known->min, known->max);
  type.format = known->format;
  return type;
}

Result<std::vector<Table>> parse_schema(std::string_view text, std::string* doc) {
  RCS_ASSIGN(stored, parse_lines(text, Detail::stored));
  if (doc != nullptr) *doc = std::move(stored.doc);
  return std::move(stored.tables);
}

const raftcs_table_service_t* service_of(const raftcs_sm_type_t& type) {
  if ((type.flags & RAFTCS_SM_TABLES) == 0 || type.extension == nullptr) return nullptr;
  const bool has_context = type.struct_size > offsetof(raftcs_sm_type_t, tables_context);
  return static_cast<const raftcs_table_service_t*>(
      type.extension(has_context ? type.tables_context : nullptr, RAFTCS_TABLES_EXTENSION));
}

std::string definition_text(const raftcs_table_service_t& service) {
  std::string text;
  const auto add_line = [&text](std::string line) {
    std::replace(line.begin(), line.end(), '\n', ' ');
    text += line + '\n';
  };
  for (const char* const* table = service.tables; *table != nullptr; ++table)
    add_line(std::string("table ") + *table);
  for (const auto* method = service.methods; method->declaration != nullptr; ++method)
    add_line(method->declaration);
  if (service.struct_size >= offsetof(raftcs_table_service_t, doc) + sizeof service.doc &&
      service.doc != nullptr)
    add_line("service @" + string_literal(service.doc));
  if (service.struct_size > offsetof(raftcs_table_service_t, flags) &&
      (service.flags & RAFTCS_TABLES_LOADS_FILES) != 0)
    add_line("loads_files");
  if (service.struct_size <= offsetof(raftcs_table_service_t, warnings)) add_line("old_binding");
  const bool has_warnings = service.struct_size > offsetof(raftcs_table_service_t, warnings) &&
                            service.warnings != nullptr;
  for (std::string_view rest = has_warnings ? service.warnings : ""; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    if (!line.empty()) add_line("warning @" + string_literal(line));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  }
  return text;
}

uint32_t timeout_ms_of(const raftcs_table_service_t& service) {
  constexpr uint32_t kWithoutOwnMs = 2000;
  return service.timeout_ms != 0 ? service.timeout_ms : kWithoutOwnMs;
}

Status check_service(const raftcs_table_service_t& service) {
  constexpr size_t kFirstSize = offsetof(raftcs_table_service_t, context) + sizeof(void*);
  if (service.struct_size < kFirstSize || service.tables == nullptr || service.methods == nullptr)
    return {RAFTCS_ERR_PLUGIN_ABI, "its table service needs struct_size, tables and methods"};
  RCS_ASSIGN(definition, parse_definition(definition_text(service)));
  size_t count = 0;
  for (; service.methods[count].declaration != nullptr; ++count)
    if (service.methods[count].run == nullptr)
      return {RAFTCS_ERR_PLUGIN_ABI,
              "the method '" + std::string(service.methods[count].declaration) + "' has no code"};
  if (count == definition.methods.size()) return Status::ok();
  return {RAFTCS_ERR_PLUGIN_ABI, "a table is declared among the methods; list it in `tables`"};
}

}  // namespace raftcs::tables
