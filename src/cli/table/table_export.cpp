// table_export.cpp: writes one state of a service's tables as JSON Lines.
//
// An export to a file writes FILE.partial, and notes its place in FILE.progress after each page. So
// FILE is either complete or absent, and a repeated export continues if the state is still there.
#include <fcntl.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "cli/table/export_file.hpp"
#include "cli/table/page_stream.hpp"
#include "cli/table/table_client.hpp"
#include "cli/table/table_transfer.hpp"

namespace tools {

namespace {

struct ExportPlace {
  Json listing;
  uint64_t holder = 0;
  size_t table = 0;  // an index into the listing
  std::string after{};
  uint64_t rows = 0, bytes = 0;
};

ExportPlace begin_export(TableClient& client, const TableTransfer& transfer) {
  if (!transfer.table.empty()) client.list().at(transfer.table);  // before anything is pinned
  const uint64_t holder = new_holder();
  Json listing = client.list(holder).document;
  const std::string timers =
      listing.contains("timers") ? " (" + cell_of(listing["timers"]) + ")" : "";
  std::fprintf(stderr,
               "raftcs: this exports only rows, and no schema, timers%s, sessions, ctx.index or "
               "ctx.now_ms. To move a service, use 'raftcs service export'\n",
               timers.c_str());
  return {std::move(listing), holder};
}

// Calls `write` with the lines of each page, when `place` is past them.
void export_from(TableClient& client, const std::string& only, ExportPlace* place,
                 const std::function<void(const std::string&)>& write) {
  const TableListing state(place->listing);
  uint64_t total = 0;
  for (const StoredTable& table : state.tables)
    total += only.empty() || table.name == only ? table.rows : 0;
  RowProgress progress("exporting", total);
  std::optional<PageStream> pages;
  while (place->table < state.tables.size()) {
    const StoredTable& table = state.tables[place->table];
    const auto read_alone = [&] {
      return client.read_reply(place->holder, state, table, {}, place->after, UINT64_MAX);
    };
    if (!pages)
      pages.emplace(client, place->holder, state.document.at("state").get<uint64_t>(), table.name);
    TablePage page;
    if (only.empty() || table.name == only)
      page = page_of(table, pages->read(0, place->after, read_alone));
    if (!page.after) pages.reset();
    const std::string head = only.empty() ? R"({"table":")" + table.name + "\"," : "{";
    std::string lines;
    for (const auto& [key, row] : page.rows)
      lines.append(head).append("\"key\":").append(key).append(",\"row\":").append(row) += "}\n";
    place->after = page.after.value_or("");
    place->table += page.after ? 0 : 1;
    place->rows += page.rows.size();
    place->bytes += lines.size();
    write(lines);
    progress.update(place->rows);
  }
}

class ResumableExport {
 public:
  ResumableExport(TableClient& client, const TableTransfer& transfer)
      : client_(client),
        transfer_(transfer),
        partial_(transfer.file + ".partial"),
        notes_(transfer.file + ".progress") {}

  ExportPlace run() {
    constexpr int kAttemptsMax = 3;
    std::optional<ExportPlace> place = transfer_.restart ? std::nullopt : saved_place();
    if (place)
      std::fprintf(stderr, "raftcs: resuming after %s rows\n", std::to_string(place->rows).c_str());
    if (!place) place = begin_export(client_, transfer_);
    for (int attempt = 1;; ++attempt, place = begin_export(client_, transfer_)) {
      try {
        return finish(&*place);
      } catch (const TableRefusal& refusal) {
        if (refusal.status != RAFTCS_ERR_EVICTED || attempt == kAttemptsMax) throw;
        std::fprintf(stderr, "raftcs: %s. Starting again\n", refusal.what());
      } catch (const Failure& failure) {
        if (!std::filesystem::exists(notes_)) client_.release(place->holder);
        throw Failure(failure.exit_code(),
                      std::string(failure.what()) + ". Repeat the command to resume the export");
      }
    }
  }

