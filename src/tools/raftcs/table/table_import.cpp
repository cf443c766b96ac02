// table_import.cpp: checks all rows of a file against the stored schema, and then writes them.
//
// Each command also records its end under a digest of the rows, so a repeated import continues
// there (src/tables/tool_import.hpp). That record is deleted only after success has been reported.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <functional>
#include <iterator>

#include "common/json_input.hpp"
#include "common/packing.hpp"
#include "raftcs/sql/text_encoding.hpp"
#include "raftcs/table/json_records.hpp"
#include "raftcs/table/table_client.hpp"
#include "raftcs/table/table_transfer.hpp"

namespace tools {

namespace {

struct ImportRows {
  std::vector<std::string> packed;  // each is [table, key, row]
  std::vector<size_t> lines;
  uint64_t digest = 0xcbf29ce484222325;  // FNV-1a

  void add_to_digest(std::string_view text) {
    for (const char each : text) digest = (digest ^ static_cast<uint8_t>(each)) * 0x100000001b3;
  }
  std::string place(size_t row) const {
    return row < lines.size() ? "line " + std::to_string(lines[row]) : "the end";
  }
};

std::string import_text(const TableTransfer& transfer) {
  std::string bytes, note;
  if (transfer.file.empty()) {
    bytes = read_in();
  } else {
    std::ifstream in(transfer.file, std::ios::binary);
    std::string part(1 << 16, '\0');
    while (in.read(part.data(), static_cast<std::streamsize>(part.size())).gcount() > 0)
      bytes.append(part, 0, static_cast<size_t>(in.gcount()));
    if (!in.eof() || in.bad())
      throw Failure(kUsage, "cannot read " + transfer.file + ": " + std::strerror(errno));
  }
  std::string text = utf8_of(bytes, transfer.encoding, &note);
  if (!note.empty()) std::fprintf(stderr, "raftcs: %s\n", note.c_str());
  return text;
}

std::string pack_import_row(const TableListing& listing, const std::string& only,
                            const Json& record) {
  const bool names_table = record.contains("table") && record["table"].is_string();
  if (!record.contains("key") || !record.contains("row") || record.size() != (names_table ? 3 : 2))
    throw Failure(kUsage, R"(an object has "key" and "row", may have "table", and nothing else)");
  const std::string name = names_table ? record["table"].get<std::string>() : only;
  if (name.empty()) throw Failure(kUsage, "it names no table; give the table as an argument");
  if (!only.empty() && name != only)
    throw Failure(kUsage, "it is a row of table '" + name + "'; omit the argument " + only);
  const StoredTable& table = listing.at(name);
  std::string packed;
  append_count(packed, false, 3);
  put_text(packed, name);
  packed += encode_value(table.key, record["key"], "key");
  return packed += encode_value(table.row, record["row"], "row");
}

ImportRows read_import_rows(std::string_view text, const TableListing& listing,
                            const std::string& only) {
  ImportRows rows;
  rows.add_to_digest(only);
  for (const JsonRecord& record : split_json_records(text)) {
    rows.lines.push_back(record.line);
    rows.add_to_digest(record.text);
    try {
      rows.packed.push_back(
          pack_import_row(listing, only, read_json(record.text, kTypedJsonDepthMax)));
    } catch (const BadJson& bad) {
      throw Failure(kUsage, rows.place(rows.packed.size()) + " " + bad.what());
    } catch (const std::runtime_error& wrong) {
      throw Failure(kUsage, rows.place(rows.packed.size()) + ": " + wrong.what());
    }
  }
  return rows;
}

// Gives batches to `send`, which returns false if it has moved `*next` itself.
void send_row_batches(const ImportRows& rows, const char* label, size_t* next,
                      const std::function<bool(const std::string& batch)>& send) {
  constexpr size_t kImportBatchBytes = 128 << 10;  // the leader's event loop works on each
  RowProgress progress(label, rows.packed.size());
  for (size_t count_max = 1000; *next < rows.packed.size(); progress.update(*next)) {
    std::string items = rows.packed[*next], batch;
    size_t count = 1;
    while (count < count_max && *next + count < rows.packed.size() &&
           items.size() + rows.packed[*next + count].size() <= kImportBatchBytes)
      items += rows.packed[*next + count++];
    append_count(batch, false, count);
    try {
      if (send(batch + items)) *next += count;
    } catch (const TableRefusal& refusal) {
      if (refusal.status != RAFTCS_ERR_TOO_LARGE || count == 1)
        throw Failure(kUsage, rows.place(*next + refusal.number) + ": " + refusal.what());
      count_max = count / 2;
    }
  }
}

ImportRows checked_rows(TableClient& client, const TableTransfer& transfer) {
  const TableListing listing = client.list();
  if (!transfer.table.empty()) listing.at(transfer.table);
  try {
    ImportRows rows = read_import_rows(import_text(transfer), listing, transfer.table);
    size_t next = 0;
    send_row_batches(rows, "checking", &next, [&](const std::string& batch) {
      return client.query("check", {batch}), true;
    });
    return rows;
  } catch (const Failure& failure) {
    throw Failure(failure.exit_code(), std::string(failure.what()) + ". Nothing was imported");
  }
}

struct ImportCounts {
  uint64_t replaced = 0;
  uint64_t skipped = 0;  // an earlier run has stored them
};

// Repeating the command after this would store all rows again.
struct ImportOvertaken : Failure {
  ImportOvertaken()
      : Failure(kFailed,
                "another run has finished or restarted this import. Check the result of that run "
                "before you import these rows again") {}
};

ImportCounts store_rows(TableClient& client, const ImportRows& rows, bool has_restarted) {
  const std::string id = packed_number(rows.digest);
  ImportCounts counts;
  size_t next = 0;
  const auto send = [&](const std::string& batch) {
    try {
      counts.replaced += client.command("import", {id, packed_number(next), batch}).get<uint64_t>();
      return true;
    } catch (const TableRefusal& refusal) {
      if (refusal.status != RAFTCS_ERR_BAD_STATE) throw;
      if (refusal.number < next || refusal.number > rows.packed.size()) throw ImportOvertaken();
      counts.skipped += refusal.number - next;
      next = refusal.number;
      if (next == rows.packed.size())
        std::fputs("raftcs: an earlier run has stored all rows, so the import is complete\n",
                   stderr);
      else
        std::fprintf(stderr, "raftcs: resuming at %s, where this import was interrupted\n",
                     rows.place(next).c_str());
      return false;
    }
  };
  try {
    send_row_batches(rows, "importing", &next, send);
  } catch (const ImportOvertaken&) {
    throw;
  } catch (const Failure& failure) {
    throw Failure(failure.exit_code(), std::string(failure.what()) + ". The rows before " +
                                           rows.place(next) + " are imported; repeat the command" +
                                           (has_restarted ? " without --restart" : "") +
                                           " to resume");
  }
  return counts;
}

void warn_of_kept_progress() {  // safe in a signal handler
  constexpr std::string_view kWarning =
      "raftcs: the import is complete, but the cluster may still have the record of its progress. "
      "If you ever import the same rows again, add --restart\n";
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, kWarning.data(), kWarning.size());
}

// From here on the command must not fail. The record may be gone although no reply arrives, and a
// caller that repeated the command would then overwrite newer rows.
void forget_finished_import(TableClient& client, const ImportRows& rows) {
  for (const int each : {SIGINT, SIGTERM, SIGHUP}) {
    std::signal(each, [](int) {
      warn_of_kept_progress();
      ::_exit(kDone);
    });
  }
  try {
    client.command("forget", {packed_number(rows.digest)});
  } catch (const std::exception&) {
    warn_of_kept_progress();
  }
}

}  // namespace

int import_tables(const Context& context, const TableTransfer& transfer) {
  TableClient client(context, transfer.service);
  const ImportRows rows = checked_rows(client, transfer);
  if (transfer.restart) client.command("forget", {packed_number(rows.digest)});
  const ImportCounts counts = store_rows(client, rows, transfer.restart);
  const uint64_t stored = rows.packed.size() - counts.skipped;
  if (context.json())
    print_json({{"rows", stored}, {"replaced", counts.replaced}, {"skipped", counts.skipped}},
               After::kDoing);
  else
    write_out("imported " + std::to_string(stored) + " rows, of which " +
                  std::to_string(counts.replaced) + " replaced a row with the same key\n",
              After::kDoing);
  forget_finished_import(client, rows);
  return kDone;
}

}  // namespace tools
