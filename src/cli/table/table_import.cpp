// table_import.cpp: checks all rows of a file against the stored schema, and then writes them.
//
// Each command also records its end under a digest of the rows, so a repeated import continues
// there (src/tables/admin/tool_import.hpp). That record is deleted only after success has been
// reported.
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "cli/table/import_rows.hpp"
#include "cli/table/row_repeats.hpp"
#include "cli/table/table_client.hpp"
#include "cli/table/table_transfer.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"

namespace tools {

namespace {

struct ImportDuplicate : Failure {
  explicit ImportDuplicate(const std::string& why) : Failure(kUsage, why) {}
};

struct RowBatch {
  size_t first = 0, count = 0;
  std::string packed{};
};

RowBatch pack_row_batch(ImportRows& rows, size_t first, size_t count_max) {
  constexpr size_t kImportBatchBytes = 128 << 10;  // the leader's event loop works on each
  const size_t ahead = first - rows.position();
  RowBatch batch{.first = first, .count = 1};
  std::string items = rows.packed(ahead);
  while (batch.count < count_max &&
         items.size() + rows.packed(ahead + batch.count).size() <= kImportBatchBytes)
    items += rows.packed(ahead + batch.count++);
  append_count(batch.packed, false, batch.count);
  batch.packed += items;
  return batch;
}

struct RowPass {
  const char* label;
  std::function<void(CallWindow&, const RowBatch&)> start;
  // The position is at the batch. Returns false if the pass must continue at the position instead
  // of after the batch.
  std::function<bool(const raftcs::Event& reply, const RowBatch&)> finish;
};

// Sends the rows from the position up to `end`, with several batches in flight.
void send_row_batches(TableClient& client, ImportRows& rows, size_t end, const RowPass& pass) {
  RowProgress progress(pass.label, end);
  CallWindow calls = client.window(kImportCallsInFlightMax);
  std::deque<RowBatch> sent;
  size_t next = rows.position();
  for (size_t count_max = 1000; rows.position() < end; progress.update(rows.position())) {
    try {
      for (; next < end && calls.has_room(); next += sent.back().count) {
        RowBatch batch = pack_row_batch(rows, next, std::min(count_max, end - next));
        pass.start(calls, batch);
        sent.push_back(std::move(batch));
      }
    } catch (const Failure&) {
      if (sent.empty()) throw;  // otherwise it recurs when the earlier rows are done
    }
    const size_t count = sent.front().count;
    try {
      if (pass.finish(calls.take(), sent.front())) {
        sent.pop_front();
        rows.advance(count);
        continue;
      }
    } catch (const TableRefusal& refusal) {
      if (refusal.status == RAFTCS_ERR_ALREADY_EXISTS)
        throw ImportDuplicate(rows.place(refusal.number) + ": " + refusal.what());
      if (refusal.status != RAFTCS_ERR_TOO_LARGE || count == 1)
        throw Failure(kUsage, rows.place(refusal.number) + ": " + refusal.what());
      count_max = count / 2;
    }
    calls.discard();  // the leader stores no batch that does not start at its stored progress
    sent.clear();
    next = rows.position();
  }
}

// The leader checks each batch. It also hashes the keys and unique values, because only it knows
// their stored form.
void check_rows(TableClient& client, ImportRows& rows) {
  RowRepeats keys;
  std::map<std::string, RowRepeats> indexes;
  const auto start = [&client](CallWindow& calls, const RowBatch& batch) {
    client.start_query(calls, "identify", {batch.packed});
  };
  const auto finish = [&](const raftcs::Event& reply, const RowBatch& /*batch*/) {
    size_t ahead = 0;
    for (const Json& identity : client.result_of(reply)) {
      const auto hash_at = [&identity](size_t at) {
        return RowRepeats::Hash{identity.at(at).get<uint64_t>(),
                                identity.at(at + 1).get<uint64_t>()};
      };
      const size_t line = rows.at(ahead++).line;
      keys.add(line, hash_at(0));
      for (size_t at = 2; at < identity.size(); at += 3)
        indexes[identity[at].get<std::string>()].add(line, hash_at(at + 1));
    }
    return true;
  };
  rows.rewind();
  send_row_batches(client, rows, rows.size(), {"checking", start, finish});
  keys.refuse("the key");
  for (auto& [name, values] : indexes) values.refuse("the value in unique index '" + name + "'");
  for (const std::string& warning : rows.warnings())
    std::fprintf(stderr, "raftcs: warning: %s\n", warning.c_str());
}

// An export's rows may hold values of its source's ctx.index, which new rows must not get again.
// The keys of flat rows are usually the ids of another database.
void advance_index(TableClient& client, const TableTransfer& transfer, const ImportRows& rows) {
  const auto advance = [&](const Json& number) {
    client.command("advance", {msgpack_of_json(number), msgpack_of_json(transfer.is_dry_run)});
  };
  if (transfer.used_index) return advance(*transfer.used_index);
  if (transfer.format.key_fields.empty()) return advance(nullptr);
  if (rows.highest_key_integer() == 0) return;
  try {
    advance(rows.highest_key_integer());
  } catch (const TableRefusal& refusal) {
    if (refusal.status != RAFTCS_ERR_INVALID_ARGUMENT) throw;
    advance(nullptr);  // the leader's clock is behind ours, so advance to the leader's limit
  }
}

// Does everything that precedes the first stored row.
std::unique_ptr<ImportRows> prepare_import(TableClient& client, const TableTransfer& transfer) {
  const TableListing listing = client.list();
  if (!transfer.table.empty()) listing.at(transfer.table);
  if (transfer.format.key_fields.empty())
    std::fputs(
        "raftcs: this imports only rows, and no schema or timers. Values of ctx.session and "
        "ctx.now_ms from another service may occur again. To move a service, use 'raftcs "
        "service export' and 'import'\n",
        stderr);
  try {
    auto rows = std::make_unique<ImportRows>(transfer, listing);
    for (const std::string& note : rows->notes())
      std::fprintf(stderr, "raftcs: %s\n", note.c_str());
    check_rows(client, *rows);
    advance_index(client, transfer, *rows);
    return rows;
  } catch (const Failure& failure) {
    throw Failure(failure.exit_code(), std::string(failure.what()) + ". Nothing was imported");
  }
}

struct ImportCounts {
  uint64_t replaced = 0;
  uint64_t skipped = 0;  // an earlier run has stored them
};

// Merely repeating the command is the wrong remedy for these.
struct ImportConflict : Failure {
  explicit ImportConflict(const std::string& why) : Failure(kFailed, why) {}
};

// Moves to `end`, past rows that an earlier run has stored. Only the user can tell whether the
// service has consumed a missing one, or the table was emptied for a new start.
void check_stored_rows(TableClient& client, ImportRows& rows, size_t end) {
  uint64_t missing = 0;
  const auto start = [&client](CallWindow& calls, const RowBatch& batch) {
    client.start_query(calls, "check", {batch.packed});
  };
  const auto finish = [&](const raftcs::Event& reply, const RowBatch& /*batch*/) {
    missing += client.result_of(reply).get<uint64_t>();
    return true;
  };
  send_row_batches(client, rows, end, {"comparing", start, finish});
  if (missing > 0)
    throw ImportConflict("an interrupted run has stored " + std::to_string(end) + " rows, but " +
                         std::to_string(missing) +
                         " of them were deleted since. Add --restart to store all rows again, or "
                         "--skip-deleted to store only the rest");
}

ImportCounts store_rows(TableClient& client, ImportRows& rows, const TableTransfer& transfer) {
  const std::string id = packed_number(rows.digest());
  ImportCounts counts;
  const auto start = [&](CallWindow& calls, const RowBatch& batch) {
    client.start_command(calls, "import", {id, packed_number(batch.first), batch.packed});
  };
  const auto finish = [&](const raftcs::Event& reply, const RowBatch& batch) {
    const size_t next = batch.first;
    try {
      counts.replaced += client.result_of(reply).get<uint64_t>();
      return true;
    } catch (const TableRefusal& refusal) {
      if (refusal.status != RAFTCS_ERR_BAD_STATE) throw;
      if (refusal.number < next || refusal.number > rows.size())
        throw ImportConflict(
            "another run has finished or restarted this import. Check the result of that run "
            "before you import these rows again");
      counts.skipped += refusal.number - next;
      if (transfer.skips_deleted)
        rows.advance(refusal.number - next);
      else
        check_stored_rows(client, rows, refusal.number);
      if (rows.position() == rows.size())
        std::fputs("raftcs: an earlier run has stored all rows, so the import is complete\n",
                   stderr);
      else
        std::fprintf(stderr, "raftcs: resuming at %s, where this import was interrupted\n",
                     rows.place(0).c_str());
      return false;
    }
  };
  try {
    rows.rewind();
    send_row_batches(client, rows, rows.size(), {"importing", start, finish});
  } catch (const ImportConflict&) {
    throw;
  } catch (const ImportDuplicate& duplicate) {
    throw Failure(kFailed, std::string(duplicate.what()) + ". The " +
                               std::to_string(rows.position()) + " rows before " + rows.place(0) +
                               " are imported. Correct the file, which then starts a new import; "
                               "or change the stored row, and repeat the command" +
                               (transfer.restart ? " without --restart" : "") + " to resume");
  } catch (const ImportFileChanged& changed) {
    throw Failure(kFailed, std::string(changed.what()) + ". Its first " +
                               std::to_string(rows.position()) +
                               " rows are imported as they were checked. Repeat the command when "
                               "the file is complete; changed rows start a new import");
  } catch (const Failure& failure) {
    throw Failure(failure.exit_code(), std::string(failure.what()) + ". The rows before " +
                                           rows.place(0) + " are imported; repeat the command" +
                                           (transfer.restart ? " without --restart" : "") +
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
    client.command("forget", {packed_number(rows.digest())});
  } catch (const std::exception&) {
    warn_of_kept_progress();
  }
}

}  // namespace

int import_tables(const Context& context, const TableTransfer& transfer) {
  TableClient client(context, transfer.service);
  const std::unique_ptr<ImportRows> checked = prepare_import(client, transfer);
  ImportRows& rows = *checked;
  if (transfer.is_dry_run) {
    if (context.json())
      print_json({{"checked", rows.size()}});
    else
      write_out("checked " + std::to_string(rows.size()) + " rows; nothing was imported\n");
    return kDone;
  }
  if (transfer.restart) client.command("forget", {packed_number(rows.digest())});
  const ImportCounts counts = store_rows(client, rows, transfer);
  const uint64_t stored = rows.size() - counts.skipped;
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
