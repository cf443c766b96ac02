// raftcs_queue.hpp: the queue service, for who has work to do and for who does it, on top of
// raftcs.hpp. plugins/queue/README.md says what each command means.
//
//     raftcs::Jobs jobs(client);
//     jobs.put("mail", letter);
//
//     raftcs::Worker worker(config, "mail");
//     worker.work([](const raftcs::Job& job) { send(job.payload); });
//
// A job may run more than once, as a worker may end before it could say that the job is done.
#ifndef RAFTCS_QUEUE_HPP
#define RAFTCS_QUEUE_HPP

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "raftcs.hpp"
#include "raftcs_msgpack.hpp"

namespace raftcs {

// The service refused the command; the same on every server.
class QueueError : public Error {
 public:
  enum Code : int32_t {
    kNotFound = 1,
    kExists = 2,
    kNotHeld = 3,
    kMalformed = 4,
    kTooLarge = 5,
    kFull = 6,
    kNotEmpty = 7,
  };

  QueueError(int32_t code, Outcome outcome)
      : Error(code == kNotFound ? RAFTCS_ERR_NOT_FOUND : RAFTCS_ERR_APPLY_REJECTED, sentence(code),
              outcome),
        code_(code) {}
  int32_t code() const noexcept { return code_; }

  static const char* sentence(int32_t code) noexcept {
    switch (code) {
      case kNotFound:
        return "no such queue or job";
      case kExists:
        return "the queue exists with other settings";
      case kNotHeld:
        return "the job is not held: it was completed or reassigned";
      case kMalformed:
        return "the service does not understand this command";
      case kTooLarge:
        return "the payload or reason is too large";
      case kFull:
        return "the queue is full";
      case kNotEmpty:
        return "the queue still has jobs";
      default:
        return "the service refused";
    }
  }

 private:
  int32_t code_;
};

// What a worker is to do. No attempt of a job has the number of another one.
struct Job {
  std::string queue;
  uint64_t id = 0;
  uint64_t attempt = 0;
  std::string payload;
  Milliseconds visibility{0};  // it is held for so long, if it is not extended
};

// The commands and queries. Each waits for its answer without the pump, and throws raftcs::Error
// when it was not done, or nobody knows: outcome() says which.
class Jobs {
 public:
  // What is not given takes the service's default.
  struct Settings {
    std::optional<std::string> policy = std::nullopt;  // "round_robin" or "least_loaded"
    std::optional<Milliseconds> visibility = std::nullopt, grace = std::nullopt;
    std::optional<uint64_t> attempts_max = std::nullopt, jobs_max = std::nullopt;
  };
  struct QueueInfo {
    std::string name, policy;
    Milliseconds visibility{0}, grace{0};
    uint64_t attempts_max = 0, jobs_max = 0;
    bool paused = false;
    uint64_t waiting = 0, delayed = 0, assigned = 0, dead = 0;  // jobs that there are
    uint64_t enqueued = 0, done = 0, failed = 0, timed_out = 0, moved = 0, died = 0, purged = 0;

    auto fields() {
      return std::tie(name, policy, visibility, grace, attempts_max, jobs_max, paused, waiting,
                      delayed, assigned, dead, enqueued, done, failed, timed_out, moved, died,
                      purged);
    }
  };
  struct WorkerInfo {
    uint64_t session = 0;
    bool connected = false;
    uint64_t capacity = 0, assigned = 0;
    bool blocked = false;
    std::vector<std::string> queues;

    auto fields() { return std::tie(session, connected, capacity, assigned, blocked, queues); }
  };
  struct JobInfo {
    uint64_t job = 0;
    std::string state;
    int64_t priority = 0;
    uint64_t attempts = 0, worker = 0;
    int64_t enqueued_ns = 0, due_ns = 0;  // of the cluster's time
    uint64_t bytes = 0;
    std::string reason;
    std::optional<std::string> payload;

