// program.cpp: the C++ client as it is installed. Makes a client, closes it without a server.
#include <cstdio>
#include <raftcs.hpp>
#include <raftcs_kv.hpp>
#include <raftcs_queue.hpp>

int main() {
  raftcs::Config().load("/dev/null");  // calls toml++, which a static link must not drop
  raftcs::PumpThread pump;
  raftcs::Client client(raftcs::Config{{"client.endpoints", "tcp://127.0.0.1:1"}}, pump);
  const raftcs::Jobs jobs(client);
  client.close();
  std::puts("closed");
  return 0;
}
