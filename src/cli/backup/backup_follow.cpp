// backup_follow.cpp: see backup_follow.hpp; server/backup/archive.hpp reads what this writes.
//
// Each run appends to its own files and never changes existing ones. Log archiving continues during
// a backup, which can be slow. A new backup is due when the log since the last one reaches that
// backup's size, so a restore takes about twice as long as reading a backup.
#include "cli/backup/backup_follow.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <map>
#include <thread>
#include <utility>

#include "cli/backup/backup_fetch.hpp"
#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {
namespace {

namespace fs = std::filesystem;

constexpr int kLookEveryMs = 500;
constexpr int kTryAgainMs = 2'000;    // after no server answered, or a backup failed
constexpr int kDoubtAfterMs = 5'000;  // without anything new: is this member behind?
constexpr uint64_t kUnsyncedBytesMax = 8 << 20;
constexpr uint64_t kLogBytesMin = 64 << 20;  // between two backups

int64_t wall_ms() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count();
}

struct ArchivedFile {
  uint64_t index = 0;
  fs::path path;
};

class Follower {
 public:
  Follower(const Context& context, const FollowOptions& options)
      : context_(context), options_(options) {}
  ~Follower() {
    if (backup_.joinable()) backup_.join();
    if (log_fd_ >= 0) ::close(log_fd_);
    if (lock_fd_ >= 0) ::close(lock_fd_);
    if (directory_fd_ >= 0) ::close(directory_fd_);
  }
  Follower(const Follower&) = delete;
  Follower& operator=(const Follower&) = delete;

  int run() {
    open_directory();
    resume();
    while (!interrupted()) {
      try {
        choose_source();
        follow();
      } catch (const Denied&) {
        throw;
      } catch (const Final&) {
        throw;
      } catch (const Failure& failure) {
        say(std::string(failure.what()) + "; retrying");
        ++turn_;
        news_ms_ = 0;
        pause(kTryAgainMs);
      }
    }
    sync();
    return kDone;
  }

 private:
  // An error that a retry cannot fix: the local disk, or another cluster.
  struct Final : Failure {
    explicit Final(const std::string& text) : Failure(kFailed, text) {}
  };