    auto fields() {
      return std::tie(job, state, priority, attempts, worker, enqueued_ns, due_ns, bytes, reason,
                      payload);
    }
  };
  // As much as one answer has. Is there `more`, ask again with the last row's number.
  template <class Row>
  struct Page {
    bool more = false;
    std::vector<Row> rows;
  };

  // Requires: the client outlives it. With a name in the options it is for one command.
  explicit Jobs(Client& client, std::string service = "queue", CallOptions options = {})
      : client_(client), service_(std::move(service)), options_(std::move(options)) {}

  // ---- queues

  // Again with the same settings changes nothing.
  void create(std::string_view queue) { create(queue, Settings()); }
  void create(std::string_view queue, const Settings& settings) { set("create", queue, settings); }
  void configure(std::string_view queue, const Settings& settings) {
    set("configure", queue, settings);
  }
  // Only a queue without any job.
  void remove(std::string_view queue) { run(pack("remove", queue)); }
  // No job of it is given out until resume().
  void pause(std::string_view queue) { run(pack("pause", queue)); }
  void resume(std::string_view queue) { run(pack("resume", queue)); }
  // Deletes the jobs that no worker has; how many.
  uint64_t purge(std::string_view queue) { return number(run(pack("purge", queue))); }
  uint64_t purge_dead(std::string_view queue) { return number(run(pack("purge_dead", queue))); }
  // Puts dead letters back, all or one; how many.
  uint64_t requeue(std::string_view queue, std::optional<uint64_t> job = std::nullopt) {
    return number(run(pack("requeue", queue, job)));
  }

  // ---- jobs

  // The number of the new job. Higher priorities, up to 9, come first.
  uint64_t put(std::string_view queue, std::string_view payload, int priority = 0,
               Milliseconds delay = Milliseconds{0}) {
    return number(run(pack("put", queue, payload, priority, delay)));
  }
  // These throw a QueueError with kNotHeld when the job is another worker's by now.
  void done(const Job& job) { run(pack("done", job.id, job.attempt)); }
  // It is given out again, after `retry`.
  void fail(const Job& job, std::string_view reason = {}, Milliseconds retry = Milliseconds{0}) {
    run(pack("fail", job.id, job.attempt, reason.substr(0, kReasonBytesMax), retry));
  }
  // It is held for `time` from now on; nothing: for the queue's visibility time.
  void extend(const Job& job, std::optional<Milliseconds> time = std::nullopt) {
    run(pack("extend", job.id, job.attempt, time));
  }

  // ---- what there is

  std::vector<QueueInfo> queues() { return queues_of(std::nullopt); }
  QueueInfo stats(std::string_view queue) { return queues_of(queue).at(0); }
  Page<WorkerInfo> workers(uint64_t after = 0) {
    return page<WorkerInfo>(pack("workers", after, std::nullopt));
  }
  // In the order of numbers. `state`: waiting, delayed, assigned or dead.
  Page<JobInfo> jobs(std::string_view queue, std::string_view state = "waiting", uint64_t after = 0,
                     uint64_t limit = kRowsMax, bool payloads = true) {
    return page<JobInfo>(pack("jobs", queue, state, after, std::min(limit, kRowsMax), payloads));
  }

  // ---- for a worker whose client is the program's own

  // The setting client.capabilities of such a client: `queues` has + between names, and * is all.
  static std::string capabilities(const std::string& queues, uint32_t capacity = 1) {
    return "queue.worker=" + queues + ",queue.capacity=" + std::to_string(capacity);
  }
  // What comes to its event handler. Nothing: the event is no job.
  static std::optional<Job> job(const Event& event) {
    raftcs_job_t raw;
    if (raftcs_job(event.handle(), &raw) != RAFTCS_OK) return std::nullopt;
    return Job{text(raw.queue), raw.id, raw.attempt, text(raw.payload),
               Milliseconds{raw.visibility_ms}};
  }

 private:
  static constexpr uint64_t kRowsMax = 1000;
  static constexpr size_t kReasonBytesMax = 1024;

