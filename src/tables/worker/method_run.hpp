// method_run.hpp: one run of a method, and the functions of raftcs_txn_t that it calls.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tables/rows/index_scan.hpp"
#include "tables/rows/lease.hpp"
#include "tables/rows/overlay.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/rows/row_origins.hpp"
#include "tables/rows/tasks.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

namespace values {
class MethodValues;
}

// For embedded code, which cannot be killed. Only a call on its caller's thread reads the clock.
struct CallDeadline {
  Mono at = Mono::never();
  Mono (*clock)() = nullptr;
  Lease* lease = nullptr;  // another thread revokes it after the deadline

  bool has_passed() const { return clock != nullptr && clock() >= at; }
};

class MethodRun {
 public:
  // They outlive a transaction only so that the next one need not allocate them.
  struct Buffers {
    std::string key, row;  // lent to the method
    std::string stored_key;
    RowWriter writer;
    std::map<const Method*, Type> argument_types;  // for raftcs_arguments
  };

  // Requires: `definition` is bound.
  MethodRun(const Definition& definition, const Method& method, const Batch& batch, Overlay& tables,
            Buffers& buffers, CallDeadline deadline);
  ~MethodRun();

  // `txn` has the arguments and the context. Unless the result is a plain reply, the caller must
  // roll the overlay back.
  CallResult run(raftcs_txn_t txn, raftcs_status_t (*function)(raftcs_txn_t*));

 private:
  template <auto kFunction, class... Arguments>
  static raftcs_status_t forward(raftcs_txn_t* txn, Arguments... arguments) noexcept;

  Status get(uint32_t table, const void* key, size_t key_len, raftcs_packed_t* out_row);
  Status put(uint32_t table, const void* key, size_t key_len, const void* row, size_t row_len);
  Status erase(uint32_t table, const void* key, size_t key_len);
  Status count(uint32_t table, uint64_t* out_count);
  Status scan(uint32_t table, const raftcs_range_t* range, const void* after, size_t after_len,
              raftcs_packed_t* out_key, raftcs_packed_t* out_row);
  Status set_timer(const char* name, size_t name_len, int32_t clock, int64_t ms);
  Status schedule_task(const char* name, size_t name_len, int32_t clock, int64_t ms,
                       const void* call, size_t call_len);
  Status cancel_timer(const char* name, size_t name_len);
  Status push(uint64_t session, const void* data, size_t len);
  Status reply(const void* value, size_t len);
  Status refuse(int32_t code, const char* text, size_t text_len);
  Status fail(const char* reason, size_t reason_len);
  Status get_row(uint32_t table, const void* key, size_t key_len, raftcs_row_t* out_row);
  Status put_row(uint32_t table, const void* key, size_t key_len, const void* row, size_t row_len,
                 uint64_t origin);
  Status fetch(uint32_t table, const raftcs_range_t* range, const void* after, size_t after_len,
               raftcs_row_batch_t* batch);
  Status note(const char* text, size_t text_len);
  static raftcs_value* value(raftcs_txn_t* txn, int32_t part, const char* name) noexcept;
  static raftcs_status_t push_value(raftcs_txn_t* txn, uint64_t session,
                                    raftcs_value* message) noexcept;
  static raftcs_status_t schedule_value(raftcs_txn_t* txn, raftcs_value* task, const char* name,
                                        int32_t clock, int64_t ms) noexcept;

  static std::string_view view_of(const void* data, size_t size) {
    return {static_cast<const char*>(data), data == nullptr ? 0 : size};
  }
  CallResult call(raftcs_txn_t* txn, raftcs_status_t (*function)(raftcs_txn_t*));
  static values::MethodValues& values_of(raftcs_txn_t* txn);
  void pause_lease() const;
  bool resume_lease();
  Status check_writable() const;
  Status check_size() const;
  Status check_timer_name(std::string_view name) const;
  Status add_timer(const Task& timer, int32_t clock, int64_t ms);
  void add_note(std::string_view text);

  Result<const Table*> table_at(uint32_t index) const;
  Result<const Table*> locate(uint32_t index, const void* key, size_t key_len);
  raftcs_packed_t keep_lent_row();
  RowOrigins* origins_of(const Table& table);  // null if its rows need none
  Status find(uint32_t index, const void* key, size_t key_len, Layout layout,
              raftcs_row_t* out_row);
  Status give_row(const Table& table, const store::Row& row, Layout layout, raftcs_row_t* out_row);
  Result<KeyRange> rest_of(const Table& table, const raftcs_range_t* range, const void* after,
                           size_t after_len);
  void warn_of_swapped_bounds(const std::string& scanned);
  Status complete_moves();
  Status finish_writes();

  const TableIndex* index_at(uint32_t number) const;  // null for any other number
  Status note_index_wait(Status status);
  Status fetch_indexed(uint32_t number, const raftcs_range_t* range,
                       std::optional<std::string_view> after, raftcs_row_batch_t* batch);
  Status fill_batch(const Table& table, IndexScan* scan, raftcs_row_batch_t* batch);

  const Definition& definition_;
  const Method& method_;
  const Batch& batch_;
  Overlay& tables_;
  Buffers& buffers_;
  const CallDeadline deadline_;

  struct LentRows {
    std::deque<std::string> rows;
    uint64_t bytes = 0;
  };
  std::unique_ptr<LentRows> lent_;  // what `get` has given out
  std::unique_ptr<RowOrigins> origins_;
  std::vector<IndexScan> scans_;
  std::unique_ptr<values::MethodValues> values_;
  const raftcs_txn_t* caller_ = nullptr;  // through which the running function was called
  std::string reply_{kNil};
  bool has_replied_ = false;
  int32_t app_code_ = 0;
  std::vector<rsm::Answers::Push> pushes_;
  uint64_t push_bytes_ = 0, unnamed_tasks_ = 0;
  std::string failure_;        // the first one
  bool awaits_index_ = false;  // that is the failure
  std::string note_;
};

}  // namespace raftcs::tables
