// resolver.hpp: resolves host names and lists this machine's addresses.
//
// getaddrinfo can block for seconds. So each lookup has a detached thread that owns its data, and
// never delays another lookup, a Resolver's destructor or process exit.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace raftcs::sys {

using Addresses = std::vector<std::string>;

// The best first (RFC 6724). Waits. An error says what is wrong, not with which name.
Result<Addresses> find_addresses(const std::string& host);

// Those that other machines may reach, IPv4 first.
Addresses own_addresses();
bool is_own_address(const std::string& address);
bool is_loopback(const std::string& address);

// Threads: ask() and take() by one at a time.
class Resolver {
 public:
  using Find = Result<Addresses> (*)(const std::string& host);
  // `wake` is called, by another thread, when there is something to take.
  explicit Resolver(std::function<void()> wake, Find find = find_addresses);
  ~Resolver();  // `wake` is not called any more

  void ask(const std::string& host);
  struct Found {
    std::string host;
    Result<Addresses> addresses;
  };
  std::vector<Found> take();

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace raftcs::sys
