// raftcs_node.cpp: the load of load.hpp on the service `store`.
//
//   bench_engine client|server SETTING=VALUE...
//
// `server` embeds a node, which runs the store's plugin in-process.
#include <raftcs.h>
#include <unistd.h>

#include <sstream>

#include "load.hpp"

namespace {

raftcs_error_t* error = nullptr;

void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  std::cerr << (error != nullptr ? raftcs_error_text(error) : raftcs_status_text(status)) << '\n';
  _exit(1);
}

void run(bench::Load& load, raftcs_client_t* client, raftcs_queue_t* queue) {
  char put[bench::kPutBytes];
  while (!load.is_over()) {
    while (load.may_send()) {
      load.write_put(put);
      uint64_t operation = 0;
      check(raftcs_client_submit(client, "store", 0, put, sizeof put, nullptr, &operation));
    }
    raftcs_event_t* events[64];
    size_t count = 0;
    check(raftcs_queue_next_batch(queue, 5, events, std::size(events), &count));
    for (size_t i = 0; i < count; ++i) {
      if (raftcs_event_kind(events[i]) != RAFTCS_EVENT_REPLY) continue;
      if (raftcs_event_status(events[i]) != RAFTCS_OK || raftcs_event_app_code(events[i]) != 0) {
        std::cerr << "a put failed: " << raftcs_event_text(events[i]) << '\n';
        _exit(1);
      }
      load.acknowledge();
    }
    raftcs_event_destroy_batch(events, count);
  }
}

}  // namespace

int main(int argc, char** argv) {
  raftcs_config_t* config = nullptr;
  raftcs_queue_t* queue = nullptr;
  raftcs_server_t* server = nullptr;
  raftcs_client_t* client = nullptr;
  check(raftcs_config_create(&config));
  check(raftcs_queue_create(nullptr, &queue));
  for (int i = 2; i < argc; ++i) {
    const std::string pair = argv[i];
    const size_t equals = pair.find('=');
    check(raftcs_config_set(config, pair.substr(0, equals).c_str(), argv[i] + equals + 1, &error));
  }
  if (std::string(argv[1]) == "server") {
    check(raftcs_server_create(config, nullptr, 0, &server, &error));
    check(raftcs_server_start(server, &error));
    check(raftcs_server_client(server, nullptr, queue, 0, &client, &error));
  } else {
    check(raftcs_client_create(config, queue, 0, &client, &error));
  }
  check(raftcs_client_open(client));

  bench::Load load;
  for (std::string line, verb; std::getline(std::cin, line);) {
    std::istringstream request(line);
    request >> verb;
    if (verb == "leads") {
      raftcs_server_info_t info{};
      info.struct_size = sizeof info;
      check(raftcs_server_info(server, &info));
      bench::say(info.leads != 0 ? "true" : "false");
    } else {
      check(raftcs_client_wait_connected(client, 60000));
      load.start(request);
      run(load, client, queue);
      bench::say(load.report());
    }
  }
  _exit(0);
}
