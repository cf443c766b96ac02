// sql_script.cpp: see sql_script.hpp.
#include "cli/sql/sql_script.hpp"

#include <algorithm>
#include <utility>

#include "cli/sql/sql_batches.hpp"
#include "cli/sql/sql_output.hpp"

namespace tools {

namespace {

constexpr size_t kHeldBytesMax = 16 << 20;
constexpr int kReadsMax = 10;

[[noreturn]] void refuse_script(const Statement& statement, const std::string& why) {
  throw Failure(kUsage, "line " + std::to_string(statement.line) + ": " + why);
}

std::string counted(int64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

// Returns an error prefix such as "statement 3, line 12: ".
std::string place_of(const std::vector<Statement>& statements, size_t i) {
  if (statements.size() < 2 || i >= statements.size()) return {};
  return "statement " + std::to_string(i + 1) + ", line " + std::to_string(statements[i].line) +
         ": ";
}

// Describes what took effect in a script that failed at the command starting with `begun`.
std::string effect_of(const std::vector<Statement>& statements, size_t begun, bool has_changed,
                      bool is_unknown) {
  if (statements.size() < 2 || begun >= statements.size()) return {};
  const std::string line = "line " + std::to_string(statements[begun].line);
  if (!has_changed) return is_unknown ? "" : ". Nothing has changed";
  return ". Everything before " + line + " has taken effect" +
         (is_unknown ? "" : ", and nothing from there on");
}

}  // namespace

std::vector<ScriptPart> parts_of(const std::vector<Statement>& statements) {
  const bool is_reading = std::all_of(statements.begin(), statements.end(), [](const Statement& s) {
    return s.kind == StatementKind::kQuery;
  });
  std::vector<ScriptPart> parts;
  const Statement* begun = nullptr;
  for (size_t i = 0; i < statements.size(); ++i) {
    const Statement& statement = statements[i];
    if (statement.text.starts_with('.'))
      refuse_script(statement, "dot commands are for the shell, not for scripts");
    switch (statement.kind) {
      case StatementKind::kBegin:
        if (begun != nullptr) refuse_script(statement, "BEGIN within a transaction");
        begun = &statement;
        parts.push_back({i + 1, i + 1, true, true});
        break;
      case StatementKind::kCommit:
      case StatementKind::kRollback:
        if (begun == nullptr) refuse_script(statement, "no transaction has begun here");
        begun = nullptr;
        // A block that rolls back runs as a query, because a query's writes are discarded.
        if (statement.kind == StatementKind::kRollback) parts.back().is_query = true;
        break;
      case StatementKind::kSetting:
      case StatementKind::kQuery:
      case StatementKind::kCommand: {
        const bool goes_on =
            begun != nullptr || (!is_reading && !parts.empty() && !parts.back().is_together);
        if (!goes_on) parts.push_back({i, i, true, false});
        parts.back().end = i + 1;
        if (statement.kind == StatementKind::kCommand) parts.back().is_query = false;
        break;
      }
    }
  }
  if (begun != nullptr) refuse_script(*begun, "the transaction that begins here has no COMMIT");
  std::erase_if(parts, [](const ScriptPart& part) { return part.first == part.end; });
  return parts;
}

void keep_settings(SqlService& service, const std::vector<Statement>& statements, size_t first,
                   size_t end, bool is_block) {
  for (size_t i = first; i < end; ++i) {
    if (statements[i].kind != StatementKind::kSetting) continue;
    const std::string name = setting_of(statements[i].text);
    // SQLite ignores foreign_keys between BEGIN and COMMIT, so it must not outlast the block.
    if (!is_block || name != "foreign_keys") service.keep_setting(name, statements[i].text);
  }
}

void SqlRunner::print(const SqlResult& result, After after) const {
  if (!result.columns.empty()) {
    write_out(SqlOutput(context_.output, result.columns).add(result.rows), after);
  } else if (context_.json()) {
    print_json({{"changes", result.changes}, {"last_id", result.last_id}}, after);
  } else if (prints_changes_ && result.changes > 0) {
    write_out(counted(result.changes, "row") + " changed\n", after);
  }
}

// Large results arrive in parts. They are buffered until complete or too large, so that they can be
// read again if the database changes meanwhile.
void SqlRunner::query(const std::vector<std::string>& packed) {
  std::vector<SqlResult> held;
  std::optional<SqlOutput> output;  // set once part of the last result has been printed
  for (int reads = 1; reads <= kReadsMax;) {
    try {
      auto results = service_.run_query(packed.data(), packed.size(),
                                        held.empty() ? Json() : held.back().next);
      if (held.empty())
        held = std::move(results);
      else
        held.back().append(std::move(results.back()));
    } catch (const SqlRefusal& refusal) {
      if (refusal.why() != SqlRefusal::kChanged) throw;
      if (output)
        throw Failure(kFailed, "the database changed during the query, so these are not all rows");
      held.clear();
      ++reads;
      continue;
    }
    SqlResult& last = held.back();
    const bool is_end = last.next.is_null();
    if (!is_end && last.bytes <= kHeldBytesMax) continue;
    if (!output) {
      for (size_t i = 0; i + 1 < held.size(); ++i) print(held[i], After::kAsking);
      if (last.columns.empty()) return print(last, After::kAsking);
      output.emplace(context_.output, last.columns);
    }
    write_out(output->add(last.rows));
    if (is_end) return;
    last.rows = Json::array();
    last.bytes = 0;
  }
  throw Failure(kFailed,
                "the database keeps changing while these rows are read: ask for fewer at a time");
}

void SqlRunner::run(StatementKind kind, const std::string& packed) {
  if (kind == StatementKind::kQuery) {
    query({packed});
  } else {
    for (const SqlResult& result : service_.run_command(&packed, 1)) print(result, After::kDoing);
  }
}

void SqlRunner::run(const std::vector<Statement>& statements) {
  SqlBatches batches(service_);
  bool is_block = false;
  const SqlBatches::Source source{[&](size_t i, bool) { return pack_sql(statements[i].text); },
                                  [&](size_t first, const std::vector<SqlResult>& results) {
                                    keep_settings(service_, statements, first,
                                                  first + results.size(), is_block);
                                    service_.keep_last_id(results.back().last_id);
                                    for (const SqlResult& result : results)
                                      print(result, After::kDoing);
                                  }};
  bool has_changed = false;
  for (const ScriptPart& part : parts_of(statements)) {
    is_block = part.is_together;
    try {
      if (part.is_query) {
        std::vector<std::string> packed;
        for (size_t i = part.first; i < part.end; ++i) packed.push_back(source.statement(i, true));
        query(packed);
        keep_settings(service_, statements, part.first, part.end, is_block);
      } else {
        batches.send(source, part.first, part.end, part.is_together);
        has_changed = true;
      }
    } catch (const Failure& failure) {
      const size_t begun = part.is_query ? part.first : batches.begun();
      std::string text;
      bool is_too_large = false;
      if (const auto* refusal = dynamic_cast<const SqlRefusal*>(&failure); refusal != nullptr) {
        is_too_large = refusal->why() == SqlRefusal::kCommandTooLarge;
        const bool is_at_end = refusal->statement() == SqlRefusal::kEnd;
        const size_t at = refusal->statement() + (part.is_query ? part.first : 0);
        if (!is_at_end || part.is_together) text = place_of(statements, is_at_end ? part.end : at);
      }
      text += failure.what();
      if (is_too_large && part.is_together)
        text += ". A dump may be larger: raftcs sql import sends it in several commands";
      text += effect_of(statements, begun, has_changed || begun > part.first,
                        failure.exit_code() == kUnknown);
      throw Failure(failure.exit_code(), text);
    }
  }
}

}  // namespace tools
