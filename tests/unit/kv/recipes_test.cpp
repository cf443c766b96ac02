// recipes_test.cpp: the watcher and the lock, on event orders that a cluster rarely produces.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/lock.hpp"
#include "kv/watcher.hpp"
#include "plugins/common/msgpack_lite.hpp"
#include "raftcs_detail/kv_codes.h"

namespace raftcs::kv::TEST_FILE {
namespace {

using msgpack_lite::Writer;

struct Entry {
  std::string key;
  int64_t version;
};

Bytes page(bool has_more, const std::vector<Entry>& entries) {
  Writer out;
  out.array(2).boolean(has_more).array(static_cast<uint32_t>(entries.size()));
  for (const Entry& entry : entries)
    out.array(3).bytes(entry.key).bytes("v").integer(entry.version);
  return Bytes::copy(out.str());
}

Bytes push(std::string_view event, std::string_view key, int64_t version) {
  Writer out;
  out.array(4).text(event).bytes(key);
  event == "put" ? out.bytes("v") : out.nil();
  return Bytes::copy(out.integer(version).str());
}

Bytes fence(int64_t number) { return Bytes::copy(Writer().array(1).integer(number).str()); }

void accept(Recipe& recipe, const Bytes& reply = {}) {
  EXPECT_EQ(recipe.answer(0, reply), RAFTCS_OK);
}

void compact(Watcher& watcher, int64_t latest) {
  const Bytes reply = Bytes::copy(Writer().array(2).integer(1).integer(latest).str());
  EXPECT_EQ(watcher.answer(RAFTCS_KV_CODE_FORGOTTEN, reply), RAFTCS_OK);
}

// The results, and the step after them.
std::string drain(Watcher& watcher) {
  const char* const names[] = {"", "command", "query", "wait", "ready", "+", "-", "reset:"};
  for (std::string out;; out += " ") {
    const Step step = watcher.next(0);
    out += names[step.next] + step.key;
    if (step.next < RAFTCS_KV_STEP_READY) return out;
  }
}

Watcher streaming_from(Position from) {
  Watcher watcher("", true, from);
  accept(watcher);
  EXPECT_EQ(drain(watcher), "ready wait");
  return watcher;
}

TEST(KvWatcher, ListsKeysAndDropsChangesThatTheListingCovered) {
  Watcher watcher("", true, std::nullopt);
  compact(watcher, 7);
  EXPECT_EQ(drain(watcher), "query");
  accept(watcher, page(true, {{"a", 3}}));
  watcher.lost();
  EXPECT_EQ(drain(watcher), "ready +a query");
  accept(watcher, page(false, {{"b", 9}}));
  EXPECT_EQ(watcher.next(0).resume.version, INT64_MAX);
  EXPECT_EQ(watcher.next(0).data,
            Writer().array(4).text("watch").bytes("").boolean(true).integer(7).str());
  accept(watcher);
  for (const Bytes& each : {push("del", "b", 8), push("put", "b", 9), push("del", "b", 10)})
    watcher.heard(each);
  EXPECT_EQ(drain(watcher), "-b wait");
}

TEST(KvWatcher, ResumesWithinAVersion) {
  Watcher watcher = streaming_from({5, 1});
  for (const char* key : {"a", "b"}) watcher.heard(push("put", key, 5));
  watcher.heard(push("lost", "", 0));
  EXPECT_EQ(drain(watcher), "+b command");
  accept(watcher);
  for (const char* key : {"a", "b", "c"}) watcher.heard(push("put", key, 5));
  EXPECT_EQ(drain(watcher), "+c wait");
  EXPECT_EQ(watcher.next(0).resume.skip, 3u);
}

TEST(KvWatcher, ResetsAfterCompaction) {
  Watcher watcher("k", false, Position{2, 0});
  compact(watcher, 7);
  accept(watcher, page(false, {{"k", 3}}));
  EXPECT_EQ(drain(watcher), "ready reset:k +k command");
}

TEST(KvWatcher, WatchesAgainIfALossOvertakesTheReply) {
  Watcher watcher("k", false, Position{2, 0});
  EXPECT_EQ(drain(watcher), "command");
  watcher.heard(push("lost", "k", 0));
  accept(watcher);
  EXPECT_EQ(drain(watcher), "ready command");
}

TEST(KvWatcher, RefreshesTheWatchWithoutLosingItsCount) {
  Watcher watcher = streaming_from({5, 0});
  for (int i = 1; i <= 1000; ++i) {
    watcher.heard(push("put", "a", 5));
    ASSERT_EQ(drain(watcher), i < 1000 ? "+a wait" : "+a command");
  }
  accept(watcher);
  watcher.heard(push("put", "b", 5));
  EXPECT_EQ(drain(watcher), "+b wait");
}

TEST(KvWatcher, BadInputChangesNothing) {
  Watcher watcher("", true, std::nullopt);
  EXPECT_EQ(watcher.answer(RAFTCS_KV_CODE_TOO_LARGE, {}), RAFTCS_ERR_APPLY_REJECTED);
  EXPECT_EQ(watcher.answer(RAFTCS_KV_CODE_FORGOTTEN, fence(1)), RAFTCS_ERR_MALFORMED);
  compact(watcher, 7);
  const Bytes whole = page(false, {{"a", 1}, {"b", 2}}), change = push("put", "c", 8);
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(watcher.answer(0, Bytes::copy(whole.data(), size)), RAFTCS_ERR_MALFORMED);
  accept(watcher, whole);
  accept(watcher);
  for (size_t size = 0; size < change.size(); ++size)
    watcher.heard(Bytes::copy(change.data(), size));
  EXPECT_EQ(watcher.answer(0, {}), RAFTCS_ERR_MISUSE);
  EXPECT_EQ(drain(watcher), "ready +a +b wait");
}

TEST(KvLock, APushOnlyRepeatsTheCommand) {
  Lock lock("door", std::nullopt, true);
  accept(lock, fence(0));
  EXPECT_EQ(lock.next(0).next, RAFTCS_KV_STEP_WAIT);
  lock.heard(push("locked", "door", 4));
  EXPECT_EQ(lock.next(0).next, RAFTCS_KV_STEP_COMMAND);
  lock.heard(push("locked", "door", 5));  // overtakes the reply
  accept(lock, fence(0));
  EXPECT_EQ(lock.next(0).next, RAFTCS_KV_STEP_COMMAND);
  accept(lock, fence(5));
  EXPECT_EQ(lock.next(0).number, 5);
}

TEST(KvLock, DiscardsAGrantIfASessionWasLost) {
  Lock lock("door", "me", true);
  EXPECT_EQ(lock.next(3).next, RAFTCS_KV_STEP_COMMAND);
  accept(lock, fence(1));
  EXPECT_EQ(lock.next(4).next, RAFTCS_KV_STEP_COMMAND);
  accept(lock, fence(2));
  lock.lost();  // the late event of that session
  const Step grant = lock.next(4);
  EXPECT_EQ(grant.number, 2);
  EXPECT_EQ(grant.sessions_lost, 4u);
}

}  // namespace
}  // namespace raftcs::kv::TEST_FILE
