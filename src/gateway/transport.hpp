// transport.hpp: the two kinds of connection that there are, for the templates that serve both.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <type_traits>

namespace gateway {

using Socket =
    boost::asio::basic_stream_socket<boost::asio::ip::tcp, boost::asio::io_context::executor_type>;
using TlsStream = boost::asio::ssl::stream<Socket>;
using Error = boost::system::error_code;

template <class Stream>
inline constexpr bool kIsTls = std::is_same_v<Stream, TlsStream>;

template <class Stream>
Socket& socket_of(Stream& stream) {
  if constexpr (kIsTls<Stream>)
    return stream.next_layer();
  else
    return stream;
}

}  // namespace gateway
