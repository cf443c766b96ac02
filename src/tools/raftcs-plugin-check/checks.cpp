// checks.cpp: the checks, each independent of the others, all from one seed.
#include "checks.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <random>

#include "instance.hpp"
#include "raftcs.h"
#include "scratch_directory.hpp"

namespace plugin_check {
namespace {

constexpr uint64_t kSessions = 5;
constexpr size_t kCutsMax = 300, kObservingQueries = 500;
constexpr size_t kSpread = 7919;  // a prime, and more than kCutsMax
// Where a session ends, another comes and goes, and time passes.
constexpr uint32_t kStops = 8;
constexpr int64_t kStopNs = 20'000'000'000;
constexpr uint64_t kLeapTo = 1'800'000'000'000'000;
// What minor 0 of the interface had: a type may end there.
constexpr size_t kTypeBytesMin = offsetof(raftcs_sm_type_t, next_timer_ns);

Finding descriptor(const raftcs_sm_type_t& t) {
  std::string wrong;
  if (t.struct_size < kTypeBytesMin)
    wrong = "struct_size is too small";
  else if (t.id == nullptr)
    wrong = "no id";
  else if (!t.create || !t.destroy || !t.apply || !t.query || !t.snapshot_begin ||
           !t.snapshot_write || !t.snapshot_end || !t.restore)
    wrong = "a function is missing";
  else if ((t.flags & RAFTCS_SM_HAS_DIGEST) != 0 && !t.digest)
    wrong = "no digest function";
  else if (t.snapshot_version_read_min > t.snapshot_version_write ||
           t.apply_version_min > t.apply_version_max)
    wrong = "versions are out of order";
  return {"descriptor", wrong.empty(), wrong.empty() ? std::string("type ") + t.id : wrong};
}

// A plugin that is a program of its own takes a while to start: then fewer copies have to do.
class Patience {
 public:
  bool ends_after(uint32_t done) const {
    return done >= kCopiesMin && std::chrono::steady_clock::now() - begun_ > kCopiesFor;
  }

 private:
  static constexpr uint32_t kCopiesMin = 20;
  static constexpr std::chrono::seconds kCopiesFor{10};
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
};

class Checker {
 public:
  Checker(const raftcs_sm_type_t* type, const Options& options, uint32_t version,
          const OnCall& on_call, const std::string& directory)
      : type_(type),
        options_(options),
        version_(version),
        on_call_(on_call),
        directory_(directory),
        bits_(options.seed) {
    for (uint32_t i = 0; i < options.commands; ++i)
      commands_.push_back({1 + below(kSessions), some_command()});
  }

  // Each gives its finding without a name.
  Finding batches();
  Finding files();
  Finding round_trip();
  Finding raised();
  Finding leapt();
  Finding concurrent_snapshot();
  Finding lasting_checkpoint();
  Finding queries();
  Finding refusals();
  Finding cut_snapshots();
  Finding damaged_snapshots();
  Finding cancelled();

 private:
  uint64_t below(uint64_t n) { return n == 0 ? 0 : bits_() % n; }

  std::string noise() {
    std::string s(below(40), '\0');
    for (char& c : s) c = static_cast<char>(below(256));
    return s;
  }
  std::string some_command() {
    if (options_.samples.empty()) return noise();
    std::string s = options_.samples[below(options_.samples.size())];
    switch (below(8)) {
      case 0:
        return noise();
      case 1:
        return s.substr(0, below(s.size() + 1));
      case 2:
        if (!s.empty()) s[below(s.size())] = static_cast<char>(below(256));
        return s;
      default:
        return s;
    }
  }

  static Finding found(const std::string& wrong, const std::string& seen) {
    return {"", wrong.empty(), wrong.empty() ? seen : wrong};
  }
  static std::string status_text(const char* what, raftcs_status_t status, const Instance& i) {
    return std::string(what) + " returned " + raftcs_status_name(status) + " (status " +
           std::to_string(status) + ")" +
           (i.threw() ? " (an exception left the plugin)" : "") +
           (i.failure().empty() ? "" : ": " + i.failure());
  }

