// kv_watch.cpp: `raftcs kv watch`: changes of a key or of a prefix as they happen.
//
// Changes are requests that the server starts: numbered per session, delivered in order, once,
// across leader changes. On the way out the watch is taken back and the session closed.
#include <cstdio>

#include "tools/common/text.hpp"
#include "cli/await_cluster.hpp"
#include "cli/context.hpp"
#include "cli/process/interrupt.hpp"
#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"

namespace tools {

namespace {

using raftcs::Kv;
using raftcs::pack;
using raftcs::detail::Recipe;

struct WatchOptions {
  std::string service = "kv";
  std::string key;
  bool prefix = false;
  std::optional<uint64_t> from;
  uint64_t count = 0;
  double seconds = 0;
};

void print_change(const Context& context, const Kv::Change& change) {
  const char* event = change.kind == RAFTCS_KV_PUT ? "put" : "del";
  if (context.json()) {
    Json document = {{"event", event}};
    put_bytes(document, "key", change.key);
    if (change.value) put_bytes(document, "value", *change.value);
    document["version"] = change.number;
    print_json(document);
  } else {
    write_out(std::string(event) + "\t" + tsv_escape(change.key) + "\t" +
              (change.value ? tsv_escape(*change.value) : "-") + "\t" +
              std::to_string(change.number) + "\n");
  }
}

// Nothing has begun: why, and what to do.
std::string refusal(const WatchOptions& watch, const raftcs::Event& reply) {
  if (watch.from && reply.app_code() == RAFTCS_KV_CODE_MALFORMED)
    return "\"" + watch.service + "\" has no --from before version 3: raftcs service upgrade " +
           watch.service;
  std::string text = raftcs::KvError::sentence(reply.app_code());
  if (reply.app_code() == RAFTCS_KV_CODE_FORGOTTEN) {
    const auto [oldest] = raftcs::unpack<uint64_t>(reply.data());
    text += ". The oldest is " + std::to_string(oldest) +
            "; without --from the watch begins with the existing keys";
  }
  return text;
}

void begin(Session& session, const WatchOptions& watch) {
  const raftcs::Event reply =
      session.submit(watch.service, watch.from ? pack("watch", watch.key, watch.prefix, *watch.from)
                                               : pack("watch", watch.key, watch.prefix));
  expect_ok(reply, "kv watch");
  if (reply.app_code() != 0) throw Failure(kFailed, refusal(watch, reply));
}

// More was written than was taken from here. The service remembers the changes for a while.
void go_on(Session& session, WatchOptions watch, uint64_t version) {
  if (version != 0) watch.from = version;  // A watch that has had no event starts again.
  try {
    begin(session, watch);
  } catch (const Failure& failure) {
    throw Failure(kFailed,
                  "the watch fell too far behind and cannot resume: " +
                      std::string(failure.what()));
  }
}

// This command sends its own watch, which services before version 3 understand too. The library's
// watcher only tracks the position, and drops the changes that a resumed watch repeats.
Recipe position_tracker(const WatchOptions& watch) {
  Recipe tracker = Recipe::watcher(watch.key, watch.prefix, watch.from.value_or(0));
  raftcs::detail::check(tracker.answer(0, {}));
  tracker.next();  // READY
  return tracker;
}

void follow(const Context& context, const WatchOptions& watch, Session& session) {
  int64_t deadline =
      watch.seconds > 0 ? mono_ms() + static_cast<int64_t>(watch.seconds * 1000) : INT64_MAX;
  uint64_t seen = 0;
  Recipe tracker = position_tracker(watch);
  bool has_resumed = false;  // until then, existing keys may arrive in any order of versions
  while (!interrupted() && (watch.count == 0 || seen < watch.count) && mono_ms() < deadline) {
    const std::optional<raftcs::Event> told = session.next(200);
    if (!told) continue;
    if (told->kind() == RAFTCS_EVENT_SESSION_LOST) {
      throw Failure(kFailed, "the session is lost and the watch with it: " +
                                 describe(told->status(), told->text()));
    }
    if (told->kind() != RAFTCS_EVENT_SERVER_REQUEST) continue;
    const auto change = Kv::change(*told);
    if (!change) throw Failure(kFailed, "kv watch: a change of an unknown form");
    tracker.heard(told->data());
    const Recipe::Step step = tracker.next();
    if (change->kind == RAFTCS_KV_LOST) {
      go_on(session, watch, static_cast<uint64_t>(step.resume_version));
      has_resumed = true;
      continue;
    }
    const bool is_new = step.next == RAFTCS_KV_STEP_PUT || step.next == RAFTCS_KV_STEP_DELETE;
    if (has_resumed && !is_new) continue;
    print_change(context, *change);
    ++seen;
  }
  if (watch.count > seen && !interrupted()) {
    throw Failure(kFailed, "only " + std::to_string(seen) + " changes before the timeout");
  }
}

int run_watch(const Context& context, const WatchOptions& watch) {
  std::optional<Session> session;
  const auto start = [&] {
    session.emplace(context.endpoint_list(), context.timeout_ms).open();
    begin(*session, watch);
  };
  await_cluster(start, watch.seconds);
  catch_interrupts();
  std::fprintf(stderr, "watching %s\n", tsv_escape(watch.key).c_str());
  follow(context, watch, *session);
  expect_ok(session->submit(watch.service, pack("unwatch", watch.key, watch.prefix)),
            "cancelling the watch");
  return kDone;
}

}  // namespace

void add_kv_watch_command(CLI::App& kv, Context& context) {
  CLI::App* command = kv.add_subcommand("watch", "print changes, one per line, until interrupted");
  auto watch = std::make_shared<WatchOptions>();
  command->add_option("-s,--service", watch->service, "name of the kv service");
  command->add_option("KEY", watch->key)->required();
  command->add_flag("--prefix", watch->prefix, "every key that begins with KEY");
  add_number(command, "--from", watch->from,
             "start from this version instead of listing the existing keys")
      ->type_name("VERSION");
  add_number(command, "--count", watch->count, "exit after this many changes");
  command->add_option("--for", watch->seconds, "exit after this many seconds")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e9));
  command->callback([&context, watch] {
    context.action = [&context, watch] { return run_watch(context, *watch); };
  });
}

}  // namespace tools
