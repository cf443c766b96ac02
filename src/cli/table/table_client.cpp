// table_client.cpp: see table_client.hpp.
#include "cli/table/table_client.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <random>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/value_input.hpp"

namespace tools {

namespace {

std::string tool_call(const std::string& verb, const std::vector<std::string>& arguments) {
  std::string call(kTableToolMark);
  append_count(call, false, 1 + arguments.size());
  put_text(call, verb);
  for (const std::string& argument : arguments) call += argument;
  return call;
}

template <class Kind, class Call>
auto failing_as(const Call& call) {
  try {
    return call();
  } catch (const Denied&) {
    throw;
  } catch (const Failure& failure) {
    throw Kind(failure.exit_code(), failure.what());
  }
}

}  // namespace

uint64_t new_holder() {
  std::random_device random;
  return uint64_t{random()} << 31 | random() | 1;
}

std::string packed_number(uint64_t number) { return msgpack_of_json(number); }

std::string packed_text(std::string_view text) {
  std::string packed;
  put_text(packed, text);
  return packed;
}

std::string packed_key(ValueType type, const std::string& word, bool is_bound) {
  if (type.format == "tuple" && is_bound && !word.starts_with('['))
    return packed_key(type.parts[0], word, false);
  const bool is_word =
      !word.starts_with('"') &&
      (type.kind == ValueType::Kind::string || (type.format == "duration" && !Json::accept(word)) ||
       (type.kind == ValueType::Kind::bytes && !word.starts_with('{')));
  try {
    Json key = is_word ? Json(word) : read_json(word);
    if (is_bound && key.is_array() && key.size() < type.parts.size()) type.parts.resize(key.size());
    ValueInput().convert(type, key, "the key");
    return encode_value(type, key, "the key");
  } catch (const BadJson&) {
    throw Failure(kUsage, "the key " + word + " is not JSON of type " + type.text);
  } catch (const WrongArguments& wrong) {
    throw Failure(kUsage, wrong.what());
  }
}

std::string feed_position_of(const Json& listing) {
  const Json feed = listing.value("feed", Json());
  return feed.is_null() ? "" : feed.at("position").get<std::string>();
}

void report_feed_position(const Json& listing, const std::string& service) {
  if (const std::string position = feed_position_of(listing); !position.empty())
    std::fprintf(stderr, "raftcs: for the later changes, run: raftcs table follow %s --from %s\n",
                 service.c_str(), position.c_str());
}

TableListing::TableListing(Json reply) : document(std::move(reply)) {
  for (const Json& table : document.at("tables"))
    tables.push_back({table.at("name").get<std::string>(), table.at("rows").get<uint64_t>(),
                      parse_stored_type(table.at("key")), parse_stored_type(table.at("row")),
                      table.value("was", std::vector<std::string>())});
}

const StoredTable& TableListing::at(const std::string& name) const {
  std::vector<std::string> names;
  for (const StoredTable& table : tables) {
    if (table.name == name || std::ranges::count(table.former_names, name) != 0) return table;
    names.push_back(table.name);
  }
  if (const Json* found = index(name))
    throw Failure(kUsage, "'" + name + "' is an index of table " + found->value("table", "") +
                              ". Name the table, or use 'raftcs table scan' with --prefix");
  throw Failure(kUsage, "there is no table '" + name + "'; the service has " +
                            (names.empty() ? "none until its code has run" : join(names, ", ")));
}

const Json* TableListing::index(const std::string& name) const {
  if (!document.contains("indexes")) return nullptr;
  for (const Json& each : document.at("indexes"))
    if (each.at("name") == name) return &each;
  return nullptr;
}

const Json* TableListing::index_meant_by(const std::string& name, bool wants_index) const {
  if (!wants_index && std::ranges::count(tables, name, &StoredTable::name) != 0) return nullptr;
  const Json* found = index(name);
  if (found == nullptr && wants_index)
    throw Failure(kUsage, "there is no index '" + name + "'; see 'raftcs table list'");
  return found;
}

// A pinned state is on one member, so all reads go to the leader.
TableClient::TableClient(const Context& context, std::string service)
    : service_(std::move(service)),
      session_(context.endpoint_list(), context.timeout_ms, {"client.reads=leader"}) {
  session_.open();
}

Json TableClient::query(const std::string& verb, const std::vector<std::string>& arguments) {
  return result_of(
      failing_as<Unanswered>([&] { return session_.query(service_, tool_call(verb, arguments)); }));
}

Json TableClient::command(const std::string& verb, const std::vector<std::string>& arguments) {
  return result_of(session_.submit(service_, tool_call(verb, arguments)));
}

void TableClient::start_query(CallWindow& calls, const std::string& verb,
                              const std::vector<std::string>& arguments) const {
  calls.query(service_, tool_call(verb, arguments));
}

void TableClient::start_command(CallWindow& calls, const std::string& verb,
                                const std::vector<std::string>& arguments) const {
  calls.submit(service_, tool_call(verb, arguments));
}

Json TableClient::result_of(const raftcs::Event& reply) const {
  if (reply.status() == RAFTCS_ERR_TOO_LARGE)
    throw TableRefusal(RAFTCS_ERR_TOO_LARGE, 0, std::string(reply.text()));
  const auto check = [&] { expect_ok(reply, "the tables of " + service_); };
  if (reply.status() == RAFTCS_ERR_NOT_FOUND) failing_as<NoSuchService>(check);
  reply.status() == RAFTCS_ERR_UNSUPPORTED ? check() : failing_as<Unanswered>(check);
  std::optional<Json> result = json_of_msgpack(reply.data(), BytesAs::object);
  if (result && reply.app_code() == 0) return std::move(*result);
  if (reply.app_code() == -RAFTCS_ERR_MALFORMED)
    throw TableRefusal(
        RAFTCS_ERR_MALFORMED, 0,
        "the leader does not understand this command; it may run an earlier release");
  if (result && result->is_array() && result->size() == 2 && result->front().is_number_unsigned())
    throw TableRefusal(-reply.app_code(), result->front().get<uint64_t>(), cell_of(result->back()));
  throw Failure(kFailed, "service " + service_ + " is not a table service");
}

TableListing TableClient::list(uint64_t holder) {
  return TableListing(query("list", {packed_number(holder)}));
}

TablePage TableClient::read(uint64_t holder, const TableListing& state, const StoredTable& table,
                            const TableRange& range, const std::string& after, uint64_t limit) {
  if (interrupted()) throw Failure(kFailed, "interrupted");
  return page_of(table, read_reply(holder, state, table, range, after, limit));
}

Json TableClient::read_reply(uint64_t holder, const TableListing& state, const StoredTable& table,
                             const TableRange& range, const std::string& after, uint64_t limit) {
  std::string last;
  put_blob(last, after);
  const bool is_index = !range.index.empty();
  return query(is_index ? "read_index" : "read",
               {packed_number(holder), msgpack_of_json(state.document.at("state")),
                packed_text(is_index ? range.index : table.name), range.prefix, range.start,
                range.stop, msgpack_of_json(range.is_reverse), last, packed_number(limit)});
}

TablePage page_of(const StoredTable& table, const Json& reply) {
  TablePage page;
  for (const Json& each : reply.at(0))
    page.rows.emplace_back(escape_controls(json_text(table.key, each.at(0))),
                           escape_controls(json_text(table.row, each.at(1))));
  page.after = key_after_page(reply);
  return page;
}

std::optional<std::string> key_after_page(const Json& reply) {
  if (reply.at(1).is_null()) return std::nullopt;
  return from_base64(reply[1].at("base64").get<std::string>());
}

void TableClient::release(uint64_t holder) noexcept {
  try {
    query("release", {packed_number(holder)});
  } catch (const std::exception&) {
    return;
  }
}

RowProgress::RowProgress(const std::string& label, uint64_t total)
    : label_(label), total_(total), bar_(label, total) {}

void RowProgress::update(uint64_t done) {
  constexpr int64_t kLineEveryMs = 2000;
  bar_.update(done);
  if (isatty(STDERR_FILENO) == 1 || mono_ms() - printed_ms_ < kLineEveryMs) return;
  printed_ms_ = mono_ms();
  std::fprintf(stderr, "%s: %s of %s rows\n", label_.c_str(), std::to_string(done).c_str(),
               std::to_string(total_).c_str());
}

}  // namespace tools
