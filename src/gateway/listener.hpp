// listener.hpp: accepts connections and closes those that time out.
//
// Threads: the one that runs the loop.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

#include "gateway/connection.hpp"

namespace gateway {

class Listener {
 public:
  using Tls = std::shared_ptr<boost::asio::ssl::context>;

  // Throws tools::Failure when it cannot listen there. `tls`: none: plain connections.
  Listener(boost::asio::io_context& io, const boost::asio::ip::tcp::endpoint& at,
           Surroundings& surroundings, Tls tls);

  std::string address() const;                      // bound, with the real port
  void set_tls(Tls tls) { tls_ = std::move(tls); }  // for new connections
  // Stops accepting. Each connection closes after its current response.
  void stop();

 private:
  void accept();
  void watch_times();

  boost::asio::io_context& io_;
  boost::asio::basic_socket_acceptor<boost::asio::ip::tcp, boost::asio::io_context::executor_type>
      acceptor_;
  boost::asio::steady_timer again_, second_;
  Surroundings& around_;
  Tls tls_;
};

}  // namespace gateway
