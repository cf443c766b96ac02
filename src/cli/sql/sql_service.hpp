// sql_service.hpp: a client for the org.raftcs.sql service (plugins/sql/README.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/context.hpp"

namespace tools {

// The string values for a statement's placeholders. nullopt is NULL.
using SqlParameters = std::vector<std::optional<std::string>>;

// Packs a statement for the service. Without `sql`, it reuses the previous statement's text.
std::string pack_sql(std::optional<std::string_view> sql, const SqlParameters& parameters = {});

struct SqlResult {
  std::vector<std::string> columns;  // empty if the statement returns no rows
  Json rows = Json::array();
  int64_t changes = 0;
  int64_t last_id = 0;
  Json next;         // where the next part begins, if there is one
  size_t bytes = 0;  // the size of the whole reply
  void append(SqlResult&& part);
};

// The service refused, so nothing has changed.
class SqlRefusal : public Failure {
 public:
  enum Why : int32_t {
    kCommandTooLarge = 0,  // exceeds the servers' payload limit; not one of the service's codes
    kRefused = 1,
    kConflict = 2,
    kChanged = 3,
    kMalformed = 4,
    kReplyTooLarge = 5,
    kTooMuchWork = 6,
  };
  SqlRefusal(int32_t why, size_t statement, const std::string& text, int64_t code = 0)
      : Failure(kFailed, text), why_(why), statement_(statement), code_(code) {}
  int32_t why() const { return why_; }
  // The index of the refused statement among those sent, or kEnd if the commit failed, as it does
  // for a deferred foreign key.
  size_t statement() const { return statement_; }
  static constexpr size_t kEnd = SIZE_MAX;
  int64_t code() const { return code_; }  // SQLite's result code

 private:
  int32_t why_;
  size_t statement_;
  int64_t code_;
};

Failure no_such_service(const std::string& name, std::string_view text);

// The time and seed that determine 'now' and random().
struct SqlMoment {
  int64_t time_ms = 0;
  int64_t seed = 0;
};
SqlMoment new_moment();

SqlResult result_of(Json& packed);

class SqlService {
 public:
  SqlService(const Context& context, std::string name, const Freshness& fresh = {});

  // These run packed statements and return one result for each. They throw SqlRefusal.
  std::vector<SqlResult> run_command(const std::string* statements, size_t count);
  std::vector<SqlResult> run_query(const std::string* statements, size_t count,
                                   const Json& from = {});
  // Sends a raw command or a linearizable query, and returns the reply whatever its app code.
  raftcs::Event send(std::string_view payload, bool is_command);
  raftcs::Event read(std::string_view query);  // as fresh as the user has asked for
  // Decodes the reply to `count` statements that follow `before` others. Throws SqlRefusal.
  Json unpacked(const raftcs::Event& reply, size_t before, size_t count) const;
  // Runs a query with a small result, and returns all its rows.
  Json rows_of(std::string_view sql, const SqlParameters& parameters = {});

  // Prepends this statement to all later commands, replacing any setting of the same name. Commands
  // share no state, but users expect them to behave like one connection.
  void keep_setting(const std::string& setting, std::string_view sql) { settings_[setting] = sql; }
  void keep_last_id(int64_t last_id);  // carries last_insert_rowid() over to later commands
  static constexpr const char* kLastId = "last_insert_rowid";
  const std::map<std::string, std::string>& settings() const { return settings_; }

  // Sets the idempotency key of the next command.
  void name_command(const std::string& name) { command_name_ = name; }

  void disconnect() { session_.reset(); }  // the next call opens a new session

  const std::string& name() const { return name_; }

 private:
  Session& session();
  std::string run_of(const std::string* statements, size_t count, const Json& from) const;
  void expect_reply(const raftcs::Event& reply) const;
  std::vector<SqlResult> results_of(const raftcs::Event& reply, size_t count) const;

  const Context& context_;
  std::string name_;
  Freshness fresh_;
  std::string command_name_;
  std::map<std::string, std::string> settings_;
  SqlMoment moment_;  // shared by all parts of one result
  std::optional<Session> session_;
};

}  // namespace tools
