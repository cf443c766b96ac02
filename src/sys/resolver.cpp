// resolver.cpp: getaddrinfo on detached threads.
#include "sys/resolver.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>

#include "sys/signals.hpp"

namespace raftcs::sys {
namespace {

constexpr size_t kThreadsMax = 32;  // further names wait for a free thread

std::string text_of(int error) {
  return error == EAI_SYSTEM ? std::generic_category().message(errno) : ::gai_strerror(error);
}

std::string number_of(const sockaddr* address, socklen_t size) {
  char text[NI_MAXHOST];
  const int error = ::getnameinfo(address, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
  return error == 0 ? text : std::string();
}

}  // namespace

Result<Addresses> find_addresses(const std::string& host) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &wanted, &list); error != 0)
    return {RAFTCS_ERR_UNREACHABLE, text_of(error)};
  Addresses found;
  for (const addrinfo* each = list; each != nullptr; each = each->ai_next) {
    const std::string address = number_of(each->ai_addr, each->ai_addrlen);
    if (!address.empty() && std::find(found.begin(), found.end(), address) == found.end())
      found.push_back(address);
  }
  ::freeaddrinfo(list);
  return found;
}

Addresses own_addresses() {
  Addresses v4, v6;
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return {};
  for (const ifaddrs* each = list; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || !(each->ifa_flags & IFF_UP) || each->ifa_flags & IFF_LOOPBACK)
      continue;
    if (each->ifa_addr->sa_family == AF_INET)
      v4.push_back(number_of(each->ifa_addr, sizeof(sockaddr_in)));
    if (each->ifa_addr->sa_family == AF_INET6 &&
        !IN6_IS_ADDR_LINKLOCAL(&reinterpret_cast<const sockaddr_in6*>(each->ifa_addr)->sin6_addr))
      v6.push_back(number_of(each->ifa_addr, sizeof(sockaddr_in6)));
  }
  ::freeifaddrs(list);
  v4.insert(v4.end(), v6.begin(), v6.end());
  return v4;
}

bool is_own_address(const std::string& address) {
  addrinfo wanted{};
  wanted.ai_flags = AI_NUMERICHOST;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* one = nullptr;
  if (::getaddrinfo(address.c_str(), nullptr, &wanted, &one) != 0) return false;
  const int fd = ::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_own = fd >= 0 && ::bind(fd, one->ai_addr, one->ai_addrlen) == 0;
  if (fd >= 0) ::close(fd);
  ::freeaddrinfo(one);
  return is_own;
}

bool is_loopback(const std::string& address) {
  in_addr v4;
  if (::inet_pton(AF_INET, address.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
  return address == "::1";
}

struct Resolver::Shared {
  std::mutex mutex;
  std::function<void()> wake;  // empty once the Resolver is destroyed
  Find find;
  std::deque<std::string> waiting;
  size_t threads = 0;
  std::vector<Found> found;

  // Resolves the queued names until the queue is empty.
  static void run(const std::shared_ptr<Shared>& self) {
    std::unique_lock hold(self->mutex);
    while (!self->waiting.empty() && self->wake) {
      const std::string host = std::move(self->waiting.front());
      self->waiting.pop_front();
      hold.unlock();
      Result<Addresses> addresses = self->find(host);
      hold.lock();
      self->found.push_back({host, std::move(addresses)});
      if (self->wake) self->wake();
    }
    --self->threads;
  }
};

Resolver::Resolver(std::function<void()> wake, Find find) : shared_(new Shared) {
  shared_->wake = std::move(wake);
  shared_->find = find;
}

Resolver::~Resolver() {
  std::lock_guard hold(shared_->mutex);
  shared_->wake = nullptr;
}

void Resolver::ask(const std::string& host) {
  std::lock_guard hold(shared_->mutex);
  shared_->waiting.push_back(host);
  if (shared_->threads >= kThreadsMax) return;
  const BlockedSignals blocked;
  try {
    std::thread thread([self = shared_] { Shared::run(self); });
    ::pthread_setname_np(thread.native_handle(), "rcs-names");
    thread.detach();
    ++shared_->threads;
  } catch (const std::system_error& error) {
    if (shared_->threads == 0) {
      shared_->waiting.pop_back();
      shared_->found.push_back(
          {host, Status(RAFTCS_ERR_RESOURCE_LIMIT,
                        std::string("no thread can be started for it: ") + error.what())});
      shared_->wake();
    }
  }
}

std::vector<Resolver::Found> Resolver::take() {
  std::lock_guard hold(shared_->mutex);
  return std::exchange(shared_->found, {});
}

}  // namespace raftcs::sys
