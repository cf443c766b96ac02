// chain_service.hpp: the table service that the simulator runs, and the record of its calls.
//
// Each run of a method gets a unique number, and is recorded with the state that it read and wrote.
// Its writes, reply and pushes carry that number as a mark. So the checks can tell which run the
// log accepted, although the methods are not deterministic.
#pragma once

#include <array>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "raftcs_tables.h"
#include "sim/ledger_bytes.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::sim {

constexpr DurationNs kChainDeadlineNs = 2 * kNsPerSecond;
constexpr int64_t kChainPeriodMs = 3000;  // of the task `beat`
constexpr uint32_t kLastTable = 0, kSlotsTable = 1;

enum class Ending : uint8_t { returns, refuses, throws, crashes, hangs };

// The arguments of a command or query.
struct ChainCall {
  Ending ending = Ending::returns;
  uint32_t cost_ms = 0;
  uint32_t reply_bytes = 0;
  uint32_t row_bytes = 0;  // 0: it deletes a row
  uint32_t pushes = 0;
  uint32_t timers = 0;
  uint32_t timer_after_ms = 0;  // 0: at ChainWorld::timer_at_ms
  uint32_t timer_cost_ms = 0;
  uint32_t padding_bytes = 0;
};
Bytes encode_call(const LedgerOp& op, bool is_query, const ChainCall& call);
Bytes encode_drop();  // of the extra field
Bytes encode_index_command(Prng& random);
constexpr std::string_view kExtraValue =
    "\xce"
    "EXTR";  // an integer that is easy to find in a row

// The numbers of the runs that wrote each row last.
struct ChainState {
  uint64_t last = 0;
  std::array<uint64_t, 4> slots{};
  bool operator==(const ChainState&) const = default;
};

struct ChainRun {
  enum class Kind : uint8_t { command, query, timer, periodic, session_start, session_end };
  bool was_lost() const { return ending == Ending::crashes || ending == Ending::hangs; }

  uint64_t number = 0;
  Kind kind = Kind::command;
  ServiceNum service{};
  Term term{};
  std::string digest{};  // of its code
  SessionNum session{};  // of a timer: the one that set it
  LedgerOp op{};
  int64_t now_ms = 0;
  DurationNs cost_ns = 0;
  Ending ending = Ending::returns;
  ChainState read{};
  ChainState wrote{};
  std::vector<std::string> timers{};  // that it set, or the one that fired
  int64_t deadline_ms = 0;            // of those that it set
  uint32_t pushes = 0;
  uint32_t refused_pushes = 0;
  bool is_task = false;      // it has scheduled tasks instead of plain timers, or is one
  uint32_t quota_bytes = 0;  // 0: none was in force
};

struct ChainIndexes {  // see chain_jobs.hpp
  bool by_due = false, by_tag = false, by_rank = false;
};

// What all workers of a simulated cluster share.
struct ChainWorld {
  ChainRun* marked_in(std::string_view bytes);  // null: they have no mark

  Prng random;
  double fault_chance = 0;  // scales how often methods are slow or fail
  double start_failure_chance = 0;
  int64_t timer_at_ms = 0;          // a time of day
  bool writes_extra_field = false;  // if the code has it
  uint32_t hook_cost_ms = 0;
  SessionNum listener{};         // gets all pushes instead of the caller
  SessionNum bystander{};        // gets a push from every command, which must not reach the log
  bool has_extra_field = false;  // the code of the running batch
  bool has_task = false;         // that code
  ChainIndexes indexes{};        // of that code
  bool has_jobs = false, works_on_jobs = false, has_misread_index = false;
  std::deque<ChainRun> runs{};
  std::vector<DurationNs> call_ends_ns{};  // of the latest batch, from its start
};

enum class Purge : uint8_t { absent, first, reordered };  // a method that is only declared
struct ChainVersion {
  bool has_hooks = false;
  bool has_extra_field = false;
  Purge purge = Purge::absent;
  ChainIndexes indexes{};
  bool has_task = false;
  bool has_periodic_task = false;
};
// Its workers run a batch at once, and leave the virtual time that it took in `world`.
std::shared_ptr<tables::Code> make_chain_code(ChainWorld& world, ChainVersion version);

}  // namespace raftcs::sim
