// access_test.cpp: permissions are checked on each request, and a session belongs to the name of
// the key that opened it.
#include "server/core/access.hpp"

#include <gtest/gtest.h>

#include "server/core/audit.hpp"
#include "support/node_harness.hpp"
#include "wire/call_user.hpp"
#include "wire/command_name.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using config::Role;

CurveKey key(char c) {
  CurveKey key;
  EXPECT_TRUE(CurveKey::parse(std::string(40, c), &key));
  return key;
}

server::Access::List list(const std::string& text) {
  auto parsed = config::parse_allow_list(text);
  EXPECT_TRUE(parsed) << parsed.status().text();
  return std::make_shared<const config::AllowList>(std::move(*parsed));
}

std::string line(char c, const std::string& rest) { return std::string(40, c) + " " + rest + "\n"; }

// alice has two keys and bob has one. Both may use the ledger, and only alice may administer.
struct Scene {
  Scene() {
    EXPECT_NE(cluster.wait_for_leader(), 0u);
    cluster.node(1).set_access(list(rights));
    cluster.keys[alice.conn()] = key('a');
    cluster.keys[alice_later.conn()] = key('b');
    cluster.keys[bob.conn()] = key('c');
    EXPECT_TRUE(alice.create(1, 7));
  }
  const std::string rights = line('a', "alice read,write,admin") + line('b', "alice read,write") +
                             line('c', "bob read,write:ledger");
  NodeHarness cluster{1};
  TestClient alice{cluster, 1}, alice_later{cluster, 1}, bob{cluster, 1};
};

}  // namespace

TEST(Access, AStolenTokenIsNotEnough) {
  Scene w;
  const Uuid session = w.alice.session(1);
  EXPECT_FALSE(w.bob.resume(1, session, 7));
  const auto refused = w.bob.last<wire::SessionRejected>();
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->reason, wire::RejectReason::wrong_proof);
  EXPECT_EQ(refused->text, "the session belongs to the key 'alice', and this one is 'bob'");
  w.bob.ask_create(2, 7);  // the session secret also identifies the session
  w.cluster.settle();
  EXPECT_TRUE(w.bob.session(2).is_zero());
  EXPECT_TRUE(w.alice_later.resume(1, session, 7));  // the same name: alice has changed keys
}

TEST(Access, ARestartedNodeKnowsWhoOwnsASession) {
  Scene w;
  const Uuid session = w.alice.session(1);
  w.cluster.kill(1);
  w.cluster.start(1);
  EXPECT_NE(w.cluster.wait_for_leader(), 0u);
  w.cluster.node(1).set_access(list(w.rights));
  EXPECT_FALSE(w.bob.resume(1, session, 7));
  EXPECT_TRUE(w.alice.resume(1, session, 7));
}

TEST(Access, PermissionChangesApplyImmediately) {
  Scene w;
  ASSERT_TRUE(w.bob.create(1, 8));
  w.bob.command(1, 1);
  w.cluster.settle();
  EXPECT_EQ(w.bob.all<wire::Response>().size(), 1u);
  w.cluster.node(1).set_access(list(line('c', "bob read")));
  w.cluster.settle();
  // That session has written, so it may hold a lock.
  EXPECT_EQ(w.bob.last<wire::SessionClosed>().value().reason, wire::CloseReason::closed);
  ASSERT_TRUE(w.bob.create(2, 9));
  w.bob.command(2, 1);
  w.cluster.settle();
  const auto refused = w.bob.last<wire::RequestError>();
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->status, RAFTCS_ERR_PERMISSION_DENIED);
  EXPECT_EQ(refused->text,
            "the key 'bob' may not write to service 'ledger': security.allow gives it read. "
            "That needs the role write or write:ledger. Add it in security.allow on every server, "
            "and reload them");
  // X11: bob may have missed the refusal, so the next command must not overtake that one.
  w.cluster.node(1).set_access(list(line('c', "bob read,write")));
  w.bob.command(2, 2);
  w.cluster.settle();
  EXPECT_EQ(w.bob.last<wire::RequestError>()->status, RAFTCS_ERR_BUSY);
  // alice's keys are no longer listed, so her frames are ignored.
  w.alice.clear();
  w.alice.command(1, 1);
  w.alice.send(wire::TopologyRequest{});
  w.cluster.settle();
  EXPECT_TRUE(w.alice.all<wire::Response>().empty());
  EXPECT_TRUE(w.alice.all<wire::Topology>().empty());
  EXPECT_EQ(w.cluster.ledger(1).ops.size(), 1u);
}

TEST(Access, IdempotencyKeysAreScopedToTheNameOfTheClientKey) {
  Scene w;
  ASSERT_TRUE(w.alice_later.create(1, 8) && w.bob.create(1, 9));
  const auto position = [&](TestClient& client, uint64_t what) {
    const sim::LedgerOp op{1, 1, what};
    client.send(wire::Request{1, RequestId(1), RequestId(1), wire::join_name("ledger", 1, "pay"),
                              Bytes::copy(&op, sizeof op)});
    w.cluster.settle();
    const auto response = client.last<wire::Response>();
    return response ? sim::decode_answer(response->result.data(), response->result.size())
                    : std::nullopt;
  };
  EXPECT_EQ(position(w.alice, 1), 1u);
  EXPECT_EQ(position(w.alice_later, 2), 1u) << "the same as before";
  EXPECT_EQ(position(w.bob, 3), 2u);
}

