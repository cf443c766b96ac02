// A raftcs node with a C++ service of either kind, default settings and a Proxy on node.client().
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <mutex>
#include <raftcs_proxy.hpp>
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>
#include <raftcs_table_watch.hpp>
#include <sstream>
#include <thread>

#include "harness.hpp"

namespace {

using raftcs::Bytes, raftcs::Context, raftcs::Method;

constexpr uint32_t kCheckTimeoutMs = 300'000;  // The check reads a million rows in one query.
constexpr uint64_t kFillRowsMax = 1000;

uint64_t keys;

std::string_view view(const Bytes& value) { return value.data; }

struct Deterministic {
  static constexpr raftcs::ServiceInfo kService{.id = "org.example.map"};
  std::map<std::string, Bytes> items;
  uint64_t puts = 0;
  RAFTCS_FIELDS(items, puts)

  void put(Context&, std::string key, Bytes value) {
    items[std::move(key)] = std::move(value);
    ++puts;
  }
  void fill(Context&, uint64_t first, uint64_t count) {
    for (uint64_t i = first; i < first + count; ++i)
      items.emplace_hint(items.end(), bench::key_at(i), Bytes{bench::value_of(0)});
  }
  Bytes get(const std::string& key) const { return items.at(key); }
  uint64_t applied() const { return puts; }
  std::string check() const { return bench::check(items, puts, view); }

  static constexpr std::tuple kMethods{Method<&Deterministic::put>("put", "key", "value"),
                                       Method<&Deterministic::fill>("fill", "first", "count"),
                                       Method<&Deterministic::get>("get", "key"),
                                       Method<&Deterministic::applied>("applied"),
                                       Method<&Deterministic::check>("check")};
};

struct Tables {
  static constexpr raftcs::ServiceInfo kService{.id = "org.example.map",
                                                .timeout_ms = kCheckTimeoutMs};
  raftcs::Table<std::string, Bytes> items;
  RAFTCS_TABLES(items)

  void put(Context&, const std::string& key, const Bytes& value) { items.put(key, value); }
  void fill(Context&, uint64_t first, uint64_t count) {
    const Bytes unwritten{bench::value_of(0)};
    for (uint64_t i = first; i < first + count; ++i) items.put(bench::key_at(i), unwritten);
  }
  Bytes get(const std::string& key) const { return items.at(key); }
  // The latest put's number. A counter would be a second row for each put.
  uint64_t applied() const {
    uint64_t latest = 0;
    for (const auto& [key, value] : items.scan()) {
      uint64_t number = 0;
      view(value).copy(reinterpret_cast<char*>(&number), sizeof number);
      latest = std::max(latest, number);
    }
    return latest;
  }
  std::string check() const {
    struct Rows {
      raftcs::Table<std::string, Bytes>::Scan scan;
      size_t count;
      auto begin() const { return scan.begin(); }
      auto end() const { return scan.end(); }
      size_t size() const { return count; }
    };
    return bench::check(Rows{items.scan(), items.size()}, applied(), view);
  }

  static constexpr std::tuple kMethods{
      Method<&Tables::put>("put", "key", "value"), Method<&Tables::fill>("fill", "first", "count"),
      Method<&Tables::get>("get", "key"), Method<&Tables::applied>("applied"),
      Method<&Tables::check>("check")};
};

// Both services have the same methods, so this client calls either.
using Map = raftcs::Proxy<Tables>;

// One operation in flight is a blocking call. With more, each callback starts the next operation.
class Load {
 public:
  Load(const Map& map, const std::string& verb, uint64_t in_flight, uint64_t first)
      : map_(map), is_put_(verb != "gets"), next_(first) {
    thread_ = std::thread([this, in_flight, has_futures = verb == "futures"] {
      guarded([&] {
        if (has_futures) return run_futures(in_flight);
        if (in_flight == 1) return run_blocking();
        for (uint64_t i = 0; i < in_flight; ++i) start();
      });
    });
  }

