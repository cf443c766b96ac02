// jobs_client.cpp: the client of test_jobs.py.
#include <iostream>
#include <raftcs_proxy.hpp>

#include "jobs.hpp"

namespace {

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text.append(text.empty() ? "" : ",").append(name);
  return text;
}

struct Session {
  raftcs::Pump& pump;
  raftcs::Proxy<Jobs> jobs;
  raftcs::LiveQuery<std::vector<std::string>> names = jobs.watch<&Jobs::next_up>(2);
  raftcs::LiveQuery<int64_t> found = jobs.watch<&Jobs::find>("z");
  raftcs::LiveQuery<int64_t> session = jobs.watch<&Jobs::whoami>();

  std::string answer(const std::string& line) {
    if (line == "next") return joined(names.next());
    if (line == "quiet") return joined(names.next(raftcs::Milliseconds{200}));
    if (line == "whoami") return std::to_string(session.next());
    if (line == "async") {
      std::string text;
      found.start([&text](auto reply) { text = std::to_string(reply.get()); });
      while (text.empty()) pump.run_once(raftcs::kForever);
      return text;
    }
    if (line == "duplicate") {
      jobs.call<&Jobs::put>(90, "a", "done", 0, std::nullopt, false);
      return "applied";
    }
    const uint64_t index =
        jobs.call_reply<&Jobs::put>(91, "own", "done", 0, std::nullopt, false).index();
    const int64_t id = jobs.with({.min_index = index}).call<&Jobs::find>("own");
    return std::to_string(index) + " " + std::to_string(id);
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  raftcs::Pump pump;
  raftcs::Client client(argv[1], pump);
  Session session{pump,
                  raftcs::Proxy<Jobs>(client.open()).with({.timeout = std::chrono::minutes(1)})};
  for (std::string line; std::getline(std::cin, line); std::cout << std::endl) {
    try {
      std::cout << session.answer(line);
    } catch (const raftcs::Refused& refusal) {
      std::cout << "refused " << refusal.code();
    } catch (const raftcs::Error& error) {
      std::cout << (error.status() == RAFTCS_ERR_TIMED_OUT        ? "timeout"
                    : error.status() == RAFTCS_ERR_ALREADY_EXISTS ? "duplicate"
                                                                  : error.what());
    }
  }
}