TEST(Access, OnlyAKeyThatVouchesMayNameAUser) {
  const auto status_with = [](const server::Access::List& rights) {
    server::Access access;
    access.set(rights);
    return access.to_vouch(rights ? rights->begin()->first : CurveKey()).code();
  };
  EXPECT_EQ(status_with(nullptr), RAFTCS_OK);
  EXPECT_EQ(status_with(list(line('a', "alice read,vouch"))), RAFTCS_OK);
  EXPECT_EQ(status_with(list(line('a', "alice read,write,admin,peer"))),
            RAFTCS_ERR_PERMISSION_DENIED);
}

TEST(Access, ACallForAUserNeedsTheUsualRolesAndAValidName) {
  const auto statuses = [](const server::Access::List& rights, const std::string& user) {
    Scene w;
    w.cluster.node(1).set_access(rights);
    const std::string service = wire::join_user("ledger", user);
    wire::Query query;
    query.service = service;
    w.alice.send(query);
    w.alice.send(wire::Request{1, RequestId(1), RequestId(1), service, {}});
    w.cluster.settle();
    return std::vector<raftcs_status_t>{w.alice.last<wire::QueryResponse>().value().status,
                                        w.alice.last<wire::RequestError>().value().status};
  };
  const std::vector<raftcs_status_t> denied(2, RAFTCS_ERR_PERMISSION_DENIED);
  EXPECT_EQ(statuses(list(line('a', "alice read:kv,write:kv,vouch")), "ann"), denied);
  const std::vector<raftcs_status_t> invalid(2, RAFTCS_ERR_INVALID_ARGUMENT);
  const std::string names[] = {"", "\xff", std::string("ann\0x", 5), std::string(65, 'a')};
  for (const std::string& name : names)
    EXPECT_EQ(statuses(list(line('a', "alice read,write,vouch")), name), invalid);
}

TEST(Access, OnlyAdminsMayCallAdministrativeVerbs) {
  Scene w;
  const auto status_of = [&](TestClient& c, const char* verb) {
    c.clear();
    c.send(wire::Admin{1, verb, ""});
    w.cluster.settle();
    const auto reply = c.last<wire::AdminReply>();
    return reply ? reply->status : RAFTCS_ERR_TIMED_OUT;
  };
  EXPECT_EQ(status_of(w.alice, "snapshot"), RAFTCS_OK);
  EXPECT_EQ(status_of(w.bob, "status"), RAFTCS_OK);
  EXPECT_EQ(status_of(w.bob, "snapshot"), RAFTCS_ERR_PERMISSION_DENIED);
  EXPECT_EQ(status_of(w.bob, "status"), RAFTCS_OK);
  EXPECT_NE(w.bob.last<wire::AdminReply>()->json.find(R"("permission":1)"), std::string::npos);
}

TEST(Access, RefusalsAreLoggedOncePerNameEveryTenSeconds) {
  server::Access access;
  access.set(list(line('a', "alice read") + line('b', "bob read")));
  const Mono start{kNsPerSecond};
  const auto told = [&](char who, DurationNs after) {
    EXPECT_FALSE(access.to_use(key(who), Role::write, "kv").is_ok());
    return !access.take_line(start + after).empty();
  };
  EXPECT_TRUE(told('a', 0));
  EXPECT_FALSE(told('a', 9 * kNsPerSecond));
  EXPECT_TRUE(told('b', 9 * kNsPerSecond));
  EXPECT_TRUE(told('a', 10 * kNsPerSecond));
  EXPECT_EQ(access.refused(), 4u);
  EXPECT_TRUE(access.take_line(start + 99 * kNsPerSecond).empty());
}

TEST(Audit, RecordsCallerVerbAndOutcome) {  // kArgsBytesMax, kAskedMax
  server::Audit audit;
  const uint64_t first = audit.begin("alice", "transfer", R"({"to":2})");
  const uint64_t second = audit.begin("", "drain", std::string(500, 'x'));
  EXPECT_EQ(audit.end(first, {}), R"('alice' asked for transfer {"to":2}: done)");
  EXPECT_EQ(audit.end(first, {}), "");
  EXPECT_EQ(audit.end(second, {RAFTCS_ERR_BUSY, "later"}),
            "an unauthenticated client asked for drain " + std::string(400, 'x') + ": later");
  const uint64_t forgotten = audit.begin("a", "b", "");
  for (int i = 0; i < 4096; ++i) audit.begin("a", "b", "");
  EXPECT_EQ(audit.end(forgotten, {}), "");
  EXPECT_NE(audit.end(forgotten + 1, {}), "");
}

}  // namespace raftcs::test::TEST_FILE
