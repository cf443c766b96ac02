// explanation_session.cpp: why does a session wait?
#include <cmath>

#include "cli/explain/explanation_common.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

void add_full_disks(Explanation& e, const ClusterView& view) {
  size_t full = 0;
  Explanation disks;
  for (const MemberView& member : view.members) {
    if (!member.votes || !member.answers()) continue;
    for (const NodeFault& fault : faults_of(*member.asked)) {
      if (fault.kind != "no_space") continue;
      ++full;
      disks.facts.push_back(say(member.name(), ": ", fault.text));
      suggest_for(disks, fault, view, member.id);
    }
  }
  if (full < view.needed()) return;
  e.facts.push_back(say("commands fail with NO_SPACE, queries are answered: the disks of ", full,
                        " of ", view.count_voters(false), " voters are nearly full"));
  e.facts.insert(e.facts.end(), disks.facts.begin(), disks.facts.end());
  suggest(e, disks.command, disks.where);
}

void add_load(Explanation& e, const Facts& facts, const ClusterView& view) {
  const Json& status = view.leader->status;
  const auto load = status.find("load");
  const auto counters = status.find("counters");
  if (load == status.end() || counters == status.end()) return;
  const NodeAnswer* before = find_before(facts, *view.leader);
  const auto refused = [](const Json& of, const char* kind) {
    uint64_t sum = 0;
    const auto all = of.find("refused");
    if (all != of.end())
      if (const auto reasons = all->find(kind); reasons != all->end() && reasons->is_object())
        for (const auto& [reason, count] : reasons->items())
          if (count.is_number()) sum += count.get<uint64_t>();
    return sum;
  };
  for (const char* kind : {"commands", "queries"}) {
    const uint64_t then =
        before == nullptr ? 0 : refused(before->status.value("counters", Json::object()), kind);
    const uint64_t fresh = refused(*counters, kind) - std::min(refused(*counters, kind), then);
    if (before == nullptr || fresh == 0) continue;
    e.facts.push_back(say("the leader has told clients ", fresh, " times in the last ",
                          std::llround(std::max(facts.seconds, 1.0)), " s to send their ", kind,
                          " later: ", number(*load, say(kind, "_inflight").c_str()), " of ",
                          number(*load, say(kind, "_budget").c_str()), " bytes are in flight"));
    suggest(e, command_at(view, "top"));
  }
}

void add_table(Explanation& e, const ClusterView& view) {
  const Json& status = view.leader->status;
  const auto limits = status.find("limits");
  const uint64_t most = limits == status.end() ? 0 : number(*limits, "sessions");
  if (most == 0 || number(status, "sessions") < most) return;
  e.facts.push_back(say("there are ", number(status, "sessions"), " sessions, and ", most,
                        " are allowed (limits.sessions): new ones are refused until others end"));
  suggest(e, command_at(view, "session list"));
}

void add_write_locks(Explanation& e, const Facts& facts, const ClusterView& view) {
  for (const WriteLock& lock : facts.write_locks) {
    e.facts.push_back(say("a transaction holds the write lock of the SQL service '", lock.service,
                          "', so all other writers wait or get 'database is locked'. End that "
                          "transaction, or stop its program: the lock expires in ",
                          seconds_text(lock.lease_ms), " unless its holder renews it"));
    suggest(e, command_at(view, "session list"));
  }
}

void add_row(Explanation& e, const ClusterView& view, const Json& row) {
  const uint64_t pushed = number(row, "last_push"), acked = number(row, "acked_push");
  if (!field_or(row, "connected_here", true)) {
    e.facts.push_back(say("its client is not connected to the leader; the session expires after ",
                          seconds_text(number(row, "timeout_ms"))));
    suggest(e, command_at(view, "session list"));
  }
  if (pushed > acked)
    e.facts.push_back(
        say(pushed - acked,
            " pushes wait until its client has acknowledged earlier ones; the last was ", acked));
}

// One silent address can use up a shortened try. Only a server's refusal is evidence then.
bool proves_nothing(const SessionTry& tried) {
  return !tried.connected && tried.is_hurried &&
         (tried.status.empty() || tried.status == "UNREACHABLE");
}

}  // namespace

Explanation why_session_waits(const Facts& facts) {
  Explanation e = why_no_leader(facts);
  const ClusterView view(facts.nodes);
  if (view.leader == nullptr || !field_or(view.leader->status, "serving", true)) {
    e.answer = "sessions wait: " + e.answer;
    return e;
  }
  e = Explanation();
  add_table(e, view);
  add_full_disks(e, view);
  const MemberView* leader = view.find(id_of(view.leader->status));
  if (leader != nullptr && leader->answers())
    for (const NodeFault& fault : faults_of(*leader->asked))
      if (fault.level >= 2 && fault.kind != "diverged") {  // divergence blocks no session
        add_reported_faults(e, view, *leader, 2);
        break;
      }
  add_write_locks(e, facts, view);
  add_load(e, facts, view);
  if (facts.session) add_row(e, view, *facts.session);
  if (const auto& tried = facts.session_try; tried && !tried->connected) {
    if (e.facts.empty() && proves_nothing(*tried)) {
      e.is_healthy = true;
      e.answer = "nothing on the servers blocks sessions";
      e.facts.push_back(say("--timeout left ", seconds_text(tried->took_ms),
                            " to open a session, which was not enough: ask again with more time"));
      return e;
    }
    e.facts.push_back(say("a new session was not opened in ", seconds_text(tried->took_ms),
                          tried->status.empty() ? "" : ": ", tried->status,
                          tried->text.empty() ? "" : ": ", tried->text));
    suggest(e, command_at(view, "status"));
  }
  e.is_healthy = e.facts.empty();
  e.answer = !e.is_healthy       ? "sessions wait, or their commands do"
             : facts.session_try ? say("nothing blocks sessions: a new one opened in ",
                                       facts.session_try->took_ms, " ms")
                                 : std::string("nothing on the servers blocks this session");
  return e;
}

}  // namespace tools
