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

// Blocks. Returns the preferred address first (RFC 6724). An error does not include the name.
Result<Addresses> find_addresses(const std::string& host);

// This machine's addresses that other machines may reach, IPv4 first.
Addresses own_addresses();
bool is_own_address(const std::string& address);
bool is_loopback(const std::string& address);

// Threads: one at a time calls ask() and take().
class Resolver {
 public:
  using Find = Result<Addresses> (*)(const std::string& host);
  // Another thread calls `wake` when take() has a result.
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