  static std::string text(raftcs_bytes_t bytes) {
    return bytes.len == 0 ? std::string()
                          : std::string(static_cast<const char*>(bytes.data), bytes.len);
  }
  static uint64_t number(const Event& event) {
    return std::get<0>(unpack<uint64_t>(event.data(), event.outcome()));
  }
  static Event accepted(Event event) {
    if (event.app_code() != 0) throw QueueError(event.app_code(), event.outcome());
    return event;
  }
  Event run(const std::string& command) {
    return accepted(client_.submit_wait(service_, command, options_));
  }
  Event ask(const std::string& query) {
    return accepted(client_.query_wait(service_, query, options_));
  }
  void set(const char* verb, std::string_view queue, const Settings& s) {
    run(pack(verb, queue, s.policy, s.visibility, s.grace, s.attempts_max, s.jobs_max));
  }
  std::vector<QueueInfo> queues_of(std::optional<std::string_view> queue) {
    return unpack_rows<QueueInfo>(ask(pack("queues", queue)).data());
  }
  template <class Row>
  Page<Row> page(const std::string& query) {
    const Event event = ask(query);
    auto [more, rows] = unpack<bool, std::vector<Row>>(event.data());
    return {more, std::move(rows)};
  }

  Client& client_;
  const std::string service_;
  const CallOptions options_;
};

struct WorkOptions {
  uint64_t count = 0;            // ends after so many jobs; 0: goes on
  Milliseconds idle = kForever;  // ends when no job came for so long
  Milliseconds retry{1000};      // a job that failed is given out again after this
};

// Takes jobs, one after the other. It has a client, and so a session, of its own, and goes on in a
// new session when the old one has expired, as after a long pause of the machine. Used by one
// thread at a time, except stop() and is_held(). To do several jobs at once, make as many workers.
//
// What must hold: no job is begun that is not held, as it may have waited here for too long. While
// one runs, those that wait behind it are extended too, or they would spend their attempts here.
class Worker {
 public:
  using Handler = std::function<void(const Job&)>;

  // `queues` has + between names, and * is all. It holds up to `capacity` jobs, one of which runs.
  explicit Worker(Config config, const std::string& queues = "*", uint32_t capacity = 1,
                  std::string service = "queue")
      : client_(config.set("client.capabilities", Jobs::capabilities(queues, capacity)), pump_,
                [this](const Event& event) { take(event); }),
        service_(std::move(service)),
        jobs_(client_, service_) {
    client_.open();
  }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // Runs `handle` for each job; how many were ended. When it returns, the job is done, and when it
  // throws, the job is given back. The job stays this worker's for as long as that takes: what may
  // hang needs a time limit of its own.
  uint64_t work(const Handler& handle, const WorkOptions& options = {}) {
    uint64_t ended = 0;
    while (options.count == 0 || ended < options.count) {
      const std::optional<Job> job = next(options.idle);
      if (!job) break;
      if (run(*job, handle, options.retry)) ++ended;
    }
    return ended;
  }
  // For any thread: work() ends after the job that runs.
  void stop() {
    is_stopped_ = true;
    pump_.queue().interrupt();
  }
  // For any thread, while a job runs. False: it was ended, or another worker has it.
  bool is_held() const noexcept { return held_ != 0; }

  // The parts of work(). Nothing: no job came in time, or stop() was called.
  std::optional<Job> next(Milliseconds timeout = kForever) {
    const bool forever = timeout == kForever;
    const auto end = Clock::now() + (forever ? Milliseconds{0} : timeout);
    while (!is_stopped_) {
      if (lost_) throw Error(*lost_);
      if (!waiting_.empty()) {
        Job job = std::move(waiting_.front());
        waiting_.pop_front();
        return job;
      }
      const auto left = std::chrono::ceil<Milliseconds>(end - Clock::now());
      const bool came = pump_.run_once(forever ? kForever : std::max(left, Milliseconds{0}));
      if (!came && !forever && Clock::now() >= end) break;
    }
    return std::nullopt;
  }
  // False: it was not begun or not ended here, because it is not held or a command failed.
  bool run(const Job& job, const Handler& handle, Milliseconds retry = WorkOptions().retry) {
    try {
      jobs_.extend(job);
      if (const std::optional<std::string> error = error_of(job, handle))
        jobs_.fail(job, *error, retry);
      else
        jobs_.done(job);
    } catch (const Error&) {  // another worker has the job, or gets it after the visibility timeout
      return false;
    }
    return true;
  }
  Client& client() noexcept { return client_; }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Milliseconds kLeastPause{20};
  static constexpr Milliseconds kLastWord{1000};