  void say(const std::string& text) {  // once, however often it happens
    if (text == last_logged_) return;
    std::fprintf(stderr, "raftcs: %s\n", escape_controls(text).c_str());
    last_logged_ = text;
  }
  static void pause(int ms) {
    for (const int64_t until = mono_ms() + ms; !interrupted() && mono_ms() < until;) usleep(10'000);
  }
  [[noreturn]] static void fail(const std::string& what) {
    throw Final(what + ": " + strerror(errno));
  }

  // --- the directory ---------------------------------------------------------------------------

  void open_directory() {
    if (::mkdir(options_.directory.c_str(), 0700) == 0)
      sync_directory_of(std::filesystem::canonical(options_.directory));
    else if (errno != EEXIST)
      fail("cannot create " + options_.directory);
    directory_fd_ = ::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory_fd_ < 0) fail("cannot open " + options_.directory);
    lock(directory_fd_, "another process");
    // On NFS and SMB, other hosts see a lock only on a file, not on a directory.
    lock_fd_ = ::open((options_.directory + "/lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock_fd_ < 0) fail("cannot write to " + options_.directory);
    lock(lock_fd_, "a process on another machine");
  }

  void lock(int fd, const std::string& other) {
    if (::flock(fd, LOCK_EX | LOCK_NB) == 0) return;
    if (errno == EWOULDBLOCK) throw Final(options_.directory + " is being written by " + other);
    say(options_.directory + " cannot be locked (" + strerror(errno) +
        "): make sure that no other process writes to it");
  }

  std::string path_of(const char* kind, uint64_t index) const {
    char name[40];
    std::snprintf(name, sizeof name, "%s-%016llx", kind, static_cast<unsigned long long>(index));
    return options_.directory + "/" + name;
  }

  std::vector<ArchivedFile> files_of(const std::string& kind) const {  // by index
    std::vector<ArchivedFile> found;
    for (const auto& entry : fs::directory_iterator(options_.directory)) {
      const std::string name = entry.path().filename();
      if (name.size() != kind.size() + 17 || name.compare(0, kind.size() + 1, kind + "-") != 0)
        continue;
      const char* end = name.data() + name.size();
      uint64_t index = 0;
      if (std::from_chars(name.data() + kind.size() + 1, end, index, 16).ptr == end)
        found.push_back({index, entry.path()});
    }
    std::sort(found.begin(), found.end(),
              [](const ArchivedFile& a, const ArchivedFile& b) { return a.index < b.index; });
    return found;
  }

  // Continues after the last entry that an earlier run has stored completely.
  void resume() {
    const std::vector<ArchivedFile> backups = files_of("backup"), logs = files_of("log");
    const uint64_t backup = backups.empty() ? 0 : backups.back().index;
    if (backup != 0) backup_bytes_ = fs::file_size(backups.back().path);
    uint64_t first = UINT64_MAX;  // the log has no gap from this entry to its end
    for (auto log = logs.rbegin(); log != logs.rend() && first > backup + 1; ++log) {
      if (log->index > backup) log_bytes_ += fs::file_size(log->path);
      try {
        const Json report = check_backup_file(log->path);
        const uint64_t last = report.value("last_index", uint64_t{0});
        if (last_ == 0) cluster_ = report.value("cluster", "");
        if (last == 0) continue;
        if (last_ != 0 && last + 1 < first) break;
        last_ = std::max(last_, last);
        first = log->index;
      } catch (const Failure& failure) {
        say(std::string(failure.what()) + "; the archive resumes with a new backup");
        break;
      }
    }
    // An earlier run may have stopped between a gap and the backup that has to follow it.
    backup_due_ = backup == 0 || first > backup + 1;
  }

  // Deletes the files that precede the last backup from before the retention period.
  void forget_old() const {
    if (options_.keep_days == 0) return;
    const auto long_ago =
        fs::file_time_type::clock::now() - std::chrono::hours(24) * options_.keep_days;
    const std::vector<ArchivedFile> backups = files_of("backup"), logs = files_of("log");
    size_t kept = 0;
    for (size_t i = 0; i < backups.size(); ++i)
      if (fs::last_write_time(backups[i].path) <= long_ago) kept = i;
    for (size_t i = 0; i < kept; ++i) fs::remove(backups[i].path);
    for (size_t i = 0; !backups.empty() && i + 1 < logs.size(); ++i)
      if (logs[i + 1].index <= backups[kept].index + 1) fs::remove(logs[i].path);
  }

  // --- the log ---------------------------------------------------------------------------------

  // Returns the report on the newest file that lists the members, or null if none can be read.
  Json archived_members() const {
    const std::vector<ArchivedFile> backups = files_of("backup"), logs = files_of("log");
    if (backups.empty()) return nullptr;
    try {
      for (auto log = logs.rbegin(); log != logs.rend(); ++log) {
        Json report = check_backup_file(log->path);
        if (!report["members"].empty()) return report;
        if (log->index <= backups.back().index + 1) break;
      }
      return check_backup_file(backups.back().path);
    } catch (const Failure&) {
      return nullptr;
    }
  }

  // The log of a cluster that has lost its data must not continue the archive, or replace it.
  void check_history(const Json& leader) {
    if (!shares_a_member(last_leader_, leader)) {
      const Json archived = archived_members();
      // An old archive may have no incarnations, and read_part() reports another id.
      if (!archived.is_null() && shares_a_member(archived, archived) &&
          archived["cluster"] == leader.value("cluster", "") && !shares_a_member(archived, leader))
        throw Final(options_.directory +
                    " has none of the cluster's current data directories among its members. If "
                    "the cluster has lost its data, restore this archive; otherwise give another "
                    "directory");
    }
    last_leader_ = leader;
  }

  // Switches to the next member if the current one has no new entries but the leader does.
  void choose_source() {
    const Context now = context_;  // its timeout begins now
    const Json leader = leader_status(now);
    check_history(leader);
    sources_ = sources_of(leader);
    if (news_ms_ != 0 && leader.value("commit", uint64_t{0}) > last_) ++turn_;
    source_ = sources_[turn_ % sources_.size()];
    session_ = std::make_unique<Session>(now.endpoint_list(), now.timeout_ms);
    news_ms_ = mono_ms();
  }

  void follow() {
    while (!interrupted()) {
      const bool is_all = read_part();
      take_backup_if_due();
      if (!is_all) continue;
      sync();
      if (mono_ms() - news_ms_ > kDoubtAfterMs) return;
      pause(kLookEveryMs);
    }
  }

  // True: there is no more at the moment.
  bool read_part() {
    Json args{{"wall_time_ms", wall_ms()}, {"offset", 0}};
    if (last_ != 0) args["after"] = last_;
    const raftcs::Event reply = session_->admin(source_, "log_read", args.dump());
    if (reply.status() == RAFTCS_ERR_COMPACTED || reply.status() == RAFTCS_ERR_TOO_LARGE) {
      lacks_next(std::string(reply.text()));
      return false;
    }
    const Json part = parse_reply(reply, "log_read");
    const std::string cluster = part.value("cluster", "");
    if (!cluster_.empty() && cluster != cluster_)
      throw Final(options_.directory + " belongs to cluster " + cluster_ + ", and this is " +
                  cluster + ": give another directory");
    cluster_ = cluster;
    const std::string data = read_pieces(args, part);
    if (!data.empty()) {
      if (log_fd_ < 0 || starts_new_file_)
        begin_log(last_ + 1, from_base64(part.value("head", "")).value_or(""));
      append(data);
      news_ms_ = mono_ms();
      last_logged_.clear();
      asked_.clear();
    }
    starts_new_file_ = starts_new_file_ || last_ == 0;
    last_ = part.value("last_index", uint64_t{0});
    return last_ >= part.value("commit", uint64_t{0});
  }

  // A large entry arrives in pieces.
  std::string read_pieces(Json args, const Json& first) {
    const uint64_t bytes = first.value("bytes", uint64_t{0});
    std::string data = from_base64(first.value("data", "")).value_or("");
    while (data.size() < bytes) {
      args["offset"] = data.size();
      const Json next = parse_reply(session_->admin(source_, "log_read", args.dump()), "log_read");
      const std::string piece = from_base64(next.value("data", "")).value_or("");
      if (piece.empty() || next.value("bytes", uint64_t{0}) != bytes ||
          next.value("cluster", "") != cluster_)
        throw Failure(kFailed, source_ + " did not send all of entry " + std::to_string(last_ + 1));
      data += piece;
    }
    return data;
  }

  // This member cannot give the next entry. Another may: it has its own snapshots, and its own
  // disk.
  void lacks_next(const std::string& why) {
    asked_[source_] = why;
    // A member that does not answer is not asked again, because it would delay all further backups.
    for (const std::string& other : sources_)
      if (asked_.emplace(other, "the member did not send it").second) {
        source_ = other;
        return;
      }
    std::string reasons;
    for (const auto& [member, reason] : std::exchange(asked_, {}))
      reasons.append("; ").append(member).append(": ").append(reason);
    say("no member has the log after entry " + std::to_string(last_) +
        ", so no point in time from there to the next backup can be restored" + reasons);
    last_ = 0;
    backup_due_ = true;
  }

  void begin_log(uint64_t first, const std::string& head) {
    sync();
    if (log_fd_ >= 0) ::close(log_fd_);
    const std::string path = path_of("log", first);
    log_fd_ = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (log_fd_ < 0) fail("cannot create " + path);
    starts_new_file_ = false;
    append(head);
    sync();
    sync_directory_of(path);
  }

  void append(std::string_view bytes) {
    log_bytes_ += bytes.size();
    unsynced_ += bytes.size();
    while (!bytes.empty()) {
      const ssize_t n = ::write(log_fd_, bytes.data(), bytes.size());
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) fail("cannot write to " + options_.directory);
      bytes.remove_prefix(static_cast<size_t>(n));
    }
    if (unsynced_ > kUnsyncedBytesMax) sync();
  }

  void sync() {
    if (unsynced_ == 0) return;
    if (::fdatasync(log_fd_) != 0) fail("cannot write to " + options_.directory);
    unsynced_ = 0;
  }

  // --- backups ---------------------------------------------------------------------------------

  void take_backup_if_due() {
    if (is_over_) {
      backup_.join();
      is_over_ = false;
      if (is_local_failure_) throw Final(backup_error_);
      if (backup_error_.empty()) {
        forget_old();
      } else {
        say("there is no new backup: " + backup_error_);
        backup_due_ = true;
        again_ms_ = mono_ms() + kTryAgainMs;
      }
    }
    if (last_ == 0) return;  // the log must start first, or it could start after the backup
    const bool is_long = log_bytes_ > std::max(backup_bytes_.load(), kLogBytesMin);
    if (backup_.joinable() || !(backup_due_ || is_long) || mono_ms() < again_ms_) return;
    backup_due_ = false;
    log_bytes_ = 0;
    starts_new_file_ = true;  // so that older log files can be deleted later
    backup_ = std::thread([this] { take_backup(); });
  }

  // A restore reads only the log after its backup, so it needs a timestamp there. The backup is
  // worth keeping without one: the restore then warns that its times are approximate.
  void request_timestamp() const {
    Session session(context_.endpoint_list(), context_.timeout_ms);
    const raftcs::Event reply = session.admin("", "log_timestamp");
    if (reply.status() == RAFTCS_OK) return;
    std::fprintf(stderr,
                 "raftcs: the leader logged no timestamp (%s); --until TIME will date entries by "
                 "when they were archived\n",
                 describe(reply.status(), reply.text()).c_str());
  }

  void take_backup() {  // runs on its own thread
    backup_error_.clear();
    try {
      const Context now = context_;
      NewFile file(options_.directory + "/backup.part");
      const Json backup = fetch_backup_file(now, file);
      const uint64_t index = backup.value("index", uint64_t{0});
      request_timestamp();
      file.publish(path_of("backup", index));
      backup_bytes_ = backup.value("bytes", uint64_t{0});
      write_out("backup at entry " + std::to_string(index) + ", " +
                time_text(backup.value("wall_time_ms", int64_t{0})) + "\n");
    } catch (const std::exception& e) {
      backup_error_ = e.what();
      is_local_failure_ = dynamic_cast<const LocalFailure*>(&e) != nullptr;
    }
    is_over_ = true;
  }

  const Context context_;
  const FollowOptions options_;
  int directory_fd_ = -1, lock_fd_ = -1;
  size_t turn_ = 0;                    // of the members
  Json last_leader_ = Json::object();  // its status
  std::vector<std::string> sources_;
  std::string source_, cluster_, last_logged_;
  std::map<std::string, std::string> asked_;  // members that lacked the next entry, and why
  std::unique_ptr<Session> session_;
  uint64_t last_ = 0;  // the last stored entry; 0: start with the next one that arrives
  int64_t news_ms_ = 0;

  int log_fd_ = -1;
  bool starts_new_file_ = false;  // the next entries go into a new file
  uint64_t unsynced_ = 0;
  uint64_t log_bytes_ = 0;  // since the last backup was begun

  bool backup_due_ = false;
  int64_t again_ms_ = 0;
  std::thread backup_;
  std::string backup_error_;  // this and the next field belong to a running backup thread
  bool is_local_failure_ = false;
  std::atomic<uint64_t> backup_bytes_{0};
  std::atomic<bool> is_over_{false};
};

}  // namespace

int follow_log(const Context& context, const FollowOptions& options) {
  catch_interrupts(true);
  (void)context.endpoint_list();
  return Follower(context, options).run();
}

}  // namespace tools
