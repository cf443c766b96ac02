// server.cpp: the server of examples/rocksdb in three forms, for server.py.
//
//   bench_engine_server reads|queries|alone HOST PORT SETTING=VALUE...
//
// `reads` is the example. `queries` sends its GETs as queries.
// `alone` has no raftcs. After SIGUSR1, the first two print a line with the time of a local GET.
#include <filesystem>
#include <format>

#include "examples/rocksdb/server/member.hpp"

namespace {

constexpr std::string_view kGet = "*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000001\r\n";

template <class Call>
double nanoseconds_each(int count, const Call& call) {
  const auto began = std::chrono::steady_clock::now();
  for (int i = 0; i < count; ++i) call();
  return std::chrono::duration<double, std::nano>(std::chrono::steady_clock::now() - began)
             .count() /
         count;
}

sigset_t measuring_signal() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGUSR1);
  return signals;
}

// Prints the nanoseconds of a GET in the engine alone, of a stale one and of a linearizable one.
class TimedMember : public Member {
 public:
  TimedMember(const raftcs_sm_type_t& type, std::span<char*> arguments) : Member(type, arguments) {
    const sigset_t signals = measuring_signal();
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    const int descriptor = checked(signalfd(-1, &signals, SFD_CLOEXEC), "signalfd");
    connections_.watch(descriptor, [this, descriptor] {
      signalfd_siginfo taken;
      checked(static_cast<int>(::read(descriptor, &taken, sizeof taken)), "read");
      const double engine_ns = time_engine(), stale_ns = time_get({.stale = true});
      std::cout << std::format("timed {} {} {}\n", engine_ns, stale_ns, time_get({})) << std::flush;
    });
  }

 protected:
  virtual double time_engine() {
    return server_.read<Keyspace>(kService, [](Keyspace& keyspace, const raftcs_sm::Query&) {
      return nanoseconds_each(50'000, [&] { keyspace.get(kGet, 0); });
    });
  }
  virtual double time_get(const raftcs::CallOptions& options) {
    const auto get = [](Keyspace& keyspace, const raftcs_sm::Query&) { keyspace.get(kGet, 0); };
    return nanoseconds_each(50'000, [&] { server_.read<Keyspace>(kService, get, options); });
  }
};

struct KeyspaceWithoutTimeOfDay : Keyspace {
  static constexpr raftcs_sm::Type kType{
      .id = Keyspace::kType.id,
      .flags = Keyspace::kType.flags & ~uint32_t{RAFTCS_SM_TIME_OF_DAY},
      .timers = true};
};

class QueryingMember : public TimedMember {
 public:
  using TimedMember::TimedMember;

 private:
  // The benchmark's values are small, so one query answers a whole batch.
  void read(const Batches& batches) override {
    for (Connection* each : batches) {
      client_.query(kService, each->batch, [this, each](const raftcs::Event& event) {
        connections_.answer(*each, {std::string(event.check().data()), each->batch.size()});
      });
    }
  }
  double time_engine() override { return 0; }  // a query cannot time it
  double time_get(const raftcs::CallOptions& options) override {
    return nanoseconds_each(2000, [&] { client_.query_wait(kService, kGet, options); });
  }
};

// RocksDB's own log makes it durable: the writes of one iteration share a batch and a sync.
class SyncedKeyspace : public Keyspace {
 public:
  explicit SyncedKeyspace(std::string path) : path_(std::move(path)) {
    std::filesystem::create_directories(path_);
    host_.struct_size = sizeof host_;
    host_.log = [](const raftcs_host_t*, int32_t, const char* text, size_t size) {
      std::cerr << std::string_view(text, size) << '\n';
    };
    static const raftcs_directory_t own{sizeof own, 0, path_.c_str()};
    host_.extension = [](const raftcs_host_t*, const char* id) -> const void* {
      return std::string_view(id) == RAFTCS_DIRECTORY_EXTENSION ? &own : nullptr;
    };
    attach(&host_);
    begin();
    writing_.disableWAL = false;
    writing_.sync = true;
  }

  std::vector<std::string> write(const Batches& batches) {
    static std::vector<std::string> replies;
    replies.assign(batches.size(), "");
    std::vector<raftcs_command_t> commands;
    for (Connection* each : batches)
      commands.push_back({0, 0, each->batch.data(), each->batch.size()});
    raftcs_apply_batch_t batch{};
    batch.struct_size = sizeof batch;
    batch.entry_stride = sizeof commands[0];
    batch.count = static_cast<uint32_t>(commands.size());
    batch.commands = commands.data();
    raftcs_sink_t sink{};
    sink.reply = [](const raftcs_sink_t*, uint32_t entry, int32_t, const void* data,
                    size_t size) -> raftcs_status_t {
      replies[entry].assign(static_cast<const char*>(data), size);
      return RAFTCS_OK;
    };
    apply_batch({&batch, &sink});
    return std::move(replies);
  }

 private:
  std::string path_;
  raftcs_host_t host_{};
};

[[noreturn]] void serve_alone(std::span<char*> arguments) {
  constexpr std::string_view kData = "server.data=";
  const auto is_data = [&](std::string_view pair) { return pair.starts_with(kData); };
  SyncedKeyspace keyspace(*std::ranges::find_if(arguments, is_data) + kData.size());
  Connections connections(arguments[0], arguments[1]);
  std::cout << "ready id=0" << std::endl;
  for (;;) {
    const Connections::Work work = connections.wait();
    for (Connection* each : work.reads) connections.answer(*each, keyspace.get(each->batch, 0));
    if (work.writes.empty()) continue;
    std::vector<std::string> replies = keyspace.write(work.writes);
    for (size_t i = 0; i < replies.size(); ++i)
      connections.answer(*work.writes[i], {std::move(replies[i]), work.writes[i]->batch.size()});
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view form = argv[1];
  const std::span arguments(argv + 2, argv + argc);
  if (form == "alone") serve_alone(arguments);
  if (form == "reads") TimedMember(*raftcs_sm::type_of<Keyspace>(), arguments).run();
  if (form == "queries")
    QueryingMember(*raftcs_sm::type_of<KeyspaceWithoutTimeOfDay>(), arguments).run();
}