  void take(const Event& event) {
    if (event.kind() == RAFTCS_EVENT_SESSION_LOST) {
      held_ = 0;
      waiting_.clear();  // they went to others
      try {
        event.check();
      } catch (const Error& error) {
        if (error.status() == RAFTCS_ERR_SESSION_EXPIRED)
          client_.open();
        else
          lost_ = error;
      }
    }
    std::optional<Job> job = Jobs::job(event);
    if (!job) return;
    (void)raftcs_client_ack(client_.handle(), event.op_id());  // the settings may leave it to us
    waiting_.push_back(std::move(*job));
  }

  std::optional<std::string> error_of(const Job& job, const Handler& handle) {
    try {
      const Keeper keeper(*this, job);
      handle(job);
      return std::nullopt;
    } catch (const std::exception& error) {
      return error.what();
    } catch (...) {  // the thread is to end: others need not wait for the job
      try {
        Jobs(client_, service_, {kLastWord}).fail(job, "the worker is stopping");
      } catch (const Error&) {  // they wait until its time is over
      }
      throw;
    }
  }

  // While it exists, a thread runs the pump, and extends what this worker has each third of its
  // time.
  class Keeper {
   public:
    Keeper(Worker& worker, const Job& job) : worker_(worker), job_(job) {
      worker.held_ = job.id;
      thread_ = std::thread([this] { run(); });
    }
    ~Keeper() {
      has_ended_ = true;
      worker_.pump_.queue().interrupt();
      thread_.join();
    }
    Keeper(const Keeper&) = delete;
    Keeper& operator=(const Keeper&) = delete;

   private:
    void run() {
      auto last = Clock::now();
      while (!has_ended_) {
        try {
          const auto left = std::chrono::ceil<Milliseconds>(last + pause() - Clock::now());
          worker_.pump_.run_once(std::max(left, Milliseconds{0}));
          if (Clock::now() < last + pause()) continue;  // perhaps of a job that has come
          last = Clock::now();
          extend(job_);
          for (const Job& each : worker_.waiting_) extend(each);
        } catch (const Error& error) {  // the next round tries again
          if (error.status() == RAFTCS_ERR_CLOSED) worker_.held_ = 0;
        }
      }
    }
    Milliseconds pause() const {
      Milliseconds least = job_.visibility;
      for (const Job& each : worker_.waiting_) least = std::min(least, each.visibility);
      return std::max(least / 3, kLeastPause);
    }
    void extend(const Job& job) {
      auto tell = [&held = worker_.held_, id = job.id](const Event& event) {
        uint64_t expected = id;
        if (event.app_code() == QueueError::kNotHeld) held.compare_exchange_strong(expected, 0);
      };
      worker_.client_.submit(worker_.service_, pack("extend", job.id, job.attempt, std::nullopt),
                             std::move(tell), {job.visibility});
    }

    Worker& worker_;
    const Job& job_;
    std::atomic<bool> has_ended_{false};
    std::thread thread_;
  };

  std::deque<Job> waiting_;        // in the order they came
  std::optional<Error> lost_;      // why the session has ended for good
  std::atomic<uint64_t> held_{0};  // the job that runs
  std::atomic<bool> is_stopped_{false};
  Pump pump_;
  Client client_;
  const std::string service_;
  Jobs jobs_;
};

}  // namespace raftcs

#endif  // RAFTCS_QUEUE_HPP
