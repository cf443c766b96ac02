// queue.cpp: `raftcs queue`: the reference queue service, seen by producers and operators.
#include "raftcs_queue.hpp"

#include <algorithm>
#include <cstdio>

#include "cli/context.hpp"

namespace tools {

namespace {

using raftcs::Jobs;
using raftcs::pack;

constexpr int64_t kPage = 1000;

struct QueueOptions {
  std::string service = "queue";
  std::string name;
  std::string payload;
  int64_t job = 0;
  int64_t priority = 0;
  int64_t delay_ms = 0;
  int64_t limit = 100;
  std::string state = "waiting";
  std::string reason;
  bool dead = false;
  std::optional<std::string> policy;
  std::string command_name;  // under which it runs once
  std::optional<int64_t> visibility_ms, grace_ms, attempts_max, jobs_max;
};
using OptionsPtr = std::shared_ptr<QueueOptions>;

void expect_accepted(int32_t app_code) {
  if (app_code == 0) return;
  const std::string hint =
      app_code == raftcs::QueueError::kExists ? "; see: raftcs queue configure" : "";
  throw Failure(kFailed, raftcs::QueueError::sentence(app_code) + hint);
}

raftcs::Event ask(Session& session, const QueueOptions& q, const std::string& query) {
  raftcs::Event reply = session.query(q.service, query);
  expect_ok(reply, "queue");
  expect_accepted(reply.app_code());
  return reply;
}

// `counts`: the answer is a number, which is printed under this name.
int run_command(const Context& context, const QueueOptions& q, const std::string& command,
                const char* counts = nullptr) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open();
  raftcs::Event reply = session.submit(q.service, command, q.command_name);
  expect_ok(reply, "queue");
  const bool is_done = reply.app_code() == 0;
  Json document = {{"app_code", reply.app_code()}, {"index", reply.index()}};
  if (is_done && counts != nullptr) {
    const auto [number] = raftcs::unpack<int64_t>(reply.data());
    document[counts] = number;
    if (!context.json()) write_out(std::to_string(number) + "\n", After::kDoing);
  }
  if (context.json()) print_json(document, is_done ? After::kDoing : After::kAsking);
  expect_accepted(reply.app_code());
  return kDone;
}

Json value_of(raftcs::Milliseconds time) { return time.count(); }
Json value_of(const std::optional<std::string>& text) { return text ? Json(*text) : Json(); }
template <class Value>
Json value_of(const Value& value) {
  return value;
}
template <class... Values>
Json named(const char* const (&names)[sizeof...(Values)], const std::tuple<Values&...>& row) {
  Json object = Json::object();
  size_t i = 0;
  std::apply([&](const auto&... each) { ((object[names[i++]] = value_of(each)), ...); }, row);
  return object;
}
Json json_of(Jobs::QueueInfo& queue) {
  return named({"name", "policy", "visibility_ms", "grace_ms", "attempts_max", "jobs_max", "paused",
                "waiting", "delayed", "assigned", "dead", "enqueued", "done", "failed", "timed_out",
                "moved", "died", "purged"},
               queue.fields());
}

void print(const Context& context, const Json& list, const std::vector<std::string>& columns) {
  if (context.json()) {
    print_json(list);
  } else {
    write_out(table_of(list, columns, true));
  }
}

int run_list(const Context& context, const QueueOptions& q) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for({});
  Json all = Json::array();
  const raftcs::Event answer = ask(session, q, pack("queues", std::nullopt));
  for (Jobs::QueueInfo& queue : raftcs::unpack_rows<Jobs::QueueInfo>(answer.data()))
    all.push_back(json_of(queue));
  print(context, all, {"name", "policy", "paused", "waiting", "delayed", "assigned", "dead"});
  return kDone;
}

int run_stats(const Context& context, const QueueOptions& q) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for({});
  auto [queue] = raftcs::unpack<Jobs::QueueInfo>(ask(session, q, pack("queues", q.name)).data());
  const Json stats = json_of(queue);
  if (context.json()) {
    print_json(stats);
    return kDone;
  }
  for (const auto& [key, value] : stats.items()) write_out(key + "\t" + cell_of(value) + "\n");
  return kDone;
}

