// backup_fetch.cpp: see backup_fetch.hpp.
#include "cli/backup/backup_fetch.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <future>
#include <random>
#include <thread>

#include "cli/backup/part_reader.hpp"
#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

constexpr int64_t kPatienceMs = 3'600'000;  // a large state takes its time
constexpr int kAskedMax = 20;               // retries for a lagging or unreachable member
constexpr int kPauseMs = 100;
constexpr int kReleaseMs = 1'000;
constexpr uint64_t kPageBytes = 4096;

Json status_of(const Context& context, const std::string& member) {
  Session session(context.endpoint_list(), context.timeout_ms);
  return parse_reply(session.admin(member, "status"), "status");
}

// For slow calls. After each timeout it checks that the member is alive, and doubles the wait.
Json ask_with_backoff(const Context& context, const std::string& member, const std::string& verb,
                      const std::string& args = "{}") {
  for (int64_t patience_ms = context.timeout_ms;; patience_ms *= 2) {
    const raftcs::Event reply =
        Session(context.endpoint_list(), patience_ms).admin(member, verb, args);
    if (reply.status() != RAFTCS_ERR_TIMED_OUT || patience_ms > kPatienceMs || interrupted())
      return parse_reply(reply, verb);
    (void)status_of(context, member);
  }
}

// The member has an unhealthy replica, so another one may have a better state.
struct UnhealthySource : Failure {
  explicit UnhealthySource(const std::string& source)
      : Failure(kUnavailable, source + " has an unhealthy service") {}
};

// Makes the member write a snapshot that covers the index `least`.
void take_snapshot(const Context& context, const std::string& source, uint64_t least,
                   bool must_be_healthy) {
  for (int asked = 0; asked < kAskedMax; ++asked, usleep(kPauseMs * 1'000)) {
    if (status_of(context, source).value("applied", uint64_t{0}) < least) continue;
    const Json taken = ask_with_backoff(context, source, "snapshot", R"({"checkpoint":true})");
    if (taken.value("index", uint64_t{0}) < least) continue;  // an older one was in progress
    // Such a backup would verify, and could take the place of the last good one.
    if (const Json corrupt = taken.value("corrupt", Json::array()); !corrupt.empty())
      throw Failure(kFailed, source + " serves no backup, because a storage engine has reported " +
                                 "corrupt data there (services: " + corrupt.dump() +
                                 "). Keep the earlier backups, and see: raftcs status");
    if (must_be_healthy && taken.value("unhealthy", 0) > 0) throw UnhealthySource(source);
    if (taken.value("needs_replay", false))
      std::fprintf(stderr,
                   "raftcs: warning: %s could not checkpoint all commands (services: %s). The "
                   "backup is complete, but restores only with plugins of the same behaviour, and "
                   "an SQL service only with the same SQLite version\n",
                   source.c_str(), taken.value("replayed", Json::array({"sql"})).dump().c_str());
    return;
  }
  throw Failure(kUnavailable, source + " is behind the leader");
}

void end_if_interrupted() {
  if (interrupted()) throw Failure(kFailed, "interrupted: the partial backup was discarded");
}

// Identifies a transfer to the member, which cannot merge state files until the transfer ends.
class SourceHold {
 public:
  SourceHold(const Context& context, const std::string& source)
      : context_(context), source_(source), attacher_([this] { stay_attached(); }) {}
  SourceHold(const SourceHold&) = delete;
  SourceHold& operator=(const SourceHold&) = delete;
  ~SourceHold() {
    end_.set_value();
    attacher_.join();
    if (!is_open_) return;
    try {
      (void)Session(context_.endpoint_list(), kReleaseMs)
          .admin(source_, "backup_read", Json{{"reader", id_}, {"release", true}}.dump());
    } catch (const std::exception&) {  // the member's hold then expires
    }
  }
  uint64_t id() const { return id_; }
  void has_read_all() { is_open_ = false; }

 private:
  // Keeps a connection open, by whose end the member notices that this process was killed.
  void stay_attached() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);  // they must interrupt the main thread
    const std::future<void> end = end_.get_future();
    try {
      Session session(context_.endpoint_list(), kReleaseMs);
      const std::string args = Json{{"reader", id_}, {"attach", true}}.dump();
      do {
        (void)session.client().admin_event("backup_read", args, source_);
      } while (end.wait_for(std::chrono::seconds(1)) == std::future_status::timeout);
    } catch (const std::exception&) {  // the transfer itself reports what is wrong
    }
  }

  const Context& context_;
  const std::string& source_;
  const uint64_t id_ = uint64_t{std::random_device()()} + 1;
  bool is_open_ = true;
  std::promise<void> end_;
  std::thread attacher_;
};

