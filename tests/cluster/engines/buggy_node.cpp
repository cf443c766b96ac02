// buggy_node.cpp: a program that embeds a node with the type of buggy.cpp, and prints its log until
// it is killed. Its arguments are the names and values of settings.
#include <cstdlib>
#include <iostream>

#include "buggy.cpp"  // NOLINT(bugprone-suspicious-include): the same code as the plugin
#include "raftcs.h"

static void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  std::cerr << raftcs_status_text(status) << '\n';
  std::_Exit(1);
}

int main(int argc, char** argv) {
  raftcs_config_t* config = nullptr;
  check(raftcs_config_create(&config));
  for (int i = 1; i + 1 < argc; i += 2)
    check(raftcs_config_set(config, argv[i], argv[i + 1], nullptr));
  raftcs_queue_t* queue = nullptr;
  check(raftcs_queue_create(nullptr, &queue));
  raftcs_server_t* server = nullptr;
  check(raftcs_server_create(config, queue, 0, &server, nullptr));
  check(raftcs_server_register_sm(server, raftcs_sm::type_of<Buggy>(), nullptr));
  check(raftcs_server_start(server, nullptr));
  std::cerr << "ready embedded=1\n";
  for (raftcs_event_t* event = nullptr;; raftcs_event_destroy(event)) {
    check(raftcs_queue_next(queue, 1000, &event));
    raftcs_event_info_t info{};
    info.struct_size = sizeof info;
    if (event && raftcs_event_info(event, &info) == RAFTCS_OK && info.kind == RAFTCS_EVENT_LOG)
      std::cerr << std::string(static_cast<const char*>(info.data), info.data_len) + '\n';
  }
}