  uint64_t acknowledged() const { return acknowledged_; }
  std::string stop() {
    running_ = false;
    thread_.join();
    while (open_ > 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    meter_.failed += failed_;
    return meter_.report();
  }

 private:
  template <class Work>
  void guarded(const Work& work) {
    try {
      work();
    } catch (const std::exception& error) {
      std::cerr << error.what() << '\n';
      ++failed_;
      running_ = false;
    }
  }
  void done(double started) {
    meter_.done(started);
    acknowledged_.store(meter_.latencies.size(), std::memory_order_relaxed);
  }
  void expect_value(const Bytes& value) {
    if (value.data.size() != bench::kValueBytes) ++failed_;
  }

  void run_blocking() {
    for (; running_; ++next_) {
      const double started = bench::now();
      if (is_put_)
        map_.call<&Tables::put>(bench::key_of(next_, keys), Bytes{bench::value_of(next_)});
      else
        expect_value(map_.call<&Tables::get>(bench::key_of(next_, keys)));
      done(started);
    }
  }

  void run_futures(uint64_t in_flight) {
    std::deque<std::pair<double, std::future<void>>> futures;
    for (;; futures.pop_front()) {
      for (; running_ && futures.size() < in_flight; ++next_) {
        const double started = bench::now();
        futures.emplace_back(started, map_.start<&Tables::put>(bench::key_of(next_, keys),
                                                               Bytes{bench::value_of(next_)}));
      }
      if (futures.empty()) return;
      futures.front().second.get();
      done(futures.front().first);
    }
  }

  void start() {
    const auto ended = [this, started = bench::now()]<class R>(raftcs::TypedReply<R> reply) {
      guarded([&] {
        if constexpr (std::is_void_v<R>)
          reply.get();
        else
          expect_value(reply.get());
        done(started);
        if (running_) start();
      });
      --open_;
    };
    const std::lock_guard lock(order_);
    if (is_put_)
      map_.start<&Tables::put>(bench::key_of(next_, keys), Bytes{bench::value_of(next_)}, ended);
    else
      map_.start<&Tables::get>(bench::key_of(next_, keys), ended);
    ++next_;
    ++open_;
  }

  const Map& map_;
  const bool is_put_;
  std::mutex order_;  // Puts must be sent in the order of their numbers.
  uint64_t next_;
  bench::Meter meter_;
  std::atomic<bool> running_{true};
  std::atomic<uint64_t> acknowledged_{0}, failed_{0};
  std::atomic<int64_t> open_{0};  // callbacks that have not returned
  std::thread thread_;
};

}  // namespace

int main(int, char** argv) {
  const int id = std::stoi(argv[1]), port = std::stoi(argv[2]);
  keys = std::stoull(argv[4]);
  const auto address = [&](int offset) { return "127.0.0.1:" + std::to_string(port + offset); };
  std::string members;
  for (int i = 1; i <= 3; ++i)
    members += (i > 1 ? "," : "") + std::to_string(i) + "=" + address(i) + "/" + address(3 + i);

  raftcs::PumpThread pump;
  raftcs::Server node({{"server.id", argv[1]},
                       {"server.data", argv[3]},
                       {"server.cluster", members},
                       {"server.peer_listen", address(id)},
                       {"server.client_listen", address(3 + id)}},
                      pump);
  node.register_sm(std::string_view(argv[6]) == "tables" ? raftcs::service_type<Tables>()
                                                         : raftcs::service_type<Deterministic>());
  std::optional<raftcs::TableWatch> watch;
  const char* const watches = std::getenv("WATCH_TABLES");
  if (watches != nullptr && std::string_view(watches) == "1")
    watch.emplace(node, "map", [](const raftcs::TableChanges& changes) {
      if (!changes.everything()) changes.keys<std::string>("items");
    });
  raftcs::Client client = node.start().client();
  const Map map(client), stale = map.with({.stale = true});
  const Map patient = map.with({.timeout = raftcs::Milliseconds{kCheckTimeoutMs}, .stale = true});
  std::unique_ptr<Load> load;
  uint64_t snapshots = 0, newest = 0;  // Only snapshots that begin under load count.

  const auto answer = [&](const std::string& verb, uint64_t a, uint64_t b) -> std::string {
    if (verb == "leads") return "leads=" + std::to_string(node.info().leads);
    if (verb == "acknowledged") return "ops=" + std::to_string(load->acknowledged());
    if (verb == "applied") return "puts=" + std::to_string(patient.call<&Tables::applied>());
    if (verb == "check") return patient.call<&Tables::check>();
    if (verb == "stop") return load->stop();
    if (verb == "stale") {
      const auto read = [&](const std::string& key) { return stale.call<&Tables::get>(key).data; };
      return bench::time_reads(static_cast<double>(a) / 1000, keys, read);
    }
    if (verb == "snapshots") {
      const std::string text = node.admin_wait("metrics"), name = "\\nraftcs_snapshot_index ";
      const uint64_t index = std::stoull(text.substr(text.find(name) + name.size()));
      snapshots += index > newest;
      newest = std::max(newest, index);
      return "done=" + std::to_string(snapshots);
    }
    if (verb == "fill")
      for (uint64_t first = a; first < a + b; first += kFillRowsMax)
        map.call<&Tables::fill>(first, std::min(kFillRowsMax, a + b - first));
    if (verb == "put") map.call<&Tables::put>(bench::key_of(a, keys), Bytes{bench::value_of(a)});
    if (verb == "lease")
      node.admin_wait("leader_lease", R"({"duration_ms":)" + std::to_string(a) + "}");
    if (verb == "snapshot") node.admin("snapshot", "{}", [](raftcs::Event) {});
    if (verb == "puts" || verb == "gets" || verb == "futures") {
      newest = node.info().applied_index;
      load = std::make_unique<Load>(map, verb, a, b);
    }
    return "failed=0";
  };
  for (std::string line, verb; std::getline(std::cin, line);) {
    uint64_t a = 0, b = 0;
    std::istringstream(line) >> verb >> a >> b;
    try {
      std::cout << answer(verb, a, b) << std::endl;
    } catch (const std::exception& error) {
      std::cerr << line << ": " << error.what() << '\n';
      std::cout << "failed=1" << std::endl;
    }
  }
  _exit(0);
}
