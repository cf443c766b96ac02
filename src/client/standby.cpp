// standby.cpp: see standby.hpp.
#include "client/standby.hpp"

#include <sys/epoll.h>

#include <new>
#include <utility>

#include "base/check.hpp"

namespace raftcs::client {

Standby::Standby() : epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}

bool Standby::begin(const net::Poller& watched, Mono until, net::Poller* sleeper) {
  RCS_CHECK(watcher_ == Watcher::thread);
  if (epoll_.get() < 0 || caller_.fd() < 0) return false;
  try {
    in_set_.reserve(watched.size());
    sleeper->clear();
    sleeper->add(watched.fd(0));
    sleeper->add(epoll_.get());
  } catch (const std::bad_alloc&) {
    return false;
  }
  until_ = until;
  return fill(watched);
}

void Standby::end() {
  if (std::exchange(watcher_, Watcher::thread) == Watcher::caller) caller_.wake();
  empty();
}

bool Standby::take_over() {
  if (watcher_ == Watcher::thread) return false;
  watcher_ = Watcher::caller;
  empty();
  caller_.drain();
  return true;
}

bool Standby::watch(const net::Poller& watched, net::Poller* sleeper) const {
  try {
    sleeper->clear();
    sleeper->add(caller_.fd());
    for (size_t i = 1; i < watched.size(); ++i) sleeper->add(watched.fd(i));
  } catch (const std::bad_alloc&) {
    return false;
  }
  return true;
}

bool Standby::give_back(const net::Poller& watched, Mono deadline) {
  RCS_CHECK(watcher_ == Watcher::caller);
  return deadline >= until_ && watched.size() <= in_set_.capacity() && fill(watched);
}

bool Standby::fill(const net::Poller& watched) {
  for (size_t i = 1; i < watched.size(); ++i) {
    epoll_event event{};
    event.events = EPOLLIN;
    if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, watched.fd(i), &event) != 0) {
      empty();
      return false;
    }
    in_set_.push_back(watched.fd(i));
  }
  watcher_ = Watcher::epoll_set;
  return true;
}

void Standby::empty() {
  for (const int fd : in_set_) ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
  in_set_.clear();
}

}  // namespace raftcs::client
