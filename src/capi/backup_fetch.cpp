// backup_fetch.cpp: raftcs_client_backup, which fetches from the member that it burdens least.
//
// A follower is asked first: writing a snapshot costs the leader more. Whichever member supplies
// the backup, it includes everything that the leader had committed when the call began.
#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <vector>

#include "base/base64.hpp"
#include "capi/backup_parts.hpp"
#include "capi/client_core.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "raftcs_backup.h"
#include "sys/clock.hpp"
#include "sys/random.hpp"
#include "sys/signals.hpp"

namespace raftcs::capi {
namespace {

// Identifies a transfer to the member, which cannot merge state files until the transfer ends.
class SourceHold {
 public:
  SourceHold(const BackupClient& client, const std::string& source)
      : client_(client), source_(source) {
    const sys::BlockedSignals blocked;
    attacher_ = std::thread([this] { guard_void([this] { stay_attached(); }); });
  }
  SourceHold(const SourceHold&) = delete;
  SourceHold& operator=(const SourceHold&) = delete;
  ~SourceHold() {
    end_.set_value();
    attacher_.join();
    if (is_open_) guard_void([this] { request("release"); });  // or else the hold expires
  }
  uint64_t id() const { return id_; }
  void has_read_all() { is_open_ = false; }

 private:
  void request(const char* what) const {
    (void)client_.ask(source_, "backup_read", {{"reader", id_}, {what, true}}, 1'000);
  }
  // Keeps a connection open, by whose end the member notices that this process was killed.
  void stay_attached() {
    const std::future<void> end = end_.get_future();
    do {
      request("attach");
    } while (end.wait_for(std::chrono::seconds(1)) == std::future_status::timeout);
  }

  const BackupClient& client_;
  const std::string& source_;
  const uint64_t id_ = (sys::os_random().next_u64() >> 32) + 1;
  bool is_open_ = true;
  std::promise<void> end_;
  std::thread attacher_;
};

class BackupFetch {
 public:
  BackupFetch(const raftcs_backup_options_t& options, raftcs_backup_fn step, uint64_t user_data)
      : options_(options), step_(step), user_data_(user_data) {}

  Status run(const raftcs_client_t* client) {
    RCS_TRY(client_.open(client));
    RCS_ASSIGN(done, options_.endpoint != nullptr ? fetch_file(options_.endpoint, std::nullopt)
                                                  : fetch_from_any());
    return report(RAFTCS_BACKUP_DONE, done.dump());
  }

 private:
  using Json = nlohmann::json;
  static constexpr int64_t kPatienceMs = 3'600'000;  // a large state takes its time
  static constexpr int kAskedMax = 20;               // retries for a lagging member
  static constexpr uint64_t kPageBytes = 4096;

  Status report(raftcs_backup_step_t step, std::string_view data = {}, uint64_t total_bytes = 0) {
    const raftcs_status_t code = step_(user_data_, step, data.data(), data.size(), total_bytes);
    is_cancelled_ = code != RAFTCS_OK;
    return is_cancelled_ ? Status(code, "the callback has ended the backup") : Status::ok();
  }
  Status pause() {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    return report(RAFTCS_BACKUP_WAITING);
  }
  static Status lags(const std::string& source) {
    return {RAFTCS_ERR_UNREACHABLE, source + " is behind the leader"};
  }

  Result<Json> ask(const std::string& member, const char* verb, const Json& args,
                   int64_t timeout_ms);
  Result<Json> status_of(const std::string& member) {
    return ask(member, "status", Json::object(), client_.timeout_ms());
  }
  Result<Json> ask_with_backoff(const std::string& member, const char* verb, const Json& args);
  Result<Json> leader_status();
  Status await_applied(const std::string& source, uint64_t least);
  Result<bool> take_snapshot(const std::string& source, uint64_t least, bool must_be_healthy);
  Status read_parts(PartReader reader, uint64_t begin, uint64_t end, uint64_t total_bytes,
                    SourceHold& hold);
  Result<Json> fetch_backup(const std::string& source);
  Result<Json> fetch_file(const std::string& source, std::optional<uint64_t> least);
  Result<Json> fetch_from_any();

