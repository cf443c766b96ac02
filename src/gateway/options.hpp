// options.hpp: the command line of raftcs-gateway.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace gateway {

struct Options {
  std::string endpoints;
  std::string listen = "127.0.0.1:7080";
  std::string tokens;                        // file; "": everybody may do everything
  std::string certificate, certificate_key;  // files; "": no TLS
  std::vector<std::string> names;
  std::optional<std::string> user;  // of all tokens, instead of their names; "": the gateway itself
  bool is_plain_http = false;       // a proxy ends TLS
  int64_t timeout_ms = 10'000;
  std::string key, server_keys, stage, reads;  // the same as the options of the raftcs CLI
};

// Returns false if the program should exit with `exit_code`. Throws tools::Failure.
bool parse_command_line(int argc, char** argv, Options& options, int& exit_code);

// Parses HOST:PORT with a numeric address or localhost. Throws tools::Failure, also if other hosts
// could reach the gateway without authentication, or would send their tokens in clear text.
boost::asio::ip::tcp::endpoint listening_at(const Options& options);

}  // namespace gateway
