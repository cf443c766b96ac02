// table_import.cpp: checks all rows of a file against the stored schema, and then writes them.
//
// Each command also records its end under a digest of the rows, so a repeated import continues
// there (src/tables/tool_import.hpp).
#include <algorithm>
#include <cerrno>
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

}  // namespace

int import_tables(const Context& context, const TableTransfer& transfer) {
  TableClient client(context, transfer.service);
  const ImportRows rows = checked_rows(client, transfer);
  const std::string id = packed_number(rows.digest);
  size_t next = 0;
  uint64_t replaced = 0, skipped = 0;
  const auto send = [&](const std::string& batch) {
    try {
      replaced += client.command("import", {id, packed_number(next), batch}).get<uint64_t>();
      return true;
    } catch (const TableRefusal& refusal) {
      if (refusal.status != RAFTCS_ERR_BAD_STATE) throw;
      if (refusal.number < next || refusal.number > rows.packed.size())
        throw Failure(kFailed, "another run has finished or restarted this import");
      skipped += refusal.number - next;
      next = refusal.number;
      std::fprintf(stderr, "raftcs: resuming at %s, where this import was interrupted\n",
                   rows.place(next).c_str());
      return false;
    }
  };
  try {
    if (transfer.restart) client.command("forget", {id});
    send_row_batches(rows, "importing", &next, send);
    client.command("forget", {id});
  } catch (const Failure& failure) {
    throw Failure(failure.exit_code(), std::string(failure.what()) + ". The rows before " +
                                           rows.place(next) +
                                           " are imported; repeat the command to resume");
  }
  if (context.json())
    print_json({{"rows", next - skipped}, {"replaced", replaced}, {"skipped", skipped}},
               After::kDoing);
  else
    write_out("imported " + std::to_string(next - skipped) + " rows, of which " +
                  std::to_string(replaced) + " replaced a row with the same key\n",
              After::kDoing);
  return kDone;
}

}  // namespace tools
