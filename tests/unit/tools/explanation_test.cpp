// explanation_test.cpp: which cause `raftcs explain` names for what the servers answer.
#include "cli/explain/explanation.hpp"

#include <gtest/gtest.h>

#include "answers.hpp"
#include "cli/explain/remedies.hpp"

namespace tools::TEST_FILE {
namespace {

Facts facts_of(const std::vector<NodeAnswer>& nodes) {
  Facts facts;
  facts.before = facts.nodes = nodes;
  facts.seconds = 1;
  return facts;
}

// Returns three members with realistic status fields. Member 1 is the leader.
std::vector<NodeAnswer> cluster() {
  auto nodes = healthy(3);
  for (NodeAnswer& node : nodes) {
    Json& s = node.status;
    s["leader"] = 1;
    s["commit"] = s["applied"] = s["last_index"] = 5'000;
    s["first_index"] = 4'000;
    s["sessions"] = 7;
    s["limits"] = {{"sessions", 100}};
    s["troubles"] = Json::array();
    for (Json& member : s["members"])
      member["peer_address"] = "tcp://10.0.0." + std::to_string(member["id"].get<int>()) + ":7101";
  }
  for (Json& peer : nodes[0].status["peers"]) peer["match"] = 5'000;
  return nodes;
}

using Cause = NoAnswer::Cause;

void trouble(NodeAnswer& node, const char* kind, int level, const char* text,
             const char* cause = "") {
  node.status["troubles"].push_back(
      {{"kind", kind}, {"level", level}, {"text", text}, {"cause", cause}});
}

void silence(NodeAnswer& node, const std::string& why = "does not answer",
             Cause cause = Cause::no_answer) {
  node = {node.endpoint, false, "TIMED_OUT", Json::object(), false};
  node.no_answer = NoAnswer{cause, node.endpoint + " " + why};
}

bool says(const Explanation& e, const std::string& part) {
  for (const std::string& fact : e.facts)
    if (fact.find(part) != std::string::npos) return true;
  return false;
}

std::string all_of(const Explanation& e) {
  std::string text = e.answer;
  for (const std::string& fact : e.facts) text += "\n" + fact;
  return text + "\ndo " + e.where + ": " + e.command;
}

TEST(Explanation, ReportsAHealthyCluster) {
  Facts facts = facts_of(cluster());
  facts.session_try = SessionTry{true, 12, "", ""};
  const Explanation e = what_is_wrong(facts);
  EXPECT_TRUE(e.is_healthy);
  EXPECT_EQ(e.answer, "nothing is wrong: there is a leader: member 1 leads in term 4 and serves");
  EXPECT_TRUE(e.facts.empty() && e.command.empty()) << all_of(e);
  EXPECT_TRUE(why_member_lags(facts, 3).is_healthy);
  EXPECT_EQ(why_session_waits(facts).answer, "nothing blocks sessions: a new one opened in 12 ms");
}

TEST(Explanation, SuggestsARemedyWhenNoServerAnswers) {
  struct Case {
    Cause cause;
    const char* command;
    const char* where;
  };
  const Case cases[] = {
      {Cause::no_answer, "systemctl start raftcs-server", "tcp://127.0.0.1:7001"},
      {Cause::key_mismatch, "raftcs --key FILE --server-key FILE,... status", ""},
      {Cause::handshake_aborted, "raftcs --key FILE --server-key FILE,... status", ""},
      {Cause::key_not_allowed, "systemctl reload raftcs-server  # after a line for this key",
       "tcp://127.0.0.1:7001"},
      {Cause::name_not_resolved, "getent hosts 127.0.0.1", ""},
      {Cause::other_protocol, "ss -ltnp", "tcp://127.0.0.1:7001"},
  };
  for (const Case& each : cases) {
    auto nodes = cluster();
    for (NodeAnswer& node : nodes) silence(node, "in any words", each.cause);
    for (const Explanation& e :
         {why_no_leader(facts_of(nodes)), why_member_lags(facts_of(nodes), 2),
          what_is_wrong(facts_of(nodes))}) {
      EXPECT_EQ(e.answer, "no server is reachable: 3 of 3 addresses give no answer");
      EXPECT_EQ(e.facts.front(), address(1) + " in any words");
      EXPECT_EQ(e.command, each.command);
      EXPECT_EQ(e.where, each.where);
    }
  }
}

TEST(Explanation, SuspectsNoKeyWhileOtherServersAnswer) {
  auto nodes = cluster();
  nodes[0].status["peers"][1]["silent_ms"] = 12'000;
  silence(nodes[2], "perhaps asks for a key", Cause::handshake_aborted);
  const Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_TRUE(says(e, "the server aborted the handshake")) << all_of(e);
  EXPECT_EQ(e.command, "systemctl start raftcs-server");
}

TEST(Explanation, ForcesANewClusterOnlyIfAMajorityHasLostItsData) {
  auto nodes = cluster();
  for (NodeAnswer& node : nodes)
    node.status.update({{"role", "follower"}, {"leader", 0}, {"quorum", false}});
  trouble(nodes[0], "standing", 2, "node 1 is known with another disk", "other_disk");
  EXPECT_TRUE(why_no_leader(facts_of(nodes)).command.starts_with("nc -vz"));
  nodes[1].status["standing"] = "healing";
  EXPECT_EQ(why_no_leader(facts_of(nodes)).command, "raftcs force-new-cluster --data DIR");
  silence(nodes[2]);
  EXPECT_EQ(why_no_leader(facts_of(nodes)).command, "systemctl start raftcs-server");
}

TEST(Explanation, ReportsTooFewVoters) {
  auto nodes = cluster();
  silence(nodes[0]);
  silence(nodes[2]);
  nodes[1].status["leader"] = 0;
  nodes[1].status["quorum"] = false;
  trouble(nodes[1], "leaderless", 2, "the cluster has had no leader for 12 s");
  const Explanation e = why_no_leader(facts_of(nodes));
  EXPECT_EQ(e.answer, "there is no leader: 1 of 3 voters answer here, and 2 are needed");
  ASSERT_EQ(e.facts.size(), 3u) << all_of(e);
  EXPECT_EQ(e.facts[0], "member 1: tcp://127.0.0.1:7001 does not answer");
  EXPECT_EQ(e.facts[2], "member 2: the cluster has had no leader for 12 s");
  EXPECT_EQ(e.command, "systemctl start raftcs-server");
  EXPECT_EQ(e.where, "member 1");
}

TEST(Explanation, ReportsALeaderThatIsUnreachableFromHere) {
  auto nodes = cluster();
  silence(nodes[0]);
  for (const Explanation& e : {why_no_leader(facts_of(nodes)), what_is_wrong(facts_of(nodes))}) {
    EXPECT_EQ(e.answer, "there is a leader, member 1, but it cannot be reached from here");
    EXPECT_EQ(e.facts.front(), "2 of 2 members that answer here follow it");
    EXPECT_EQ(e.command, "nc -vz 127.0.0.1 7001");
  }
}

TEST(Explanation, ReportsALeaderThatIsReachedThroughARelay) {
  auto nodes = cluster();
  nodes[0].relayed = true;
  nodes[0].error = "does not answer";
  for (const Explanation& e : {why_no_leader(facts_of(nodes)), what_is_wrong(facts_of(nodes))}) {
    EXPECT_TRUE(e.is_healthy);
    EXPECT_EQ(
        e.answer,
        "there is a leader: member 1 leads in term 4 and serves, and commands from here reach "
        "it through another member");
    EXPECT_EQ(e.facts.front(), address(1) + ": does not answer");
    EXPECT_EQ(e.command, "nc -vz 127.0.0.1 7001");
  }
  EXPECT_EQ(command_at(ClusterView(nodes), "status"), "raftcs -e 127.0.0.1:7002 status");
}

TEST(Explanation, ReportsRepeatedFailedElections) {
  Facts facts = facts_of(cluster());
  for (auto* nodes : {&facts.before, &facts.nodes})
    for (NodeAnswer& node : *nodes) {
      node.status["role"] = "candidate";
      node.status["leader"] = 0;
      node.status["quorum"] = node.status["serving"] = false;
      node.status["term"] = nodes == &facts.before ? 10 : 14;
    }
  const Explanation e = why_no_leader(facts);
  EXPECT_TRUE(says(e, "member 2 is in term 14, and 4 more each second")) << all_of(e);
  EXPECT_EQ(e.command, "nc -vz 10.0.0.1 7101");
}

TEST(Explanation, ReportsAMemberThatLacksWritesKnownToTheWitness) {
  auto nodes = cluster();
  for (NodeAnswer& node : nodes) {
    node.status["members"][2]["witness"] = true;
    node.status["leader"] = 0;
    node.status["quorum"] = false;
    node.status["last_term"] = 4;
  }
  silence(nodes[0]);
  EXPECT_EQ(why_no_leader(facts_of(nodes)).command, "nc -vz 10.0.0.2 7101");
  nodes[2].status["last_index"] = 5'004;
  const Explanation e = what_is_wrong(facts_of(nodes));
  EXPECT_EQ(e.answer,
            "there is no leader: member 2 lacks acknowledged writes, so the witness does not vote "
            "for it");
  EXPECT_TRUE(says(e, "confirmed entry 5004, and the log of member 2 ends at 5000")) << all_of(e);
  EXPECT_TRUE(says(e, "force-new-cluster"));
  nodes[1].status["last_index"] = 6'000;  // which it wrote as the leader of an earlier term
  nodes[1].status["last_term"] = 3;
  EXPECT_EQ(what_is_wrong(facts_of(nodes)).answer, e.answer);
}

TEST(Explanation, NamesFollowersThatCannotConnect) {
  auto nodes = cluster();
  nodes[1].status["unconnected"] = {{{"id", 3}, {"for_ms", 9'000}, {"why", ""}}};
  const Explanation e = what_is_wrong(facts_of(nodes));
  EXPECT_FALSE(e.is_healthy);
  EXPECT_TRUE(says(e, "member 2 cannot connect to member 3 at tcp://10.0.0.3:7101")) << all_of(e);
  EXPECT_EQ(e.command, "nc -vz 10.0.0.3 7101");
}

TEST(Explanation, ReportsAnotherClusterAtAnAddress) {
  auto nodes = cluster();
  nodes[2].status["cluster"] = "fedcba9876543210";
  nodes[2].status["role"] = "leader";
  nodes[2].status["leader"] = 3;
  for (const Explanation& e : {why_no_leader(facts_of(nodes)), what_is_wrong(facts_of(nodes)),
                               why_member_lags(facts_of(nodes), 3)}) {
    EXPECT_FALSE(e.is_healthy);
    EXPECT_TRUE(says(e, "3 at tcp://127.0.0.1:7003 is of another cluster than 1 at")) << all_of(e);
    EXPECT_EQ(e.where, address(3));
  }
}

TEST(Explanation, ReportsFullDisks) {
  auto alone = cluster();
  alone.resize(1);
  alone[0].status["members"].erase(1);
  alone[0].status["members"].erase(1);
  trouble(alone[0], "no_space", 2, "/data has 5 bytes free");
  const Explanation e = why_session_waits(facts_of(alone));
  ASSERT_FALSE(e.facts.empty());
  EXPECT_EQ(e.facts[0],
            "commands fail with NO_SPACE, queries are answered: the disks of 1 of 1 voters are "
            "nearly full");
  EXPECT_EQ(e.command, "df -h");
  EXPECT_EQ(e.where, "member 1");

  auto one_of_three = cluster();
  trouble(one_of_three[2], "no_space", 2, "/data has 5 bytes free");
  EXPECT_TRUE(why_session_waits(facts_of(one_of_three)).is_healthy);
  EXPECT_EQ(what_is_wrong(facts_of(one_of_three)).where, "member 3");
}

TEST(Explanation, ReportsHaltedAndStalledStateMachines) {
  for (const char* kind : {"halted", "stalled"}) {
    auto nodes = cluster();
    nodes[0].status["serving"] = false;
    nodes[0].status["applied"] = 4'900;
    trouble(nodes[0], kind, 2, "no plugin has the type x", "plugin_unavailable");
    const Explanation e = why_session_waits(facts_of(nodes));
    EXPECT_EQ(e.answer, "sessions wait: member 1 leads in term 4, but does not serve yet");
    EXPECT_EQ(e.facts[0], "it has applied 4900 of 5000 entries, 0 in the last second");
    EXPECT_EQ(e.facts[1], "member 1: no plugin has the type x");
    EXPECT_FALSE(e.command.empty());
  }
  auto nodes = cluster();
  trouble(nodes[2], "halted", 2, "no plugin has the type x", "plugin_unavailable");
  nodes[2].status["applied"] = 1'000;
  const Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_EQ(e.command, "mv PLUGIN.so PLUGINS_DIRECTORY/");
  EXPECT_TRUE(says(e, "4000 entries wait for its state machines")) << all_of(e);

  auto in_doubt = cluster();
  trouble(in_doubt[2], "halted", 2, "it threw", "plugin_failed");
  EXPECT_EQ(why_member_lags(facts_of(in_doubt), 3).command,
            "mv PLUGIN.so PLUGINS_DIRECTORY/ && systemctl restart raftcs-server");

  auto went_back = cluster();
  trouble(went_back[2], "halted", 2, "entry 9 has an unknown operation", "version_mismatch");
  EXPECT_EQ(why_member_lags(facts_of(went_back), 3).command,
            "apt install raftcs-server  # or the plugin: the version that the others run");

  auto without_cause = cluster();
  trouble(without_cause[2], "halted", 2, "upgrade this node");
  EXPECT_EQ(why_member_lags(facts_of(without_cause), 3).command.find("PLUGIN"), std::string::npos);
}

TEST(Explanation, ReportsTheSessionLimit) {
  auto nodes = cluster();
  for (NodeAnswer& node : nodes) node.status["sessions"] = 100;
  Facts facts = facts_of(nodes);
  facts.session_try = SessionTry{false, 3'000, "RESOURCE_LIMIT", "too many sessions"};
  const Explanation e = what_is_wrong(facts);
  EXPECT_EQ(e.facts.front(),
            "there are 100 sessions, and 100 are allowed (limits.sessions): new ones are refused "
            "until others end");
  EXPECT_TRUE(says(e, "not opened in 3000 ms: RESOURCE_LIMIT: too many sessions")) << all_of(e);
  EXPECT_EQ(e.command, "raftcs -e 127.0.0.1:7001 session list");
}

// One silent address can use up a try that --timeout has shortened.
TEST(Explanation, AnAttemptShortenedByTheTimeoutIsNotAFault) {
  Facts facts = facts_of(cluster());
  for (const char* status : {"", "UNREACHABLE"}) {
    facts.session_try = SessionTry{false, 655, status, "", true};
    for (const Explanation& e : {what_is_wrong(facts), why_session_waits(facts)}) {
      EXPECT_TRUE(e.is_healthy) << all_of(e);
      EXPECT_TRUE(says(e, "--timeout left 655 ms to open a session")) << all_of(e);
    }
    EXPECT_EQ(why_session_waits(facts).answer, "nothing on the servers blocks sessions");
    facts.session_try->is_hurried = false;
    EXPECT_EQ(what_is_wrong(facts).answer, "sessions wait, or their commands do");
  }
  facts.session_try = SessionTry{false, 655, "RESOURCE_LIMIT", "too many sessions", true};
  EXPECT_TRUE(says(what_is_wrong(facts), "not opened in 655 ms: RESOURCE_LIMIT"));
  EXPECT_FALSE(what_is_wrong(facts).is_healthy);
}

TEST(Explanation, ReportsASessionWithoutItsClient) {
  Facts facts = facts_of(cluster());
  facts.session = Json{{"number", 4},
                       {"connected_here", false},
                       {"timeout_ms", 30'000},
                       {"last_push", 9},
                       {"acked_push", 2}};
  const Explanation e = why_session_waits(facts);
  EXPECT_TRUE(says(e, "not connected to the leader")) << all_of(e);
  EXPECT_TRUE(says(e, "7 pushes wait")) << all_of(e);
}

TEST(Explanation, Overload) {
  Facts facts = facts_of(cluster());
  const auto load = [](int refused) {
    return Json{{"refused", {{"commands", {{"full", refused}}}, {"queries", {{"full", 0}}}}}};
  };
  facts.before[0].status["counters"] = load(10);
  facts.nodes[0].status["counters"] = load(500);
  facts.nodes[0].status["load"] = {{"commands_inflight", 900}, {"commands_budget", 1'000}};
  const Explanation e = why_session_waits(facts);
  EXPECT_TRUE(says(e,
                   "told clients 490 times in the last 1 s to send their commands later: 900 of "
                   "1000 bytes"))
      << all_of(e);
}

TEST(Explanation, EstimatesWhenALaggingMemberCatchesUp) {  // kLagNone
  Facts facts = facts_of(cluster());
  const auto progress = [](std::vector<NodeAnswer>& nodes, int match, int last) {
    nodes[0].status["last_index"] = last;
    nodes[0].status["peers"][1]["match"] = match;
  };
  progress(facts.before, 1'000, 9'000);
  progress(facts.nodes, 3'000, 10'000);
  const Explanation e = why_member_lags(facts, 3);
  EXPECT_EQ(e.answer, "member 3 is lagging or unhealthy");
  EXPECT_EQ(e.facts[0],
            "it lacks 7000 of 10000 entries; it gets 2000 a second while the log grows by 1000");
  EXPECT_EQ(e.facts[1], "at that rate it will catch up in 8 s");
  EXPECT_TRUE(why_member_lags(facts, 2).facts[0].starts_with("it lacks 5000"));
}

TEST(Explanation, ReportsAMemberWithASlowDisk) {  // kSlowTimes, kSlowUs
  auto nodes = cluster();
  nodes[0].status["store_us"] = 1'200;
  nodes[0].status["peers"][1]["store_us"] = 9'000;
  EXPECT_TRUE(why_member_lags(facts_of(nodes), 3).is_healthy);
  nodes[0].status["peers"][1]["store_us"] = 90'000;
  const Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_EQ(e.facts[0], "it takes 90 ms to store an entry, and the leader 1.2 ms");
  EXPECT_EQ(e.command, "iostat -x 1 5");
}

TEST(Explanation, ReportsTheProgressOfAStateFileTransfer) {
  auto nodes = cluster();
  const auto files = [&](int id, const Json& told) {
    nodes[static_cast<size_t>(id - 1)].status["services"] =
        Json::array({{{"name", "shop"}, {"files", told}}});
  };
  const auto copy = [](const char* way, int id, uint64_t done, uint64_t all) {
    return Json{{"copies", Json::array({{{way, id}, {"bytes", all}, {"done", done}}})}};
  };
  files(1, copy("to", 3, 1'234'567'890, 5'000'000'000));
  files(3, copy("from", 1, 1'299'999'999, 5'000'000'000));
  trouble(nodes[2], "service", 2, "service 'shop' cannot go on here: its state files come");
  for (const Explanation& e :
       {why_member_lags(facts_of(nodes), 3), what_is_wrong(facts_of(nodes))}) {
    EXPECT_FALSE(e.is_healthy);
    EXPECT_EQ(e.answer, "member 3 is fetching the state files of service shop: 1.2 of 5.0 GB");
    EXPECT_EQ(e.command, "") << all_of(e);
  }
  EXPECT_TRUE(why_member_lags(facts_of(nodes), 1).is_healthy);
  silence(nodes[2]);  // then the sender reports the progress
  files(1, copy("to", 3, 4'100'000, 12'000'000));
  EXPECT_EQ(why_member_lags(facts_of(nodes), 3).answer,
            "member 3 is fetching the state files of service shop: 4.1 of 12.0 MB");

  nodes = cluster();
  nodes[0].status["store_us"] = 1'200;
  nodes[0].status["peers"][1]["store_us"] = 90'000;
  files(3, {{"merge", {{"bytes", 90'000}, {"done", 4'100}}}});
  EXPECT_TRUE(says(why_member_lags(facts_of(nodes), 3),
                   "its disk also merges state files of service shop: 4.1 of 90.0 kB"));
}

TEST(Explanation, ReportsRepeatedSnapshotTransfers) {  // kSnapshotsMany
  auto nodes = cluster();
  Json& peer = nodes[0].status["peers"][1];
  peer["match"] = 100;
  peer["snapshotting"] = true;
  peer["snapshots"] = 4;
  const Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_EQ(e.facts[0], "it is being sent a snapshot, 4 so far by this leader");
  EXPECT_TRUE(says(e, "the log goes back to entry 4000 only")) << all_of(e);
  EXPECT_EQ(e.command, "raftcs-server --set snapshot.trailing_entries=100000 ...");
}

TEST(Explanation, ReportsAnUnreachableMember) {
  auto nodes = cluster();
  nodes[0].status["peers"][1]["silent_ms"] = 12'000;
  Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_EQ(e.facts[0], "the leader, member 1, has had no contact with it for 12 s");
  EXPECT_EQ(e.facts[1],
            "it is running, so check the network path from the leader to tcp://10.0.0.3:7101");
  EXPECT_EQ(e.command, "nc -vz 10.0.0.3 7101");
  silence(nodes[2]);
  e = why_member_lags(facts_of(nodes), 3);
  EXPECT_EQ(e.command, "systemctl start raftcs-server");
  EXPECT_EQ(why_member_lags(facts_of(nodes), 9).answer, "no member has the id 9");
}

TEST(Explanation, ReportsAMemberThatLostItsDisk) {
  auto nodes = cluster();
  nodes[0].status["peers"][1]["silent_ms"] = 12'000;
  trouble(nodes[2], "standing", 2,
          "node 1 refuses this one: member 3 is known with another disk; if the old one is lost: "
          "raftcs member replace 3 3",
          "other_disk");
  const Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_EQ(e.facts[1], "it is running, but the others reject its messages");
  EXPECT_TRUE(says(e, "known with another disk")) << all_of(e);
  EXPECT_FALSE(says(e, "network path")) << all_of(e);
  EXPECT_EQ(e.command, "raftcs -e 127.0.0.1:7001 member replace 3 3");
}

// The leader's information about such a member is stale or missing.
TEST(Explanation, AMemberThatIsDownIsNotSlow) {
  auto nodes = cluster();
  nodes[0].status["store_us"] = 1'200;
  Json& peer = nodes[0].status["peers"][1];
  peer = {{"id", 3}, {"match", 0}, {"silent_ms", 9'000}, {"store_us", 2'000'000}};
  silence(nodes[2]);
  const Explanation e = why_member_lags(facts_of(nodes), 3);
  EXPECT_FALSE(says(e, "to store an entry") || says(e, "it lacks")) << all_of(e);
  EXPECT_EQ(e.command, "systemctl start raftcs-server");
}

TEST(Explanation, UsesTheMembersOwnProgressUnderANewLeader) {
  auto nodes = cluster();
  nodes[0].status["peers"][1]["match"] = 0;
  EXPECT_TRUE(why_member_lags(facts_of(nodes), 3).is_healthy);
  nodes[2].status["commit"] = nodes[2].status["applied"] = 3'000;
  EXPECT_TRUE(says(why_member_lags(facts_of(nodes), 3), "it lacks 2000 of 5000 entries"));
}

TEST(Explanation, ReportsDivergenceFirst) {
  auto nodes = cluster();
  for (NodeAnswer& node : nodes)
    trouble(node, "diverged", 2, "the states of members 1, 2, 3 differ");
  silence(nodes[2]);
  const Explanation e = what_is_wrong(facts_of(nodes));
  EXPECT_EQ(e.answer, "the members have different data, and none is known to be right");
  EXPECT_EQ(e.facts, std::vector<std::string>{"the states of members 1, 2, 3 differ"});
  EXPECT_EQ(e.command, "raftcs -e 127.0.0.1:7001 plugin list --here");
  EXPECT_TRUE(why_session_waits(facts_of(nodes)).is_healthy);
}

// The cluster was bootstrapped again without this member's data. It may not have noticed.
TEST(Explanation, NeverSuggestsReseedingTheOnlyMemberWithTheData) {
  auto nodes = cluster();
  for (const bool says_so : {true, false}) {
    Facts facts = facts_of(nodes);
    NodeAnswer& member = facts.nodes[2];
    trouble(member, "quarantined", 2, "the state of this node differs; raftcs member reseed 3");
    if (says_so) trouble(member, "contradicted", 2, "the others never had it");
    if (!says_so) facts.before[2].status["commit"] = 5'001;
    const Explanation e = why_member_lags(facts, 3);
    EXPECT_EQ(e.answer, "member 3 has committed entries that the others never had");
    EXPECT_EQ(e.command, "raftcs force-new-cluster --data DIR");
    EXPECT_EQ(e.where, "member 3");
    EXPECT_EQ(all_of(e).find("reseed"), std::string::npos) << all_of(e);
    EXPECT_EQ(what_is_wrong(facts).command, e.command);
  }
}

}  // namespace
}  // namespace tools::TEST_FILE
