// table_tool_fuzz.cpp: a series of the calls of `raftcs table`, each as a query and as a command.
//
// The node runs them in its event loop, and proposes their results. So every result must be one
// that the log accepts, and imported rows must be counted and readable.
#include "table_store/store.hpp"
#include "tables/admin/tool_import.hpp"
#include "tables/admin/tool_reader.hpp"
#include "tables/types/keys.hpp"
#include "tests/interface/fuzz/table_support.hpp"

namespace raftcs::fuzz {
namespace {

constexpr std::string_view kSchema =
    "table t: (str, int) -> {x was y: int, z: list[{w: str = #a178}] = #9190}\n"
    "table u: decimal -> optional[map[str, set[bytes]]]\n";
constexpr tables::Limits kLimits{.transaction_bytes = 2200, .row_bytes = 60};

void check_result(const tables::CallResult& result) {
  require(!result.has_failed && result.app_code >= 0, "the log would refuse this result");
  require(is_one_value(result.reply.view()), "a reply is malformed");
  require(result.app_code == 0 || result.writes.empty(), "a refused call has writes");
  if (result.app_code == 0) ++accepted;
}

void apply_result(const tables::CallResult& result, store::Store* store) {
  require(result.bytes() <= kLimits.transaction_bytes, "a transaction exceeds its limit");
  const auto write = [store](std::string_view key, std::optional<std::string_view> row) {
    require(key != store::kSchemaKey, "a tool has changed the schema");
    return (row ? store->put(key, *row) : store->erase(key)).is_ok();
  };
  require(store::for_each_write(result.writes, write), "the writes cannot be applied");
  store->set_head(store->head() + 1);
}

void check_table(const store::Tree& tree, const tables::Table& table) {
  uint64_t count = 0;
  tree.for_each([&](const store::Row& row) {
    if (!row.key.starts_with(store::key_in(table.space))) return true;
    ++count;
    std::string seen;
    tables::Out out(&seen);
    decode_key(table, row.key, &out);
    require(encode_key(table, seen, tables::KeyUse::whole).is_ok(), "an imported key is invalid");
    seen.clear();
    require(from_stored(table.row, row.value, &out), "a stored row is too large to read");
    std::string canonical;
    require(canonicalize(table.row, seen, &canonical).is_ok(), "an imported row is invalid");
    return true;
  });
  require(count == stored_row_count(tree, table), "the number of rows is wrong");
}

void run_calls(std::string_view input) {
  const auto store = store::Store::create().value();
  require(store->put(store::kSchemaKey, kSchema).is_ok(), "the schema cannot be stored");
  tables::ToolReader reader;
  while (!input.empty()) {
    const std::string call = std::string(tables::kToolMark).append(take_until('\xc1', &input));
    reader.set_tables(store->pin());
    check_result(reader.answer(call, SessionNum(1), Mono()));
    const tables::CallResult result = run_tool_command(store->tree(), call, kLimits);
    check_result(result);
    if (result.app_code == 0) apply_result(result, store.get());
  }
  const std::vector<tables::Table> all = tables::stored_tables(store->tree()).value();
  for (const tables::Table& table : all) check_table(store->tree(), table);
}

std::string call_of(std::string_view verb, const std::vector<std::string>& arguments) {
  std::string call;
  tables::Out(&call).array(1 + arguments.size()).text(verb);
  for (const std::string& argument : arguments) call += argument;
  return call + '\xc1';
}

}  // namespace

void make_seeds(const SeedSink& sink) {
  const std::string nil(tables::kNil);
  const std::string key = "\x92\xa1k\x01";
  const std::string rows =
      "\x93\x93\xa1t" + key + "\x81\xa1y\x05\x93\xa1u\x07\x81\xa1m\x91\xa1n\x93\xa1u\xff\xc0";
  const std::string first = call_of("import", {"\x09", raw("\0"), rows});
  const std::string list = call_of("list", {"\x02"});
  sink("import", first + first + call_of("import", {"\x09", "\x03", rows}));
  sink("forget", first + call_of("forget", {"\x09"}) + first);
  sink("check", call_of("check", {rows}));
  sink("identify", call_of("identify", {rows}));
  sink("get", first + call_of("get", {"\xa1t", key}));
  sink("release", list + call_of("release", {"\x02"}));
  sink("read",
       first + list +
           call_of("read", {"\x02", "\x01", "\xa1t", "\xa1k", key, nil, "\xc2", "\xa0", "\x05"}));
  sink("reverse", first + call_of("read", {"\x02", "\x01", "\xa1u", nil, nil, "\x09", "\xc3",
                                           "\xa0", "\x01"}));
}

}  // namespace raftcs::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  raftcs::fuzz::abort_at_failed_checks();
  raftcs::fuzz::run_calls({reinterpret_cast<const char*>(data), size});
  return 0;
}