int run_workers(const Context& context, const QueueOptions& q) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for({});
  Json all = Json::array();
  for (uint64_t after = 0;;) {
    auto [more, rows] = raftcs::unpack<bool, std::vector<Jobs::WorkerInfo>>(
        ask(session, q, pack("workers", after, std::nullopt)).data());
    for (Jobs::WorkerInfo& worker : rows) {
      after = worker.session;
      all.push_back(named({"session", "connected", "capacity", "assigned", "blocked", "queues"},
                          worker.fields()));
    }
    if (!more || rows.empty()) break;
  }
  print(context, all, {"session", "connected", "capacity", "assigned", "blocked", "queues"});
  return kDone;
}

int run_jobs(const Context& context, const QueueOptions& q, const std::string& state) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for({});
  Json all = Json::array();
  bool is_more = true;
  for (uint64_t after = 0; is_more && static_cast<int64_t>(all.size()) < q.limit;) {
    const int64_t page = std::min(kPage, q.limit - static_cast<int64_t>(all.size()));
    auto [more, rows] = raftcs::unpack<bool, std::vector<Jobs::JobInfo>>(
        ask(session, q, pack("jobs", q.name, state, after, page, true)).data());
    is_more = more;
    for (Jobs::JobInfo& job : rows) {
      after = job.job;
      Json row = named({"job", "state", "priority", "attempts", "worker", "enqueued_ns", "due_ns",
                        "bytes", "reason", "payload"},
                       job.fields());
      row.erase("payload");
      put_bytes(row, "payload", job.payload.value_or(""));
      all.push_back(std::move(row));
    }
  }
  print(context, all,
        {"job", "state", "priority", "attempts", "worker", "bytes", "reason", "payload"});
  if (is_more) std::fprintf(stderr, "raftcs: there is more; use --limit\n");
  return kDone;
}

CLI::App* add(CLI::App& parent, const char* verb, const char* text, const OptionsPtr& q,
              bool named = true) {
  CLI::App* command = parent.add_subcommand(verb, text);
  command->add_option("-s,--service", q->service, "name of the queue service");
  if (named) command->add_option("NAME", q->name, "the queue")->required();
  return command;
}

void finish(CLI::App* command, Context& context, std::function<int()> action) {
  command->callback([&context, action] { context.action = action; });
}

void add_settings(CLI::App* command, QueueOptions& q) {
  command->add_option("--policy", q.policy, "round_robin or least_loaded")
      ->check(CLI::IsMember({"round_robin", "least_loaded"}));
  add_number(command, "--visibility", q.visibility_ms,
             "visibility timeout: the time a worker has for a job")
      ->type_name("MS");
  add_number(command, "--grace", q.grace_ms, "time a disconnected worker keeps its jobs")
      ->type_name("MS");
  add_number(command, "--attempts", q.attempts_max, "attempts before a job becomes a dead letter");
  add_number(command, "--max-jobs", q.jobs_max, "maximum number of jobs in the queue");
}

void add_queues(CLI::App& parent, Context& context) {
  for (const char* verb : {"create", "configure"}) {
    auto q = std::make_shared<QueueOptions>();
    CLI::App* command = add(parent, verb,
                            verb == std::string("create")
                                ? "create a queue"
                                : "reconfigure a queue; omitted options revert to their defaults",
                            q);
    add_settings(command, *q);
    finish(command, context, [&context, q, verb] {
      return run_command(context, *q, pack(verb, q->name, q->policy, q->visibility_ms, q->grace_ms,
                                           q->attempts_max, q->jobs_max));
    });
  }
  const std::pair<const char*, const char*> verbs[] = {{"remove", "remove an empty queue"},
                                                       {"pause", "stop dispatching jobs"},
                                                       {"resume", "resume dispatching jobs"}};
  for (const auto& [verb, text] : verbs) {
    auto q = std::make_shared<QueueOptions>();
    finish(add(parent, verb, text, q), context, [&context, q, verb = verb] {
      return run_command(context, *q, pack(verb, q->name));
    });
  }
  auto q = std::make_shared<QueueOptions>();
  CLI::App* command = add(parent, "purge", "delete the waiting and delayed jobs", q);
  command->add_flag("--dead", q->dead, "delete the dead letters instead");
  finish(command, context, [&context, q] {
    return run_command(context, *q, pack(q->dead ? "purge_dead" : "purge", q->name),
                       "purged");
  });
}

