// shared_transaction.cpp: see shared_transaction.hpp.
#include "shared_transaction.hpp"

#include <algorithm>

#include "results.hpp"

namespace sql {
namespace {

// A failed attempt is wasted work, so these limits keep it small compared with the rerun.
constexpr size_t kSharingCommandsMax = 128;
constexpr size_t kSharingCommandBytesMax = 16 << 10;
constexpr int kSharingStepsMax = 20'000;  // of each
constexpr size_t kAloneAfterFailure = 512;
// Sizes of buffered pages and replies. The transaction ends at the first and fails above the
// second. Both are far below a command's limits, so no command passes that would be refused alone.
constexpr size_t kHeldBytesEnough = 2 << 20, kHeldBytesMax = 4 << 20;
// raftcs_sm::Sqlite chooses a transaction's rules by the size of the file, in steps of 65,536 pages
// of 512 bytes or more. A shared one ends where the next might have others.
constexpr uint64_t kRulesStepBytes = 32 << 20;

bool may_share(const raftcs_sm::CommandBatch& batch, size_t at) {
  if (at >= batch.size()) return false;
  const raftcs_sm::Command command = batch.command(at);
  if (command.apply_version < kStrictFrom || command.data.size() > kSharingCommandBytesMax)
    return false;
  // Matches the usual encoding of ["run", ...]. A command in another encoding runs alone, as does
  // one with a sixth value, which changes the lock.
  return command.data.size() > 5 && (command.data[0] & 0xf0) == 0x90 &&
         (command.data[0] & 0x0f) <= 5 && command.data.substr(1, 4) == "\xa3run";
}

}  // namespace

std::vector<std::string> Sharing::apply(Engine& engine, const raftcs_sm::CommandBatch& batch,
                                        size_t from, const Run& run) {
  if (alone_left_ > 0) {
    --alone_left_;
    return {};
  }
  if (!may_share(batch, from) || !may_share(batch, from + 1)) return {};
  try {
    return share(engine, batch, from, run);
  } catch (const NotPlain&) {
  } catch (const Refusal&) {
  } catch (const Malformed&) {
  } catch (const TooMuchWork&) {
  } catch (const raftcs_sm::Sqlite::Refused&) {
  }
  alone_left_ = kAloneAfterFailure;
  return {};
}

std::vector<std::string> Sharing::share(Engine& engine, const raftcs_sm::CommandBatch& batch,
                                        size_t from, const Run& run) {
  struct End {
    HeldPages* held;
    ~End() { held->drop(); }
  } end{&held_};
  held_.hold([&] {
    if (held_.bytes() > kHeldBytesMax) sqlite3_interrupt(engine.db().c());
  });
  const uint64_t rules = held_.file_size() / kRulesStepBytes;
  std::vector<std::string> replies;
  size_t reply_bytes = 0;
  uint32_t writers = 0;
  const auto has_room = [&] {
    return replies.size() < kSharingCommandsMax && held_.bytes() + reply_bytes < kHeldBytesEnough &&
           held_.file_size() / kRulesStepBytes == rules;
  };
  engine.together(batch.command(from).apply_version, [&] {
    for (size_t at = from; may_share(batch, at) && has_room(); ++at) {
      const raftcs_sm::Command command = batch.command(at);
      engine.next(command, kSharingStepsMax);
      reply_bytes += replies.emplace_back(run(command)).size();
      // SQLite counts a transaction only if it wrote a page, and only a flush reveals that.
      engine.db().check(sqlite3_db_cacheflush(engine.db().c()));
      if (held_.bytes() > kHeldBytesMax) throw NotPlain();
      if (held_.take_written()) ++writers;
    }
  });
  held_.release(std::max(writers, 1u) - 1);
  return replies;
}

}  // namespace sql
