// concurrent_queries.hpp: queries that run on other threads, concurrently with a service's later
// calls.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include "base/result.hpp"
#include "base/time.hpp"
#include "raftcs_plugin.h"

namespace raftcs::rsm {

// Of a type with RAFTCS_SM_CONCURRENT_QUERY, within raftcs only: a const std::shared_ptr<Beside>*,
// or null where queries are calls like others. Asked for as any call is made.
constexpr char kBesideExtension[] = "raftcs.beside/1";

struct Patience {
  DurationNs timeout_ns = 0;
  std::function<bool()> is_over;  // nobody waits any more: the time is up, or the server ends
  std::function<void()> pass_on = nullptr;  // what was answered: the rest takes longer
};

class Beside {
 public:
  virtual ~Beside() = default;
  // On the state after the last call that has ended, or a later one. Ends soon after the patience.
  // Gives the plugin's status, or one of raftcs: RESOURCE_LIMIT, with words for the client; BUSY:
  // it cannot run beside the calls, and must be one of them.
  virtual Status query(const raftcs_query_t& query, const raftcs_sink_t& sink,
                       const Patience& patience) = 0;

  struct Asked {
    const raftcs_query_t* query = nullptr;
    const raftcs_sink_t* sink = nullptr;
  };
  // Once for each that was asked, in any order. Nothing: it has not run, because another one takes
  // long; ask again.
  using Answered = std::function<void(size_t i, const std::optional<Status>& status)>;
  // So many that come together cost less than one after the other.
  virtual size_t together_max() const { return 1; }
  virtual void query_all(std::span<const Asked> all, const Patience& patience,
                         const Answered& answered) {
    for (size_t i = 0; i < all.size(); ++i)
      answered(i, query(*all[i].query, *all[i].sink, patience));
  }
};

}  // namespace raftcs::rsm
