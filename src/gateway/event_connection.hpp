// event_connection.hpp: a connection that has become a stream of events, until its reader leaves.
//
// Threads: the one that runs the loop.
#pragma once

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "gateway/connection_limiter.hpp"
#include "gateway/event_source.hpp"
#include "gateway/transport.hpp"

namespace gateway {

template <class Stream>
class EventConnection : public ConnectionLimiter::Member,
                        public std::enable_shared_from_this<EventConnection<Stream>> {
 public:
  EventConnection(std::unique_ptr<Stream> stream, std::shared_ptr<EventSource> subscription,
                  ConnectionLimiter& crowd)
      : stream_(std::move(stream)),
        subscription_(std::move(subscription)),
        crowd_(crowd),
        tick_(socket_of(*stream_).get_executor()) {
    crowd_.join(*this);
  }
  EventConnection(const EventConnection&) = delete;
  EventConnection& operator=(const EventConnection&) = delete;
  ~EventConnection() override {
    subscription_->end();
    crowd_.leave(*this);
  }

  void begin() {
    notice_end();
    wait_for_tick();
    subscription_->begin([weak = this->weak_from_this()] {
      if (const auto self = weak.lock()) self->write_events();
    });
  }

  void end() override {
    Error ignored;
    socket_of(*stream_).close(ignored);
    tick_.cancel();
    subscription_->end();
  }

 private:
  static constexpr std::chrono::seconds kTick{15};
  static constexpr std::chrono::seconds kReadingTime{60};  // for one part
  static constexpr std::string_view kHead =
      "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nCache-Control: no-store\r\n"
      "X-Accel-Buffering: no\r\nConnection: close\r\nDate: ";

  // A reader sends nothing more, so a completed read means that it has disconnected.
  void notice_end() {
    stream_->async_read_some(boost::asio::buffer(ignored_),
                             [self = this->shared_from_this()](const Error& error, size_t) {
                               error ? self->end() : self->notice_end();
                             });
  }

  void write_events() {
    if (is_writing_) return;
    if (subscription_->has_begun()) {
      std::string events = subscription_->take();
      if (!std::exchange(has_head_, true))
        events.insert(0, std::string(kHead).append(http_date()).append("\r\n\r\nretry: 1000\n\n"));
      if (!events.empty()) return write(std::move(events));
    }
    const std::optional<Answer>& refusal = subscription_->refusal();
    if (!refusal || std::exchange(is_refused_, true)) return;
    write(has_head_ ? problem_event(*refusal) : head_text(*refusal, false) + refusal->body);
  }

  void write(std::string text) {
    is_writing_ = true;
    text_ = std::move(text);
    crowd_.set_deadline(*this, ConnectionLimiter::Clock::now() + kReadingTime);
    crowd_.set_bytes(*this, text_.size());
    boost::asio::async_write(*stream_, boost::asio::buffer(text_),
                             [self = this->shared_from_this()](const Error& error, size_t) {
                               self->is_writing_ = false;
                               if (error || self->is_refused_) return self->end();
                               self->crowd_.set_deadline(
                                   *self, ConnectionLimiter::Clock::time_point::max());
                               std::string().swap(self->text_);  // clear() would keep the memory
                               self->crowd_.set_bytes(*self, 0);
                               self->crowd_.served(*self);
                               self->write_events();
                             });
  }

  // Heartbeats keep proxies from closing an idle stream, and detect readers that have vanished.
  void wait_for_tick() {
    tick_.expires_after(kTick);
    tick_.async_wait([weak = this->weak_from_this()](const Error& error) {
      const auto self = weak.lock();
      if (error || self == nullptr) return;
      if (!self->is_writing_ && self->has_head_) self->write(":\n\n");
      self->wait_for_tick();
    });
  }

  const std::unique_ptr<Stream> stream_;
  const std::shared_ptr<EventSource> subscription_;
  ConnectionLimiter& crowd_;
  boost::asio::steady_timer tick_;
  std::string text_;
  bool has_head_ = false, is_writing_ = false, is_refused_ = false;
  std::array<char, 256> ignored_{};
};

}  // namespace gateway