void add_jobs(CLI::App& parent, Context& context) {
  auto put = std::make_shared<QueueOptions>();
  CLI::App* command = add(parent, "put", "enqueue a job and print its number", put);
  CLI::Option* payload = command->add_option("PAYLOAD", put->payload, "default: standard input");
  add_name(command, &put->command_name);
  add_number(command, "--priority", put->priority, "0 to 9, higher ones first");
  add_number(command, "--delay", put->delay_ms, "delay before the job is dispatched")
      ->type_name("MS");
  finish(command, context, [&context, put, payload] {
    if (payload->count() == 0) put->payload = read_in();
    return run_command(context, *put,
                       pack("put", put->name, put->payload, put->priority, put->delay_ms), "job");
  });
  auto done = std::make_shared<QueueOptions>();
  command = add(parent, "done", "complete a job, whichever worker holds it", done, false);
  add_number(command, "JOB", done->job)->required();
  finish(command, context, [&context, done] {
    return run_command(context, *done, pack("done", done->job, std::nullopt));
  });
  auto fail = std::make_shared<QueueOptions>();
  command = add(parent, "fail", "fail a job, whichever worker holds it", fail, false);
  add_number(command, "JOB", fail->job)->required();
  command->add_option("--reason", fail->reason, "failure reason, stored with the job");
  add_number(command, "--retry", fail->delay_ms, "delay before the job is retried")
      ->type_name("MS");
  finish(command, context, [&context, fail] {
    return run_command(context, *fail,
                       pack("fail", fail->job, std::nullopt, fail->reason, fail->delay_ms));
  });
  auto again = std::make_shared<QueueOptions>();
  command = add(parent, "requeue", "requeue one dead letter, or all", again);
  CLI::Option* one = add_number(command, "JOB", again->job);
  finish(command, context, [&context, again, one] {
    std::optional<int64_t> job;
    if (one->count() > 0) job = again->job;
    return run_command(context, *again, pack("requeue", again->name, job), "requeued");
  });
}

void add_reads(CLI::App& parent, Context& context) {
  auto list = std::make_shared<QueueOptions>();
  finish(add(parent, "list", "list the queues and their job counts", list, false), context,
         [&context, list] { return run_list(context, *list); });
  auto stats = std::make_shared<QueueOptions>();
  finish(add(parent, "stats", "show a queue's settings and counters", stats), context,
         [&context, stats] { return run_stats(context, *stats); });
  auto workers = std::make_shared<QueueOptions>();
  finish(add(parent, "workers", "list the workers", workers, false), context,
         [&context, workers] { return run_workers(context, *workers); });
  auto jobs = std::make_shared<QueueOptions>();
  CLI::App* command = add(parent, "jobs", "list a queue's jobs", jobs);
  command->add_option("--state", jobs->state, "waiting, delayed, assigned or dead")
      ->check(CLI::IsMember({"waiting", "delayed", "assigned", "dead"}));
  add_number(command, "--limit", jobs->limit)->check(CLI::Range(1, 1'000'000));
  finish(command, context, [&context, jobs] { return run_jobs(context, *jobs, jobs->state); });
  auto dead = std::make_shared<QueueOptions>();
  command = add(parent, "dead", "list a queue's dead letters", dead);
  add_number(command, "--limit", dead->limit)->check(CLI::Range(1, 1'000'000));
  finish(command, context, [&context, dead] { return run_jobs(context, *dead, "dead"); });
}

}  // namespace

void add_queue_commands(CLI::App& app, Context& context) {
  CLI::App* queue = app.add_subcommand("queue", "use the job queue service");
  queue->require_subcommand(1);
  add_queues(*queue, context);
  add_jobs(*queue, context);
  add_reads(*queue, context);
  add_queue_work_command(*queue, context);
}

}  // namespace tools
