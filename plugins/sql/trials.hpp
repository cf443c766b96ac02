// trials.hpp: caches an open transaction's effects between queries, so that its earlier steps need
// not run again. A trial that has written is valid only until another client changes the database.
#pragma once

#include <chrono>
#include <condition_variable>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "engine.hpp"
#include "results.hpp"
#include "shared_cache.hpp"
#include "sweeper.hpp"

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
  uint32_t steps = 0;  // that it has run
  // exchange_hash(), which a continuation must name. Without it, only the engine is of use.
  std::optional<int64_t> last_exchange;
  bool has_view = false;  // it has only read, and the host was asked to keep `version`
  uint64_t work_before;

  Trial(std::string_view name_, int64_t turn_, const Host& host, uint32_t version_,
        const raftcs_sm::Query& query)
      : name(name_),
        turn(turn_),
        engine(host, query.apply_version),
        version(version_),
        work_before(engine.files().work()) {}
  ~Trial() { engine.files().detach(); }

  // Begins another transaction on this connection. A new one would parse the whole schema.
  void restart(std::string_view new_name, int64_t new_turn, const Host& host, uint32_t new_version);
  bool is_at(std::string_view other_name, int64_t other_turn, uint32_t other_steps) const {
    return name == other_name && turn == other_turn && steps == other_steps;
  }
  // Whether running its steps again would cost much more than one simple statement.
  bool is_costly() const;
};

// The trials that no query is using. Threads: any.
class Trials {
 public:
  // Returns a trial to restart, or NULL if there is room for one more. Prefers the client's own,
  // then one that cannot continue at this version of the database, then the oldest.
  std::unique_ptr<Trial> take_spare(std::string_view name, uint32_t version);
  // NULL: it is not here, or not in this state.
  std::unique_ptr<Trial> take(std::string_view name, int64_t turn, uint32_t steps,
                              int64_t last_exchange);
  void give_back(std::unique_ptr<Trial> trial, int64_t now_ns);
  void end(std::string_view name);
  void forget(int64_t now_ns);  // evicts the trials that were not used recently

 private:
  static constexpr size_t kTrialsMax = 64, kBytesMax = 128 << 20;
  static constexpr int64_t kForgottenNs = 60'000'000'000;
  struct Idle {
    std::unique_ptr<Trial> trial;
    size_t bytes;
    int64_t used_ns;
    Sweeper::Clock::time_point abandoned_at;  // if no query comes, and so no cluster time
  };
  using Place = std::list<Idle>::iterator;
  std::unique_ptr<Trial> remove(Place place);
  Sweeper::Clock::time_point sweep();

  std::mutex mutex_;
  std::list<Idle> all_;  // most recently used first
  size_t bytes_ = 0;
  Sweeper sweeper_;  // last, so that its thread ends first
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
    return shared_cache<LargeTrial>(std::string(name));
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
