// session_table_test.cpp: a session is bound to one channel at most, and that channel to it alone.
#include "server/sessions/session_table.hpp"

#include <gtest/gtest.h>

#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

struct Table : Part {
  Session& add(uint8_t n) {
    Uuid id, proof;
    id.bytes[0] = n;
    proof.bytes[1] = n;
    return sessions.add(SessionNum(n), id, proof, 10'000);
  }
  SessionTable sessions{node, clients};
};

TEST(SessionTable, ASessionIsBoundToOneChannel) {
  Table t;
  Session& s = t.add(1);
  Connection &first = t.clients.at(7), &second = t.clients.at(8);
  t.sessions.bind(first, 1, s);
  EXPECT_EQ(t.sessions.on(first, 1), &s);
  const uint64_t epoch = s.epoch;
  t.sessions.drop_binding(s, wire::CloseReason::taken_over);
  t.sessions.bind(second, 5, s);
  EXPECT_EQ(t.sessions.on(second, 5), &s);
  EXPECT_EQ(t.sessions.on(first, 1), nullptr);
  EXPECT_GT(s.epoch, epoch);
}

TEST(SessionTable, AnErasedSessionIsRemovedFromAllIndexes) {
  Table t;
  Session& s = t.add(1);
  const Uuid id = s.id, proof = s.proof;
  t.sessions.bind(t.clients.at(7), 1, s);
  EXPECT_EQ(t.sessions.find_id(id), &s);
  EXPECT_EQ(t.sessions.find_by_secret(proof), &s);
  t.sessions.drop_binding(s, wire::CloseReason::expired);
  t.sessions.erase(s);
  EXPECT_EQ(t.sessions.size(), 0u);
  EXPECT_EQ(t.sessions.find(SessionNum(1)), nullptr);
  EXPECT_EQ(t.sessions.find_id(id), nullptr);
  EXPECT_EQ(t.sessions.find_by_secret(proof), nullptr);
  EXPECT_EQ(t.sessions.on(t.clients.at(7), 1), nullptr);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
