// sql_verbs.hpp: the verbs of sql.txt for C++, on raftcs_sql.h; runner.py lists them.
#pragma once

#include <cinttypes>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "raftcs_sql.h"

struct SqlRefused {
  int code;
  int outcome;
};

class SqlVerbs {
 public:
  using Words = std::vector<std::string>;
  using Decode = std::string (*)(const std::string&);
  using Encode = std::string (*)(std::string_view);

  SqlVerbs(Decode decode, Encode encode) : decode_(decode), encode_(encode) {}
  SqlVerbs(const SqlVerbs&) = delete;
  SqlVerbs& operator=(const SqlVerbs&) = delete;
  ~SqlVerbs() { close(); }

  void close() {
    for (const auto& [name, changes] : followers_) raftcs_sql_finalize(changes);
    followers_.clear();
    for (const auto& [name, db] : databases_) raftcs_sql_close(db);
    databases_.clear();
  }

  std::string open(raftcs_client_t* client, const Words& words) {
    raftcs_sql_t* db = nullptr;
    raftcs_sql_open_client(client, words.size() > 1 ? words[1].c_str() : nullptr, &db);
    databases_[words[0]] = db;
    return "";
  }

  std::string run(const Words& words) {
    size_t at = 1;
    while (at < words.size() && words[at] != ";") ++at;
    raftcs_sql_t* db = databases_.at(words[0]);
    Statement one(db, text({words.begin() + 1, words.begin() + static_cast<std::ptrdiff_t>(at)}));
    for (size_t i = at + 1; i < words.size(); ++i)
      check(db, bind(one.made, static_cast<int>(i - at), words[i]));
    const std::string rows = rows_of(db, one.made, SIZE_MAX);
    if (raftcs_sql_column_count(one.made) > 0) return rows.empty() ? "none" : rows;
    return "changes " + std::to_string(raftcs_sql_changes(db));
  }
  std::string named(const Words& words) {
    raftcs_sql_t* db = databases_.at(words[1]);
    check(db, raftcs_sql_name(db, words[0].c_str()));
    return run({words.begin() + 1, words.end()});
  }
  std::string first(const Words& words) {
    raftcs_sql_t* db = databases_.at(words[0]);
    Statement one(db, text({words.begin() + 1, words.end()}));
    return rows_of(db, one.made, 1);
  }
  std::string count(const Words& words) {
    raftcs_sql_t* db = databases_.at(words[0]);
    Statement one(db, text({words.begin() + 1, words.end()}));
    int64_t rows = 0, sum = 0;
    for (; check(db, raftcs_sql_step(one.made)) == RAFTCS_SQL_ROW; ++rows)
      sum += raftcs_sql_column_int64(one.made, 0);
    return std::to_string(rows) + " " + std::to_string(sum);
  }
  std::string id(const Words& words) {
    return std::to_string(raftcs_sql_last_insert_rowid(databases_.at(words[0])));
  }
  // Joins the statements between BEGIN and COMMIT, so that they are sent as one command.
  std::string together(const Words& words) {
    raftcs_sql_t* db = databases_.at(words[0]);
    Words statements(words.begin() + 1, words.end());
    for (std::string& word : statements)
      if (word == "|") word = ";";
    check(db, raftcs_sql_batch(db, text(statements).c_str()));
    return "";
  }
  std::string exec(const Words& words, const char* sql) {
    raftcs_sql_t* db = databases_.at(words[0]);
    check(db, raftcs_sql_exec(db, sql, nullptr, nullptr, nullptr));
    return "";
  }
  std::string add(const Words& words) {
    raftcs_sql_t* db = databases_.at(words[0]);
    for (int i = std::stoi(words[1]); i > 0;)
      if (check_conflict(db, raftcs_sql_transaction(db, add_one, nullptr))) --i;
    return "";
  }

  std::string follow(const Words& words) {
    std::vector<const char*> tables;
    for (size_t i = 2; i < words.size(); ++i) tables.push_back(words[i].c_str());
    tables.push_back(nullptr);
    const int64_t since = words[1] == "-" ? -1 : std::stoll(words[1]);
    raftcs_sql_t* db = databases_.at(words[0]);
    check(db, raftcs_sql_follow(db, tables.data(), since, &followers_[words[0]]));
    return "";
  }
  std::string unfollow(const Words& words) {
    raftcs_sql_finalize(std::exchange(followers_[words[0]], nullptr));
    return "";
  }
  std::string told(const Words& words) {
    const raftcs_sql_change_t change = next_change(words[0]);
    if (change.kind == RAFTCS_SQL_CHANGE_LOST) return "lost";
    raftcs_sql_stmt_t* stmt = followers_.at(words[0]);
    std::string row;
    for (int i = 0; i < raftcs_sql_column_count(stmt); ++i)
      row += (i > 0 ? "," : "") + (raftcs_sql_column_name(stmt, i) + ("=" + value_of(stmt, i)));
    const char* const kinds[] = {"none", "insert", "update", "delete"};
    return std::string(kinds[change.kind]) + " " + change.table + " " + row + " " +
           std::to_string(change.version) + (change.version == change.last ? " end" : " more");
  }
  std::string told_all(const Words& words) {
    int64_t first = 0, last = 0;
    for (int i = 0; i < std::stoi(words[1]); ++i) {
      next_change(words[0]);
      raftcs_sql_stmt_t* stmt = followers_.at(words[0]);
      int at = 0;
      while (std::string_view(raftcs_sql_column_name(stmt, at)) != "n") ++at;
      const int64_t n = raftcs_sql_column_int64(stmt, at);
      if (i == 0) first = n;
      if (i > 0 && n != last + 1) return "not in order: " + std::to_string(n);
      last = n;
    }
    return std::to_string(first) + " " + std::to_string(last);
  }

