// listener.cpp: see listener.hpp.
#include "gateway/listener.hpp"

#include <chrono>
#include <utility>

#include "tools/common/api.hpp"

namespace gateway {

namespace {

constexpr std::chrono::milliseconds kAcceptAgain{200};  // no descriptor is left, as a rule
constexpr std::chrono::seconds kLookEvery{1};

}  // namespace

Listener::Listener(boost::asio::io_context& io, const boost::asio::ip::tcp::endpoint& at,
                   Surroundings& surroundings, Tls tls)
    : io_(io), acceptor_(io), again_(io), second_(io), around_(surroundings), tls_(std::move(tls)) {
  Error error;
  acceptor_.open(at.protocol(), error);
  if (!error) acceptor_.set_option(boost::asio::socket_base::reuse_address(true), error);
  if (!error) acceptor_.bind(at, error);
  if (!error) acceptor_.listen(boost::asio::socket_base::max_listen_connections, error);
  if (error)
    throw tools::Failure(tools::kFailed, "cannot listen on " + at.address().to_string() + ":" +
                                             std::to_string(at.port()) + ": " + error.message());
  accept();
  watch_times();
}

std::string Listener::address() const {
  const auto at = acceptor_.local_endpoint();
  const std::string ip = at.address().to_string();
  return (at.address().is_v6() ? "[" + ip + "]" : ip) + ":" + std::to_string(at.port());
}

void Listener::accept() {
  acceptor_.async_accept(io_, [this](const Error& error, Socket socket) {
    if (!acceptor_.is_open()) return;
    if (error) {
      again_.expires_after(kAcceptAgain);
      return again_.async_wait([this](const Error& ended) {
        if (!ended) accept();
      });
    }
    Error ignored;
    socket.set_option(boost::asio::ip::tcp::no_delay(true), ignored);
    serve(std::move(socket), around_, tls_.get());
    accept();
  });
}

void Listener::watch_times() {
  second_.expires_after(kLookEvery);
  second_.async_wait([this](const Error& error) {
    if (error) return;
    around_.crowd.end_late(ConnectionLimiter::Clock::now());
    watch_times();
  });
}

void Listener::stop() {
  Error ignored;
  acceptor_.close(ignored);
  again_.cancel();
  around_.is_ending = true;
}

}  // namespace gateway
