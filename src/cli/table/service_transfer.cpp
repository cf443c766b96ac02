// service_transfer.cpp: `raftcs service export` and `import`, which move a whole table service.
//
// The file's first block is JSON. The nodes write and read the rest
// (src/tables/admin/service_export.hpp).
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <memory>
#include <thread>

#include "cli/process/interrupt.hpp"
#include "cli/table/export_file.hpp"
#include "cli/table/index_builds.hpp"
#include "cli/table/page_stream.hpp"
#include "cli/table/service_file.hpp"
#include "cli/table/table_client.hpp"
#include "cli/table/table_quota.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

struct ServiceTransfer {
  std::string service, file;
  bool pauses_timers = false;
};

std::string packed_blob(std::string_view bytes) {
  std::string packed;
  put_blob(packed, bytes);
  return packed;
}

std::string unpacked_blob(const Json& value) {
  std::optional<std::string> bytes = from_base64(value.at("base64").get<std::string>());
  if (!bytes) throw Failure(kFailed, "the leader's reply is malformed");
  return std::move(*bytes);
}

std::string describe_contents(const Json& head) {
  return cell_of(head.at("rows")) + " rows and " + cell_of(head.at("timers")) + " timers";
}

// --- export -------------------------------------------------------------------------------------

// Returns the first block of the file.
Json pin_service(const Context& context, const std::string& service, TableClient& client,
                 uint64_t holder) {
  const TableListing state(client.query("export", {packed_number(holder)}));
  uint64_t rows = 0;
  for (const StoredTable& table : state.tables) rows += table.rows;
  // The number of a session that opens now is above all that the state has seen.
  const Json later = TableClient(context, service).query("import_state", {});
  Json head = {{"type", later.at("type")},
               {"id", holder},
               {"head", state.document.at("state")},
               {"next_session", later.at("session")},
               {"rows", rows},
               {"timers", state.document.at("timers")}};
  // Until a sweep ends, the stored rows may hold dropped fields, which the export omits.
  if (state.document.contains("row_bytes") && state.document.at("sweeping") == false)
    head["row_bytes"] = state.document.at("row_bytes");
  if (const Json feed = state.document.value("feed", Json()); !feed.is_null())
    head["feed"] = {{"keep_bytes", feed.at("keep_bytes")},
                    {"position", feed.at("position")},
                    {"other_bytes", state.document.at("data_bytes")}};
  return head;
}

// A cluster below feature level 9 has no retentions.
void add_idempotency_keys(const Context& context, const std::string& service, Json* head) {
  const raftcs::Event reply = Session(context.endpoint_list(), context.timeout_ms)
                                  .admin({}, "service_keys", Json{{"name", service}}.dump());
  if (reply.status() == RAFTCS_ERR_UNSUPPORTED || reply.status() == RAFTCS_ERR_BAD_STATE) return;
  const Json keys = parse_reply(reply, "service export");
  if (keys.at("is_default") == false) (*head)["keep_ms"] = keys.at("keep_ms");
  if (!head->contains("feed")) return;
  // The keys become data of the imported service.
  Json& other_bytes = head->at("feed").at("other_bytes");
  other_bytes = other_bytes.get<uint64_t>() + keys.at("bytes").get<uint64_t>();
  head->at("feed")["key_bytes"] = keys.at("bytes");
}

// Without a file, it writes to standard output.
Json write_service(const Context& context, const std::string& service, const ExportFile* file) {
  TableClient client(context, service);
  const uint64_t holder = new_holder();
  ServiceFileEncoder encoder;
  const auto write = [&](std::string_view block) {
    file != nullptr ? file->append(encoder.encode(block)) : write_out(encoder.encode(block));
  };
  try {
    Json head = pin_service(context, service, client, holder);
    add_idempotency_keys(context, service, &head);
    write(head.dump());
    const auto state = head.at("head").get<uint64_t>();
    PageStream pages(client, holder, state);
    uint64_t offset = 0;
    for (std::optional<std::string> key = ""; key;) {
      const std::string start = *key;
      const Json page = pages.read(offset, start, [&] {
        return client.query("read_export", {packed_number(holder), packed_number(state),
                                            packed_number(offset), packed_blob(start)});
      });
      const std::string block = unpacked_blob(page.at(0));
      if (!block.empty()) write(block);  // an empty one ends the file
      offset += block.size();
      key = page.at(1).is_null() ? std::nullopt : std::optional(unpacked_blob(page.at(1)));
    }
    write("");
    client.release(holder);
    return head;
  } catch (const Failure& failure) {
    if (failure.exit_code() != kUnavailable) client.release(holder);
    throw;
  }
}

