// sql_export.cpp: see sql_export.hpp.
//
// A member checkpoints its replica and retains the checkpoint while the file is read, as for a
// backup. So the cluster keeps serving, and a large database need not fit in memory.
#include "cli/sql/sql_export.hpp"

#include <algorithm>
#include <cstdio>
#include <exception>
#include <filesystem>

#include "cli/backup/backup_fetch.hpp"
#include "cli/process/interrupt.hpp"
#include "cli/sql/sql_replicas.hpp"
#include "cli/sql/sqlite_salvage.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

namespace fs = std::filesystem;

constexpr const char* kSqlType = "org.raftcs.sql";

// Rejects a leftover WAL or journal, which SQLite would apply to the new file.
void check_no_journal(const std::string& path) {
  std::error_code none;
  for (const char* ending : {"-wal", "-journal"})
    if (const std::string beside = path + ending;
        fs::exists(beside, none) && fs::file_size(beside, none) > 0)
      throw Failure(kUsage,
                    terminal_text(beside) +
                        " exists: a program has the database open, or exited without closing it. "
                        "Choose another name, or remove that file if it is not needed");
}

void check_free(const std::string& path, bool replaces) {
  std::error_code none;
  if (!replaces && fs::exists(path, none))
    throw Failure(kUsage, terminal_text(path) + " already exists; --force replaces it");
}

void check_type(const Context& context, const std::string& service) {
  const Json services = parse_reply(
      Session(context.endpoint_list(), context.timeout_ms).admin("", "services"), "services");
  for (const Json& each : services) {
    if (each.value("name", "") != service) continue;
    if (each.value("type", "") == kSqlType) return;
    throw Failure(kUsage, "service " + service + " is of the type " + each.value("type", "") +
                              ", and not " + kSqlType);
  }
  throw Failure(kFailed, "there is no service " + service + "; see: raftcs service list");
}

Json export_current(const Context& context, const std::string& service, NewFile& file) {
  try {
    return fetch_state_file(context, service, "main.db", file);
  } catch (const Denied&) {
    throw;
  } catch (const LocalFailure&) {
    throw;
  } catch (const Failure& failure) {
    if (interrupted()) throw;
    throw Failure(
        failure.exit_code(),
        failure.what() + std::string(". To export the last checkpoint instead, add --checkpoint, "
                                     "or --salvage if it has corrupt pages"));
  }
}

void warn_of_checkpoint(const SqlMember& member, const SqlReplica& replica, uint64_t index) {
  std::string text =
      "this is the checkpoint of " + member.label() + " at log index " + std::to_string(index);
  text += replica.replay_index > index
              ? "; it lacks the commands up to index " + std::to_string(replica.replay_index)
              : "; that member has applied no later command";
  if (replica.fault == "diverged") text += ". Its replica has diverged, so rows may be wrong";
  std::fprintf(stderr, "raftcs: warning: %s\n", text.c_str());
}

// Exports the newest readable checkpoint of any member. A diverged replica is the last resort.
Json export_checkpoint(const Context& context, const std::string& service, BackupTarget& file) {
  std::vector<SqlMember> members = sql_members(context);
  for (const SqlMember& member : members)
    if (!member.error.empty())
      std::fprintf(stderr, "raftcs: cannot ask %s: %s\n", member.label().c_str(),
                   member.error.c_str());
  std::erase_if(members, [&](const SqlMember& member) {
    return !member.replicas.contains(service) || member.replicas.at(service).checkpoint_index == 0;
  });
  std::ranges::sort(members, std::greater(), [&](const SqlMember& member) {
    const SqlReplica& replica = member.replicas.at(service);
    return std::pair(replica.fault != "diverged", replica.checkpoint_index);
  });
  std::exception_ptr denial;  // each member has its own security.allow, so all are tried
  for (const SqlMember& member : members) {
    try {
      Json got = fetch_checkpoint_file(context, member.address, service, "main.db", file);
      warn_of_checkpoint(member, member.replicas.at(service), got.value("index", uint64_t{0}));
      return got;
    } catch (const LocalFailure&) {
      throw;
    } catch (const Failure& failure) {
      if (interrupted() || !file.restart()) throw;
      if (dynamic_cast<const Denied*>(&failure) != nullptr) denial = std::current_exception();
      std::fprintf(stderr, "raftcs: %s: %s\n", member.label().c_str(),
                   escape_controls(failure.what()).c_str());
    }
  }
  if (denial) std::rethrow_exception(denial);
  throw Failure(kFailed, "no reachable member has a readable checkpoint of an SQL service named " +
                             service + "; see: raftcs service list" +
                             (file.accepts_gaps() ? "" : ". If pages are corrupt, add --salvage"));
}

