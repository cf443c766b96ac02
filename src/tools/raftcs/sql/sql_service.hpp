// sql_service.hpp: the service org.raftcs.sql, as plugins/sql/README.md describes it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftcs/context.hpp"

namespace tools {

// Texts for the question marks of a statement; without a value: NULL.
using SqlParameters = std::vector<std::optional<std::string>>;

// A statement as the service reads it. Without a text it has that of the one before.
std::string pack_sql(std::optional<std::string_view> sql, const SqlParameters& parameters = {});

struct SqlResult {
  std::vector<std::string> columns;  // none: the statement gives no rows
  Json rows = Json::array();
  int64_t changes = 0;
  int64_t last_id = 0;
  Json next;         // where the next part begins, if there is one
  size_t bytes = 0;  // of the whole answer
  void append(SqlResult&& part);
};

// The service refused, so nothing has changed.
class SqlRefusal : public Failure {
 public:
  enum Why : int32_t {
    kCommandTooLarge = 0,  // the servers', and not the service's
    kRefused = 1,
    kConflict = 2,
    kChanged = 3,
    kReplyTooLarge = 5,
    kTooMuchWork = 6,
  };
  SqlRefusal(int32_t why, size_t statement, const std::string& text, int64_t code = 0)
      : Failure(kFailed, text), why_(why), statement_(statement), code_(code) {}
  int32_t why() const { return why_; }
  // Which of those sent, from 0. kEnd: the end of the transaction, as for deferred foreign keys.
  size_t statement() const { return statement_; }
  static constexpr size_t kEnd = SIZE_MAX;
  int64_t code() const { return code_; }  // SQLite's

 private:
  int32_t why_;
  size_t statement_;
  int64_t code_;
};

Failure no_such_service(const std::string& name, std::string_view text);

// What 'now' and random() are.
struct SqlMoment {
  int64_t time_ms = 0;
  int64_t seed = 0;
};

SqlResult result_of(Json& packed);

class SqlService {
 public:
  SqlService(const Context& context, std::string name, const Freshness& fresh = {});

  // Packed statements, and a result for each. These throw SqlRefusal.
  std::vector<SqlResult> run_command(const std::string* statements, size_t count);
  std::vector<SqlResult> run_query(const std::string* statements, size_t count,
                                   const Json& from = {});
  // Another command, or a query that sees all: the reply, whatever its app code.
  raftcs::Event send(std::string_view payload, bool is_command);
  // All rows of a small result.
  Json rows_of(std::string_view sql, const SqlParameters& parameters = {});

  // Prepends this statement to all later commands, replacing any setting of the same name. Commands
  // share no state, but users expect them to behave like one connection.
  void keep_setting(const std::string& setting, std::string_view sql) { settings_[setting] = sql; }
  void keep_last_id(int64_t last_id);  // likewise, for last_insert_rowid()
  static constexpr const char* kLastId = "last_insert_rowid";
  const std::map<std::string, std::string>& settings() const { return settings_; }

  // Sets the idempotency key of the next command.
  void name_command(const std::string& name) { command_name_ = name; }

  void disconnect() { session_.reset(); }  // until the next call

  const std::string& name() const { return name_; }

 private:
  Session& session();
  std::string run_of(const std::string* statements, size_t count, const Json& from) const;
  void expect_reply(const raftcs::Event& reply) const;
  Json unpacked(const raftcs::Event& reply, size_t before, size_t count) const;
  std::vector<SqlResult> results_of(const raftcs::Event& reply, size_t count) const;

  const Context& context_;
  std::string name_;
  Freshness fresh_;
  std::string command_name_;
  std::map<std::string, std::string> settings_;
  SqlMoment moment_;  // the parts of a result have the same
  std::optional<Session> session_;
};

}  // namespace tools