// Copies the bytes in [begin, end). `which` has the verb's other arguments.
void read_parts(const Context& context, const std::string& source, const std::string& verb,
                Json which, uint64_t begin, uint64_t end, SourceHold& hold, BackupTarget& target) {
  which["reader"] = hold.id();
  Session session(context.endpoint_list(), context.timeout_ms);
  Progress progress("reading", end - begin);
  PartReader reader(session, source, verb, std::move(which), end);
  for (uint64_t at = begin, bytes_max = PartReader::kPartBytes; at < end;) {
    end_if_interrupted();
    const uint64_t asked = bytes_max;
    const std::optional<PartReader::Part> part =
        target.accepts_gaps() ? reader.read_if_intact(at, asked) : reader.read(at);
    // After a corrupt part, reads begin again with one page and then grow.
    bytes_max = part ? std::min(2 * asked, PartReader::kPartBytes) : kPageBytes;
    if (!part) {
      if (asked > kPageBytes) continue;
      target.write_gap(std::min(kPageBytes, end - at));
      at += kPageBytes;
      continue;
    }
    if (part->is_last) hold.has_read_all();
    const size_t size = std::min<uint64_t>(part->data.size(), end - at);
    target.write(std::string_view(part->data).substr(0, size));
    at += size;
    progress.update(at - begin);
  }
}

Json fetch(const Context& context, const std::string& source, BackupTarget& target) {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  const int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count();
  SourceHold hold(context, source);
  const Json args{{"wall_time_ms", now_ms}, {"reader", hold.id()}, {"libraries", true}};
  const Json begun = ask_with_backoff(context, source, "backup", args.dump());
  const std::string head = from_base64(begun.value("head", "")).value_or("");
  target.write(head);
  const uint64_t size = begun.value("size", uint64_t{0});
  read_parts(context, source, "backup_read", {{"index", begun["index"]}}, 0, size, hold, target);
  return {{"bytes", head.size() + size},
          {"cluster", begun["cluster"]},
          {"index", begun["index"]},
          {"wall_time_ms", now_ms}};
}

// Makes the member checkpoint the service up to `least`, if necessary, and returns its files.
Json state_of(const Context& context, const std::string& source, const std::string& service,
              uint64_t least, const SourceHold& hold) {
  for (int asked = 0; status_of(context, source).value("applied", uint64_t{0}) < least; ++asked) {
    if (asked == kAskedMax) throw Failure(kUnavailable, source + " is behind the leader");
    usleep(kPauseMs * 1'000);
  }
  Json which{{"name", service}, {"reader", hold.id()}};
  for (const int64_t end_ms = mono_ms() + kPatienceMs; mono_ms() < end_ms;) {
    end_if_interrupted();
    Json state = ask_with_backoff(context, source, "service_files", which.dump());
    if (state.contains("files") || state["index"] == 0) return state;
    which["index"] = state["index"];
    usleep(kPauseMs * 1'000);
  }
  throw Failure(kUnavailable, source + " has not checkpointed service " + service);
}

Json read_state_file(const Context& context, const std::string& source, const std::string& service,
                     const Json& state, const std::string& name, SourceHold& hold,
                     BackupTarget& target) {
  uint64_t begin = 0;
  for (const Json& file : state.value("files", Json::array())) {
    const uint64_t bytes = file.value("bytes", uint64_t{0});
    if (file["name"] == name) {
      read_parts(context, source, "service_files_read",
                 {{"name", service}, {"index", state["index"]}}, begin, begin + bytes, hold,
                 target);
      return {{"index", state["index"]}, {"bytes", bytes}};
    }
    begin += bytes;
  }
  return {{"index", state["index"]}, {"bytes", 0}};
}

}  // namespace

Json check_backup_file(const std::string& path) {
  static thread_local std::string report;
  const auto keep = [](uint64_t, const char* line, size_t size) { report.assign(line, size); };
  raftcs_error_t* error = nullptr;
  const raftcs_status_t status = raftcs_backup_verify(path.c_str(), keep, 0, &error);
  if (status != RAFTCS_OK) throw Failure(kFailed, take_error(error, status));
  return Json::parse(report);
}

std::string time_text(int64_t ms) {
  if (ms == 0) return "an unknown time";
  const time_t seconds = ms / 1'000;
  tm parts{};
  char text[40];
  if (gmtime_r(&seconds, &parts) == nullptr ||
      std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &parts) == 0)
    return "an unknown time";
  // Without the milliseconds, --until would stop before the point that this time describes.
  return std::string(text) + "." + std::to_string(1'000 + ms % 1'000).substr(1) + " UTC";
}