// A temporary copy of the database that records where its corrupt pages were.
class CopyWithGaps final : public BackupTarget {
 public:
  explicit CopyWithGaps(const std::string& path) : file_(path) {}
  void write(std::string_view bytes) override {
    file_.write(bytes);
    size_ += bytes.size();
  }
  bool restart() override {
    gaps_.clear();
    size_ = 0;
    return file_.restart();
  }
  bool accepts_gaps() const override { return true; }
  void write_gap(uint64_t size) override {
    gaps_.push_back({size_, size_ + size});
    write(std::string(size, '\0'));
  }
  const std::string& path() const { return file_.part(); }
  const std::vector<ByteRange>& gaps() const { return gaps_; }

 private:
  NewFile file_;
  uint64_t size_ = 0;
  std::vector<ByteRange> gaps_;
};

Json export_salvaged(const Context& context, const std::string& service, const NewFile& file) {
  CopyWithGaps copy(file.part() + ".corrupt");
  Json got = export_checkpoint(context, service, copy);
  if (got["bytes"] == 0) return got;
  const Salvaged salvaged = salvage_sqlite(copy.path(), copy.gaps(), file.part());
  got["bytes"] = fs::file_size(file.part());
  got["corrupt_pages"] = copy.gaps().size();
  got["tables"] = Json::array();
  for (const SalvagedTable& table : salvaged.tables)
    got["tables"].push_back(
        {{"name", table.name}, {"rows", table.rows}, {"complete", table.is_complete}});
  for (const std::string& warning : salvaged.warnings)
    std::fprintf(stderr, "raftcs: warning: %s\n", escape_controls(warning).c_str());
  return got;
}

std::string salvage_report(const Json& got) {
  if (!got.contains("tables")) return {};
  std::string text = "corrupt pages: " + cell_of(got["corrupt_pages"]) + "\n";
  for (const Json& table : got["tables"])
    text += "table " + terminal_text(table.value("name", "")) + ": " + cell_of(table["rows"]) +
            " rows, " + (table["complete"] == true ? "complete\n" : "INCOMPLETE\n");
  return text;
}

}  // namespace

int export_service(const Context& context, const std::string& service,
                   const ExportOptions& options) {
  catch_interrupts(true);
  const Destination to = destination_of(options.file);
  if (to.stream >= 0)
    throw Failure(kUsage, "an export needs the name of a new file, not a pipe or standard output");
  check_free(to.path, options.replaces);
  check_no_journal(to.path);
  if (!options.takes_checkpoint && !options.salvages) check_type(context, service);
  NewFile file(to.path + ".part");
  const Json got = options.salvages           ? export_salvaged(context, service, file)
                   : options.takes_checkpoint ? export_checkpoint(context, service, file)
                                              : export_current(context, service, file);
  if (got["bytes"] == 0)
    throw Failure(kFailed, "service " + service + " is empty: it has had no command yet");
  file.sync();
  check_free(to.path, options.replaces);
  check_no_journal(to.path);
  file.publish(to.path);
  Json report{{"file", options.file}, {"bytes", got["bytes"]}, {"index", got["index"]}};
  report.update(got);
  if (context.json())
    print_json(report, After::kDoing);
  else
    write_out(options.file + ": " + cell_of(got["bytes"]) + " bytes, service " + service +
                  " as it was at index " + cell_of(got["index"]) + "\n" + salvage_report(got),
              After::kDoing);
  for (const Json& table : got.value("tables", Json::array()))
    if (table["complete"] == false)
      throw Failure(kFailed, terminal_text(options.file) +
                                 " was written, but its incomplete tables lack the rows of corrupt "
                                 "pages. Restore a backup if you need those rows");
  return kDone;
}

}  // namespace tools
