// sqlite_copy.cpp: see sqlite_copy.hpp.
//
// The file changes only from one state of the service to a later one, each in a single SQLite
// transaction together with its position. So whatever fails, the next step starts from the file.
#include "cli/table/sqlite_copy.hpp"

#include <cstdio>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "cli/table/byte_sizes.hpp"
#include "cli/table/feed_reader.hpp"
#include "cli/table/page_stream.hpp"
#include "cli/table/sqlite_copy_file.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

struct CopiedState {
  TableListing listing;
  uint64_t rows = 0;
};

uint64_t copy_pinned_rows(TableClient& client, uint64_t holder, const TableListing& state,
                          CopyFile& file) {
  CopyFile::Transaction writes(file);
  writes.empty_tables(state);
  uint64_t total = 0, rows = 0;
  for (const StoredTable& table : state.tables) total += file.takes(table.name) ? table.rows : 0;
  RowProgress progress("copying", total);
  for (const StoredTable& table : state.tables) {
    if (!file.takes(table.name)) continue;
    PageStream pages(client, holder, state.document.at("state").get<uint64_t>(), table.name);
    for (std::optional<std::string> after = ""; after;) {
      const std::string start = *after;
      const Json page = pages.read(
          0, start, [&] { return client.read_reply(holder, state, table, {}, start, UINT64_MAX); });
      for (const Json& each : page.at(0)) writes.insert(table.name, each.at(0), each.at(1));
      progress.update(rows += page.at(0).size());
      after = key_after_page(page);
    }
  }
  writes.commit({feed_position_of(state.document), state.document.value("schema", uint64_t{0})});
  return rows;
}

// Nothing: the leader has changed, and its successor lacks the state.
std::optional<CopiedState> copy_one_state(TableClient& client, CopyFile& file) {
  const uint64_t holder = new_holder();
  CopiedState copied{client.list(holder)};
  try {
    copied.rows = copy_pinned_rows(client, holder, copied.listing, file);
  } catch (const Failure& failure) {
    if (failure.exit_code() != kUnavailable) client.release(holder);
    const auto* refusal = dynamic_cast<const TableRefusal*>(&failure);
    if (refusal == nullptr || refusal->status != RAFTCS_ERR_EVICTED) throw;
    std::fputs("raftcs: the leader has changed, so the copy starts again\n", stderr);
    return std::nullopt;
  }
  client.release(holder);
  std::fprintf(stderr, "copied %s rows\n", std::to_string(copied.rows).c_str());
  return copied;
}

int copy_tables_once(const Context& context, TableClient& client, CopyFile& file) {
  constexpr int kAttemptsMax = 3;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    const std::optional<CopiedState> copied = copy_one_state(client, file);
    if (!copied) continue;
    file.sync();
    const std::string position = feed_position_of(copied->listing.document);
    if (context.json())
      print_json(
          {{"rows", copied->rows}, {"position", position.empty() ? Json() : Json(position)}});
    return kDone;
  }
  throw Failure(kFailed,
                "the leader changed during each of three attempts, so the file is as it was. See "
                "'raftcs status', and repeat the command");
}

class CopyFollower {
 public:
  CopyFollower(const std::string& service, CopyFile& file, const TableListing& listing)
      : service_(service), file_(file) {
    const CopyMark mark = file.mark();
    if (mark.position.empty()) return;
    if (listing.document.at("schema") != mark.schema) {
      copy_again("a deployment has changed the tables");
    } else if (!file.adopt_tables(listing)) {
      copy_again("a table of the file was altered");
    } else {
      phase_ = Phase::following;
      std::fprintf(stderr, "following from %s\n", escape_controls(mark.position).c_str());
    }
  }

  void step(TableClient& client) {
    file_.require_existence();
    if (phase_ == Phase::copying) return copy(client);
    try {
      apply_changes(client);
    } catch (const TableRefusal& refusal) {
      if (refusal.status != RAFTCS_ERR_EVICTED) throw;
      position_lost(client);
    }
  }

 private:
  enum class Phase : uint8_t {
    copying,      // the file needs a whole state
    catching_up,  // it has one, and lacks changes that were made during the copy
    following
  };

  void copy_again(const char* why) {
    std::fprintf(stderr, "raftcs: %s, so the tables are copied again\n", why);
    phase_ = Phase::copying;
  }

  void copy(TableClient& client) {
    required_feed(client.list(), service_);
    const std::optional<CopiedState> copied = copy_one_state(client, file_);
    if (!copied) return;
    const std::string position = cell_of(required_feed(copied->listing, service_).at("position"));
    std::fprintf(stderr, "following from %s\n", position.c_str());
    phase_ = Phase::catching_up;
  }

  // Reads pages up to the end of a transaction.
  void apply_changes(TableClient& client) {
    const CopyMark mark = file_.mark();
    std::optional<CopyFile::Transaction> writes;
    ChangePage page{.changes = {}, .next = {mark.position}};
    do {
      if (interrupted()) return;
      page = read_change_page(client, page.next, {});
      if (page.schema != mark.schema) return copy_again("a deployment has changed the tables");
      if (!writes && !page.changes.empty()) writes.emplace(file_);
      for (const Json& change : page.changes) {
        const auto& table = change.at(2).get_ref<const std::string&>();
        if (!file_.takes(table)) continue;
        change.at(1) == "delete" ? writes->erase(table, change.at(3))
                                 : writes->put(table, change.at(3), change.at(4));
      }
    } while (page.next.part != 0);
    // The position is stored even without changes, so that it shows whether the copy is current.
    if (!writes && page.next.position != mark.position) writes.emplace(file_);
    if (writes) writes->commit({page.next.position, mark.schema});
    if (page.has_more) return;
    phase_ = Phase::following;
    outlasted_copies_ = 0;
    pause_between_polls();
  }

  void position_lost(TableClient& client) {
    const Json feed = required_feed(client.list(), service_);
    const bool is_same_feed = FeedPlace{cell_of(feed.at("position"))}.feed_id() ==
                              FeedPlace{file_.mark().position}.feed_id();
    if (is_same_feed && phase_ == Phase::catching_up && ++outlasted_copies_ == 2)
      throw Failure(kFailed,
                    "copying has twice taken longer than the change feed keeps its "
                    "changes. The file has an earlier state. Set a larger size than " +
                        byte_size_text(feed.at("keep_bytes").get<uint64_t>()) +
                        " with: raftcs table feed " + service_ + " --keep SIZE");
    // A feed also changes its id with its leader.
    copy_again(is_same_feed ? "the change feed has dropped changes that the file lacks"
                            : "the service has a new change feed, or lacks the file's position");
  }

  const std::string& service_;
  CopyFile& file_;
  Phase phase_ = Phase::copying;
  int outlasted_copies_ = 0;  // since the file was last current
};

}  // namespace

int copy_tables(const Context& context, const TableCopy& copy) {
  LastingClient client(context, copy.service);
  const TableListing listing = copy.follows ? client.await_listing() : client.connected().list();
  if (copy.follows) required_feed(listing, copy.service);
  const CopySelection selection = CopySelection::of_options(copy.tables, copy.ignored_fields);
  catch_interrupts(true);
  try {
    CopyFile file(copy.file, copy.service, listing, selection,
                  names_between_commas(copy.added_fields));
    if (!copy.follows) return copy_tables_once(context, client.connected(), file);
    CopyFollower follower(copy.service, file, listing);
    while (!interrupted())
      client.attempt([&follower](TableClient& tables) { follower.step(tables); }, true);
  } catch (const Failure&) {
    if (!copy.follows || !interrupted()) throw;
  }
  return kDone;
}

}  // namespace tools