  Instance fresh(Machine machine = Machine::here) {
    return Instance(type_, options_.capabilities, version_, on_call_, machine,
                    options_.in_process ? &asked_ : nullptr, directory_);
  }

  // Bytes that are equal for equal states. The files of an engine are not, so it answers queries.
  raftcs_status_t observe(Instance* sm, std::string* out) const {
    if (directory_.empty()) return sm->snapshot(out);
    for (size_t i = 0; i < std::min(commands_.size(), kObservingQueries); ++i) {
      std::string result;
      const raftcs_status_t s = sm->query(commands_[i].data, commands_[i].session, &result);
      if (s != RAFTCS_OK) return s;
      *out += result + '\n';
    }
    return RAFTCS_OK;
  }
  std::string observation() const { return directory_.empty() ? "snapshot" : "query"; }

  // What an instance can be asked for, after which two are the same or not.
  struct State {
    std::string snapshot;
    std::string answers;  // of an engine
    uint64_t digest = 0;
    int64_t timer_ns = 0;
  };
  std::string ask(Instance* sm, State* out) const {
    raftcs_status_t s = sm->snapshot(&out->snapshot);
    if (s != RAFTCS_OK) return status_text("snapshot", s, *sm);
    if (!directory_.empty())
      if (s = observe(sm, &out->answers); s != RAFTCS_OK) return status_text("query", s, *sm);
    if (s = sm->digest(&out->digest); s != RAFTCS_OK) return status_text("digest", s, *sm);
    s = sm->next_timer(&out->timer_ns);
    return s == RAFTCS_OK ? "" : status_text("next_timer_ns", s, *sm);
  }
  std::string difference(const State& a, const State& b) const {
    if (directory_.empty() && a.snapshot != b.snapshot) return "snapshot";
    if (a.answers != b.answers) return "result of a query";
    if (a.digest != b.digest) return "digest";
    return a.timer_ns != b.timer_ns ? "next_timer_ns" : "";
  }

  // The first `count` commands in batches of up to `batch_max`, and what happens between them;
  // empty: fine.
  std::string play(Instance* sm, uint64_t batch_max, uint32_t count = UINT32_MAX) {
    std::string wrong = start(sm);
    for (uint32_t stop = 1; wrong.empty() && stop <= kStops; ++stop) {
      wrong = commands_before(stop, sm, batch_max, count);
      if (count < commands_.size() * stop / kStops) break;
      if (wrong.empty()) wrong = pause(stop, sm);
    }
    return wrong;
  }

  // How a replica gets its commands, and where.
  struct Way {
    uint64_t batch_max = 1;
    Machine machine = Machine::here;
  };
  // What two replicas answer otherwise, and whether one of them failed.
  struct Comparison {
    std::string wrong, differs, seen;
  };
  Comparison compare(Way a, Way b, uint32_t count = UINT32_MAX);
  std::string first_difference(Way a, Way b);
  static std::string start(Instance* sm) {
    raftcs_status_t s = sm->create();
    if (s != RAFTCS_OK) return status_text("create", s, *sm);
    for (uint64_t n = 1; n <= kSessions; ++n)
      if (s = sm->session_event(n, 0); s != RAFTCS_OK)
        return status_text("session_started", s, *sm);
    return "";
  }
  // Those since the stop before: no batch crosses one, so that what else happens, happens between
  // the same commands for everybody.
  std::string commands_before(uint32_t stop, Instance* sm, uint64_t batch_max,
                              uint32_t count = UINT32_MAX) {
    const uint64_t size = commands_.size();
    const auto end = std::min(count, static_cast<uint32_t>(size * stop / kStops));
    for (auto at = static_cast<uint32_t>(size * (stop - 1) / kStops); at < end;) {
      const auto n = std::min<uint32_t>(end - at, static_cast<uint32_t>(1 + below(batch_max)));
      const raftcs_status_t s = sm->apply(at + 1, &commands_[at], n);
      if (s != RAFTCS_OK) return status_text("apply", s, *sm);
      at += n;
    }
    return "";
  }
  static std::string pause(uint32_t stop, Instance* sm) {
    raftcs_status_t s = RAFTCS_OK;
    if (stop == kStops / 2)
      if (s = sm->session_event(1, RAFTCS_SESSION_END_EXPIRED); s != RAFTCS_OK)
        return status_text("session_ended", s, *sm);
    if (s = sm->presence(2, stop % 2 == 0); s != RAFTCS_OK)
      return status_text("session_presence", s, *sm);
    sm->pass(kStopNs);
    const char* failed_in = "";
    s = sm->timers(&failed_in);
    return s == RAFTCS_OK ? "" : status_text(failed_in, s, *sm);
  }

