// connections.hpp: the event loop and its TCP connections. It knows nothing of raftcs.
//
// A connection hands out one batch at a time: consecutive GETs, or consecutive other requests. The
// next follows once the replies are sent. That keeps replies in order, lets a GET see exactly the
// writes before it, and bounds the buffers.
#pragma once

#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <functional>
#include <memory>
#include <span>
#include <system_error>
#include <unordered_map>
#include <utility>

#include "resp.hpp"

inline int checked(int result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

struct Connection {
  int socket = -1;
  std::string input, output;
  std::string_view batch;  // the start of `input`; the connection lives at least until its answer
  size_t batch_requests = 0;
  uint32_t events = 0;  // of epoll, which reports each only once
  bool is_queued = false;
};
using Batches = std::vector<Connection*>;

class Connections {
 public:
  struct Work {
    Batches reads, writes;
  };

  Connections(const char* host, const char* port) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    std::unique_ptr<addrinfo, void (*)(addrinfo*)> address(nullptr, freeaddrinfo);
    if (const int code = getaddrinfo(host, port, &hints, std::out_ptr(address)))
      throw std::runtime_error(std::string(host) + ":" + port + ": " + gai_strerror(code));
    listener_ = checked(socket(address->ai_family, SOCK_STREAM | kSocketFlags, 0), "socket");
    const int on = 1;
    setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(listener_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);  // connections inherit it
    checked(bind(listener_, address->ai_addr, address->ai_addrlen), "bind");
    checked(listen(listener_, SOMAXCONN), "listen");
    watch(listener_, [this] { accept_all(); }, EPOLLIN | EPOLLET);
  }

  void watch(int descriptor, std::function<void()> on_readable, uint32_t events = EPOLLIN) {
    epoll_event event{events, {.fd = descriptor}};
    checked(epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event), "epoll_ctl");
    if (on_readable) watchers_[descriptor] = std::move(on_readable);
  }

  // One iteration of the loop. Each batch that it returns needs one call of answer or fail.
  Work wait() {
    epoll_event events[256];
    const int count = epoll_wait(epoll_, events, std::size(events), queue_.empty() ? -1 : 0);
    for (const epoll_event& event : std::span(events, static_cast<size_t>(std::max(count, 0)))) {
      if (const auto found = open_.find(event.data.fd); found != open_.end()) {
        found->second.events |= event.events;
        enqueue(found->second);
      } else {
        watchers_.at(event.data.fd)();
      }
    }
    Work work;
    for (Connection* connection : std::exchange(queue_, {})) {
      connection->is_queued = false;
      if (!connection->batch.empty() || advance(*connection, work)) continue;
      close(connection->socket);
      open_.erase(int{connection->socket});
    }
    return work;
  }

  // Requests of the batch that have no reply yet come again in the next one.
  void answer(Connection& connection, const resp::Replies& replies) {
    --unanswered_;
    connection.batch = {};
    connection.input.erase(0, replies.request_bytes);
    connection.output += replies.text;
    if (!flush(connection) || !connection.input.empty() || (connection.events & kReadable) != 0)
      enqueue(connection);
  }
  void fail(Connection& connection, const std::string& reason) {
    resp::Replies replies{"", connection.batch.size()};
    for (size_t i = 0; i < connection.batch_requests; ++i) replies.text += resp::error(reason);
    answer(connection, replies);
  }

  // After stop(), no further batch begins.
  void stop() { is_stopping_ = true; }
  bool has_stopped() const { return is_stopping_ && unanswered_ == 0; }

 private:
  static constexpr size_t kConnectionsMax = 512;
  static constexpr size_t kBatchBytesMax = 1 << 20;  // the default of limits.payload_bytes
  static constexpr int kSocketFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;
  static constexpr uint32_t kReadable = EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR;
  enum class Kind { kRead, kWrite, kPing };

  void accept_all() {
    for (int socket; (socket = accept4(listener_, nullptr, nullptr, kSocketFlags)) >= 0;) {
      if (open_.size() == kConnectionsMax) {
        close(socket);
        continue;
      }
      open_[socket].socket = socket;
      watch(socket, nullptr, EPOLLIN | EPOLLRDHUP | EPOLLOUT | EPOLLET);
    }
  }
  void enqueue(Connection& connection) {
    if (!std::exchange(connection.is_queued, true)) queue_.push_back(&connection);
  }

  // These return false if the connection is to be closed.
  bool advance(Connection& c, Work& work) {
    if (!flush(c)) return false;
    if (!c.output.empty() || is_stopping_) return true;
    resp::Parsed parsed = begin_batch(c, work);
    if (parsed == resp::Parsed::kIncomplete && (c.events & kReadable) != 0) {
      if (!receive(c)) return false;
      parsed = begin_batch(c, work);
    }
    if (parsed == resp::Parsed::kIncomplete && (c.events & kReadable) != 0) enqueue(c);
    if (parsed != resp::Parsed::kMalformed) return true;
    c.output = resp::error("ERR Protocol error, or a request above 1 MiB or 1,024 words");
    flush(c);
    return false;
  }
  static bool receive(Connection& c) {
    char buffer[16 << 10];
    const ssize_t size = recv(c.socket, buffer, sizeof buffer, 0);
    if (size < std::ssize(buffer)) c.events &= ~uint32_t{EPOLLIN};
    if (size > 0) c.input.append(buffer, static_cast<size_t>(size));
    return size > 0 || (size < 0 && errno == EAGAIN);
  }
  static bool flush(Connection& c) {
    if (c.output.empty()) return true;
    const ssize_t size = send(c.socket, c.output.data(), c.output.size(), MSG_NOSIGNAL);
    if (size > 0) c.output.erase(0, static_cast<size_t>(size));
    return size >= 0 || errno == EAGAIN;
  }

  resp::Parsed begin_batch(Connection& c, Work& work) {
    const std::string_view window = std::string_view(c.input).substr(0, kBatchBytesMax);
    std::string_view rest = window;
    const resp::Parsed first = resp::take_request(rest, words_);
    if (first != resp::Parsed::kComplete)
      return window.size() == kBatchBytesMax ? resp::Parsed::kMalformed : first;
    const Kind kind = kind_of(words_);
    c.batch_requests = 0;
    do {
      c.batch = window.substr(0, window.size() - rest.size());
      ++c.batch_requests;
    } while (kind != Kind::kPing && resp::take_request(rest, words_) == resp::Parsed::kComplete &&
             kind_of(words_) == kind);
    ++unanswered_;
    if (kind == Kind::kPing)
      answer(c, {"+PONG\r\n", c.batch.size()});
    else
      (kind == Kind::kRead ? work.reads : work.writes).push_back(&c);
    return first;
  }
  static Kind kind_of(const resp::Words& words) {
    if (resp::is_get(words)) return Kind::kRead;
    return words.size() == 1 && resp::is(words[0], "PING") ? Kind::kPing : Kind::kWrite;
  }

  int epoll_ = checked(epoll_create1(EPOLL_CLOEXEC), "epoll_create1");
  int listener_ = -1;
  std::unordered_map<int, std::function<void()>> watchers_;
  std::unordered_map<int, Connection> open_;
  Batches queue_;  // the connections that can make progress
  resp::Words words_;
  size_t unanswered_ = 0;
  bool is_stopping_ = false;
};
