// backup.cpp: `raftcs backup`: a snapshot of a running cluster as one file, and its check.
#include <filesystem>
#include <optional>

#include "cli/backup/backup_fetch.hpp"
#include "cli/backup/backup_follow.hpp"
#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

std::string text_of_log(const std::string& path, const Json& log) {
  return path + ": intact, up to entry " + cell_of(log["last_index"]) + "\ncluster " +
         cell_of(log["cluster"]) + ", " + time_text(log["wall_time_ms"]) + "\n";
}

std::string text_of_archive(const std::string& path, const Json& archive) {
  std::string text = path + ": intact, entries " + cell_of(archive["first_index"]) + " to " +
                     cell_of(archive["last_index"]) + "\ncluster " + cell_of(archive["cluster"]) +
                     ", " + time_text(archive["backups"][0]["wall_time_ms"]) + " to " +
                     time_text(archive["wall_time_ms"]) + "\n";
  for (const Json& gap : archive["gaps"])
    text += "entries " + cell_of(gap["first_index"]) + " to " + cell_of(gap["last_index"]) +
            " are missing: no point in time between them can be restored\n";
  return text;
}

std::string text_of_moment(const Json& backup) {
  return "cluster " + cell_of(backup["cluster"]) + " at index " + cell_of(backup["index"]) + ", " +
         time_text(backup["wall_time_ms"]);
}

int tell(const Context& context, const std::string& path, const Json& backup) {
  if (context.json()) {
    print_json(backup, After::kDoing);
    return kDone;
  }
  if (backup.contains("backups")) {
    write_out(text_of_archive(path, backup), After::kDoing);
    write_out(table_of(backup["backups"], {"index", "bytes"}, true), After::kDoing);
    return kDone;
  }
  if (!backup.contains("services")) {
    write_out(text_of_log(path, backup), After::kDoing);
    return kDone;
  }
  write_out(
      path + ": whole, " + cell_of(backup["bytes"]) + " bytes\n" + text_of_moment(backup) + "\n",
      After::kDoing);
  write_out(table_of(backup["services"], {"name", "type"}), After::kDoing);
  return kDone;
}

// The reader consumes the backup as it is sent, so nothing else may be written to the stream.
int run_stream(const Context& context, int fd) {
  Stream stream(fd);
  const Json backup = fetch_backup(context, stream);
  stream.end();
  const std::string text =
      context.json() ? backup.dump()
                     : "raftcs: " + cell_of(backup["bytes"]) + " bytes, " + text_of_moment(backup);
  std::fprintf(stderr, "%s\n", text.c_str());
  return kDone;
}

// Returns why the file may hold data that the new backup lacks.
std::optional<std::string> reason_to_keep(const std::string& path, const Json& backup) {
  if (!std::filesystem::exists(path) || std::filesystem::is_empty(path)) return std::nullopt;
  Json old;
  try {
    old = check_backup_file(path);
  } catch (const Failure& failure) {
    return "cannot be verified (" + std::string(failure.what()) + ")";
  }
  if (old["cluster"] != backup["cluster"]) return "belongs to cluster " + cell_of(old["cluster"]);
  for (const char* position : {"index", "term", "cluster_time_ns"})
    if (old[position] > backup[position]) return "is ahead of the new backup";
  if (!shares_a_member(old, backup))
    return "has none of the cluster's current data directories among its members";
  return std::nullopt;
}

// Requires: this process has locked the path's .part file, so no other one takes the same name.
void keep_old_file(const std::string& path, const std::string& reason) {
  std::string kept;
  for (uint64_t number = 1; kept.empty() || std::filesystem::exists(kept); ++number)
    kept = path + ".kept-" + std::to_string(number);
  std::filesystem::rename(path, kept);
  sync_directory_of(kept);  // or a crash could undo this rename, but not the next
  const std::string text = "the earlier " + path + " " + reason + ", so it is kept as " + kept;
  std::fprintf(stderr, "raftcs: warning: %s. Check whether the cluster has lost its data\n",
               escape_controls(text).c_str());
}

int run_backup(const Context& context, const std::string& name) {
  catch_interrupts(true);
  (void)context.endpoint_list();  // before a file is made
  const Destination to = destination_of(name);
  if (to.stream >= 0) return run_stream(context, to.stream);
  NewFile file(to.path + ".part");
  const Json backup = fetch_backup_file(context, file);
  if (const auto reason = reason_to_keep(to.path, backup)) keep_old_file(to.path, *reason);
  file.publish(to.path);
  return tell(context, name, backup);
}

}  // namespace

void add_backup_commands(CLI::App& app, Context& context) {
  CLI::App* backup = app.add_subcommand("backup", "back up the running cluster");
  auto file = std::make_shared<std::string>();
  auto follow = std::make_shared<FollowOptions>();
  CLI::Option* path = backup->add_option(
      "FILE", *file, "output file, replaced once the backup is complete; - is standard output");
  CLI::Option* directory =
      backup
          ->add_option("--follow", follow->directory,
                       "archive backups and the log in this directory, until interrupted")
          ->option_text("DIR")
          ->excludes(path);
  add_number(backup, "--keep", follow->keep_days, "with --follow: retention in days")
      ->option_text("DAYS")
      ->needs(directory);
  backup->require_subcommand(0, 1);
  backup->callback([&context, file, follow, backup] {
    if (!backup->get_subcommands().empty()) return;
    context.needed_role = "admin";
    if (!follow->directory.empty()) {
      context.action = [&context, follow] { return follow_log(context, *follow); };
      return;
    }
    if (file->empty()) throw Failure(kUsage, "no backup destination: give FILE or --follow DIR");
    context.action = [&context, file] { return run_backup(context, *file); };
  });
  CLI::App* verify = backup->add_subcommand("verify", "check every byte of a backup");
  auto checked = std::make_shared<std::string>();
  verify->add_option("FILE", *checked, "the backup, or the directory of --follow")->required();
  verify->callback([&context, checked] {
    context.action = [&context, checked] {
      return tell(context, *checked, check_backup_file(*checked));
    };
  });
}

}  // namespace tools