  // The copy is made right before a stop, at which what the state machine waits for comes to pass.
  enum class Meanwhile { nothing, raised, leapt };
  std::string round_trip(uint32_t stop, Meanwhile meanwhile = Meanwhile::nothing) {
    Instance sm = fresh(), copy = fresh();
    State a, b;
    std::string wrong = play_to(stop, &sm);
    if (meanwhile == Meanwhile::leapt && wrong.empty()) wrong = begin_anew(&sm);
    if (wrong.empty()) wrong = ask(&sm, &a);
    if (!wrong.empty()) return wrong;
    raftcs_status_t s = copy.create();
    if (s != RAFTCS_OK) return status_text("create", s, copy);
    s = copy.restore(a.snapshot, 1 + below(100));
    if (s != RAFTCS_OK) return status_text("restore", s, copy);
    if (wrong = ask(&copy, &b); !wrong.empty()) return wrong;
    if (const auto what = difference(a, b); !what.empty())
      return "a restored state gives a different " + what;
    if (meanwhile == Meanwhile::raised) sm.raise_version(), copy.raise_version();
    sm.forget_transcript();
    copy.take_windows(sm);
    a = b = {};
    wrong = go_on(stop, &sm);
    if (wrong.empty()) wrong = ask(&sm, &a);
    std::string copy_wrong = go_on(stop, &copy);
    if (copy_wrong.empty()) copy_wrong = ask(&copy, &b);
    if (wrong != copy_wrong)
      return "a restored state diverges: '" + copy_wrong + "', not '" + wrong + "'";
    if (!wrong.empty()) return wrong;
    if (sm.replies() != copy.replies() || sm.pushes() != copy.pushes())
      return "a restored state gives other replies or pushes later";
    const auto what = difference(a, b);
    return what.empty() ? "" : "a restored state gives a different " + what + " later";
  }
  // The sessions end, and others come.
  static std::string begin_anew(Instance* sm) {
    raftcs_status_t s = RAFTCS_OK;
    for (uint64_t n = 1; n <= kSessions; ++n)
      if (s = sm->session_event(n, RAFTCS_SESSION_END_CLOSED); s != RAFTCS_OK)
        return status_text("session_ended", s, *sm);
    if (s = sm->leap(kLeapTo); s != RAFTCS_OK) return status_text("leap", s, *sm);
    for (uint64_t n = 1; n <= kSessions; ++n)
      if (s = sm->session_event(n, 0); s != RAFTCS_OK)
        return status_text("session_started", s, *sm);
    return "";
  }
  std::string play_to(uint32_t stop, Instance* sm) {
    std::string wrong = start(sm);
    for (uint32_t i = 1; wrong.empty() && i <= stop; ++i) {
      if (i > 1) wrong = pause(i - 1, sm);
      if (wrong.empty()) wrong = commands_before(i, sm, 50);
    }
    return wrong;
  }
  // From that stop to the end. One command at a time: two instances get the same batches.
  std::string go_on(uint32_t stop, Instance* sm) {
    std::string wrong = pause(stop, sm);
    while (wrong.empty() && ++stop <= kStops) {
      wrong = commands_before(stop, sm, 1);
      if (wrong.empty()) wrong = pause(stop, sm);
    }
    return wrong;
  }

