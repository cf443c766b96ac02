// connection.cpp: see connection.hpp.
#include "gateway/connection.hpp"

#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/read_size.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "gateway/event_connection.hpp"

namespace gateway {

namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;

constexpr uint32_t kHeaderBytesMax = 16 << 10;
constexpr uint64_t kBodyBytesMax = 9 << 20;  // a value of 8 MiB in a command
constexpr std::chrono::seconds kIdleTime{60};
constexpr std::chrono::seconds kTransferTime{60};  // a body, or an answer
constexpr std::chrono::seconds kLastBytesTime{10};
constexpr size_t kPartBytes = 64 << 10;
constexpr size_t kKeptBufferBytesMax = 4 << 10;

std::string_view view(boost::beast::string_view text) { return {text.data(), text.size()}; }

Method method_of(http::verb verb) {
  switch (verb) {
    case http::verb::get:
      return Method::get;
    case http::verb::head:
      return Method::head;
    case http::verb::put:
      return Method::put;
    case http::verb::post:
      return Method::post;
    case http::verb::delete_:
      return Method::erase;
    default:
      return Method::other;
  }
}

void append_to_list(std::optional<std::string>& list, std::string_view value) {
  (list ? list->append(",") : list.emplace()).append(value);
}

// In an absolute-form target, the authority replaces the Host header (RFC 9112, section 3.2.2).
void split_absolute_target(Head& head) {
  for (const boost::beast::string_view scheme : {"http://", "https://"}) {
    const size_t size = std::min(scheme.size(), head.target.size());
    if (!boost::beast::iequals({head.target.data(), size}, scheme)) continue;
    head.target.remove_prefix(size);
    head.host = head.target.substr(0, head.target.find_first_of("/?"));
    head.target.remove_prefix(head.host.size());
  }
}

// Refuses ambiguous requests, and those whose body is not the plain and complete content.
std::optional<Answer> refuse_headers(const http::request_header<>& fields, bool is_chunked) {
  if (fields.count(http::field::host) > 1 || fields.count(http::field::authorization) > 1)
    return problem(400, "Host or Authorization is repeated. Send each header once.");
  for (const auto& field : fields) {
    if (field.name() == http::field::content_range)
      return problem(400, "Content-Range is not supported. Send the whole value.");
    if (field.name() == http::field::content_encoding && !field.value().empty() &&
        !boost::beast::iequals(field.value(), "identity"))
      return problem(415,
                     "Content-Encoding is not supported. Send the body uncompressed, or omit the "
                     "header to store the bytes as they are.");
    if (field.name() != http::field::transfer_encoding) continue;
    if (!is_chunked || fields.version() < 11)
      return problem(400,
                     "The length of the body is unknown. Send Content-Length or, with HTTP/1.1, "
                     "Transfer-Encoding: chunked.");
    if (!boost::beast::iequals(field.value(), "chunked"))
      return problem(501, "The only supported Transfer-Encoding is chunked.");
  }
  return std::nullopt;
}

template <class Fields>
Head head_of(const Fields& fields) {
  Head head;
  head.method = method_of(fields.method());
  head.target = view(fields.target());
  if (fields.version() < 11) head.host = "localhost";  // optional there; browsers always send it
  for (const auto& field : fields) {
    const std::string_view value = view(field.value());
    switch (field.name()) {
      case http::field::accept:
        head.accept = value;
        break;
      case http::field::authorization:
        head.authorization = value;
        break;
      case http::field::host:
        head.host = value;
        break;
      case http::field::origin:
        head.origin = value;
        break;
      case http::field::if_match:
        append_to_list(head.conditions.if_match, value);
        break;
      case http::field::if_none_match:
        append_to_list(head.conditions.if_none_match, value);
        break;
      default:  // By name, because each release of Beast knows more fields.
        if (boost::beast::iequals(field.name_string(), "Idempotency-Key")) {
          head.repeats_idempotency_key = head.idempotency_key.has_value();
          head.idempotency_key = value;
        } else if (boost::beast::iequals(field.name_string(), "Sec-Fetch-Site")) {
          head.fetch_site = value;
        } else if (boost::beast::iequals(field.name_string(), "Last-Event-ID")) {
          head.last_event_id = value;
        }
        break;
    }
  }
  split_absolute_target(head);
  return head;
}

// The kernel would otherwise queue megabytes of old results for a slow reader.
void limit_unsent_bytes(Socket& socket) {
  const int bytes = 4 << 10;
  (void)setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

Answer answer_to(const Error& error) {
  if (error == http::error::body_limit) return problem(413, "A body has at most 9 MiB.");
  if (error == http::error::header_limit || error == http::error::buffer_overflow)
    return problem(431, "The headers have more than 16 KiB.");
  return problem(400, "This is not an HTTP/1.1 request: " + error.message() + ".");
}

template <class Stream>
class Connection : public ConnectionLimiter::Member,
                   public std::enable_shared_from_this<Connection<Stream>> {
 public:
  Connection(std::unique_ptr<Stream> stream, Surroundings& surroundings)
      : stream_(std::move(stream)), around_(surroundings) {
    around_.crowd.join(*this);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() override {
    end_answering();
    around_.crowd.leave(*this);
  }

  void begin() {
    if constexpr (kIsTls<Stream>) {
      give_time(kTransferTime);
      stream_->async_handshake(boost::asio::ssl::stream_base::server,
                               [self = self()](const Error& error) {
                                 if (!error) self->read_head();
                               });
    } else {
      read_head();
    }
  }

  // Operations in flight fail, and release their references to this connection.
  void end() override {
    Error ignored;
    if (stream_ != nullptr) socket_of(*stream_).close(ignored);
  }

 private:
  std::shared_ptr<Connection> self() { return this->shared_from_this(); }
  bool is_open() { return stream_ != nullptr && socket_of(*stream_).is_open(); }
  void end_answering() {
    if (std::exchange(is_answering_, false)) --around_.answering;
  }
  void give_time(std::chrono::seconds time) {
    around_.crowd.set_deadline(*this, ConnectionLimiter::Clock::now() + time);
  }

  // ---- requests

  void read_head() {
    if (around_.is_ending) return close();
    parser_.emplace();
    parser_->header_limit(kHeaderBytesMax);
    parser_->body_limit(kBodyBytesMax);
    give_time(kIdleTime);
    skip_empty_lines();
  }

  // RFC 9112, section 2.2 allows them before a request, but Beast's parser does not.
  void skip_empty_lines() {
    const std::string_view received(static_cast<const char*>(buffer_.data().data()),
                                    buffer_.size());
    buffer_.consume(std::min(received.find_first_not_of("\r\n"), received.size()));
    if (buffer_.size() > 0) return parse_head();
    stream_->async_read_some(buffer_.prepare(boost::beast::read_size(buffer_, kHeaderBytesMax)),
                             [self = self()](const Error& error, size_t size) {
                               self->buffer_.commit(size);
                               if (!error && self->is_open()) self->skip_empty_lines();
                             });
  }

  void parse_head() {
    http::async_read_header(*stream_, buffer_, *parser_,
                            [self = self()](const Error& error, size_t) {
                              if (!error) return self->receive();
                              if (error == http::error::end_of_stream || !self->is_open()) return;
                              self->refuse(answer_to(error));
                            });
  }

  void receive() {
    // Close afterwards: a body of unknown length would be read as the next request.
    if (auto wrong = refuse_headers(parser_->get(), parser_->chunked()))
      return write(std::move(*wrong), false);
    auto received = around_.gateway.receive(head_of(parser_->get()));
    if (auto* refusal = std::get_if<Answer>(&received)) return refuse(std::move(*refusal));
    request_ = std::get<Accepted>(std::move(received));
    if (request_.route.is_stream()) return subscribe();
    if (parser_->is_done()) return run();
    give_time(kTransferTime);
    if (parser_->get().version() >= 11 &&
        boost::beast::iequals(parser_->get()[http::field::expect], "100-continue"))
      return ask_for_body();
    read_body();
  }

  void ask_for_body() {
    static constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
    asio::async_write(*stream_, asio::buffer(kContinue),
                      [self = self()](const Error& error, size_t) {
                        if (!error) self->read_body();
                      });
  }

  void read_body() {
    http::async_read_some(*stream_, buffer_, *parser_, [self = self()](const Error& error, size_t) {
      if (error) return self->is_open() ? self->refuse(answer_to(error)) : void();
      self->around_.crowd.set_bytes(*self, self->parser_->get().body().size());
      // Beast reads what fits into the buffer, or else 512 bytes. The buffer grows only with the
      // body, which counts towards the limit on all connections.
      const size_t part_bytes = std::min(self->parser_->get().body().size(), kPartBytes);
      if (!self->parser_->is_done()) {
        self->buffer_.reserve(part_bytes);
        return self->read_body();
      }
      if (self->buffer_.capacity() > kKeptBufferBytesMax) self->buffer_.shrink_to_fit();
      auto refused = self->around_.gateway.authorize(&self->request_);
      refused ? self->refuse(std::move(*refused)) : self->run();
    });
  }

  void run() {
    ++around_.answering;
    is_answering_ = true;
    // The cluster's answer has a time limit of its own.
    around_.crowd.set_deadline(*this, ConnectionLimiter::Clock::time_point::max());
    const std::string body = std::move(parser_->get().body());
    around_.gateway.run(request_, body, [self = self()](Answer answer) {
      self->write(std::move(answer), self->parser_->get().keep_alive());
    });
  }

  void subscribe() {
    auto made = around_.gateway.watch(request_);
    if (auto* refusal = std::get_if<Answer>(&made)) return refuse(std::move(*refusal));
    if (request_.route.action == Action::live_query) limit_unsent_bytes(socket_of(*stream_));
    std::make_shared<EventConnection<Stream>>(
        std::move(stream_), std::get<std::shared_ptr<EventSource>>(std::move(made)), around_.crowd)
        ->begin();
  }

  // ---- answers

  // An unread request body makes the connection unusable, so it is then closed.
  void refuse(Answer answer) {
    write(std::move(answer), parser_->is_done() && parser_->get().keep_alive());
  }

  void write(Answer answer, bool keeps) {
    if (!is_open()) return;
    answer_ = std::move(answer);
    keeps = keeps && !around_.is_ending;
    head_ = head_text(answer_, keeps);
    if (parser_->get().method() == http::verb::head) release_body();
    around_.crowd.set_bytes(*this, answer_.body.size());
    give_time(kTransferTime);
    const std::array parts{asio::buffer(std::as_const(head_)),
                           asio::buffer(std::as_const(answer_.body))};
    asio::async_write(*stream_, parts, [self = self(), keeps](const Error& error, size_t) {
      self->end_answering();
      if (error) return;
      self->release_body();
      self->around_.crowd.set_bytes(*self, 0);
      self->around_.crowd.served(*self);
      keeps ? self->read_head() : self->close();
    });
  }

  // clear() would keep the memory, which the limit on all connections no longer counts.
  void release_body() { std::string().swap(answer_.body); }

  void close() {
    give_time(kLastBytesTime);
    if constexpr (kIsTls<Stream>) {
      stream_->async_shutdown([self = self()](const Error&) { self->end(); });
    } else {
      Error ignored;
      stream_->shutdown(Socket::shutdown_send, ignored);
      head_.resize(kPartBytes);
      drop_rest();
    }
  }
  // Keep reading: closing while the client still sends could destroy the response.
  void drop_rest() {
    stream_->async_read_some(asio::buffer(head_), [self = self()](const Error& error, size_t) {
      if (!error) self->drop_rest();
    });
  }

  std::unique_ptr<Stream> stream_;
  Surroundings& around_;
  boost::beast::flat_buffer buffer_{size_t{4} * kHeaderBytesMax};
  std::optional<http::request_parser<http::string_body>> parser_;
  Accepted request_;
  Answer answer_;
  std::string head_;
  bool is_answering_ = false;
};

}  // namespace

void serve(Socket socket, Surroundings& surroundings, asio::ssl::context* tls) {
  if (tls == nullptr) {
    auto stream = std::make_unique<Socket>(std::move(socket));
    std::make_shared<Connection<Socket>>(std::move(stream), surroundings)->begin();
  } else {
    auto stream = std::make_unique<TlsStream>(std::move(socket), *tls);
    std::make_shared<Connection<TlsStream>>(std::move(stream), surroundings)->begin();
  }
}

}  // namespace gateway
