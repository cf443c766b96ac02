// get_server_test.cpp: the HTTP listener, with well-behaved and misbehaving clients.
#include "http/get_server.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <string>
#include <vector>

namespace raftcs::http::TEST_FILE {
namespace {

Answer echo(std::string_view path) {
  if (path == "/missing") return {404, "text/plain", "no\n"};
  return {200, "text/plain", "path " + std::string(path) + "\n"};
}

class Client {
 public:
  explicit Client(const std::string& address) : fd_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = port_of(address);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
  }
  static uint16_t port_of(const std::string& address) {
    return htons(static_cast<uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
  }
  ~Client() { ::close(fd_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  void send(const std::string& text) { ::send(fd_, text.data(), text.size(), MSG_NOSIGNAL); }
  std::string rest() {  // until the server ends the connection
    std::string all;
    char some[4096];
    for (ssize_t n; (n = ::recv(fd_, some, sizeof some, 0)) > 0;)
      all.append(some, static_cast<size_t>(n));
    return all;
  }
  std::string ask(const std::string& what) {
    send(what + " HTTP/1.1\r\nHost: here\r\n\r\n");
    return rest();
  }

 private:
  int fd_;
};

TEST(GetServer, AnswersOneRequestOfEachConnection) {
  auto server = GetServer::listen("127.0.0.1:0", echo);
  ASSERT_TRUE(server) << server.status().text();
  const std::string& at = (*server)->address();
  const std::string found = Client(at).ask("GET /a/b?query=1");
  EXPECT_TRUE(found.starts_with("HTTP/1.1 200 OK\r\n")) << found;
  EXPECT_TRUE(found.ends_with("\r\n\r\npath /a/b\n")) << found;
  EXPECT_NE(found.find("Content-Length: 10\r\n"), std::string::npos) << found;
  EXPECT_TRUE(Client(at).ask("GET /missing").starts_with("HTTP/1.1 404 "));
  EXPECT_TRUE(Client(at).ask("HEAD /a/b").ends_with("\r\n\r\n"));
  EXPECT_TRUE(Client(at).ask("DELETE /a").starts_with("HTTP/1.1 405 "));
}

bool is_socket_at(int fd, uint16_t port) {
  sockaddr_in own{};
  socklen_t size = sizeof own;
  return ::getsockname(fd, reinterpret_cast<sockaddr*>(&own), &size) == 0 &&
         own.sin_family == AF_INET && own.sin_port == port;
}

// Describes whether a child keeps the socket, after exec and after fork alone.
std::string inheritance_of(int fd, uint16_t port) {
  if ((::fcntl(fd, F_GETFD) & FD_CLOEXEC) == 0) return "exec ";
  const pid_t child = ::fork();
  if (child == 0) ::_exit(is_socket_at(fd, port) ? 1 : 0);
  int status = -1;
  ::waitpid(child, &status, 0);
  return status == 0 ? "closed " : "fork ";
}

TEST(GetServer, ChildProcessesInheritNeitherTheListenerNorAConnection) {
  std::atomic<uint16_t> port{0};
  auto server = GetServer::listen("127.0.0.1:0", [&port](std::string_view) {
    std::string found;
    for (int fd = 0; fd < 1024; ++fd)
      if (is_socket_at(fd, port)) found += inheritance_of(fd, port);
    return Answer{200, "text/plain", found};
  });
  ASSERT_TRUE(server) << server.status().text();
  port = Client::port_of((*server)->address());
  const std::string found = Client((*server)->address()).ask("GET /");
  EXPECT_TRUE(found.ends_with("\r\n\r\nclosed closed ")) << found;
}

// RFC 9112, section 2.2.
TEST(GetServer, IgnoresEmptyLinesBeforeTheRequest) {
  auto server = GetServer::listen("127.0.0.1:0", echo);
  ASSERT_TRUE(server) << server.status().text();
  for (const std::string empty : {"\r\n", "\n", "\r\n\r\n"})
    EXPECT_TRUE(Client((*server)->address()).ask(empty + "GET /a").ends_with("path /a\n"));
}

TEST(GetServer, AWildcardAddressListensOnIpv4AndIpv6) {
  for (const char* everywhere : {"*:0", "[::]:0"}) {
    auto server = GetServer::listen(everywhere, echo);
    ASSERT_TRUE(server) << server.status().text();
    const std::string& at = (*server)->address();
    EXPECT_TRUE(Client(at).ask("GET /a").starts_with("HTTP/1.1 200 OK"));
    const int fd = ::socket(AF_INET6, SOCK_STREAM, 0);
    if (fd < 0) continue;  // a machine without IPv6
    sockaddr_in6 to{};
    to.sin6_family = AF_INET6;
    to.sin6_port = Client::port_of(at);
    to.sin6_addr = in6addr_loopback;
    const bool is_there = ::connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0;
    EXPECT_TRUE(is_there || at.starts_with("0.0.0.0")) << at;
    ::close(fd);
  }
}

TEST(GetServer, SaysWhyItCannotListen) {
  auto first = GetServer::listen("127.0.0.1:0", echo);
  ASSERT_TRUE(first);
  const auto taken = GetServer::listen((*first)->address(), echo);
  ASSERT_FALSE(taken);
  EXPECT_EQ(taken.status().text(),
            "cannot listen on " + (*first)->address() + ": Address already in use");
  for (const char* bad : {"127.0.0.1", "127.0.0.1:", "127.0.0.1:65536", "127.0.0.1:9x"})
    EXPECT_FALSE(GetServer::listen(bad, echo)) << bad;
}

// kHeaderBytesMax
TEST(GetServer, RejectsAnOversizedHeader) {
  auto server = GetServer::listen("127.0.0.1:0", echo);
  ASSERT_TRUE(server);
  Client client((*server)->address());
  client.send("GET / HTTP/1.1\r\nLong: " + std::string(17 << 10, 'x'));
  EXPECT_EQ(client.rest().find("200"), std::string::npos);
  EXPECT_TRUE(Client((*server)->address()).ask("GET /").starts_with("HTTP/1.1 200"));
}

// kConnectionsMax idle clients delay other clients until the request timeout expires.
TEST(GetServer, IdleClientsTimeOutAndOthersAreServed) {
  auto server = GetServer::listen("127.0.0.1:0", echo);
  ASSERT_TRUE(server);
  std::vector<std::unique_ptr<Client>> silent;
  for (int i = 0; i < 32; ++i) {
    silent.push_back(std::make_unique<Client>((*server)->address()));
    silent.back()->send("GET");
  }
  Client late((*server)->address());
  const auto begun = std::chrono::steady_clock::now();
  EXPECT_TRUE(late.ask("GET /late").ends_with("path /late\n"));
  EXPECT_GT(std::chrono::steady_clock::now() - begun, std::chrono::seconds(3));
  EXPECT_EQ(silent.front()->rest(), "");
}

TEST(GetServer, ShutsDownWhileAClientIsConnected) {
  auto server = GetServer::listen("127.0.0.1:0", echo);
  ASSERT_TRUE(server);
  Client client((*server)->address());
  client.send("GET / HT");
  server->reset();
  EXPECT_EQ(client.rest(), "");
}

}  // namespace
}  // namespace raftcs::http::TEST_FILE
