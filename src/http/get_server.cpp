// get_server.cpp: see get_server.hpp.
#include "http/get_server.hpp"

#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <csignal>
#include <optional>
#include <thread>
#include <utility>

#include "sys/fork.hpp"
#include "sys/resolver.hpp"
#include "sys/signals.hpp"

namespace raftcs::http {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using asio::ip::tcp;
using Error = boost::system::error_code;

constexpr size_t kConnectionsMax = 32;
constexpr uint32_t kHeaderBytesMax = 16 << 10;
constexpr size_t kFirstReadBytes = 512;
constexpr std::chrono::seconds kRequestTime{5};
constexpr std::chrono::milliseconds kAcceptAgain{200};  // after an error, usually EMFILE

Status cannot_listen(const std::string& address, const std::string& why) {
  return {RAFTCS_ERR_IO, "cannot listen on " + address + ": " + why};
}

Result<tcp::endpoint> endpoint_at(const std::string& address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return cannot_listen(address, "HOST:PORT is expected");
  std::string host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  if (host.empty() || host == "*") host = "::";  // includes IPv4: see open()
  const std::string digits = address.substr(colon + 1);
  uint16_t port = 0;
  const auto [end, bad] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (digits != "*" && (bad != std::errc() || end != digits.data() + digits.size()))
    return cannot_listen(address, "no such port");
  auto found = sys::find_addresses(host);
  if (!found) return cannot_listen(address, found.status().text());
  Error error;
  const auto ip = asio::ip::make_address(found->empty() ? host : found->front(), error);
  if (error) return cannot_listen(address, error.message());
  return tcp::endpoint(ip, port);
}

// Asio would create sockets that child processes inherit. `fd` is the result of a system call.
template <class Socket>
Error adopt_socket(int fd, const tcp& protocol, Socket& socket) {
  if (fd < 0) return {errno, boost::system::system_category()};
  sys::close_in_children(fd);
  Error error;
  socket.assign(protocol, fd, error);
  if (error) ::close(fd);
  return error;
}

// One request and its response. It is destroyed when no operation on it is in flight.
class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(tcp::socket socket, const Handler& handler, std::shared_ptr<void> place)
      : stream_(std::move(socket)), handler_(handler), place_(std::move(place)) {
    parser_.header_limit(kHeaderBytesMax);
  }

  void begin() {
    stream_.expires_after(kRequestTime);
    skip_empty_lines();
  }

 private:
  // RFC 9112, section 2.2 allows them before a request, but Beast's parser does not.
  void skip_empty_lines() {
    const std::string_view received(static_cast<const char*>(buffer_.data().data()),
                                    buffer_.size());
    buffer_.consume(std::min(received.find_first_not_of("\r\n"), received.size()));
    if (buffer_.size() > 0) return read_header();
    stream_.async_read_some(buffer_.prepare(kFirstReadBytes),
                            [self = shared_from_this()](const Error& error, size_t size) {
                              self->buffer_.commit(size);
                              if (!error) self->skip_empty_lines();
                            });
  }

  void read_header() {
    beast::http::async_read_header(stream_, buffer_, parser_,
                                   [self = shared_from_this()](const Error& error, size_t) {
                                     if (!error) self->answer();
                                   });
  }

  void answer() {
    const auto& request = parser_.get();
    const auto method = request.method();
    const std::string_view target(request.target().data(), request.target().size());
    Answer answer;
    if (method == beast::http::verb::get || method == beast::http::verb::head)
      answer = handler_(target.substr(0, target.find('?')));
    else
      answer = {405, answer.type, "only GET is answered here\n"};
    response_.result(answer.status);
    response_.version(11);
    response_.keep_alive(false);
    response_.set(beast::http::field::content_type, answer.type);
    response_.set(beast::http::field::cache_control, "no-store");
    response_.set("X-Content-Type-Options", "nosniff");
    // A page may load data only from this server, whatever text was injected into it.
    response_.set("Content-Security-Policy",
                  "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; "
                  "connect-src 'self'; img-src data:");
    const size_t size = answer.body.size();
    if (method != beast::http::verb::head) response_.body() = std::move(answer.body);
    response_.content_length(size);
    beast::http::async_write(stream_, response_, [self = shared_from_this()](const Error&, size_t) {
      Error ignored;  // the client may be gone
      self->stream_.socket().shutdown(tcp::socket::shutdown_send, ignored);
    });
  }

