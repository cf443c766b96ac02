// backup_fetch.cpp: see backup_fetch.hpp.
#include "cli/backup/backup_fetch.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <optional>

#include "cli/process/interrupt.hpp"
#include "raftcs_backup.h"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

constexpr int kPauseMs = 100;

// Passes the steps of raftcs_client_backup to a target.
class TargetWriter {
 public:
  explicit TargetWriter(BackupTarget& target) : target_(target) {}

  Json fetch(const Context& context, raftcs_backup_options_t options) {
    options.struct_size = sizeof options;
    options.flags = target_.accepts_gaps() ? RAFTCS_BACKUP_SALVAGE : 0;
    Session session(context.endpoint_list(), context.timeout_ms);
    if (options.endpoint == nullptr)  // a session also explains a host that does not resolve
      expect_ok(session.admin("", "status"), "status");
    raftcs_error_t* error = nullptr;
    const raftcs_status_t status = raftcs_client_backup(
        session.client().handle(), &options, on_step, reinterpret_cast<uintptr_t>(this), &error);
    if (status == RAFTCS_OK) return done_;
    std::string text = take_error(error, status);
    if (thrown_) std::rethrow_exception(thrown_);
    if (!target_.restart()) text += "; what was written is not a backup";
    const int exit_code = exit_code_of(status, raftcs::Outcome::kNone);
    if (status == RAFTCS_ERR_PERMISSION_DENIED) throw Denied(exit_code, text);
    throw Failure(exit_code, text);
  }

 private:
  static raftcs_status_t on_step(uint64_t user_data, int32_t step, const void* data, size_t size,
                                 uint64_t total_bytes) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the C API passes user data as a number
    auto& self = *reinterpret_cast<TargetWriter*>(user_data);
    try {
      if (self.take(step, {static_cast<const char*>(data), size}, total_bytes)) return RAFTCS_OK;
    } catch (...) {
      self.thrown_ = std::current_exception();
    }
    return RAFTCS_ERR_CANCELLED;
  }

  bool take(int32_t step, std::string_view data, uint64_t total_bytes) {
    if (step == RAFTCS_BACKUP_DONE) {
      done_ = Json::parse(data);
    } else if (interrupted()) {
      throw Failure(kFailed, target_.restart() ? "interrupted: the partial backup was discarded"
                                               : "interrupted: what was written is not a backup");
    } else if (step == RAFTCS_BACKUP_DATA || step == RAFTCS_BACKUP_GAP) {
      step == RAFTCS_BACKUP_DATA ? target_.write(data) : target_.write_gap(data.size());
      if (!progress_) progress_.emplace("reading", total_bytes);
      progress_->update(bytes_ += data.size());
    } else if (step == RAFTCS_BACKUP_RESTART) {
      if (!target_.restart()) return false;
      progress_.reset();
      bytes_ = 0;
      std::fprintf(stderr, "raftcs: %s; trying the next member\n", escape_controls(data).c_str());
    } else if (step == RAFTCS_BACKUP_WARNING) {
      std::fprintf(stderr, "raftcs: warning: %s\n", escape_controls(data).c_str());
    }
    return true;
  }

  BackupTarget& target_;
  std::optional<Progress> progress_;
  uint64_t bytes_ = 0;
  Json done_;
  std::exception_ptr thrown_;
};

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

Json fetch_backup(const Context& context, BackupTarget& target) {
  return TargetWriter(target).fetch(context, {});
}

Json fetch_state_file(const Context& context, const std::string& service, const std::string& name,
                      BackupTarget& target) {
  return TargetWriter(target).fetch(context, {0, 0, service.c_str(), name.c_str(), nullptr});
}

Json fetch_checkpoint_file(const Context& context, const std::string& source,
                           const std::string& service, const std::string& name,
                           BackupTarget& target) {
  return TargetWriter(target).fetch(context, {0, 0, service.c_str(), name.c_str(), source.c_str()});
}

Json fetch_backup_file(const Context& context, NewFile& file) {
  (void)fetch_backup(context, file);
  file.sync();
  return check_backup_file(file.part());
}

}  // namespace tools