 private:
  ExportPlace finish(ExportPlace* place) {
    if (place->bytes == 0) std::filesystem::remove(notes_);  // they describe other bytes
    const ExportFile file(partial_, O_CREAT | O_APPEND | O_NOFOLLOW);
    file.truncate(place->bytes);
    export_from(client_, transfer_.table, place, [&](const std::string& lines) {
      if (lines.empty()) return;
      file.append(lines);
      file.sync();
      save(*place);
    });
    file.publish(transfer_.file);
    std::filesystem::remove(notes_);
    client_.release(place->holder);
    return *place;
  }

  void save(const ExportPlace& place) const {
    const Json notes = {{"service", transfer_.service}, {"only", transfer_.table},
                        {"listing", place.listing},     {"holder", place.holder},
                        {"table", place.table},         {"after", to_hex(place.after)},
                        {"rows", place.rows},           {"bytes", place.bytes}};
    ExportFile(notes_ + ".new", O_CREAT | O_TRUNC | O_NOFOLLOW).append(notes.dump());
    std::filesystem::rename(notes_ + ".new", notes_);
  }

  // Nothing: there is no interrupted export of the same tables.
  std::optional<ExportPlace> saved_place() const {
    try {
      const Json notes = Json::parse(std::ifstream(notes_));
      ExportPlace place{notes.at("listing"),
                        notes.at("holder").get<uint64_t>(),
                        notes.at("table").get<size_t>(),
                        from_hex(notes.at("after").get<std::string>()).value_or(""),
                        notes.at("rows").get<uint64_t>(),
                        notes.at("bytes").get<uint64_t>()};
      // Another cluster, or a service that was created again, may have a state of the same number.
      const Json now = client_.list().document;
      const bool is_other = now.at("state") == place.listing.at("state") &&
                            now.at("tables") != place.listing.at("tables");
      if (is_other || notes.at("service") != transfer_.service ||
          notes.at("only") != transfer_.table || std::filesystem::file_size(partial_) < place.bytes)
        return std::nullopt;
      return place;
    } catch (const Json::exception&) {
      return std::nullopt;
    } catch (const std::filesystem::filesystem_error&) {
      return std::nullopt;
    }
  }

  TableClient& client_;
  const TableTransfer& transfer_;
  const std::string partial_, notes_;
};

ExportPlace export_to_stream(TableClient& client, const TableTransfer& transfer) {
  std::optional<ExportFile> file;
  if (!transfer.file.empty()) file.emplace(transfer.file, O_CREAT | O_TRUNC);
  ExportPlace place = begin_export(client, transfer);
  try {
    export_from(client, transfer.table, &place,
                [&](const std::string& lines) { file ? file->append(lines) : write_out(lines); });
    if (file) file->end_stream();
  } catch (const Failure& failure) {
    if (failure.exit_code() != kUnavailable) client.release(place.holder);
    throw Failure(failure.exit_code(), std::string(failure.what()) +
                                           ". The export is incomplete; one to a file can resume");
  }
  client.release(place.holder);
  return place;
}

}  // namespace

int export_tables(const Context& context, const TableTransfer& transfer) {
  TableClient client(context, transfer.service);
  catch_interrupts(true);
  const bool is_stream = is_export_stream(transfer.file);
  const ExportPlace end =
      is_stream ? export_to_stream(client, transfer) : ResumableExport(client, transfer).run();
  const Json& index = end.listing.at("state");
  Json summary = {{"rows", end.rows}, {"ctx_index", index}};
  if (const std::string position = feed_position_of(end.listing); !position.empty())
    summary["position"] = position;
  if (context.json() && !is_stream) print_json(summary);
  report_feed_position(end.listing,
                       transfer.service + (transfer.table.empty() ? "" : " " + transfer.table));
  std::fprintf(stderr,
               "raftcs: an import of these rows makes ctx.index jump. To keep it small, "
               "import them with --advance-index %s\n",
               index.dump().c_str());
  std::fprintf(stderr, "exported %s rows as JSON Lines\n", std::to_string(end.rows).c_str());
  return kDone;
}

}  // namespace tools