 private:
  raftcs_sql_change_t next_change(const std::string& name) {
    raftcs_sql_stmt_t* stmt = followers_.at(name);
    int code = RAFTCS_SQL_BUSY;
    while (code == RAFTCS_SQL_BUSY) code = raftcs_sql_step(stmt);  // no change yet
    check(databases_.at(name), code);
    raftcs_sql_change_t change = {};
    change.struct_size = sizeof change;
    check(databases_.at(name), raftcs_sql_change(stmt, &change));
    return change;
  }

  struct Statement {
    Statement(raftcs_sql_t* db, const std::string& sql) {
      check(db, raftcs_sql_prepare(db, sql.c_str(), -1, &made, nullptr));
    }
    Statement(const Statement&) = delete;
    Statement& operator=(const Statement&) = delete;
    ~Statement() { raftcs_sql_finalize(made); }
    raftcs_sql_stmt_t* made = nullptr;
  };

  static int check(raftcs_sql_t* db, int code) {
    if (code == RAFTCS_SQL_OK || code == RAFTCS_SQL_ROW || code == RAFTCS_SQL_DONE) return code;
    throw SqlRefused{raftcs_sql_extended_errcode(db), raftcs_sql_outcome(db)};
  }
  // Thirty attempts may not be enough when many clients increment one counter.
  static bool check_conflict(raftcs_sql_t* db, int code) {
    if (code == RAFTCS_SQL_CONFLICT) return false;
    check(db, code);
    return true;
  }
  static int add_one(raftcs_sql_t* db, void*) {
    raftcs_sql_stmt_t* stmt = nullptr;
    int code = raftcs_sql_prepare(db, "select n from counter", -1, &stmt, nullptr);
    if (code == RAFTCS_SQL_OK) code = raftcs_sql_step(stmt);
    const int64_t n = raftcs_sql_column_int64(stmt, 0);
    raftcs_sql_finalize(stmt);
    if (code != RAFTCS_SQL_ROW) return code;
    code = raftcs_sql_prepare(db, "update counter set n = ?", -1, &stmt, nullptr);
    if (code != RAFTCS_SQL_OK) return code;
    raftcs_sql_bind_int64(stmt, 1, n + 1);
    code = raftcs_sql_step(stmt);
    raftcs_sql_finalize(stmt);
    return code == RAFTCS_SQL_DONE ? 0 : code;
  }

  std::string text(const Words& words) const {
    std::string out;
    for (const std::string& word : words) out += (out.empty() ? "" : " ") + decode_(word);
    return out;
  }

  int bind(raftcs_sql_stmt_t* stmt, int i, std::string word) const {
    const size_t equals = word.find('=');
    if (equals != std::string::npos) {
      for (const char sign : {':', '@', '$'})
        if (const int found =
                raftcs_sql_bind_parameter_index(stmt, (sign + word.substr(0, equals)).c_str()))
          i = found;
      word = word.substr(equals + 1);
    }
    if (word == "-") return raftcs_sql_bind_null(stmt, i);
    const std::string value = decode_(word.substr(2));
    const int size = static_cast<int>(value.size());
    if (word[0] == 'i') return raftcs_sql_bind_int64(stmt, i, std::stoll(value));
    if (word[0] == 'r') return raftcs_sql_bind_double(stmt, i, std::stod(value));
    return (word[0] == 't'
                ? raftcs_sql_bind_text(stmt, i, value.data(), size, RAFTCS_SQL_TRANSIENT)
                : raftcs_sql_bind_blob(stmt, i, value.data(), size, RAFTCS_SQL_TRANSIENT));
  }

  std::string rows_of(raftcs_sql_t* db, raftcs_sql_stmt_t* stmt, size_t limit) const {
    std::string rows;
    while (limit-- > 0 && check(db, raftcs_sql_step(stmt)) == RAFTCS_SQL_ROW) {
      rows += rows.empty() ? "" : " ";
      for (int i = 0; i < raftcs_sql_column_count(stmt); ++i)
        rows += (i > 0 ? "," : "") + value_of(stmt, i);
    }
    return rows;
  }
  std::string value_of(raftcs_sql_stmt_t* stmt, int i) const {
    const int type = raftcs_sql_column_type(stmt, i);
    if (type == RAFTCS_SQL_NULL) return "-";
    const auto* const text = reinterpret_cast<const char*>(raftcs_sql_column_text(stmt, i));
    const std::string_view value(text, static_cast<size_t>(raftcs_sql_column_bytes(stmt, i)));
    if (type == RAFTCS_SQL_INTEGER) return "i:" + std::string(value);
    if (type == RAFTCS_SQL_FLOAT) return "r:" + std::string(value);
    return (type == RAFTCS_SQL_TEXT ? "t:" : "b:") + encode_(value);
  }

  Decode decode_;
  Encode encode_;
  std::map<std::string, raftcs_sql_t*> databases_;
  std::map<std::string, raftcs_sql_stmt_t*> followers_;
};
