// node.cpp: a program that embeds a node with the store, and runs each line of its input.
// Its arguments are settings, such as server.id=1.
#include <raftcs.h>

#include <iostream>
#include <thread>

#include "store.hpp"

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

static raftcs_error_t* error = nullptr;

static void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  throw std::runtime_error(error ? raftcs_error_text(error) : raftcs_status_text(status));
}

// The library prints nothing, and errors of the engine arrive here too.
static void print_log(const std::stop_token& stop, raftcs_queue_t* queue) {
  raftcs_event_t* event = nullptr;
  while (raftcs_queue_next(queue, 100, &event) == RAFTCS_OK && (event || !stop.stop_requested())) {
    raftcs_event_info_t info{};
    info.struct_size = sizeof info;
    if (event && raftcs_event_info(event, &info) == RAFTCS_OK && info.kind == RAFTCS_EVENT_LOG)
      std::cerr << std::string(static_cast<const char*>(info.data), info.data_len) + '\n';
    raftcs_event_destroy(event);
  }
}

// Commands go to the leader. This node answers queries, which are linearizable.
static void run(raftcs_client_t* client, const std::string& line) {
  const auto call = line.starts_with("get ") ? raftcs_client_query_wait : raftcs_client_submit_wait;
  raftcs_event_t* event = nullptr;
  check(call(client, "store", line.data(), line.size(), nullptr, &event));
  const Owned<raftcs_event_t> owned_event(event, raftcs_event_destroy);
  raftcs_event_info_t info{};
  info.struct_size = sizeof info;
  check(raftcs_event_info(event, &info));
  const std::string reply(static_cast<const char*>(info.data), info.data_len);
  if (info.status != RAFTCS_OK)
    std::cout << "failed: " << info.text << '\n';
  else
    std::cout << (info.app_code == 0 ? "ok " : "refused: ") << reply << '\n';
  std::cout.flush();
}

int main(int argc, char** argv) try {
  raftcs_config_t* config = nullptr;
  check(raftcs_config_create(&config));
  const Owned<raftcs_config_t> owned_config(config, raftcs_config_destroy);
  for (int i = 1; i < argc; ++i) {
    const char* const equals = std::strchr(argv[i], '=');
    if (equals == nullptr) throw std::invalid_argument("usage: node SETTING=VALUE...");
    const std::string name(argv[i], static_cast<size_t>(equals - argv[i]));
    check(raftcs_config_set(config, name.c_str(), equals + 1, &error));
  }
  raftcs_queue_t* queue = nullptr;
  check(raftcs_queue_create(nullptr, &queue));
  const Owned<raftcs_queue_t> owned_queue(queue, raftcs_queue_destroy);
  const std::jthread logger(print_log, queue);

  raftcs_server_t* server = nullptr;
  check(raftcs_server_create(config, queue, 0, &server, &error));
  const Owned<raftcs_server_t> owned_server(server, raftcs_server_destroy);
  check(raftcs_server_register_sm(server, raftcs_sm::type_of<Store>(), &error));
  check(raftcs_server_start(server, &error));

  raftcs_client_t* client = nullptr;
  check(raftcs_server_client(server, nullptr, nullptr, 0, &client, &error));
  const Owned<raftcs_client_t> owned_client(client, raftcs_client_destroy);
  check(raftcs_client_open(client));
  for (std::string line; std::getline(std::cin, line);) run(client, line);
  raftcs_client_close(client, /*keep_session=*/0);
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
