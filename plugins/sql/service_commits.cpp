// service_commits.cpp: the commands of interactive transactions (service.hpp).
#include "lock.hpp"
#include "service.hpp"
#include "staged_steps.hpp"

namespace sql {

// Refuses the command if another connection holds the write lock.
void SqlService::admit(const Command& command, std::string_view sender) {
  Lock lock(files());
  lock.expire(command.time_ns);
  if (const std::string writer = lock.writer(); !writer.empty() && writer != sender)
    throw Lock::busy();
}

void SqlService::require_write_lock(std::string_view name) {
  if (name.empty() || Lock(files()).writer() != name)
    throw Lock::busy("this transaction was idle for too long and has lost the write lock");
}

// Returns whether the write lock has changed hands.
bool SqlService::note_lock() {
  Lock lock(files());
  is_lock_wanted_ = lock.is_wanted_for_writing();
  const std::string before = std::exchange(writer_, lock.writer());
  if (!before.empty() && before != writer_) LargeTrial::of(before)->drop();
  return before != writer_;
}

// The holder of the write lock must skip the same ids in its trial and in its commit.
void SqlService::settle_reservations(int64_t now_ns) {
  const bool has_new_writer = is_lock_wanted_ && note_lock();
  if (writer_.empty() || has_new_writer) reservations_.expire(now_ns);
  reservations_.store(files());
}

void SqlService::session_ended(const raftcs_sm::SessionEvent& event, Answer&) {
  if (event.apply_version < kSessionLocksFrom) return;
  Lock(files()).end_session(event.session, event.time_ns);
  reservations_.release_all_of(event.session);
  settle_reservations(event.time_ns);
}

// False: it is no command of version 6 or later.
bool SqlService::apply_since_6(const Command& command, std::string_view what, uint32_t fields,
                               Unpacker in, Packer* out, Recorded* recorded) {
  if (what == "write_lock" && fields == 4) {
    is_lock_wanted_ = true;
    Lock(files()).ask(Lock::Mode::kWrite, in, owner_of(command), command.time_ns, out);
  } else if (what == "reserve" && fields == 4) {
    reserve(command, in, out);
  } else if (what == "reserve_ids" && fields == 3 && command.apply_version >= kReservationsFrom) {
    reserve_ids(command, in, out);
  } else if (what == "stage" && fields == 4) {
    stage(command, in, out);
  } else if (what == "commit_staged" && fields == 3) {
    *recorded = commit_staged(command, in, out);
  } else {
    return false;
  }
  return true;
}

// ["reserve_ids", name, [[table, first, count, last_change], ...]]
void SqlService::reserve_ids(const Command& command, Unpacker in, Packer* out) {
  const std::string_view name = in.next(Kind::blob, "a name").bytes;
  if (name.size() != 16) throw Malformed("the name of a connection has 16 bytes");
  std::vector<Reservation> ranges;
  for (uint32_t left = in.next(Kind::array, "an array of ranges").count; left > 0; --left)
    ranges.push_back(read_range(&in));
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  if (is_lock_wanted_) admit(command, name);
  Lock(files()).give_up(name, command.time_ns);
  const uint32_t now = version();
  bool has_moved = false;
  engine_->transaction(command, [&] {
    engine_->respect(reservations_, name);
    for (Reservation& range : ranges) {
      const int64_t first =
          engine_->ids().grant(range.table, range.first, range.last_change == now);
      has_moved = has_moved || first != range.first;
      range.last_change = first == range.first ? now : Reservation::kMoved;
      range.last += first - std::exchange(range.first, first);
      range.owner = name;
      range.session = owner_of(command);
      range.until_ns = command.time_ns + Reservations::kLeaseNs;
    }
    // Other inserts would continue above such a range, even if its transaction is rolled back.
    if (command.apply_version >= kKeepsChildrenFrom)
      std::erase_if(ranges, [&](const Reservation& range) {
        return engine_->ids().is_far_ahead(range.table, range.first);
      });
  });
  for (Reservation& range : ranges)
    if (range.last < IdAllocator::kIdMax) reservations_.add(std::move(range));
  out->array(1);
  out->boolean(has_moved);
}

Reservation SqlService::read_range(Unpacker* in) {
  if (in->next(Kind::array, "a range").count != 4)
    throw Malformed("a range is [table, first, count, version]");
  Reservation range;
  range.table = in->next(Kind::text, "the name of a table").bytes;
  range.first = in->next(Kind::integer, "a row id").integer;
  const int64_t count = in->next(Kind::integer, "a number of ids").integer;
  range.last_change = in->next(Kind::integer, "a version").integer;
  if (range.table.size() > Reservation::kTableBytesMax || range.first < 1 ||
      range.first > IdAllocator::kIdMax || count < 1 || count > INT32_MAX)
    throw Malformed("this range cannot be reserved: send one that try has returned");
  range.last = range.first + count - 1;
  return range;
}

// ["reserve", sql, id, name]: no client sends it any more, but logs of version 6 may have it.
void SqlService::reserve(const Command& command, Unpacker in, Packer* out) {
  const std::string_view sql = in.next(Kind::text, "an INSERT statement").bytes;
  const int64_t wanted = in.next(Kind::integer, "a row id").integer;
  const std::string_view name = in.next(Kind::blob, "a name").bytes;
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  if (is_lock_wanted_) admit(command, name);
  Lock(files()).give_up(name, command.time_ns);
  engine_->transaction(command, [&] {
    const std::optional<NumberedInsert> insert = numbered(*engine_, sql);
    const auto number = insert ? reserve_number(*engine_, insert->table, wanted) : std::nullopt;
    out->array(1);
    out->integer(number.value_or(0));
  });
}

// ["stage", name, n, [step, ...]]
void SqlService::stage(const Command& command, Unpacker in, Packer* out) {
  const std::string_view name = in.next(Kind::blob, "a name").bytes;
  const auto before = static_cast<uint64_t>(in.next(Kind::integer, "a number of steps").integer);
  const std::string_view packed = in.rest();
  const size_t count = read_steps(&in, command.apply_version).size();
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  require_write_lock(name);
  LargeTrial::of(name)->drop();  // the commit needs its disk space
  StagedSteps staged(files());
  if (before == 0) staged.clear();
  check_staged(before);
  const Limits limits = Limits::read(files());
  if (staged.bytes() + packed.size() > static_cast<uint64_t>(limits.temp_mib) << 20)
    throw TooMuchWork{limits.exceeded(&Limits::temp_mib)};
  staged.add(packed, count);
  out->array(0);
}

void SqlService::check_staged(uint64_t count) {
  if (StagedSteps(files()).count() != count)
    throw Lock::busy("the transaction lost the write lock during its commit: run it again");
}

// ["commit_staged", name, n]
Recorded SqlService::commit_staged(const Command& command, Unpacker in, Packer* out) {
  const std::string_view name = in.next(Kind::blob, "a name").bytes;
  const auto count = static_cast<uint64_t>(in.next(Kind::integer, "a number of steps").integer);
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  require_write_lock(name);
  committer_ = {hash_of(name), version()};
  reservations_.release(name);
  Recorded changes;
  try {
    check_staged(count);
    changes = write(command, [&] {
      engine_->allow_large_statements();
      engine_->respect(reservations_, name);
      const int64_t before = sqlite3_total_changes64(engine_->db().c());
      StagedSteps(files()).for_each_array([&](std::string_view packed) {
        Unpacker steps(packed);
        for (Step& step : read_steps(&steps, command.apply_version)) {
          step.name = name;
          repeat(*engine_, step, at_, nullptr);
          ++at_;
        }
      });
      add_commit_reply(before, out);
    });
  } catch (...) {
    Lock(files()).give_up(name, command.time_ns);
    throw;
  }
  Lock(files()).give_up(name, command.time_ns);
  return changes;
}

// ["commit", [step, ...], name]
void SqlService::commit(const Command& command, Unpacker in, uint32_t fields, Packer* out) {
  std::vector<Step> steps = read_steps(&in, command.apply_version);
  const std::string_view name = fields > 2 ? in.next(Kind::blob, "a name").bytes : "";
  engine_->respect(reservations_, name);
  if (fields > 2) {
    reservations_.release(name);
    for (Step& step : steps) step.name = name;
    committer_ = {hash_of(name), version()};
    if (command.apply_version >= 2) Lock(files()).give_up(name, command.time_ns);
  }
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  const int64_t before = sqlite3_total_changes64(engine_->db().c());
  for (at_ = 0; at_ < steps.size(); ++at_) repeat(*engine_, steps[at_], at_, nullptr);
  add_commit_reply(before, out);
}

void SqlService::add_commit_reply(int64_t changes_before, Packer* out) {
  sqlite3* const db = engine_->db().c();
  out->array(2);
  out->integer(sqlite3_total_changes64(db) - changes_before);
  out->integer(sqlite3_last_insert_rowid(db));
}

}  // namespace sql
