// trials.hpp: transactions that are tried in several queries, each with what its steps have done,
// so that they need not run again each time. Only while nobody else changes the database.
#pragma once

#include <list>
#include <string>
#include <string_view>

#include "engine.hpp"

namespace sql {

struct Trial {
  std::string name;
  int64_t turn;        // which transaction of the program
  Engine engine;       // in a transaction that stays open
  uint32_t version;    // of the database
  int64_t time_ns;     // of the last query
  uint32_t steps = 0;  // that it has run

  Trial(std::string_view name_, int64_t turn_, const raftcs_sm::Files& files, uint32_t version_,
        const raftcs_sm::Query& query)
      : name(name_),
        turn(turn_),
        engine(files, query.apply_version),
        version(version_),
        time_ns(query.time_ns) {}
};

class Trials {
 public:
  // One without steps, in place of the one with this name.
  Trial& begin(std::string_view name, int64_t turn, const raftcs_sm::Files& files, uint32_t version,
               const raftcs_sm::Query& query) {
    end(name);
    if (all_.size() >= kMost) all_.pop_back();
    return all_.emplace_front(name, turn, files, version, query);
  }
  // NULL: it is not here, or not in this state.
  Trial* find(std::string_view name, int64_t turn, uint32_t steps, uint32_t version,
              int64_t now_ns) {
    for (auto one = all_.begin(); one != all_.end(); ++one) {
      if (one->name != name || one->turn != turn || one->steps != steps || one->version != version)
        continue;
      all_.splice(all_.begin(), all_, one);
      one->time_ns = now_ns;
      return &*one;
    }
    return nullptr;
  }
  // Those that are old, or were begun under another behaviour version.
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

  std::list<Trial> all_;  // the last one that was used is the first
};

}  // namespace sql
