// worker.cpp: see worker.hpp.
//
// One queue for all sessions of the process, taken from in batches; on each reply the next
// operation of the same session is submitted, so every session keeps its number in flight. A single
// session with a single operation in flight uses the calls that wait.
// An operation that fails is counted and its place rests for 10 ms: a generator that
// hammers a cluster in trouble measures nothing.
#include "tools/raftcs-bench/worker.hpp"

#include <cstdio>
#include <deque>
#include <iostream>
#include <nlohmann/json.hpp>

#include "tools/common/api.hpp"
#include "tools/raftcs-bench/histogram.hpp"
#include "tools/raftcs-bench/payloads.hpp"
#include "tools/common/process.hpp"
#include "raftcs_kv.hpp"

namespace tools {

namespace {

class Worker {
 public:
  explicit Worker(const WorkerOptions& options) : options_(options) {
    random_ = 0x9E3779B97F4A7C15ull * (options.number + 1);
    Payloads payloads = payloads_of(options.workload.kind, options_.data);
    service_ = payloads.service;
    is_command_ = options.preload || payloads.is_command;
    payloads_ = std::move(options.preload ? payloads.preload : payloads.all);
  }

  void connect() {
    raftcs::Config config = raftcs::Config::defaults();
    set(config, "client.endpoints", join(options_.endpoints, ","));
    set_keys(config);
    for (const std::string& pair : options_.settings) set_pair(config, pair);
    for (uint32_t i = 0; i < options_.workload.sessions; ++i)
      expect(kUsage, "", [&] { clients_.emplace_back(config, pump_).open(); });
    for (raftcs::Client& client : clients_)
      expect(kUnavailable, "no session: ",
             [&] { client.wait_connected(std::chrono::seconds(30)); });
  }

