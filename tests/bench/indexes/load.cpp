// load.cpp: the clients of run.py. The first two answer each number on their input with a line.
//
//   ENDPOINTS puts ROWS WINDOW           the rate and the longest call since the previous line
//   MEMBER watchers COUNT FIRST STRIDE   answers once all watchers have seen that due time
//   ENDPOINTS delay SECONDS              from sending a put to its watcher, as etcdload.go does
//
// Any failed call aborts the program, so that no figure counts failures.
#include <condition_variable>
#include <iostream>
#include <raftcs_proxy.hpp>
#include <random>

#include "services.hpp"

namespace {

using Clock = std::chrono::steady_clock;
using Jobs = bench::Jobs<bench::NoIndex>;

double seconds_since(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

struct Connection {
  explicit Connection(const raftcs::Config& config)
      : client(config, pump),
        jobs(raftcs::Proxy<Jobs>(client.open()).with({.timeout = std::chrono::minutes(1)})) {}

  raftcs::PumpThread pump;
  raftcs::Client client;
  const raftcs::Proxy<Jobs> jobs;
};

// Keeps a window of puts to random rows in flight.
class Puts {
 public:
  Puts(const raftcs::Config& config, int64_t rows, int64_t window)
      : ids_(0, rows - 1), to_(config) {
    const std::lock_guard lock(mutex_);
    for (int64_t i = 0; i < window; ++i) send();
  }
  ~Puts() {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }

  void report() {
    const std::lock_guard lock(mutex_);
    std::cout << "per_second=" << count_ / seconds_since(start_) << " max_ms=" << longest_ * 1e3
              << std::endl;
    start_ = Clock::now();
    count_ = longest_ = 0;
  }

 private:
  void send() {
    const int64_t id = ids_(random_);
    const bench::Job job = bench::job_of(id, static_cast<int64_t>(random_() % INT32_MAX));
    to_.jobs.start<&Jobs::put>(id, job, [this, sent = Clock::now()](auto reply) {
      const std::lock_guard lock(mutex_);
      if (is_stopped_) return;
      reply.get();
      ++count_;
      longest_ = std::max(longest_, seconds_since(sent));
      send();
    });
  }

  std::mutex mutex_;
  std::mt19937 random_{std::random_device()()};
  std::uniform_int_distribution<int64_t> ids_;
  Clock::time_point start_ = Clock::now();
  double count_ = 0, longest_ = 0;
  bool is_stopped_ = false;
  Connection to_;
};

class Watchers {
 public:
  Watchers(const raftcs::Config& config, int64_t count, int64_t first, int64_t stride)
      : to_(config) {
    for (int64_t i = 0; i < count; ++i) {
      watches_.push_back(to_.jobs.watch<&Jobs::get>(first + i * stride));
      watches_.back().subscribe([this](auto reply) { record(reply.get().due); },
                                [](const raftcs::Error& error) { throw error; });
    }
  }

  // Returns when the last watcher saw that due time.
  Clock::time_point await(int64_t due) {
    std::unique_lock lock(mutex_);
    if (!arrived_.wait_for(lock, std::chrono::minutes(1),
                           [&] { return due_ == due && seen_ == watches_.size(); }))
      throw std::runtime_error("a watcher has not seen the change within a minute");
    return arrival_;
  }

 private:
  void record(int64_t due) {
    const std::lock_guard lock(mutex_);
    arrival_ = Clock::now();
    seen_ = std::exchange(due_, due) == due ? seen_ + 1 : 1;
    arrived_.notify_one();
  }

  std::mutex mutex_;
  std::condition_variable arrived_;
  Clock::time_point arrival_;
  int64_t due_ = 0;
  size_t seen_ = 0;
  Connection to_;
  std::vector<raftcs::LiveQuery<bench::Job>> watches_;
};

void report_delay(const raftcs::Config& config, double seconds) {
  constexpr double kWarmUpSeconds = 1.5;
  const Connection writer(config);
  Watchers watcher(config, 1, 0, 0);
  watcher.await(0);
  bench::Job job{std::string(256, 'v')};
  std::vector<double> delays;
  for (const auto start = Clock::now();
       delays.empty() || seconds_since(start) < kWarmUpSeconds + seconds;) {
    ++job.due;
    const auto sent = Clock::now();
    writer.jobs.call<&Jobs::put>(0, job);
    const std::chrono::duration<double, std::micro> delay = watcher.await(job.due) - sent;
    if (seconds_since(start) >= kWarmUpSeconds) delays.push_back(delay.count());
  }
  std::sort(delays.begin(), delays.end());
  std::cout << "p50us=" << delays[delays.size() / 2]
            << " p99us=" << delays[delays.size() * 99 / 100] << std::endl;
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  const auto number = [&words](size_t at) { return std::stoll(words.at(at)); };
  raftcs::Config config(words.at(0));
  config.set("client.request.outstanding_max", "1000000");
  std::cout << std::fixed;
  if (words.at(1) == "puts") {
    Puts puts(config, number(2), number(3));
    for (int64_t ignored = 0; std::cin >> ignored;) puts.report();
  } else if (words[1] == "watchers") {
    Watchers watchers(config.set("client.reads_from", words[0]), number(2), number(3), number(4));
    for (int64_t due = 0; std::cin >> due; std::cout << std::endl) watchers.await(due);
  } else {
    report_delay(config, std::stod(words.at(2)));
  }
}