Json write_service_file(const Context& context, const ServiceTransfer& given) {
  constexpr int kAttemptsMax = 3;
  const std::string partial = given.file + ".partial";
  for (int attempt = 1;; ++attempt) {
    const ExportFile file(partial, O_CREAT | O_TRUNC | O_NOFOLLOW);
    try {
      Json head = write_service(context, given.service, &file);
      file.publish(given.file);
      return head;
    } catch (const Failure& failure) {
      std::filesystem::remove(partial);
      const auto* refusal = dynamic_cast<const TableRefusal*>(&failure);
      if (refusal == nullptr || refusal->status != RAFTCS_ERR_EVICTED || attempt == kAttemptsMax)
        throw;
      std::fputs("raftcs: the leader has changed, so the export starts again\n", stderr);
    }
  }
}

int export_service(const Context& context, const ServiceTransfer& given) {
  if (given.file.empty() && isatty(STDOUT_FILENO) == 1)
    throw Failure(kUsage, "an export is binary; give a file, or redirect the output");
  catch_interrupts(true);
  const bool is_stream = is_export_stream(given.file);
  std::optional<ExportFile> stream;
  if (is_stream && !given.file.empty()) stream.emplace(given.file, O_CREAT | O_TRUNC);
  const Json head = is_stream ? write_service(context, given.service, stream ? &*stream : nullptr)
                              : write_service_file(context, given);
  if (stream) stream->end_stream();
  Json summary = {{"rows", head.at("rows")}, {"timers", head.at("timers")}};
  if (head.contains("feed")) summary["position"] = feed_position_of(head);
  if (context.json() && !is_stream) print_json(summary);
  report_feed_position(head, given.service);
  std::fprintf(stderr, "exported %s, with the idempotency keys and without the code\n",
               describe_contents(head).c_str());
  return kDone;
}

// --- import -------------------------------------------------------------------------------------

class ServiceImport {
 public:
  ServiceImport(const Context& context, const ServiceTransfer& given)
      : context_(context),
        given_(given),
        file_(given.file),
        head_(Json::parse(file_.next())),
        client_(context, given.service) {}

  int run() {
    check_room();
    const Json state = create();
    const bool was_complete = state.at("stage") == "done";
    try {
      if (given_.pauses_timers && !was_complete) client_.command("pause_timers", {});
      if (head_.contains("keep_ms") && !was_complete) set_retention();
      if (head_.contains("feed") && !was_complete && state.at("bytes") == 0) enable_feed();
      load(state.at("bytes").get<uint64_t>());
      await_opening();
    } catch (const Failure& failure) {
      throw Failure(failure.exit_code(),
                    std::string(failure.what()) +
                        ". Repeat the command with the same export to resume, or drop service " +
                        given_.service);
    }
    const Json timers =
        client_.query("timers", {packed_text(""), packed_text(""), packed_number(0)});
    if (context_.json())
      print_json({{"rows", head_.at("rows")},
                  {"timers", head_.at("timers")},
                  {"paused", timers.at("paused")},
                  {"repeated", was_complete}},
                 After::kDoing);
    else if (was_complete)
      write_out("an earlier run has completed this import, so no row was changed\n", After::kDoing);
    else
      write_out("imported " + describe_contents(head_) + "\n", After::kDoing);
    if (timers.at("paused") == true)
      std::fprintf(stderr, "raftcs: the timers are paused until: raftcs timer resume %s\n",
                   given_.service.c_str());
    return kDone;
  }

 private:
  struct Piece {
    uint64_t offset = 0;
    std::string bytes;
    uint64_t end() const { return offset + bytes.size(); }
  };

  // For data of which this much is idempotency keys. They have half of the quota in addition.
  uint64_t room_bytes(uint64_t key_bytes) const {
    Session session(context_.endpoint_list(), context_.timeout_ms);
    const Json quota = parse_reply(session.admin({}, "table_quota", "{}"), "service import");
    if (quota.at("enforced") == false) return UINT64_MAX;
    const auto quota_bytes = quota.at("quota_bytes").get<uint64_t>();
    const uint64_t limit_bytes =
        quota_bytes + std::min(quota.at("key_bytes").get<uint64_t>() + key_bytes, quota_bytes / 2);
    return limit_bytes - std::min(limit_bytes, quota.at("used_bytes").get<uint64_t>());
  }

