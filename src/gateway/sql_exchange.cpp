// sql_exchange.cpp: see sql_exchange.hpp.
#include "gateway/sql_exchange.hpp"

#include <strings.h>

#include <cctype>
#include <cstdlib>
#include <optional>
#include <set>
#include <utility>

#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/text.hpp"

namespace gateway {

namespace {

constexpr size_t kStatementsMax = 10'000;
constexpr size_t kResultBytesMax = 16 << 20;

Answer bad_request(const std::string& sentence) { return problem(400, sentence); }

bool pack_value(std::string& out, const Json& value) {
  if (value.is_null()) {
    tools::put_nil(out);
  } else if (value.is_boolean()) {
    tools::put_integer(out, value.get<bool>() ? 1 : 0);
  } else if (value.is_number_integer()) {
    tools::put_integer(out, value.get<int64_t>());
  } else if (value.is_number_float()) {
    tools::put_real(out, value.get<double>());
  } else if (value.is_string()) {
    tools::put_text(out, value.get_ref<const std::string&>());
  } else {
    const bool is_bytes = value.is_object() && value.size() == 1 && value.contains("base64") &&
                          value["base64"].is_string();
    const auto bytes =
        is_bytes ? tools::from_base64(value["base64"].get_ref<const std::string&>()) : std::nullopt;
    if (!bytes) return false;
    tools::put_blob(out, *bytes);
  }
  return true;
}

bool pack_arguments(std::string& out, const Json& args) {
  if (!args.is_array() && !args.is_object()) return false;
  args.is_array() ? tools::put_array(out, args.size()) : tools::put_map(out, args.size());
  for (const auto& [name, value] : args.items()) {
    if (args.is_object()) tools::put_text(out, name);
    if (!pack_value(out, value)) return false;
  }
  return true;
}

// BEGIN, COMMIT and savepoints.
bool is_about_transactions(const std::string& sql) {
  raftcs_sql_text_t first{};
  first.struct_size = sizeof first;
  return raftcs_sql_first_statement(sql.data(), sql.size(), &first) == RAFTCS_OK &&
         first.kind >= RAFTCS_SQL_KIND_BEGIN;
}

std::optional<Answer> pack_statement(std::string& out, const Json& statement) {
  if (!statement.is_object() || !statement.contains("sql") || !statement["sql"].is_string())
    return bad_request("A statement is {\"sql\": \"...\", \"args\": [...]}; args may be left out.");
  for (const auto& [name, value] : statement.items())
    if (name != "sql" && name != "args")
      return bad_request("A statement has sql and args, and nothing called '" + name + "'.");
  const auto& sql = statement["sql"].get_ref<const std::string&>();
  if (is_about_transactions(sql))
    return bad_request(
        "One request is one transaction: leave out BEGIN, COMMIT and savepoints, and "
        "send all its statements as one array.");
  tools::put_array(out, 2);
  tools::put_text(out, sql);
  if (!pack_arguments(out, statement.value("args", Json::array())))
    return bad_request(
        "args is an array, or an object with the names of parameters. Its values are null, "
        "booleans, numbers, strings and {\"base64\": \"...\"}.");
  return std::nullopt;
}

// Interprets a PRAGMA's value as a boolean, the way SQLite does.
bool turns_on(const raftcs_sql_text_t& setting) {
  std::string value(setting.name + setting.name_len, setting.text + setting.text_len);
  value.erase(0, value.find_first_of("=("));
  std::erase_if(value, [](unsigned char c) { return std::isalnum(c) == 0; });
  for (const char* yes : {"on", "yes", "true"})
    if (strcasecmp(value.c_str(), yes) == 0) return true;
  return std::strtol(value.c_str(), nullptr, 10) != 0;
}

// A setting that differs from its default and precedes no statement is meant for later requests,
// which would run without it.
std::optional<Answer> refuse_unused_setting(const Json& request) {
  std::set<std::string> unused;
  const auto read = [&](const Json& statement) {
    raftcs_sql_text_t one{};
    one.struct_size = sizeof one;
    for (std::string_view rest = statement["sql"].get_ref<const std::string&>();
         raftcs_sql_first_statement(rest.data(), rest.size(), &one) == RAFTCS_OK &&
         one.text_len > 0;
         rest.remove_prefix(one.behind)) {
      if (one.kind != RAFTCS_SQL_KIND_SETTING) {
        if (one.text_len < 6 || strncasecmp(one.text, "pragma", 6) != 0) unused.clear();
        continue;
      }
      std::string name(one.name, one.name_len);
      for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      unused.erase(name);
      if (turns_on(one) != (name == "foreign_keys")) unused.insert(name);
    }
  };
  if (!request.is_array()) {
    read(request);
  } else {
    for (const Json& statement : request) read(statement);
  }
  if (unused.empty()) return std::nullopt;
  return bad_request("PRAGMA " + *unused.begin() +
                     " lasts only for this request, and no statement follows it. Send it in one "
                     "array with the statements that need it.");
}

// [columns, rows, changes, last_id], of which the names of the columns are enough.
Json readable(Json& packed) {
  Json result;
  result["columns"] = Json::array();
  for (Json& column : packed.at(0)) result["columns"].push_back(std::move(column.at(0)));
  result["rows"] = std::move(packed.at(1));
  result["changes"] = std::move(packed.at(2));
  result["last_id"] = std::move(packed.at(3));
  return result;
}

}  // namespace

std::variant<std::string, Answer> packed_statements(const Json& request) {
  const size_t count = request.is_array() ? request.size() : 1;
  if (count == 0 || count > kStatementsMax)
    return bad_request("A request has from 1 to 10,000 statements.");
  std::string out;
  tools::put_array(out, count);
  if (!request.is_array()) {
    if (auto wrong = pack_statement(out, request)) return std::move(*wrong);
    return out;
  }
  for (const Json& statement : request)
    if (auto wrong = pack_statement(out, statement)) return std::move(*wrong);
  return out;
}

SqlExchange::Next SqlExchange::begin(std::string_view body, Repetition repetition) {
  auto parsed = parse_json(body);
  if (const auto* wrong = std::get_if<std::string>(&parsed)) return bad_request(*wrong + ".");
  const Json& request = std::get<Json>(parsed);
  auto packed = packed_statements(request);
  if (auto* wrong = std::get_if<Answer>(&packed)) return std::move(*wrong);
  if (auto wrong = refuse_unused_setting(request)) return std::move(*wrong);
  statements_ = std::get<std::string>(std::move(packed));
  is_list_ = request.is_array();
  repetition_ = repetition;
  raftcs_sql_protocol_t* made = nullptr;
  if (const raftcs_status_t status = raftcs_sql_protocol_create(nullptr, &made);
      status != RAFTCS_OK)
    return after(status);
  protocol_.reset(made);
  turn_.struct_size = sizeof turn_;
  return after(raftcs_sql_protocol_run(made, statements_.data(), statements_.size(), &turn_));
}

SqlExchange::Next SqlExchange::answered(const Reply& reply) {
  return after(raftcs_sql_protocol_answer(
      protocol_.get(), reply.status, static_cast<int32_t>(reply.outcome), reply.app_code,
      reply.data.data(), reply.data.size(), std::string(reply.text).c_str(), &turn_));
}

SqlExchange::Next SqlExchange::after(raftcs_status_t status) {
  if (status != RAFTCS_OK)
    return failure({.status = status, .outcome = raftcs::Outcome::kNotApplied}, repetition_);
  if (turn_.next == RAFTCS_SQL_NEXT_DONE) return finish();
  // Only a wait for the write lock sends another command. The HTTP client does the waiting.
  if (turn_.next == RAFTCS_SQL_NEXT_COMMAND && std::exchange(has_sent_command_, true))
    return problem(503, "The database is locked by a transaction. Send it again.", "not_applied");
  // The payload contains the time, so a retry is recognized by its statements alone.
  return Message{std::string(static_cast<const char*>(turn_.data), turn_.data_len),
                 turn_.next == RAFTCS_SQL_NEXT_QUERY, statements_};
}

SqlExchange::Next SqlExchange::finish() {
  if (turn_.code != RAFTCS_SQL_OK) return failed();
  size_ += turn_.data_len;
  if (size_ > kResultBytesMax)  // only a query has so much
    return problem(413, "The result is larger than 16 MiB. Ask for less at once, with LIMIT.");
  if (!keep_results())
    return problem(500, "The request ran, but the reply is not from an SQL service.", "done");
  if (has_more_) return after(raftcs_sql_protocol_more(protocol_.get(), more_of_, &turn_));
  return Answer{.type = kJsonType, .body = text_of(is_list_ ? results_ : results_[0]) + "\n"};
}

bool SqlExchange::keep_results() {
  std::string all;
  tools::put_array(all, turn_.count);
  all.append(static_cast<const char*>(turn_.data), turn_.data_len);
  auto packed = tools::json_of_msgpack(all, tools::BytesAs::object);
  if (!packed || packed->empty()) return false;
  has_more_ = false;
  for (Json& each : *packed) {
    if (!each.is_array() || each.size() < 4) return false;
    has_more_ = each.size() > 4;
    Json result = readable(each);
    if (more_of_ == 0) {
      results_.push_back(std::move(result));
    } else {
      for (Json& row : result["rows"]) results_.back()["rows"].push_back(std::move(row));
    }
  }
  if (more_of_ == 0) more_of_ = turn_.result + turn_.count - 1;
  return true;
}

Answer SqlExchange::failed() const {
  if (turn_.code < 0)
    return failure({.status = turn_.code,
                    .outcome = static_cast<raftcs::Outcome>(turn_.outcome),
                    .text = turn_.text},
                   repetition_);
  if (turn_.code == RAFTCS_SQL_CONFLICT)
    return problem(503, std::string(turn_.text) + ". Send it again.", "not_applied");
  const std::string which =
      is_list_ ? "Statement " + std::to_string(turn_.statement + 1) + ": " : "";
  return refusal(409, which + turn_.text, turn_.code);
}

}  // namespace gateway
