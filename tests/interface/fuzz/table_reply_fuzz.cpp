// table_reply_fuzz.cpp: a service's description and a reply, as a C client reads them.
//
// The input is the length of the description in two bytes, the description, and the reply. Reading
// a reply gives values or an error. One of the declared type reads without an error, and a copy
// through the handles is the same value.
#include "tables/c_values/value_tree.hpp"
#include "tables/types/description.hpp"
#include "tables/types/description_reader.hpp"
#include "tests/interface/fuzz/table_support.hpp"

namespace raftcs::fuzz {
namespace {

namespace values = tables::values;

void read_all(raftcs_value_t* handle) {
  const raftcs_value_functions_t& with = values::kValueFunctions;
  const int32_t kind = with.get_kind(handle, nullptr);
  if (kind == RAFTCS_KIND_ABSENT || kind == RAFTCS_KIND_NIL) return;
  const tables::Type& type = values::without_optional(*values::value_of(handle)->type);
  if (kind == RAFTCS_KIND_BOOL) with.get_bool(handle, nullptr);
  if (kind == RAFTCS_KIND_INT && type.min < 0) with.get_int(handle, nullptr);
  if (kind == RAFTCS_KIND_INT && type.min == 0) with.get_uint(handle, nullptr);
  if (kind == RAFTCS_KIND_FLOAT) with.get_float(handle, nullptr);
  if (kind == RAFTCS_KIND_STR || kind == RAFTCS_KIND_BYTES)
    with.get_bytes(handle, nullptr, nullptr);
  if (values::has_items(type)) {
    raftcs_value_t* scan = with.scan_range(handle, nullptr, nullptr, 0);
    while (with.next(scan) != 0) read_all(with.field(scan, nullptr));
  }
  for (const tables::Field& field : type.fields) read_all(with.field(handle, field.name.c_str()));
  for (size_t i = 0; kind == RAFTCS_KIND_TUPLE && i < type.parts.size(); ++i)
    read_all(with.field(handle, std::to_string(i).c_str()));
}

// A mutated description can have names or defaults that no service could declare.
bool is_declarable(const tables::Type& type) {
  const std::string text = tables::text_of(type, tables::Detail::stored);
  const Result<tables::Definition> parsed = tables::parse_definition("query m() -> " + text);
  return parsed && tables::text_of(parsed->methods[0].result, tables::Detail::stored) == text;
}

void check_reply(std::string_view input) {
  if (input.size() < 2) return;
  const size_t size = static_cast<uint8_t>(input[0]) << 8 | static_cast<uint8_t>(input[1]);
  if (input.size() <= 2 + size) return;
  const Result<tables::Signature> signature = tables::read_signature(input.substr(2, size), "m");
  if (!signature) return;
  const tables::Type& type = signature->method.result;
  const std::string_view reply = input.substr(2 + size);
  std::string canonical;
  const bool is_valid = canonicalize(type, reply, &canonical).is_ok() && is_declarable(type);
  values::Pool pool;
  values::Value* result = pool.make_root(&type, std::make_unique<values::Root>("result"));
  pool.fail(values::replace(result, is_valid ? canonical : reply));
  read_all(handle_of(result));
  values::Value* copy = values::value_of(result->functions->copy(handle_of(result)));
  if (!is_valid) return;
  ++accepted;
  require(pool.status().is_ok(), "a valid reply cannot be read");
  std::string copied, again;
  tables::Out out(&copied);
  require(values::encode(copy, {}, &out).is_ok() && canonicalize(type, copied, &again).is_ok() &&
              again == canonical,
          "a copy differs from its original");
}

}  // namespace

void make_seeds(const SeedSink& sink) {
  int number = 0;
  for (const TypedSample& sample : typed_samples()) {
    const std::string declaration = "query m(a: " + sample.type + ") -> " + sample.type;
    const std::string description = describe(tables::parse_definition(declaration).value(), "t");
    const std::string size{static_cast<char>(description.size() >> 8),
                           static_cast<char>(description.size())};
    sink("type_" + std::to_string(++number), size + description + sample.value);
  }
}

}  // namespace raftcs::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  raftcs::fuzz::abort_at_failed_checks();
  raftcs::fuzz::check_reply({reinterpret_cast<const char*>(data), size});
  return 0;
}
