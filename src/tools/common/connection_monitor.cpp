// connection_monitor.cpp: see connection_monitor.hpp.
#include "common/connection_monitor.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <system_error>

#include "common/api.hpp"

namespace tools {

namespace {

constexpr int64_t kNamesAfterMs = 300;  // time for the library to resolve them
constexpr int64_t kTellAfterMs = 1'000;
constexpr size_t kAskedMax = 8;
// The start of the library's message for a name that does not resolve.
constexpr const char* kNoName = "the name '";
constexpr const char* kNotResolved = "' cannot be resolved";

bool is_name(const std::string& endpoint) {
  std::string host = endpoint.substr(endpoint.find("://") + 3);
  host.resize(std::min(host.rfind(':'), host.size()));
  in_addr address{};
  return !host.starts_with('[') && inet_pton(AF_INET, host.c_str(), &address) != 1;
}

bool is_connected(const raftcs::Client& client) {
  return client.info().state == RAFTCS_CLIENT_CONNECTED;
}

}  // namespace

Lookout::Lookout(raftcs::Client& client, std::vector<std::string> endpoints)
    : client_(client), endpoints_(std::move(endpoints)) {
  try {
    thread_ = std::thread([this] {
      try {
        run();
      } catch (const std::exception&) {  // the warning is optional
      }
    });
  } catch (const std::system_error&) {  // no thread, so no warning
  }
}

Lookout::~Lookout() { end(); }

void Lookout::end() {
  {
    std::lock_guard hold(lock_);
    ending_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

void Lookout::check_hope() {
  end();
  if (!unresolvable_reason_.empty()) throw Failure(kUnavailable, unresolvable_reason_);
}

// Returns false if the monitor must stop.
bool Lookout::wait(int64_t ms) {
  std::unique_lock hold(lock_);
  return !changed_.wait_for(hold, std::chrono::milliseconds(ms), [&] { return ending_; });
}

std::vector<std::string> Lookout::find_silent(int64_t each_ms) {
  std::vector<std::string> silent;
  for (size_t i = 0; i < std::min(endpoints_.size(), kAskedMax) && wait(0); ++i) {
    const raftcs::Event event =
        client_.admin_event("status", "{}", endpoints_[i], {raftcs::Milliseconds{each_ms}});
    if (was_still_connecting(event)) return {};  // the cluster is too far for these short probes
    if (event.status() != RAFTCS_ERR_TIMED_OUT) continue;
    if (event.outcome() == raftcs::Outcome::kUnknown) return {};  // it is connected, but far
    const size_t address = event.text().find(endpoints_[i]);  // skips the text about the deadline
    silent.push_back(address == std::string::npos ? endpoints_[i] + " does not answer"
                                                  : std::string(event.text().substr(address)));
  }
  return silent;
}

void Lookout::run() {
  if (!wait(kNamesAfterMs)) return;
  if (std::all_of(endpoints_.begin(), endpoints_.end(), is_name) && !is_connected(client_)) {
    const std::vector<std::string> silent = find_silent(kNamesAfterMs / 3);
    const bool none = std::all_of(silent.begin(), silent.end(), [](const std::string& why) {
      return why.find(kNoName) != std::string::npos && why.find(kNotResolved) != std::string::npos;
    });
    if (none && silent.size() == endpoints_.size()) {
      std::lock_guard hold(lock_);
      if (ending_) return;
      unresolvable_reason_ = join(silent, "; ");
      client_.close();
      return;
    }
  }
  if (!wait(kTellAfterMs - kNamesAfterMs) || is_connected(client_)) return;
  const std::vector<std::string> silent = find_silent(kNamesAfterMs);
  if (silent.empty() || !wait(0) || is_connected(client_)) return;
  std::fprintf(stderr, "raftcs: %s; still trying\n", join(silent, "; ").c_str());
}

}  // namespace tools