  // Indexes, timers and keys need more room, so this refuses no import that could complete.
  void check_room() const {
    if (!head_.contains("row_bytes")) return;  // an old export, or one from during a sweep
    const uint64_t free_bytes = room_bytes(0);
    if (head_.at("row_bytes").get<uint64_t>() <= free_bytes) return;
    Session session(context_.endpoint_list(), context_.timeout_ms);
    // An existing service may already hold some of these rows.
    for (const Json& service : parse_reply(session.admin({}, "services", "{}"), "service import"))
      if (service.at("name") == given_.service) return;
    throw Failure(kFailed, "nothing was imported: the rows alone take " +
                               quota_size_text(head_.at("row_bytes")) +
                               ", and the memory quota has room for " +
                               quota_size_text(free_bytes) +
                               ". Make room, or see 'raftcs table quota'. To restore a service "
                               "that does not fit twice, export and drop the live one first");
  }

  // Returns the state of the import, which an earlier run may have begun.
  Json create() {
    Json args = {{"name", given_.service}};
    for (const char* name : {"type", "id", "head", "next_session"}) args[name] = head_.at(name);
    const raftcs::Event reply = Session(context_.endpoint_list(), context_.timeout_ms)
                                    .admin({}, "service_import", args.dump());
    if (reply.status() != RAFTCS_ERR_ALREADY_EXISTS) parse_reply(reply, "service import");
    Json state = client_.query("import_state", {});
    if (state.at("id") == head_.at("id")) return state;
    throw Failure(kFailed, "service " + given_.service +
                               " already exists, and an import creates its service. Import under "
                               "another name, or first run: raftcs service drop " +
                               given_.service);
  }

  void set_retention() {
    const Json args = {{"name", given_.service}, {"keep_ms", head_.at("keep_ms")}};
    parse_reply(Session(context_.endpoint_list(), context_.timeout_ms)
                    .admin({}, "service_keys_set", args.dump()),
                "service import");
  }

  // The feed precedes the rows, so that a subscriber never finds the service without one. But it
  // must not take their room.
  void enable_feed() {
    const auto keep_bytes = head_.at("feed").at("keep_bytes").get<uint64_t>();
    std::string why = "the memory quota has no room for both the data and the feed";
    try {
      client_.command("feed", {packed_number(keep_bytes)});
      const Json& feed = head_.at("feed");
      if (feed.at("other_bytes").get<uint64_t>() <=
          room_bytes(feed.value("key_bytes", uint64_t{0})))
        return;
      client_.command("feed", {packed_number(0)});
    } catch (const TableRefusal& refusal) {
      why = refusal.what();
    }
    std::fprintf(
        stderr,
        "raftcs: the exported service had a change feed of %s, but this one gets none: %s. "
        "To enable it later, see 'raftcs table feed'\n",
        quota_size_text(keep_bytes).c_str(), why.c_str());
  }

