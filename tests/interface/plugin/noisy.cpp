// noisy.cpp: a plugin that prints its queries, and obeys "crash" and "fork". The environment
// variable NOISY_INITIALIZER makes its static initializer "crash", "throw" or "exit".
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <stdexcept>
#include <string>

#include "hostile.h"

namespace {

[[maybe_unused]] const bool kIsInitialized = [] {
  const char* variable = std::getenv("NOISY_INITIALIZER");
  const std::string fault = variable == nullptr ? "" : variable;
  if (fault == "crash") std::raise(SIGSEGV);
  if (fault == "throw") throw std::runtime_error("no licence");
  if (fault == "exit") std::exit(1);
  return true;
}();

raftcs_status_t print_query(void*, const raftcs_query_t* query, const raftcs_sink_t* sink) {
  std::string text(static_cast<const char*>(query->data), query->len);
  std::printf("was asked %s\n", text.c_str());
  if (text == "crash") std::raise(SIGSEGV);  // has no effect where the signal is blocked
  if (text == "fork") {
    const pid_t child = ::fork();
    if (child == 0) {
      std::puts("the child runs");
      std::fflush(stdout);
      ::sleep(120);
      ::_exit(0);
    }
    text = std::to_string(child);
  }
  return sink->reply(sink, 0, 0, text.data(), text.size());
}

const raftcs_sm_type_t* type_at(uint32_t) {
  static const raftcs_sm_type_t type = [] {
    raftcs_sm_type_t t = h_type("org.test.noisy");
    t.query = &print_query;
    return t;
  }();
  return &type;
}

}  // namespace

extern "C" RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {
  static const raftcs_plugin_entry_t entry = h_entry(&type_at);
  return &entry;
}
