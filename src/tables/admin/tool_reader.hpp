// tool_reader.hpp: answers the queries of `raftcs table`, and pins the states that they read.
//
// A state is named by its head, so any member whose tables are at that head can continue a read.
// A pin is a store::LongRead that forgets no row, because its holder may read any table in any
// order, or resume from an earlier page. It ends when its holder releases it, or some time after
// the holder's session has ended or left this member, so that an interrupted export can resume. The
// owner may also end a pin to free its memory. No I/O, clock or thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "table_store/long_read.hpp"
#include "tables/admin/service_export.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::tables {

class ToolReader {
 public:
  static constexpr size_t kPinsMax = 4;
  static constexpr DurationNs kKeptForNs = 60 * kNsPerSecond;

  // The cluster, in the same state as the applied tables.
  struct Surroundings {
    int64_t applied_ms;  // the time of the last applied entry
    Clocks clocks;       // the service's present time
    std::function<SessionKeys()> sessions;
    std::string type;  // of the service
    IdempotencyKeys keys;
    uint32_t level;  // the cluster's feature level
  };

  void set_tables(Pinned applied) { applied_ = std::move(applied); }
  CallResult answer(std::string_view payload, SessionNum session, Mono now,
                    const Surroundings& cluster = {});

  void expire(Mono now, const std::function<bool(SessionNum)>& is_open);
  // The holders now call another member, so their open sessions no longer keep the pins here.
  void forget_sessions();
  Mono next() const { return pins_.empty() ? Mono::never() : checked_ + kNsPerSecond; }

  const store::Version& applied() const { return *applied_; }
  bool has_pins() const { return !pins_.empty(); }
  uint64_t kept_bytes() const;           // of old pages and saved rows, which only these pins need
  uint64_t unused_mapped_bytes() const;  // the further address space that the saved rows take
  std::vector<SessionNum> sessions_with_old_states() const;
  // Ends all pins of the oldest state, and returns their sessions. The holders get `why`.
  std::vector<SessionNum> end_oldest(const std::string& why);

 private:
  struct Pin {
    std::shared_ptr<store::LongRead> tables;  // null until it is held: the applied ones
    SessionNum session;                       // 0: the holder has none here
    Mono seen;
    bool has_holder = true;  // its session is open
    std::optional<ServiceExport> whole{};
    // Where the holder's last page has ended. Without a key, no page follows.
    uint64_t next_offset = 0;
    std::optional<std::string> next_key{};
  };

  struct EndedPin {
    uint64_t holder;
    SessionNum session;  // the first one that has asked for it since
    std::string why;
  };

  Status answer_for_holder(std::string_view verb, Pin present, const Surroundings& cluster, In* in,
                           Out* out);
  Status hold(uint64_t holder, Pin pin);
  Result<Pin*> pin_of(uint64_t holder, const Pin& present, In* in);
  Status why_gone(uint64_t holder, SessionNum session) const;
  static Status read_export(Pin* pin, uint64_t offset, std::string_view key, Out* out);
  static Status read_next(Pin* pin, std::string_view table_name, Out* out);
  Status list(Out* out) const;
  Result<store::ReadView> state_for(uint64_t holder, uint64_t head, SessionNum session, Mono now);

  Pinned applied_;
  std::map<uint64_t, Pin> pins_;  // by a number that the holder has chosen
  std::vector<EndedPin> ended_;   // the latest ones, oldest first
  Mono checked_;
};

}  // namespace raftcs::tables