  // Code may load, and hooks may run, for longer than one answer takes. False: the time is up.
  bool pause(int64_t since_ms) const {
    constexpr int64_t kImportPollMs = 100, kImportPatienceMs = 60'000;
    if (mono_ms() - since_ms >= std::max(context_.timeout_ms, kImportPatienceMs)) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(kImportPollMs));
    return true;
  }

  void load(uint64_t stored_bytes) {
    wanted_ = stored_bytes;
    uint64_t begin = 0;
    for (std::string block; !(block = next_block()).empty(); begin += block.size()) {
      for (uint64_t at = std::max(begin, wanted_); at < begin + block.size();
           at = std::max(at, wanted_)) {
        pieces_.push_back({at, block.substr(at - begin, piece_bytes_)});
        client_.start_command(calls_, "load", load_arguments(at, pieces_.back().bytes));
        at = pieces_.back().end();
        while (!calls_.has_room()) confirm_piece();
      }
    }
    while (!calls_.empty()) confirm_piece();
  }

  // The blocks before a corrupt one are stored, so that a repeated import continues after them.
  std::string next_block() {
    try {
      return file_.next();
    } catch (const Failure&) {
      while (!calls_.empty()) confirm_piece();
      throw;
    }
  }

  // The service ignores the pieces after one that it has not stored. They are sent again singly.
  void confirm_piece() {
    try {
      wanted_ = client_.result_of(calls_.take()).get<uint64_t>();
      if (wanted_ >= pieces_.front().end()) return pieces_.pop_front();
    } catch (const TableRefusal& refusal) {
      if (refusal.status != RAFTCS_ERR_TOO_LARGE && refusal.status != RAFTCS_ERR_BUSY) throw;
    }
    calls_.discard();
    for (const Piece& piece : pieces_) {
      while (wanted_ < piece.end()) {
        if (wanted_ < piece.offset) throw Failure(kFailed, "another run has restarted this import");
        wanted_ = send(wanted_, std::string_view(piece.bytes).substr(wanted_ - piece.offset));
      }
    }
    pieces_.clear();
  }

  std::vector<std::string> load_arguments(uint64_t offset, std::string_view bytes) const {
    return {packed_number(head_.at("id").get<uint64_t>()), packed_number(offset),
            packed_blob(bytes.substr(0, piece_bytes_))};
  }

  // Sends some of the bytes, and returns the offset that the service wants next.
  uint64_t send(uint64_t offset, std::string_view bytes) {
    for (const int64_t since_ms = mono_ms();;) {
      try {
        return client_.command("load", load_arguments(offset, bytes)).get<uint64_t>();
      } catch (const TableRefusal& refusal) {
        if (refusal.status == RAFTCS_ERR_TOO_LARGE && piece_bytes_ > 1)
          piece_bytes_ /= 2;
        else if (refusal.status != RAFTCS_ERR_BUSY || !pause(since_ms))
          throw;
      }
    }
  }

  // The service opens once its indexes are built and its session hooks have run.
  void await_opening() {
    BuildReporter builds(given_.service);
    for (int64_t since_ms = mono_ms();;) {
      const Json state = client_.query("import_state", {});
      const Json indexes = indexes_in(client_.list().document);
      if (builds.update(indexes)) since_ms = mono_ms();
      if (state.at("stage") == "done") return;
      if (pause(since_ms)) continue;
      if (const Json* index = find_index(indexes, "active", "building"))
        throw Failure(kUnknown, "all rows are stored, but a build has stalled: " +
                                    describe_index_state(given_.service, *index));
      const std::string failure = escape_controls(state.value("failure", ""));
      throw Failure(kUnknown,
                    "all rows are stored, but the service takes calls only once its code has ended "
                    "the exported sessions: " +
                        (failure.empty() ? "see 'raftcs status'" : failure));
    }
  }

  const Context& context_;
  const ServiceTransfer& given_;
  ServiceFileReader file_;
  const Json head_;
  TableClient client_;
  CallWindow calls_ = client_.window(kImportCallsInFlightMax);
  std::deque<Piece> pieces_;        // of those calls
  uint64_t wanted_ = 0;             // the offset that the service has last asked for
  size_t piece_bytes_ = 128 << 10;  // the leader's event loop works on each
};

int import_service(const Context& context, const ServiceTransfer& given) {
  // A corrupt file is found before the service exists, unless it can be read only once.
  if (std::error_code missing; std::filesystem::is_regular_file(given.file, missing))
    for (ServiceFileReader file(given.file); !file.next().empty();) continue;
  return ServiceImport(context, given).run();
}

}  // namespace

void add_service_transfer_commands(CLI::App& service, Context& context) {
  const auto given = std::make_shared<ServiceTransfer>();
  const auto add = [&](const char* name, const char* help,
                       int (*run)(const Context&, const ServiceTransfer&)) {
    CLI::App* command = service.add_subcommand(name, help);
    command->add_option("NAME", given->service, "the service's name")->required();
    command->add_option("FILE", given->file, "the export, or - for a standard stream")->required();
    command->callback([&context, given, run] {
      if (given->file == "-") given->file.clear();
      context.action = [&context, given, run] { return run(context, *given); };
    });
    return command;
  };
  add("export", "write a table service with its schema, rows and timers", export_service);
  add("import", "create a table service from an export", import_service)
      ->add_flag("--pause-timers", given->pauses_timers, "run no timer until raftcs timer resume");
}

}  // namespace tools
