// craft_node.cpp: the load of load.hpp on the store's plugin, replicated by Canonical's C raft.
//
//   bench_engine_craft ID DIRECTORY PLUGIN ADDRESS ADDRESS ADDRESS
//
// A snapshot takes the store's checkpoint, but does not contain it. So this node can neither
// restart nor bring a member up to date, and it neither hashes nor syncs the checkpoint.
#include <dlfcn.h>
#include <unistd.h>
#include <uv.h>
extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

#include <filesystem>
#include <sstream>
#include <vector>

#include "load.hpp"
#include "raftcs_plugin.h"

namespace {

constexpr unsigned kSnapshotEntries = (256U << 20) / bench::kPutBytes;  // as snapshot.log_bytes

struct raft node;
const raftcs_sm_type_t* type;
void* store;
std::string directory;
bench::Load load;
bool is_loading;

void need(bool has_succeeded, const char* what) {
  if (has_succeeded) return;
  std::cerr << what << " failed: " << raft_errmsg(&node) << '\n';
  _exit(1);
}

void open_store(const char* plugin) {
  static const std::string path = directory + "/store";
  static const raftcs_directory_t own{sizeof own, 0, path.c_str()};
  static const raftcs_host_t host{
      sizeof host, RAFTCS_PLUGIN_ABI_MINOR, nullptr,
      [](const raftcs_host_t*, int32_t, const char* text, size_t size) {
        std::cerr << std::string_view(text, size) << '\n';
      },
      [](const raftcs_host_t*, const char* id) -> const void* {
        return std::strcmp(id, RAFTCS_DIRECTORY_EXTENSION) == 0 ? &own : nullptr;
      }};
  std::filesystem::create_directories(path);
  void* const library = dlopen(plugin, RTLD_NOW);
  need(library != nullptr, "loading the plugin");
  void* const entry = dlsym(library, "raftcs_plugin_entry_v1");
  type = reinterpret_cast<decltype(&raftcs_plugin_entry_v1)>(entry)()->type_at(0);
  const raftcs_sm_args_t args{sizeof args, 1, "store"};
  need(type->create(&host, &args, &store) == RAFTCS_OK, "create");
}

// This process is the only proposer, so each entry acknowledges one of its puts.
int apply(raft_fsm*, const raft_buffer* entry, void** result) {
  const raftcs_command_t command{0, 0, entry->base, entry->len};
  const raftcs_apply_batch_t batch{sizeof batch, sizeof command, 1, 1, 0, &command, 0};
  raftcs_sink_t sink{};
  sink.reply = [](const raftcs_sink_t*, uint32_t, int32_t code, const void*,
                  size_t) -> raftcs_status_t {
    return code == 0 ? RAFTCS_OK : RAFTCS_ERR_INTERNAL;
  };
  need(type->apply(store, &batch, &sink) == RAFTCS_OK, "apply");
  if (is_loading) load.acknowledge();
  *result = nullptr;
  return 0;
}

int snapshot(raft_fsm*, raft_buffer** buffers, unsigned* count) {
  const std::string target = directory + "/checkpoint";
  std::filesystem::remove_all(target);
  std::filesystem::create_directory(target);
  const auto* functions = static_cast<const raftcs_checkpoint_functions_t*>(
      type->extension(store, RAFTCS_SM_CHECKPOINT_EXTENSION));
  need(functions->write(store, nullptr, target.c_str()) == RAFTCS_OK, "the checkpoint");
  *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
  **buffers = {raft_calloc(1, 8), 8};
  *count = 1;
  return 0;
}

int restore(raft_fsm*, raft_buffer*) {
  need(false, "a member fell behind the log, and restoring");
  return 0;
}

// Once in each iteration of the loop: all new puts share a raft_apply.
void top_up(uv_prepare_t*) {
  if (!is_loading) return;
  std::vector<raft_buffer> batch;
  while (load.may_send()) {
    batch.push_back({raft_malloc(bench::kPutBytes), bench::kPutBytes});
    load.write_put(static_cast<char*>(batch.back().base));
  }
  const auto applied = [](struct raft_apply* request, int status, void*) {
    delete request;
    need(status == 0, "a put");
  };
  if (!batch.empty())
    need(raft_apply(&node, new struct raft_apply, batch.data(), batch.size(), applied) == 0, "put");
  if (!load.is_over()) return;
  is_loading = false;
  bench::say(load.report());
}

void on_input(uv_poll_t*, int, int) {
  char line[256];  // the driver sends one line and waits
  const ssize_t size = read(0, line, sizeof line);
  if (size <= 0) _exit(0);
  std::istringstream request(std::string(line, size));
  std::string verb;
  request >> verb;
  if (verb == "leads") return bench::say(raft_state(&node) == RAFT_LEADER ? "true" : "false");
  load.start(request);
  is_loading = true;
}

}  // namespace

int main(int, char** argv) {
  const int id = std::stoi(argv[1]);
  directory = argv[2];
  char** const addresses = argv + 3;  // from 1 on
  open_store(argv[3]);
  const std::string log = directory + "/log";
  std::filesystem::create_directory(log);
  signal(SIGPIPE, SIG_IGN);
  uv_loop_t* loop = uv_default_loop();

  raft_uv_transport transport{};
  raft_io io{};
  raft_fsm fsm{};
  fsm.version = 1;
  fsm.apply = apply;
  fsm.snapshot = snapshot;
  fsm.restore = restore;
  need(raft_uv_tcp_init(&transport, loop) == 0, "the transport");
  need(raft_uv_init(&io, loop, log.c_str(), &transport) == 0, "the storage");
  raft_uv_set_connect_retry_delay(&io, 100);
  need(raft_init(&node, &io, &fsm, id, addresses[id]) == 0, "init");
  raft_configuration members;
  raft_configuration_init(&members);
  for (int i = 1; i <= 3; ++i)
    need(raft_configuration_add(&members, i, addresses[i], RAFT_VOTER) == 0, "add");
  need(raft_bootstrap(&node, &members) == 0, "bootstrap");
  raft_set_pre_vote(&node, true);
  raft_set_election_timeout(&node, 3000);  // the engine blocks the loop while it flushes
  raft_set_snapshot_threshold(&node, kSnapshotEntries);
  raft_set_snapshot_trailing(&node, kSnapshotEntries);
  need(raft_start(&node) == 0, "start");

  uv_poll_t input;
  uv_poll_init(loop, &input, 0);
  uv_poll_start(&input, UV_READABLE, on_input);
  uv_prepare_t iteration;
  uv_prepare_init(loop, &iteration);
  uv_prepare_start(&iteration, top_up);
  return uv_run(loop, UV_RUN_DEFAULT);
}