  void preload() {
    uint32_t next = 0, waiting = 0;
    while (next < payloads_.size() || waiting > 0) {
      while (next < payloads_.size() && waiting < 256) {
        submit_to(0, payloads_[next], next);
        ++next, ++waiting;
      }
      for (const Ended& one : take(1'000)) {
        if (!one.good) throw Failure(kFailed, "loading the data: " + one.error);
        --waiting;
      }
    }
  }

  void measure(uint64_t begin_ns, uint64_t end_ns) {
    begin_ns_ = begin_ns, end_ns_ = end_ns;
    if (options_.workload.sessions == 1 && options_.workload.window == 1) return in_sequence();
    slots_.resize(static_cast<size_t>(clients_.size()) * options_.workload.window);
    for (size_t slot = 0; slot < slots_.size(); ++slot) start(slot);
    bool cpu_taken = false;
    for (uint64_t now = mono_ns(); now < end_ns_; now = mono_ns()) {
      if (!cpu_taken && now >= begin_ns_) cpu_taken = true, cpu_begin_ = cpu_seconds_self();
      while (!resting_.empty() && resting_.front().second <= now) {
        start(resting_.front().first);
        resting_.pop_front();
      }
      for (const Ended& one : take(resting_.empty() ? 50 : 5)) ended(one);
    }
    cpu_end_ = cpu_seconds_self();
  }

  // Arrivals by the clock, to the sessions in turn. Late ones come in parts: replies that nobody
  // takes meanwhile would count as slow.
  void measure_open(uint64_t begin_ns, uint64_t end_ns) {
    begin_ns_ = begin_ns, end_ns_ = end_ns;
    open_.resize(clients_.size());
    const uint64_t start_ns = mono_ns();
    uint64_t arrived = 0;
    bool cpu_taken = false;
    for (uint64_t now = start_ns; now < end_ns_; now = mono_ns()) {
      if (!cpu_taken && now >= begin_ns_) cpu_taken = true, cpu_begin_ = cpu_seconds_self();
      const double due_now = static_cast<double>(now - start_ns) * options_.rate / 1e9;
      const auto due = static_cast<uint64_t>(due_now);
      const uint64_t until = std::min(due, arrived + kArrivalsAtOnceMax);
      for (; arrived < until; ++arrived) arrive(arrived % open_.size(), now);
      for (const Ended& one : take(arrived < due ? 0 : 1)) ended_open(one);
    }
    cpu_end_ = cpu_seconds_self();
  }

  // One operation at a time is what the waiting calls are for.
  void in_sequence() {
    bool cpu_taken = false;
    for (uint64_t now = mono_ns(); now < end_ns_;) {
      if (!cpu_taken && now >= begin_ns_) cpu_taken = true, cpu_begin_ = cpu_seconds_self();
      const std::string& payload = payloads_[next_key()];
      const Ended one = expect(kFailed, "refused: ", [&] {
        return read(is_command_ ? clients_[0].submit_event(service_.c_str(), payload)
                                : clients_[0].query_event(service_.c_str(), payload));
      });
      uint64_t begun = now;
      now = mono_ns();
      if (one.good) succeeded(now);
      if (begun < begin_ns_ || now >= end_ns_) continue;
      if (one.good)
        histogram_.add(now - begun);
      else
        ++errors_, first_error_ = one.error;
    }
    cpu_end_ = cpu_seconds_self();
  }

  // Closes all sessions, so that the next run does not meet their expiry; bounded.
  void close(int64_t timeout_ms) {
    for (raftcs::Client& client : clients_) client.close();
    size_t open = clients_.size();
    int64_t deadline = mono_ms() + timeout_ms;
    while (open > 0 && mono_ms() < deadline) {
      const auto event = pump_.queue().next(raftcs::Milliseconds{100});
      if (event && event->kind() == RAFTCS_EVENT_CLOSED) --open;
    }
  }

  nlohmann::json result() const {
    nlohmann::json buckets = nlohmann::json::array();
    for (size_t i = 0; i < histogram_.counts().size(); ++i) {
      if (histogram_.counts()[i] > 0) buckets.push_back({i, histogram_.counts()[i]});
    }
    return {{"done", histogram_.total()}, {"errors", errors_},  {"error", first_error_},
            {"max_ns", histogram_.max()}, {"buckets", buckets}, {"cpu", cpu_end_ - cpu_begin_},
            {"offered", offered_},        {"shed", shed_},      {"lost", lost_},
            {"away_ns", away_ns_}};
  }

 private:
  struct Ended {
    uint64_t tag = 0;
    bool good = false;
    std::string error;
  };

  void submit_to(size_t client, const std::string& payload, uint64_t tag) {
    auto call = is_command_ ? raftcs_client_submit : raftcs_client_query;
    uint64_t op_id = 0;
    raftcs_status_t status =
        call(clients_[client].handle(), service_.c_str(), tag, payload.data(), payload.size(),
             nullptr, &op_id);
    if (status != RAFTCS_OK) throw Failure(kFailed, "refused: " + describe(status));
  }

  static Ended read(const raftcs::Event& event) {
    Ended one{event.tag(), event.ok() && event.app_code() == 0, {}};
    if (one.good) return one;
    one.error = event.ok() ? raftcs::KvError::sentence(event.app_code())
                           : describe(event.status(), event.text());
    return one;
  }

  uint32_t next_key() {
    random_ ^= random_ << 13, random_ ^= random_ >> 7, random_ ^= random_ << 17;
    return static_cast<uint32_t>(random_ % payloads_.size());
  }

  void start(size_t slot) {
    slots_[slot] = mono_ns();
    submit_to(slot / options_.workload.window, payloads_[next_key()], slot);
  }

  void succeeded(uint64_t now) {
    if (now >= begin_ns_) away_ns_ = std::max(away_ns_, now - std::max(last_good_ns_, begin_ns_));
    last_good_ns_ = now;
  }

  void ended(const Ended& one) {
    uint64_t now = mono_ns();
    if (one.good) {
      if (now >= begin_ns_ && now < end_ns_) histogram_.add(now - slots_[one.tag]);
      succeeded(now);
      start(one.tag);
      return;
    }
    if (now >= begin_ns_ && now < end_ns_) ++errors_;
    if (first_error_.empty()) first_error_ = one.error;
    resting_.emplace_back(one.tag, now + 10'000'000);
  }

  void arrive(size_t session, uint64_t now) {
    const bool counts = now >= begin_ns_;
    offered_ += counts;
    if (open_[session] >= kOpenOutstandingMax) {
      shed_ += counts;
      return;
    }
    if (free_slots_.empty()) {
      free_slots_.push_back(slots_.size());
      slots_.push_back(0);
      slot_session_.push_back(0);
    }
    const size_t slot = free_slots_.back();
    free_slots_.pop_back();
    slots_[slot] = now;
    slot_session_[slot] = session;
    ++open_[session];
    submit_to(session, payloads_[next_key()], slot);
  }

  void ended_open(const Ended& one) {
    const uint64_t now = mono_ns();
    const bool counts = now >= begin_ns_ && now < end_ns_;
    if (one.good && counts) histogram_.add(now - slots_[one.tag]);
    if (!one.good && counts) ++errors_;
    if (!one.good && first_error_.empty()) first_error_ = one.error;
    --open_[slot_session_[one.tag]];
    free_slots_.push_back(one.tag);
  }

  std::vector<Ended>& take(int64_t timeout_ms) {
    taken_.clear();
    for (const raftcs::Event& event : pump_.queue().next_batch(raftcs::Milliseconds{timeout_ms})) {
      const int32_t kind = event.kind();
      lost_ += kind == RAFTCS_EVENT_SESSION_LOST;
      if (kind == RAFTCS_EVENT_REPLY || kind == RAFTCS_EVENT_QUERY_REPLY)
        taken_.push_back(read(event));
    }
    return taken_;
  }

  WorkerOptions options_;
  raftcs::Pump pump_;  // its queue is read here, as each operation has a tag of its own
  std::vector<raftcs::Client> clients_;
  std::string service_;
  bool is_command_ = true;
  std::vector<std::string> payloads_;
  std::vector<uint64_t> slots_;  // when each place's operation was submitted
  std::deque<std::pair<size_t, uint64_t>> resting_;
  std::vector<uint32_t> open_;        // open loop: unanswered, of each session
  std::vector<size_t> slot_session_;  // of each slot
  std::vector<size_t> free_slots_;
  uint64_t offered_ = 0, shed_ = 0, lost_ = 0;
  std::vector<Ended> taken_;
  uint64_t random_ = 1;
  uint64_t begin_ns_ = 0, end_ns_ = 0;
  uint64_t last_good_ns_ = 0, away_ns_ = 0;  // the longest time without a success
  Histogram histogram_;
  uint64_t errors_ = 0;
  std::string first_error_;
  double cpu_begin_ = 0, cpu_end_ = 0;
};

}  // namespace

int run_worker(const WorkerOptions& options) {
  Worker worker(options);
  worker.connect();
  std::cout << "ready" << std::endl;
  if (options.preload) {
    worker.preload();
    std::cout << "{}" << std::endl;
    worker.close(2'000);
    return kDone;
  }
  uint64_t begin_ns = 0, end_ns = 0;
  if (!(std::cin >> begin_ns >> end_ns)) return kFailed;
  if (options.rate > 0)
    worker.measure_open(begin_ns, end_ns);
  else
    worker.measure(begin_ns, end_ns);
  std::cout << worker.result().dump() << std::endl;
  worker.close(2'000);
  return kDone;
}

}  // namespace tools