  const raftcs_backup_options_t options_;
  const raftcs_backup_fn step_;
  const uint64_t user_data_;
  BackupClient client_;
  bool is_cancelled_ = false;  // by the callback, so no other member would help
};

auto BackupFetch::ask(const std::string& member, const char* verb, const Json& args,
                      int64_t timeout_ms) -> Result<Json> {
  RCS_ASSIGN(reply, client_.ask(member, verb, args, timeout_ms));
  Json parsed = Json::parse(reply.view(), nullptr, false);
  if (parsed.is_object()) return Result<Json>(std::move(parsed));
  return Status(RAFTCS_ERR_MALFORMED, std::string(verb) + ": the answer is not a JSON object");
}

// For slow calls. After each timeout it checks that the member is alive, and doubles the wait.
auto BackupFetch::ask_with_backoff(const std::string& member, const char* verb, const Json& args)
    -> Result<Json> {
  for (int64_t patience_ms = client_.timeout_ms();; patience_ms *= 2) {
    Result<Json> reply = ask(member, verb, args, patience_ms);
    if (reply.status().code() != RAFTCS_ERR_TIMED_OUT || patience_ms > kPatienceMs) return reply;
    RCS_TRY(report(RAFTCS_BACKUP_WAITING));
    RCS_TRY(status_of(member).status());
  }
}

// Only the commit index of a serving leader covers all acknowledged commands.
auto BackupFetch::leader_status() -> Result<Json> {
  std::string at;
  for (const Mono end = sys::mono_in_ms(client_.timeout_ms()); sys::mono_now() < end;) {
    RCS_ASSIGN(status, status_of(at));
    if (status.value("serving", false) && status.value("quorum", false))
      return Result<Json>(std::move(status));
    at = at.empty() ? status.value("leader_address", "") : "";
    RCS_TRY(pause());
  }
  return Status(
      RAFTCS_ERR_UNREACHABLE,
      "cannot determine the commit index: no leader is available. Run 'raftcs status' for details");
}

Status BackupFetch::await_applied(const std::string& source, uint64_t least) {
  for (int asked = 0; asked < kAskedMax; ++asked) {
    RCS_ASSIGN(status, status_of(source));
    if (status.value("applied", uint64_t{0}) >= least) return Status::ok();
    RCS_TRY(pause());
  }
  return lags(source);
}

// Makes the member write a snapshot that covers `least`. False: it has an unhealthy replica, so
// another member may have a better state.
Result<bool> BackupFetch::take_snapshot(const std::string& source, uint64_t least,
                                        bool must_be_healthy) {
  RCS_TRY(await_applied(source, least));
  for (int asked = 0; asked < kAskedMax; ++asked) {
    RCS_ASSIGN(taken, ask_with_backoff(source, "snapshot", {{"checkpoint", true}}));
    if (taken.value("index", uint64_t{0}) < least) {  // an older one was in progress
      RCS_TRY(pause());
      continue;
    }
    // Such a backup would verify, and could take the place of the last good one.
    if (const Json corrupt = taken.value("corrupt", Json::array()); !corrupt.empty())
      return Status(RAFTCS_ERR_CORRUPT,
                    source + " serves no backup, because a storage engine has reported corrupt " +
                        "data there (services: " + corrupt.dump() +
                        "). Keep the earlier backups, and see: raftcs status");
    if (must_be_healthy && taken.value("unhealthy", 0) > 0) return false;
    if (taken.value("needs_replay", false))
      RCS_TRY(report(RAFTCS_BACKUP_WARNING,
                     source + " could not checkpoint all commands (services: " +
                         taken.value("replayed", Json::array({"sql"})).dump() +
                         "). The backup is complete, but restores only with plugins of the same "
                         "behaviour, and an SQL service only with the same SQLite version"));
    return true;
  }
  return lags(source);
}

Status BackupFetch::read_parts(PartReader reader, uint64_t begin, uint64_t end,
                               uint64_t total_bytes, SourceHold& hold) {
  static constexpr char kZeros[kPageBytes] = {};
  const bool salvages = (options_.flags & RAFTCS_BACKUP_SALVAGE) != 0;
  for (uint64_t at = begin, bytes_max = PartReader::kPartBytes; at < end;) {
    const uint64_t asked = bytes_max;
    const auto part = salvages ? reader.read_alone(at, asked) : reader.read(at);
    // After a corrupt part, reads begin again with one page and then grow.
    bytes_max = part ? std::min(2 * asked, PartReader::kPartBytes) : kPageBytes;
    if (part) {
      if (part->is_last) hold.has_read_all();
      const std::string_view data = part->data.view().substr(0, end - at);
      RCS_TRY(report(RAFTCS_BACKUP_DATA, data, total_bytes));
      at += data.size();
      continue;
    }
    const raftcs_status_t code = part.status().code();
    if (!salvages || (code != RAFTCS_ERR_CORRUPT && code != RAFTCS_ERR_IO)) return part.status();
    if (asked > kPageBytes) continue;
    RCS_TRY(report(RAFTCS_BACKUP_GAP, {kZeros, std::min(kPageBytes, end - at)}, total_bytes));
    at += kPageBytes;
  }
  return Status::ok();
}

auto BackupFetch::fetch_backup(const std::string& source) -> Result<Json> {
  const int64_t now_ms = sys::wall_now_ns() / kNsPerMs;
  SourceHold hold(client_, source);
  const Json args{
      {"wall_time_ms", now_ms}, {"reader", hold.id()}, {"libraries", true}, {"extended", true}};
  RCS_ASSIGN(begun, ask_with_backoff(source, "backup", args));
  const std::string head = from_base64(begun.value("head", ""));
  const uint64_t size = begun.value("size", uint64_t{0}), total_bytes = head.size() + size;
  RCS_TRY(report(RAFTCS_BACKUP_DATA, head, total_bytes));
  const Json which{{"index", begun["index"]},
                   {"reader", hold.id()},
                   {"extended", begun.value("extended", false)}};
  RCS_TRY(read_parts({client_, source, "backup_read", which, size}, 0, size, total_bytes, hold));
  return Json{{"bytes", total_bytes},
              {"cluster", begun["cluster"]},
              {"index", begun["index"]},
              {"wall_time_ms", now_ms}};
}

// Makes the member checkpoint the service up to `least`, or else takes its last checkpoint.
auto BackupFetch::fetch_file(const std::string& source, std::optional<uint64_t> least)
    -> Result<Json> {
  SourceHold hold(client_, source);
  if (least) RCS_TRY(await_applied(source, *least));
  Json which{{"name", options_.service}, {"reader", hold.id()}, {"checkpoint", !least}};
  for (const Mono patience_end = sys::mono_in_ms(kPatienceMs); sys::mono_now() < patience_end;) {
    RCS_ASSIGN(state, ask_with_backoff(source, "service_files", which));
    which["index"] = state["index"];
    if (least && !state.contains("files") && state["index"] != 0) {
      RCS_TRY(pause());
      continue;
    }
    uint64_t begin = 0, bytes = 0;
    for (const Json& file : state.value("files", Json::array())) {
      const uint64_t size = file.value("bytes", uint64_t{0});
      if (file.value("name", "") == options_.file) {
        bytes = size;
        break;
      }
      begin += size;
    }
    const uint64_t end = begin + bytes;
    RCS_TRY(
        read_parts({client_, source, "service_files_read", which, end}, begin, end, bytes, hold));
    return Json{{"index", state["index"]}, {"bytes", bytes}};
  }
  return Status(RAFTCS_ERR_TIMED_OUT, source + " has not checkpointed service " + options_.service);
}

// Reachable followers that have the data, the most advanced first; then the leader itself.
std::vector<std::string> backup_sources(const nlohmann::json& leader) {
  nlohmann::json peers = leader.value("peers", nlohmann::json::array());
  std::stable_sort(peers.begin(), peers.end(), [](const auto& a, const auto& b) {
    return a.value("match", uint64_t{0}) > b.value("match", uint64_t{0});
  });
  std::vector<std::string> sources;
  for (const nlohmann::json& peer : peers)
    for (const nlohmann::json& member : leader.value("members", nlohmann::json::array()))
      if (member.at("id") == peer.at("id") && peer.value("active", false) &&
          !peer.value("snapshotting", false) && !member.value("witness", false) &&
          !member.value("client_address", "").empty())
        sources.push_back(member.value("client_address", ""));
  sources.push_back(leader.value("client_address", ""));
  return sources;
}

// The replies of an inline service are not in the log, so a follower learns only later that its
// state is not the one that clients saw. Only decoupled services report their size.
bool has_inline_plugin(const nlohmann::json& leader) {
  const nlohmann::json services = leader.value("services", nlohmann::json::array());
  return std::any_of(services.begin(), services.end(), [](const nlohmann::json& service) {
    return !service.contains("size_bytes") &&
           !service.value("type", "org.raftcs.").starts_with("org.raftcs.");
  });
}

// Fetches from the first member that covers the leader's commit index. Followers with an unhealthy
// service come after the leader.
auto BackupFetch::fetch_from_any() -> Result<Json> {
  RCS_ASSIGN(leader, leader_status());
  const uint64_t least = leader.value("commit", uint64_t{0});
  std::vector<std::string> sources = backup_sources(leader);
  const std::string leader_address = sources.back();
  const size_t members = sources.size();
  const bool is_backup = options_.file == nullptr;
  if (is_backup && has_inline_plugin(leader))
    std::rotate(sources.begin(), sources.end() - 1, sources.end());
  for (size_t i = 0;; ++i) {
    const std::string source = sources[i];
    Result<bool> is_ready = true;
    if (is_backup) is_ready = take_snapshot(source, least, i < members && source != leader_address);
    if (is_ready && !*is_ready) {
      sources.push_back(source);
      continue;
    }
    Result<Json> fetched = !is_ready   ? Result<Json>(is_ready.status())
                           : is_backup ? fetch_backup(source)
                                       : fetch_file(source, least);
    if (fetched || is_cancelled_ || i + 1 == sources.size() ||
        !report(RAFTCS_BACKUP_RESTART, fetched.status().text()).is_ok())
      return fetched;
  }
}

}  // namespace
}  // namespace raftcs::capi

raftcs_status_t raftcs_client_backup(raftcs_client_t* client,
                                     const raftcs_backup_options_t* options, raftcs_backup_fn step,
                                     uint64_t user_data, raftcs_error_t** out_error) {
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (auto bad = raftcs::capi::check_handle(client)) return bad;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    raftcs_backup_options_t o;
    if (auto bad = raftcs::capi::read_struct(options, sizeof o, &o)) return bad;
    if ((o.flags & ~RAFTCS_BACKUP_SALVAGE) != 0) return RAFTCS_ERR_UNSUPPORTED;
    const bool is_of_file = o.file != nullptr;
    if (step == nullptr || is_of_file != (o.service != nullptr) ||
        (!is_of_file && (o.endpoint != nullptr || o.flags != 0)))
      return RAFTCS_ERR_INVALID_ARGUMENT;
    return raftcs::capi::fail(raftcs::capi::BackupFetch(o, step, user_data).run(client), out_error);
  });
}
