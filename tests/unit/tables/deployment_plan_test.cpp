// deployment_plan_test.cpp: which code becomes active. A digest is one letter here.
#include "tables/deploy/deployment_plan.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"
#include "tables/rows/index_catalog.hpp"

namespace raftcs::test::TEST_FILE {

const std::string kTable = "table t: int -> {I: int, J: int}";

struct Letter final : tables::Code {
  explicit Letter(char letter) {
    digest = std::string(1, letter);
    is_identified = letter < 'a';
    is_embedded = letter == 'e' || letter == 'f';
    if (letter == 'I' || letter == 'J')  // each has an index of its own
      definition = tables::parse_definition(kTable + "\ntable by: index t(" + digest + ")").value();
    else if (letter == 'T')
      definition = tables::parse_definition(kTable).value();
    else if (letter == 'L')  // its signature exceeds 512 KiB
      definition =
          tables::parse_definition("query f() -> enum[\"" + std::string(600'000, 'x') + "\"]")
              .value();
  }
  Result<std::unique_ptr<tables::Worker>> start_worker() override {
    return Status(RAFTCS_ERR_UNSUPPORTED, "planning starts no worker");
  }
};

class DeploymentPlan : public testing::Test {
 protected:
  // Each character is a member's file, or '-' if it is down, or '?' if it has not reported yet.
  // 'X' is held and '!' is refused. Returns the active code.
  std::string settle(const std::string& files, size_t leader = 0, const std::string& accept = {}) {
    for (int step = 0; step < 5; ++step) {
      const tables::DeploymentRecord now = record();
      tables::LeaderView view{.cluster = cluster,
                              .accepted = accept,
                              .awaits_any_index = awaits_any_index,
                              .level = level};
      for (size_t i = 0; i < files.size(); ++i) view.members.push_back(member(i, files[i], now));
      std::swap(view.members[0], view.members[leader]);
      const Letter file(files[leader]);
      const Letter running(view.members[0].report.value_or(tables::CodeReport()).running[0]);
      view.file = &file;
      view.running = &running;
      plan = tables::plan_deployment(rows->tree(), view);
      if (plan.writes.empty()) return now.active;
      EXPECT_TRUE(store::for_each_write(plan.writes, [&](auto key, auto value) {
        return (value ? rows->put(key, *value) : rows->erase(key)).is_ok();
      }));
    }
    return "the plans do not end";
  }

  tables::MemberView member(size_t i, char file, const tables::DeploymentRecord& now) {
    tables::MemberView view{.id = NodeId(i + 1), .is_down = file == '-', .incarnation = disks[i]};
    if (drained == i) view.is_down = view.is_drained = true;
    if (file == '-' || file == '?') return view;
    const std::string digest(1, file);
    if (digest == now.active && keeps_copies) copies[i] = digest;
    const bool runs_copy = now.cluster == cluster && copies[i] == now.active &&
                           now.protection == tables::Protection::enforced;
    const std::string running = runs_copy ? now.active : digest;
    view.report = {.verdict = tables::CodeReport::Verdict::fits,
                   .digest = digest,
                   .running = running,
                   .can_run_commands = may_run_commands(rows->tree(), now, view.id, running)};
    if (file == 'X') view.report->verdict = tables::CodeReport::Verdict::held;
    if (file == '!') view.report->verdict = tables::CodeReport::Verdict::refused;
    return view;
  }

  void wipe(size_t i) {
    disks[i] += "'";
    copies.erase(i);
  }
  tables::DeploymentRecord record() const { return tables::read_record(rows->tree()); }

  std::unique_ptr<store::Store> rows = std::move(store::Store::create().value());
  std::string cluster = "first";
  bool keeps_copies = true, awaits_any_index = false;
  uint32_t level = rsm::kLevelMax;
  std::optional<size_t> drained;
  std::map<size_t, std::string> disks, copies;
  tables::DeploymentPlan plan;
};

TEST_F(DeploymentPlan, NeedsAMajorityAndNeverReturnsToAForgottenMember) {
  EXPECT_EQ(settle("AAA"), "A");
  EXPECT_EQ(settle("BAA"), "A");
  EXPECT_EQ(settle("BBA"), "B");
  EXPECT_EQ(settle("-BA", 2), "B");
  EXPECT_EQ(settle("--A", 2), "B");
  EXPECT_EQ(settle("ABA"), "B");
  EXPECT_EQ(settle("AAA"), "A");
}

TEST_F(DeploymentPlan, ACanaryWaitsWhileTheOtherVotersAreDownOrDrained) {
  for (const char* files : {"AAA", "BAA", "B--"}) EXPECT_EQ(settle(files), "A") << files;
  drained = 1;
  EXPECT_EQ(settle("BA-"), "A");
  copies.erase(0);  // after a restart, the member runs its canary
  for (const char* files : {"BA-", "B?-"}) EXPECT_EQ(settle(files), "A") << files;
  drained.reset();
  EXPECT_EQ(settle("B--"), "B");
  EXPECT_EQ(tables::read_history(rows->tree()).back().cause, tables::Activation::leader);
}

TEST_F(DeploymentPlan, AMinoritysHotfixWaitsUntilItIsAccepted) {
  for (const char* files : {"AA", "BA", "B-"}) EXPECT_EQ(settle(files), "A") << files;
  EXPECT_EQ(settle("B-", 0, "B"), "B");
  EXPECT_STREQ(text_of(static_cast<tables::Activation>(2)), "reachable");
  EXPECT_STREQ(text_of(static_cast<tables::Activation>(3)), "accepted");
}

TEST_F(DeploymentPlan, AnOutvotedLeaderNamesThoseThatCanActivate) {
  settle("AAA");
  EXPECT_EQ(settle("ABB"), "A");
  EXPECT_EQ(plan.activators, (std::vector{NodeId(2), NodeId(3)}));
  EXPECT_EQ(settle("?B?", 1), "B");
}

TEST_F(DeploymentPlan, ALeaderThatWaitsForAReportKeepsLeading) {
  keeps_copies = false;
  awaits_any_index = true;
  settle("AAA");
  EXPECT_EQ(settle("BB?"), "A");
  EXPECT_TRUE(plan.activators.empty());
  EXPECT_EQ(settle("BB-"), "B");
}

TEST_F(DeploymentPlan, ALeaderAwaitsReportsOnlyIfItsOwnCodeMayBecomeActive) {
  keeps_copies = false;
  settle("AAAAA");
  EXPECT_EQ(settle("A????"), "A");
  EXPECT_FALSE(plan.awaits_reports);
  EXPECT_EQ(settle("B????"), "A");
  EXPECT_TRUE(plan.awaits_reports);
  EXPECT_EQ(settle("BAAAA"), "A");
  EXPECT_FALSE(plan.awaits_reports);
  EXPECT_EQ(settle("BBBBA"), "B");
  EXPECT_EQ(settle("????A", 4), "B");
  EXPECT_FALSE(plan.awaits_reports);
}

TEST_F(DeploymentPlan, AMajorityDoesNotRestartTheBuildOfAcceptedCode) {
  const auto building = [&] { return tables::IndexCatalog::of(rows->tree()).pending_digest(); };
  settle("TTTTT");
  EXPECT_EQ(settle("IIIJT"), "T");
  EXPECT_EQ(building(), "I");
  settle("IIIJT", 3, "J");
  for (const size_t leader : {3u, 0u, 4u}) {
    EXPECT_EQ(settle("IIIJT", leader), "T");
    EXPECT_EQ(building(), "J") << leader;
    EXPECT_TRUE(plan.activators.empty()) << leader;
  }
  settle("III-T");
  EXPECT_EQ(building(), "I");
}

TEST_F(DeploymentPlan, OtherDeclarationsEndAnAcceptance) {
  const std::string accepted = "decl-0123456789abcdef";
  settle("AAA");
  settle("AAA", 0, accepted);
  EXPECT_EQ(settle("BBB"), "B");
  EXPECT_EQ(record().accepted, accepted);
  EXPECT_EQ(settle("TTT"), "T");
  EXPECT_EQ(record().accepted, "");
}

TEST_F(DeploymentPlan, MembersThatHaveNotReportedYetAreNotOutvoted) {
  EXPECT_EQ(settle("A??"), "A");
  EXPECT_EQ(settle("B??"), "A");
  EXPECT_EQ(settle("BAA"), "A");
}

TEST_F(DeploymentPlan, AChangeBeforeAMembersFirstReportCounts) {
  settle("A??");
  copies[1] = copies[2] = "A";
  EXPECT_EQ(settle("-BB", 1), "B");
}

TEST_F(DeploymentPlan, AMemberThatRunsItsCopyOfTheActiveCodeHasHadIt) {
  settle("A???");
  settle("AX??");
  copies[1] = "A";  // it had the file between two reports
  EXPECT_EQ(settle("-BBB", 1), "A");
  EXPECT_TRUE(record().members.at(NodeId(2)).had_active);
  EXPECT_EQ(settle("BB??", 1), "B");
}

TEST_F(DeploymentPlan, AnOldImageCausesNoRollback) {
  settle("AAA");
  settle("BBB");
  wipe(1);
  wipe(2);
  EXPECT_EQ(settle("BAAAA", 1), "B");
  EXPECT_EQ(settle("-AAAA", 1), "B");
  EXPECT_EQ(settle("-AAAA", 1, "A"), "A");
}

TEST_F(DeploymentPlan, NeitherAHeldFileNorAnUnknownImageEndsTheProtection) {
  for (const char* files : {"A", "AX", "A-", "AA", "BX", "AA"}) {
    EXPECT_EQ(settle(files), "A") << files;
    EXPECT_EQ(record().protection, tables::Protection::enforced) << files;
  }
  wipe(1);
  EXPECT_EQ(settle("AO", 1), "A");
}

TEST_F(DeploymentPlan, ARefusedFileWithdrawsItsMembersVote) {
  for (const char* files : {"AAA", "ABA", "A!A", "B?A"}) EXPECT_EQ(settle(files), "A") << files;
  EXPECT_EQ(settle("BBA"), "B");
}

TEST_F(DeploymentPlan, ReplacingAllMembersDeploysTheirImage) {
  settle("AAA");
  wipe(0);
  wipe(1);
  EXPECT_EQ(settle("BBA"), "A");
  EXPECT_EQ(settle("BB?"), "A");
  EXPECT_EQ(settle("BB-"), "B");
  wipe(2);
  settle("BBB");
  EXPECT_EQ(settle("---AA", 3), "B");
}

TEST_F(DeploymentPlan, ReplacingAllMembersRollsBack) {
  for (const char* files : {"AAA", "BBB"}) settle(files);
  for (const size_t member : {0u, 1u}) wipe(member);
  EXPECT_EQ(settle("AAB"), "B");
  EXPECT_EQ(settle("AA-"), "B");
  EXPECT_TRUE(plan.next.starts_with("Commands fail")) << plan.next;
  wipe(2);
  EXPECT_EQ(settle("A!A"), "B");
  EXPECT_EQ(settle("A-A"), "A");
}

TEST_F(DeploymentPlan, AnAbandonedFileDoesNotWinWhenTheNextRolloutStarts) {
  for (const char* files : {"AA", "BA", "BC"}) EXPECT_EQ(settle(files), "A") << files;
  EXPECT_EQ(record().protection, tables::Protection::enforced);
  EXPECT_NE(plan.next.find("the new files differ"), std::string::npos) << plan.next;
  EXPECT_EQ(settle("CC"), "C");
}

TEST_F(DeploymentPlan, ARestartedLeaderDecidesOnceAllHaveReportedOrAreDown) {
  for (const char* files : {"AAA", "BBB"}) settle(files);
  keeps_copies = false;
  copies.clear();
  EXPECT_EQ(settle("AC?"), "B");
  EXPECT_EQ(settle("ACB"), "B");
  EXPECT_EQ(settle("AC-"), "A");
}

TEST_F(DeploymentPlan, TwoEmbeddedMembersUpgradeAndRollBackByRestarts) {
  keeps_copies = false;
  settle("AA");
  for (const char* next : {"BA", "AB"}) {
    EXPECT_EQ(settle(next, 1), std::string(1, next[1]));
    EXPECT_EQ(settle({next[0], '-'}), std::string(1, next[0]));
    EXPECT_EQ(settle(next, 1), std::string(1, next[0]));
    settle({next[0], next[0]});
  }
}

TEST_F(DeploymentPlan, OwnBuildsRunWhereverTheyLead) {
  for (const std::string files : {"BCD", "ECD", "EFG", "BCD"})
    for (const size_t leader : {0u, 1u, 2u, 0u}) {
      EXPECT_EQ(settle(files, leader), files.substr(leader, 1));
      EXPECT_EQ(record().protection, tables::Protection::own_builds);
    }
  EXPECT_EQ(settle("HHH"), "H");
  EXPECT_EQ(record().protection, tables::Protection::enforced);
}

TEST_F(DeploymentPlan, UnidentifiedCodeRunsWhereverItLeads) {
  settle("aaa");
  EXPECT_EQ(settle("baa"), "b");
  EXPECT_EQ(settle("baa", 2), "a");
}

TEST_F(DeploymentPlan, AFailoverUndoesNoHotfixOfUnidentifiedCode) {
  for (const char* files : {"aaa", "baa", "bba"}) settle(files);
  EXPECT_EQ(settle("-ba", 2), "b");
  EXPECT_EQ(settle("cba"), "c");
  EXPECT_EQ(settle("-ba", 2), "c");
  EXPECT_EQ(settle("-ba", 2, "a"), "a");
}

TEST_F(DeploymentPlan, AnAcceptedHotfixOfUnidentifiedCodeNeedsNoMajority) {
  for (const char* files : {"aa", "b-"}) settle(files);
  EXPECT_EQ(settle("b-", 0, "b"), "b");
  EXPECT_EQ(settle("-a", 1), "b");
}

TEST_F(DeploymentPlan, ALateCopyOfAnOlderHotfixIsNoRollback) {
  for (const char* files : {"aaa", "bba", "cca", "ccb"}) settle(files);
  EXPECT_EQ(settle("ccb", 2), "c");
  EXPECT_EQ(settle("bcb"), "b");
}

TEST_F(DeploymentPlan, ALeaderWhoseSharedFileWasReplacedGivesWay) {
  settle("aaa");
  EXPECT_EQ(settle("aXX"), "a");
  EXPECT_TRUE(plan.activators.empty());
  EXPECT_EQ(settle("abc"), "a");
  EXPECT_EQ(plan.activators, (std::vector{NodeId(2), NodeId(3)}));
  EXPECT_EQ(settle("?b?", 1), "b");
  EXPECT_EQ(settle("abc"), "b");
  EXPECT_EQ(settle("abc", 2), "c");
  EXPECT_EQ(settle("aac", 1), "a");  // a member has changed back
}

TEST_F(DeploymentPlan, UnsharedFilesAndEmbeddedCodeAreNotSuperseded) {
  for (const char* files : {"eee", "ffe"}) settle(files);
  EXPECT_EQ(settle("ffe", 2), "e");
  for (const char* files : {"abc", "dgc"}) settle(files);
  EXPECT_EQ(settle("dgc", 2), "c");
}

TEST_F(DeploymentPlan, TheSharedFileIsStoredFromLevel13) {
  using namespace std::string_view_literals;
  constexpr auto kSample = "\2\5first\1\1a\1\1\0\2\1\0\1a\1\0\2\0\1a\1\0\1\1a\1\1"sv;
  settle("aa");
  EXPECT_EQ(rows->tree().get(tables::kDeploymentKey), kSample);
  EXPECT_EQ(tables::decode_record(kSample).members.at(NodeId(2)).sharing, tables::Sharing::has);
  rows = std::move(store::Store::create().value());
  level = 12;
  settle("aa");
  EXPECT_EQ(rows->tree().get(tables::kDeploymentKey), kSample.substr(0, kSample.size() - 4));
}

TEST_F(DeploymentPlan, ChangesOfUnidentifiedCodeAreNoVotesLater) {
  for (const char* files : {"aaa", "baa", "bbb", "Cbb"}) settle(files);
  EXPECT_TRUE(plan.activators.empty());
  EXPECT_EQ(settle("Cbb", 1), "C");
}

TEST_F(DeploymentPlan, ASupersededLeaderGivesWayToOtherCode) {
  keeps_copies = false;
  settle("AAA");
  EXPECT_EQ(settle("BC-"), "B");
  EXPECT_EQ(settle("-CA", 2), "B");
  EXPECT_EQ(plan.activators, std::vector{NodeId(2)});
  EXPECT_EQ(settle("-CA", 1), "C");
}

TEST_F(DeploymentPlan, AMemberThatSkipsVersionsDoesNotEndTheProtection) {
  settle("AA");
  for (const std::string fix : {"B", "C"}) settle(fix + "-", 0, fix);
  settle("CD");
  EXPECT_EQ(record().protection, tables::Protection::enforced);
}

TEST_F(DeploymentPlan, AFixOnTheOnlyReachableMemberSupersedesTheCodeThatItMissed) {
  settle("AA");
  settle("B-", 0, "B");
  settle("BA");
  EXPECT_EQ(settle("-C", 1), "C");
  EXPECT_EQ(settle("BC", 1), "C");
  EXPECT_EQ(settle("B-"), "C");
}

TEST_F(DeploymentPlan, SuchAFixMayArriveWithARestart) {
  settle("AA");
  settle("B-", 0, "B");
  settle("BA");
  for (const char* files : {"?C", "-C", "BC"}) settle(files, 1);
  EXPECT_EQ(settle("B-"), "C");
}

TEST_F(DeploymentPlan, OnlyTheDeploymentThatEndsTheProtectionWarns) {
  for (const char* file : {"a", "B", "c", "d"}) {
    settle(file);
    EXPECT_EQ(tables::read_history(rows->tree()).back().warnings.size(), *file == 'c' ? 1u : 0u);
  }
}

TEST_F(DeploymentPlan, RestartsWithDifferentFilesKeepTheProtection) {
  settle("AA");
  settle("B-", 0, "B");
  settle("BC");
  EXPECT_EQ(settle("-C", 1), "C");
  EXPECT_EQ(settle("BC"), "C");
  EXPECT_EQ(record().protection, tables::Protection::enforced);
}

TEST_F(DeploymentPlan, ANewClusterAdoptsEvenSupersededCode) {
  settle("AAA");
  settle("BBA");
  cluster = "restored";
  EXPECT_EQ(settle("A"), "A");
  EXPECT_EQ(tables::read_history(rows->tree()).size(), 3u);
  EXPECT_TRUE(tables::is_superseded(rows->tree(), "A"));
  EXPECT_EQ(settle("A", 0, "A"), "A");
  EXPECT_FALSE(tables::is_superseded(rows->tree(), "A"));
}

TEST_F(DeploymentPlan, AFileThatArrivedWhileItsMemberWasDownUndoesNoHotfix) {
  settle("AA");
  for (const std::string fix : {"B", "C"}) settle(fix + "-", 0, fix);
  settle("CB");
  EXPECT_EQ(settle("-B", 1), "C");
}

TEST_F(DeploymentPlan, ARestoreKeepsTheProtection) {
  for (const char* files : {"AA", "BB"}) settle(files);
  cluster = "restored";
  for (const char* files : {"A", "AB"}) settle(files);
  EXPECT_EQ(settle("AB", 1), "A");
}

TEST_F(DeploymentPlan, Level13RecordsOmittedSignatures) {
  const auto has_signature = [this] {
    return rows->tree().get(tables::kInterfaceKey).value_or("").contains("() -> ");
  };
  level = 12;
  EXPECT_EQ(settle("L"), "L");
  EXPECT_FALSE(has_signature());
  level = 13;
  EXPECT_EQ(settle("L"), "L");
  EXPECT_TRUE(has_signature());
}

TEST_F(DeploymentPlan, TheHistoryIsBounded) {
  for (int i = 0; i < 150; ++i) settle(i % 2 == 0 ? "A" : "B");
  const std::vector<tables::Deployment> history = tables::read_history(rows->tree());
  ASSERT_EQ(history.size(), tables::kDeploymentsListed);
  EXPECT_EQ(history.back().number, 150u);
}

// Whatever came before, replacing the file on every member is all that a deployment needs.
TEST_F(DeploymentPlan, TheSameFileEverywhereBecomesActive) {
  Prng random(1);
  for (int round = 0; round < 1500; ++round) {
    rows = std::move(store::Store::create().value());
    copies.clear();
    keeps_copies = random.chance(0.7);
    std::string files(random.between(1, 5), 'A'), trace;
    for (int step = 0; step < 14; ++step) {
      const size_t one = random.between(0, files.size() - 1);
      files[one] = "ABCa"[random.between(0, 3)];
      if (random.chance(0.1)) wipe(one);
      std::string seen = files;
      const size_t leader = random.between(0, files.size() - 1);
      for (size_t i = 0; i < seen.size(); ++i)
        if (i != leader && random.chance(0.3)) seen[i] = random.chance(0.5) ? '-' : '?';
      trace += seen + std::to_string(leader) + ">" + settle(seen, leader) + " ";
      ASSERT_TRUE(plan.writes.empty()) << trace;
    }
    for (size_t i = 0; i < files.size(); ++i)
      if (random.chance(0.7)) wipe(i);
    ASSERT_EQ(settle(std::string(files.size(), files[0])), files.substr(0, 1)) << trace;
    ASSERT_EQ(settle(std::string(files.size(), 'N')), "N") << trace;
    ASSERT_EQ(settle(std::string(files.size(), 'A')), "A") << trace;
  }
}

}  // namespace raftcs::test::TEST_FILE