  beast::tcp_stream stream_;
  beast::flat_buffer buffer_{size_t{2} * kHeaderBytesMax};
  beast::http::request_parser<beast::http::empty_body> parser_;
  beast::http::response<beast::http::string_body> response_;
  const Handler& handler_;
  std::shared_ptr<void> place_;
};

}  // namespace

class GetServer::Impl {
 public:
  explicit Impl(Handler handler) : handler_(std::move(handler)) {}
  ~Impl() {
    io_.stop();
    if (thread_.joinable()) thread_.join();
    is_ending_ = true;
    // shutdown() also stops the copies of the socket that children have inherited.
    if (acceptor_.is_open()) ::shutdown(acceptor_.native_handle(), SHUT_RDWR);
  }

  Status listen(const std::string& address) {
    RCS_ASSIGN(endpoint, endpoint_at(address));
    Error error;
    open(&endpoint, error);
    if (!error) acceptor_.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error) acceptor_.bind(endpoint, error);
    if (!error) acceptor_.listen(tcp::socket::max_listen_connections, error);
    if (!error) endpoint = acceptor_.local_endpoint(error);
    if (error) return cannot_listen(address, error.message());
    const std::string ip = endpoint.address().to_string();
    address_ =
        (endpoint.address().is_v6() ? "[" + ip + "]" : ip) + ":" + std::to_string(endpoint.port());
    accept();
    const sys::BlockedSignals blocked;
    thread_ = std::thread([this] { run(); });
    return Status::ok();
  }
  const std::string& address() const { return address_; }

 private:
  // The wildcard address covers both IPv4 and IPv6, if the machine has both.
  void open(tcp::endpoint* endpoint, Error& error) {
    error = open_acceptor(endpoint->protocol());
    if (endpoint->address() != asio::ip::address_v6::any()) return;
    if (!error) acceptor_.set_option(asio::ip::v6_only(false), error);
    if (!error) return;
    acceptor_.close(error);
    *endpoint = tcp::endpoint(tcp::v4(), endpoint->port());
    error = open_acceptor(endpoint->protocol());
  }
  Error open_acceptor(const tcp& protocol) {
    protocol_ = protocol;
    return adopt_socket(::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0),
                        protocol, acceptor_);
  }

  void run() {
    pthread_setname_np(pthread_self(), "rcs-http");
    for (;;) {
      try {
        io_.run();
        return;
      } catch (const std::exception&) {  // out of memory: only that exchange is lost
      }
    }
  }

  void accept() {
    if (open_ == kConnectionsMax) {  // left() resumes accepting
      waits_ = true;
      return;
    }
    acceptor_.async_wait(tcp::acceptor::wait_read, [this](Error error) {
      tcp::socket socket(io_);
      if (!error)
        error = adopt_socket(::accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC),
                             protocol_, socket);
      if (error == asio::error::would_block) return accept();
      if (error) {
        again_.expires_after(kAcceptAgain);
        return again_.async_wait([this](const Error& ended) {
          if (!ended) accept();
        });
      }
      ++open_;
      std::shared_ptr<void> place(this, [](void* self) { static_cast<Impl*>(self)->left(); });
      accept();
      std::make_shared<Exchange>(std::move(socket), handler_, std::move(place))->begin();
    });
  }
  void left() {
    --open_;
    if (std::exchange(waits_, false) && !is_ending_) accept();
  }

  const Handler handler_;
  std::string address_;
  tcp protocol_ = tcp::v4();
  size_t open_ = 0;
  bool waits_ = false, is_ending_ = false;
  // Destroyed before the members above, which pending exchanges use when they release their slot.
  asio::io_context io_{1};
  tcp::acceptor acceptor_{io_};
  asio::steady_timer again_{io_};
  std::thread thread_;
};

GetServer::GetServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
GetServer::~GetServer() = default;
const std::string& GetServer::address() const { return impl_->address(); }

Result<std::unique_ptr<GetServer>> GetServer::listen(const std::string& address, Handler handler) {
  auto impl = std::make_unique<Impl>(std::move(handler));
  RCS_TRY(impl->listen(address));
  return std::unique_ptr<GetServer>(new GetServer(std::move(impl)));
}

}  // namespace raftcs::http