// A cluster that is bootstrapped again with the same settings has the same id, but each of its
// data directories has a new random incarnation.
bool shares_a_member(const Json& one, const Json& other) {
  for (const Json& a : one.value("members", Json::array()))
    for (const Json& b : other.value("members", Json::array()))
      if (!a.value("incarnation", "").empty() && a["incarnation"] == b.value("incarnation", ""))
        return true;
  return false;
}

// Reachable followers that have the data, the most advanced first; then the leader itself.
std::vector<std::string> sources_of(const Json& leader) {
  Json peers = leader.value("peers", Json::array());
  std::stable_sort(peers.begin(), peers.end(), [](const Json& a, const Json& b) {
    return a.value("match", uint64_t{0}) > b.value("match", uint64_t{0});
  });
  std::vector<std::string> sources;
  for (const Json& peer : peers)
    for (const Json& member : leader.value("members", Json::array()))
      if (member["id"] == peer["id"] && peer.value("active", false) &&
          !peer.value("snapshotting", false) && !member.value("witness", false) &&
          !member.value("client_address", "").empty())
        sources.push_back(member.value("client_address", ""));
  sources.push_back(leader.value("client_address", ""));
  return sources;
}

// The status of the serving leader, whose commit index covers all acknowledged commands.
Json leader_status(const Context& context) {
  Session session(context.endpoint_list(), context.timeout_ms);
  std::string at;
  do {
    Json status = parse_reply(session.admin(at, "status"), "status");
    if (status.value("serving", false) && status.value("quorum", false)) return status;
    at = at.empty() ? status.value("leader_address", "") : "";
    usleep(kPauseMs * 1'000);
  } while (context.left_ms() > 1);
  throw Failure(
      kUnavailable,
      "cannot determine the commit index: no leader is available. Run 'raftcs status' for details");
}

namespace {

using FetchFrom =
    std::function<Json(const std::string& source, uint64_t least, bool must_be_healthy)>;

// The replies of an inline service are not in the log, so a follower learns only later that its
// state is not the one that clients saw. Only decoupled services report their size.
bool has_inline_plugin(const Json& leader) {
  const Json services = leader.value("services", Json::array());
  return std::any_of(services.begin(), services.end(), [](const Json& service) {
    return !service.contains("size_bytes") &&
           !service.value("type", "org.raftcs.").starts_with("org.raftcs.");
  });
}

// Fetches from the first member that covers `least`, the leader's commit index. Followers with an
// unhealthy service come after the leader.
Json fetch_from_any(const Context& context, BackupTarget& target, bool has_inline_state,
                    const FetchFrom& fetch_from) {
  const Json leader = leader_status(context);
  const uint64_t least = leader.value("commit", uint64_t{0});
  std::vector<std::string> sources = sources_of(leader);
  const std::string leader_address = sources.back();
  const size_t members = sources.size();
  if (has_inline_state && has_inline_plugin(leader))
    std::rotate(sources.begin(), sources.end() - 1, sources.end());
  for (size_t i = 0;; ++i) {
    const std::string source = sources[i];
    try {
      return fetch_from(source, least, i < members && source != leader_address);
    } catch (const UnhealthySource&) {
      sources.push_back(source);
    } catch (const LocalFailure&) {
      throw;
    } catch (const Failure& failure) {
      if (!target.restart())
        throw Failure(failure.exit_code(),
                      failure.what() + std::string("; what was written is not a backup"));
      if (i + 1 == sources.size() || interrupted()) throw;
      std::fprintf(stderr, "raftcs: %s; trying the next member\n",
                   escape_controls(failure.what()).c_str());
    }
  }
}

}  // namespace

Json fetch_backup(const Context& context, BackupTarget& target) {
  const auto fetch_from = [&](const std::string& source, uint64_t least, bool must_be_healthy) {
    take_snapshot(context, source, least, must_be_healthy);
    return fetch(context, source, target);
  };
  return fetch_from_any(context, target, true, fetch_from);
}

Json fetch_state_file(const Context& context, const std::string& service, const std::string& name,
                      BackupTarget& target) {
  return fetch_from_any(context, target, false, [&](const auto& source, uint64_t least, bool) {
    SourceHold hold(context, source);
    const Json state = state_of(context, source, service, least, hold);
    return read_state_file(context, source, service, state, name, hold, target);
  });
}

Json fetch_checkpoint_file(const Context& context, const std::string& source,
                           const std::string& service, const std::string& name,
                           BackupTarget& target) {
  SourceHold hold(context, source);
  const Json which{{"name", service}, {"reader", hold.id()}, {"checkpoint", true}};
  const Json state = ask_with_backoff(context, source, "service_files", which.dump());
  return read_state_file(context, source, service, state, name, hold, target);
}

Json fetch_backup_file(const Context& context, NewFile& file) {
  (void)fetch_backup(context, file);
  file.sync();
  return check_backup_file(file.part());
}

}  // namespace tools