  // Like play, but `step` applies each command, given its position.
  std::string play_each(Instance* sm, const std::function<std::string(size_t)>& step) {
    std::string wrong = start(sm);
    size_t at = 0;
    for (uint32_t stop = 1; wrong.empty() && stop <= kStops; ++stop) {
      while (wrong.empty() && at < commands_.size() * stop / kStops) wrong = step(at++);
      if (wrong.empty()) wrong = pause(stop, sm);
    }
    return wrong;
  }
  std::string apply_one(Instance* sm, size_t at) {
    const raftcs_status_t s = sm->apply(at + 1, &commands_[at], 1);
    return s == RAFTCS_OK ? "" : status_text("apply", s, *sm);
  }

  std::string snapshot_bytes() {
    Instance sm = fresh();
    std::string bytes;
    if (play(&sm, 50).empty()) sm.snapshot(&bytes);
    return bytes;
  }

  const raftcs_sm_type_t* type_;
  const Options& options_;
  const uint32_t version_;
  const OnCall& on_call_;
  const std::string& directory_;  // empty unless the type has its own
  std::mt19937_64 bits_;
  std::vector<Command> commands_;
  Asked asked_;
};

Checker::Comparison Checker::compare(Way a, Way b, uint32_t count) {
  Instance one = fresh(a.machine), other = fresh(b.machine);
  State one_state, other_state;
  Comparison c;
  c.wrong = play(&one, a.batch_max, count);
  if (c.wrong.empty()) c.wrong = play(&other, b.batch_max, count);
  if (c.wrong.empty()) c.wrong = ask(&one, &one_state);
  if (c.wrong.empty()) c.wrong = ask(&other, &other_state);
  c.differs = one.replies() != other.replies() ? "reply"
              : one.pushes() != other.pushes() ? "push"
                                               : difference(one_state, other_state);
  c.seen = std::to_string(one.done()) + " done, " + std::to_string(one.refused()) +
           " refused";
  if (directory_.empty())
    c.seen += ", snapshot of " + std::to_string(one_state.snapshot.size()) + " bytes";
  return c;
}

// Two that differ in the end and not in the beginning do so from some command on.
std::string Checker::first_difference(Way a, Way b) {
  if (!compare(a, b, 0).differs.empty()) return "before the first command";
  auto same = uint32_t{0}, differs = static_cast<uint32_t>(commands_.size());
  while (differs - same > 1) {
    const uint32_t middle = same + (differs - same) / 2;
    (compare(a, b, middle).differs.empty() ? same : differs) = middle;
  }
  return describe(differs, &commands_[differs - 1], 1);
}

// Replicas differ in their batches and in their machines.
Finding Checker::batches() {
  const Way alone{1, Machine::here}, elsewhere{1, Machine::elsewhere};
  const Way batched{100, Machine::elsewhere};
  const Comparison c = compare(alone, batched);
  if (!c.wrong.empty() || c.differs.empty()) return found(c.wrong, c.seen);
  struct Cause {
    Way other;
    const char* text;
  };
  std::string wrong;
  for (const Cause& cause :
       {Cause{alone, "the same commands give a different "},
        Cause{elsewhere, "on another machine the same commands give a different "},
        Cause{batched, "in other batches the same commands give a different "}}) {
    const std::string differs = compare(alone, cause.other).differs;
    if (differs.empty()) continue;
    wrong = cause.text + differs + ", first " + first_difference(alone, cause.other);
    break;
  }
  if (wrong.empty()) wrong = "sometimes the same commands give a different " + c.differs;
  std::string calls;
  for (const std::string& call : asked_.answers) calls += (calls.empty() ? "" : ", ") + call;
  return found(wrong + (calls.empty() ? "" : "; no two machines agree on " + calls), "");
}

// What a snapshot does not hold is newer than the state after a restart, when the log is replayed.
Finding Checker::files() {
  Instance sm = fresh();
  const std::string wrong = play(&sm, 50);
  std::string names;
  for (const std::string& file : asked_.files)
    if (directory_.empty() || !file.starts_with("'" + directory_ + "/"))
      names += (names.empty() ? "" : ", ") + file;
  Finding f =
      found(wrong, names.empty() ? "none"
                                 : "it writes " + names +
                                       ": after a restart these are ahead of the state, and "
                                       "commands run again. Keep state in files of the host "
                                       "(RAFTCS_SM_ON_DISK), in a directory from the host "
                                       "(RAFTCS_SM_OWN_DIRECTORY), or in memory and in snapshots");
  f.doubtful = wrong.empty() && !names.empty();
  return f;
}

Finding Checker::round_trip() {
  std::string wrong;
  for (uint32_t stop = 1; wrong.empty() && stop < kStops; ++stop) wrong = round_trip(stop);
  return found(wrong, "identical after the restore and after later commands");
}

// Replicas whose snapshots are of different age are raised at the same entry.
Finding Checker::raised() {
  return found(round_trip(kStops / 2, Meanwhile::raised),
               "an old state behaves the same, restored or not");
}

// One node lets its numbers leap, the others get its snapshot.
Finding Checker::leapt() {
  return found(round_trip(kStops / 4, Meanwhile::leapt), "behaves the same, restored or not");
}

// snapshot_write sees the state as snapshot_begin left it, whatever is applied between them.
Finding Checker::concurrent_snapshot() {
  Instance sm = fresh();
  std::string before, beside, wrong = play_to(kStops / 2, &sm);
  if (wrong.empty() && sm.snapshot(&before) != RAFTCS_OK) wrong = "snapshot failed";
  if (wrong.empty()) {
    const raftcs_status_t s =
        sm.snapshot(&beside, UINT64_MAX, [&] { wrong = go_on(kStops / 2, &sm); });
    if (wrong.empty() && s != RAFTCS_OK) wrong = status_text("snapshot", s, sm);
  }
  if (wrong.empty() && before != beside)
    wrong = "a snapshot holds what was applied after snapshot_begin";
  return found(wrong, std::to_string(before.size()) + " bytes");
}

// A checkpoint holds the state of its beginning, and later commands do not change its files.
Finding Checker::lasting_checkpoint() {
  Instance sm = fresh(), copy = fresh();
  State before, after;
  std::string checkpoint, wrong = play_to(kStops / 2, &sm);
  if (wrong.empty()) wrong = ask(&sm, &before);
  if (!wrong.empty()) return found(wrong, "");
  raftcs_status_t s = sm.snapshot(&checkpoint, UINT64_MAX, [&] { wrong = go_on(kStops / 2, &sm); });
  if (wrong.empty() && s != RAFTCS_OK) wrong = status_text("snapshot", s, sm);
  if (!wrong.empty()) return found(wrong, "");
  if (s = copy.create(); s != RAFTCS_OK) return found(status_text("create", s, copy), "");
  if (s = copy.restore(checkpoint, 100); s != RAFTCS_OK)
    return found(status_text("restore", s, copy), "");
  wrong = ask(&copy, &after);
  if (const auto what = difference(before, after); wrong.empty() && !what.empty())
    wrong = "the checkpoint gives a different " + what + " than the state at its beginning";
  return found(wrong, "unchanged by later commands");
}

Finding Checker::queries() {
  Instance sm = fresh();
  std::string a, b, wrong = play(&sm, 50);
  if (wrong.empty()) wrong = observe(&sm, &a) == RAFTCS_OK ? "" : observation() + " failed";
  for (uint32_t i = 0; wrong.empty() && i < 500; ++i)
    if (const auto s = sm.query(some_command(), below(kSessions + 1)); s != RAFTCS_OK)
      wrong = status_text("query", s, sm);
  if (wrong.empty() && (observe(&sm, &b) != RAFTCS_OK || a != b))
    wrong = "queries changed the state";
  return found(wrong, "500 queries");
}

// A refusal rolls nothing back. A first run finds the refused commands, so that the second needs
// snapshots only around those.
Finding Checker::refusals() {
  constexpr int kSamplesMax = 100;  // for each method and code
  std::map<std::pair<std::string, int32_t>, int> counts;
  std::map<size_t, std::pair<std::string, int32_t>> samples;  // by position
  Instance scout = fresh(), sm = fresh();
  std::string wrong = play_each(&scout, [&](size_t at) {
    const uint64_t refused_before = scout.refused();
    std::string failed = apply_one(&scout, at);
    if (scout.refused() == refused_before) return failed;
    const std::pair kind{options_.refusing_method(commands_[at].data, scout.last_code()),
                         scout.last_code()};
    if (!kind.first.empty() && counts[kind]++ < kSamplesMax) samples[at] = kind;
    return failed;
  });
  if (!wrong.empty()) return found(wrong, "");
  std::map<std::string, std::string> culprits;  // the first report for each method
  wrong = play_each(&sm, [&](size_t at) {
    if (!samples.contains(at) || culprits.contains(samples[at].first)) return apply_one(&sm, at);
    const auto& [method, code] = samples[at];
    std::string before, after;
    raftcs_status_t s = observe(&sm, &before);
    if (std::string failed = apply_one(&sm, at); !failed.empty()) return failed;
    if (s == RAFTCS_OK) s = observe(&sm, &after);
    if (s != RAFTCS_OK) return status_text(observation().c_str(), s, sm);
    if (before != after)
      culprits[method] = method + " changed the state and then refused with code " +
                         std::to_string(code) + ", " + describe(at + 1, &commands_[at], 1) + ". ";
    return std::string();
  });
  if (culprits.empty()) return found(wrong, std::to_string(samples.size()) + " refusals");
  std::string report;
  for (const auto& culprit : culprits) report += culprit.second;
  return found(report + "A refusal rolls nothing back: refuse before the first change", "");
}

Finding Checker::cut_snapshots() {
  const std::string bytes = snapshot_bytes();
  std::string wrong;
  const size_t step = 1 + bytes.size() / kCutsMax, cuts = (bytes.size() + step - 1) / step;
  uint32_t done = 0;
  // Spread over the whole snapshot, however early it is enough.
  for (Patience patience; wrong.empty() && done < cuts && !patience.ends_after(done); ++done) {
    const size_t n = done * kSpread % cuts * step;
    Instance cut = fresh(), broken = fresh();
    if (cut.create() != RAFTCS_OK || broken.create() != RAFTCS_OK) {
      wrong = "create failed";
    } else if (cut.restore(bytes.substr(0, n), 1 + below(100)) == RAFTCS_OK) {
      wrong = "a snapshot truncated after " + std::to_string(n) + " of " +
              std::to_string(bytes.size()) + " bytes was restored as if complete";
    } else if (broken.restore(bytes, 64, n) == RAFTCS_OK) {
      wrong = "restore continued although reading failed";
    }
    if (cut.threw() || broken.threw()) wrong = "an exception left the plugin";
  }
  return found(wrong, std::to_string(bytes.size()) + " bytes, truncated in " +
                          std::to_string(done) + " places");
}

// Damage inside may be impossible to see for the plugin (the host has checksums): it must not
// crash, and what it accepts must be a state that works.
Finding Checker::damaged_snapshots() {
  const std::string bytes = snapshot_bytes();
  std::string wrong;
  uint32_t refused = 0, done = 0;
  const uint32_t copies = bytes.empty() ? 0 : 300;
  for (Patience patience; wrong.empty() && done < copies && !patience.ends_after(done); ++done) {
    std::string bad = bytes;
    for (uint64_t n = 1 + below(3); n > 0; --n)
      bad[below(bad.size())] = static_cast<char>(below(256));
    Instance sm = fresh();
    if (sm.create() != RAFTCS_OK) {
      wrong = "create failed";
    } else if (sm.restore(bad, 1000) == RAFTCS_OK) {
      std::string again;
      if (sm.snapshot(&again) != RAFTCS_OK) wrong = "a corrupt snapshot gave a broken state";
    } else {
      ++refused;
    }
    if (sm.threw()) wrong = "an exception left the plugin";
  }
  return found(wrong, std::to_string(refused) + " of " + std::to_string(done) + " refused");
}

Finding Checker::cancelled() {
  Instance sm = fresh();
  std::string wrong = play(&sm, 50), whole;
  if (wrong.empty()) wrong = sm.snapshot(&whole) == RAFTCS_OK ? "" : "snapshot failed";
  for (uint64_t n = 0; wrong.empty() && !whole.empty() && n < 20; ++n) {
    std::string part;
    const raftcs_status_t s = sm.snapshot(&part, n);
    if (part.size() == whole.size()) break;
    if (s != RAFTCS_ERR_CANCELLED)
      wrong = std::string("a snapshot that was stopped gave ") + raftcs_status_name(s) +
              " instead of CANCELLED";
  }
  std::string again;
  if (wrong.empty() && (sm.snapshot(&again) != RAFTCS_OK || again != whole))
    wrong = "a snapshot after a stopped one differs";
  return found(wrong, "");
}

struct Row {
  const char* name;
  Finding (Checker::*run)();
  bool (*applies)(const raftcs_sm_type_t& type, uint32_t version, const Options&) = nullptr;
};

bool streams_snapshots(const raftcs_sm_type_t& type, uint32_t, const Options&) {
  return !has_directory(type);
}

constexpr Row kRows[] = {
    {"same commands, other batches", &Checker::batches},
    {"files outside the state", &Checker::files,
     [](const raftcs_sm_type_t&, uint32_t, const Options& options) { return options.in_process; }},
    {"snapshot and restore", &Checker::round_trip},
    {"upgrade to the next version", &Checker::raised,
     [](const raftcs_sm_type_t& t, uint32_t version, const Options&) {
       return version < t.apply_version_max;
     }},
    {"index jump after a restore", &Checker::leapt},
    {"snapshot during commands", &Checker::concurrent_snapshot,
     [](const raftcs_sm_type_t& t, uint32_t, const Options&) {
       return (t.flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) != 0 && !has_directory(t);
     }},
    {"checkpoint during commands", &Checker::lasting_checkpoint,
     [](const raftcs_sm_type_t& t, uint32_t, const Options&) { return has_directory(t); }},
    {"queries only read", &Checker::queries},
    {"refusals change nothing", &Checker::refusals,
     [](const raftcs_sm_type_t&, uint32_t, const Options& options) {
       return options.refusing_method != nullptr;
     }},
    {"truncated snapshots are refused", &Checker::cut_snapshots, streams_snapshots},
    {"corrupt snapshots do no harm", &Checker::damaged_snapshots, streams_snapshots},
    {"snapshot cancellation", &Checker::cancelled, streams_snapshots},
};

}  // namespace

// Each behaviour version by itself: a cluster runs the old one until somebody raises it.
void check_type(const raftcs_sm_type_t* type, const Options& options, const RunCheck& run,
                const std::function<void(const Finding&)>& tell) {
  const Finding first = descriptor(*type);
  tell(first);
  if (!first.passed) return;
  const bool several = type->apply_version_min != type->apply_version_max;
  for (uint64_t v = type->apply_version_min; v <= type->apply_version_max; ++v) {
    const auto version = static_cast<uint32_t>(v);
    for (const Row& row : kRows) {
      if (row.applies != nullptr && !row.applies(*type, version, options)) continue;
      const ScratchDirectory scratch(*type);
      if (has_directory(*type) && scratch.path().empty())
        return tell({row.name, false, "cannot create a temporary directory; set TMPDIR"});
      Finding f = run([&](const OnCall& on_call) {
        Checker checker(type, options, version, on_call, scratch.path());
        return (checker.*row.run)();
      });
      f.check = (several ? "version " + std::to_string(v) + ", " : "") + row.name;
      tell(f);
      // Where two equal instances differ, what others are compared with means nothing.
      if (&row == kRows && !f.passed && !f.cut_short) break;
    }
  }
}

}  // namespace plugin_check
