// options.hpp: the command line of raftcs-gateway.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace gateway {

struct Options {
  std::string endpoints;
  std::string listen = "127.0.0.1:7080";
  std::string tokens;                        // file; "": everybody may do everything
  std::string certificate, certificate_key;  // files; "": no TLS
  std::vector<std::string> names;
  int64_t timeout_ms = 10'000;
  std::string key, server_keys, stage, reads;  // as of raftcs
};

// False: nothing is left to do but to end with *exit_code. Throws tools::Failure.
bool parse_command_line(int argc, char** argv, Options& options, int& exit_code);

// HOST:PORT with a numeric address or localhost. Throws tools::Failure, also when others could
// reach the gateway and nothing says who they are.
boost::asio::ip::tcp::endpoint listening_at(const Options& options);

}  // namespace gateway
