// tables.cpp: each command is an SQL statement, or several with ';' between; a query gives the
// first column of what it selects.
#include <optional>

#include "raftcs_sqlite.hpp"

class Tables : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.tables", .flags = RAFTCS_SM_ON_DISK};

  void begin() override { db_.emplace(files(), raftcs_sm::Sqlite::Revision::kFirst); }
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    const std::string refused = db_->run(command, [&] {
      for (size_t at = 0; at <= command.data.size();) {
        const size_t end = std::min(command.data.find(';', at), command.data.size());
        if (end > at) db_->exec(std::string(command.data.substr(at, end - at)));
        at = end + 1;
      }
    });
    answer.reply(refused.empty() ? 0 : 1, refused);
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    std::string rows;
    const std::string refused = db_->run(query, [&] {
      sqlite3_stmt* made = nullptr;
      db_->check(sqlite3_prepare_v2(db_->c(), query.data.data(),
                                    static_cast<int>(query.data.size()), &made, nullptr));
      int code = made == nullptr ? SQLITE_DONE : sqlite3_step(made);
      for (; code == SQLITE_ROW; code = sqlite3_step(made)) {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(made, 0));
        rows += std::string(text == nullptr ? "null" : text) + "\n";
      }
      sqlite3_finalize(made);
      db_->check(code);
    });
    answer.reply(refused.empty() ? 0 : 1, refused.empty() ? rows : refused);
  }

 private:
  std::optional<raftcs_sm::Sqlite> db_;
};
RAFTCS_PLUGIN("tables", "1.0.0", "example.org", "MIT", Tables)
