// trials.hpp: caches an open transaction's effects between queries, so that its earlier steps need
// not run again. Valid only until another client changes the database.
#pragma once

#include <chrono>
#include <condition_variable>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "engine.hpp"
#include "results.hpp"

namespace sql {

// FNV-1a. A query can run twice, in different states, and its client gets only one of the replies.
inline int64_t exchange_hash(std::string_view query, std::string_view reply) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const std::string_view bytes : {query, reply})
    for (const char byte : bytes) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return static_cast<int64_t>(hash);
}

struct Trial {
  std::string name;
  int64_t turn;        // which transaction of the program
  Engine engine;       // in a transaction that stays open
  uint32_t version;    // of the database
  int64_t time_ns;     // of the last query
  uint32_t steps = 0;  // that it has run

  std::optional<int64_t> last_exchange;  // exchange_hash(); a continuation must name it

  Trial(std::string_view name_, int64_t turn_, const Host& host, uint32_t version_,
        const raftcs_sm::Query& query)
      : name(name_),
        turn(turn_),
        engine(host, query.apply_version),
        version(version_),
        time_ns(query.time_ns) {}
  ~Trial() { engine.files().detach(); }

  bool is_at(std::string_view other_name, int64_t other_turn, uint32_t other_steps,
             uint32_t other_version) const {
    return name == other_name && turn == other_turn && steps == other_steps &&
           version == other_version;
  }
};

class Trials {
 public:
  // Starts an empty trial, which replaces any with this name.
  Trial& begin(std::string_view name, int64_t turn, const Host& host, uint32_t version,
               const raftcs_sm::Query& query) {
    end(name);
    if (all_.size() >= kMost) all_.pop_back();
    return all_.emplace_front(name, turn, host, version, query);
  }
  // NULL: it is not here, or not in this state.
  Trial* find(std::string_view name, int64_t turn, uint32_t steps, uint32_t version,
              int64_t now_ns) {
    for (auto one = all_.begin(); one != all_.end(); ++one) {
      if (!one->is_at(name, turn, steps, version)) continue;
      all_.splice(all_.begin(), all_, one);
      one->time_ns = now_ns;
      return &*one;
    }
    return nullptr;
  }
  // Evicts trials that are old, or that began under another behaviour version.
  void forget(const raftcs_sm::Query& query) {
    all_.remove_if([&](const Trial& one) {
      return one.time_ns < query.time_ns - kForgottenNs ||
             one.engine.version() != query.apply_version;
    });
  }
  void end(std::string_view name) {
    all_.remove_if([name](const Trial& one) { return one.name == name; });
  }

 private:
  static constexpr size_t kMost = 8;  // each has up to 8 MB of pages
  static constexpr int64_t kForgottenNs = 60'000'000'000;

  std::list<Trial> all_;  // most recently used first
};

// The trial of the write lock's holder, which may have gigabytes in scratch files. Any instance of
// the service may get its next query, so they share it, and a query borrows it.
class LargeTrial {
 public:
  struct Loan {
    std::unique_ptr<Trial> trial;  // NULL: there is none
    uint64_t number;
    std::optional<Refusal> reply;  // instead of a loan, for a query that came before
  };

  // By connection, since one process may host services of the same name in several clusters.
  static std::shared_ptr<LargeTrial> of(std::string_view name) {
    static std::mutex mutex;
    static std::map<std::string, std::weak_ptr<LargeTrial>> all;
    const std::lock_guard lock(mutex);
    std::erase_if(all, [](const auto& one) { return one.second.expired(); });
    std::weak_ptr<LargeTrial>& known = all[std::string(name)];
    std::shared_ptr<LargeTrial> found = known.lock();
    if (!found) known = found = std::make_shared<LargeTrial>();
    return found;
  }

  // Clients send a slow query again. The copy must neither run nor occupy a thread for long.
  Loan borrow(std::string_view query) {
    std::unique_lock lock(mutex_);
    if (query == query_) {
      const uint64_t first = loans_;
      ended_.wait_for(lock, kCopyWait, [&] { return reply_ || loans_ != first; });
      if (reply_ && loans_ == first) return {nullptr, 0, reply_};
      return {nullptr, 0, refusal(kRunning, "the statement is still running: ask again")};
    }
    query_ = query;
    reply_.reset();
    return {std::move(trial_), ++loans_, {}};
  }
  // After a later loan the client has given up on this query, so its trial is dropped.
  void give_back(Loan loan, const Refusal& reply) {
    const std::lock_guard lock(mutex_);
    if (loan.number != loans_) return;
    trial_ = std::move(loan.trial);
    reply_ = reply;
    ended_.notify_all();
  }
  void drop() {
    const std::lock_guard lock(mutex_);
    trial_.reset();
    query_.clear();
    reply_.reset();
    ++loans_;
  }

 private:
  static constexpr std::chrono::seconds kCopyWait{2};

  std::mutex mutex_;
  std::condition_variable ended_;
  std::string query_;             // of the last loan
  std::optional<Refusal> reply_;  // to that query, also if it succeeded
  std::unique_ptr<Trial> trial_;
  uint64_t loans_ = 0;
};

}  // namespace sql
