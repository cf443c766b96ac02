// get_server.hpp: answers GET requests over HTTP, for monitoring systems and browsers.
//
// It uses the header-only Boost.Beast, so libraftcs gains no link dependency. One thread serves all
// connections. Each carries one request, with five seconds from connect to the end of the response,
// however slow the client is. At the connection limit, new connections wait in the listen backlog.
//
// Threads: any; the handler runs on the server's thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftcs::http {

struct Answer {
  unsigned status = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body;
};
// `path` excludes the query string.
using Handler = std::function<Answer(std::string_view path)>;

class GetServer {
 public:
  // `address` is HOST:PORT. An empty host or * means all addresses, and port 0 picks a free port.
  static Result<std::unique_ptr<GetServer>> listen(const std::string& address, Handler handler);
  ~GetServer();  // closes all connections

  const std::string& address() const;  // the bound address, with the real port

 private:
  class Impl;
  explicit GetServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace raftcs::http
