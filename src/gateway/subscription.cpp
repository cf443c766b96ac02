// subscription.cpp: see subscription.hpp.
#include "gateway/subscription.hpp"

#include <boost/asio/post.hpp>
#include <utility>

#include "raftcs_kv.hpp"

namespace gateway {

namespace {

constexpr std::chrono::milliseconds kNextSession{500};

}  // namespace

// Lives until the library releases the client, because waiting for that would block the loop.
struct Subscription::Session {
  std::weak_ptr<Subscription> owner;
  std::optional<raftcs::Client> client;
};

void Subscription::begin(std::function<void()> wake) {
  wake_ = std::move(wake);
  start_session();
}

void Subscription::end() {
  is_over_ = true;
  wake_ = nullptr;
  end_session();
}

void Subscription::start_session() {
  if (is_over_ || session_ != nullptr) return;
  stream_.go_on();
  is_asking_ = false;
  session_ = std::make_shared<Session>();
  session_->owner = weak_from_this();
  const auto on_event = [&io = cluster_.io(), session = session_](const raftcs::Event& event) {
    if (event.kind() == RAFTCS_EVENT_CLOSED)  // not here: the client's own handler is running
      return boost::asio::post(io, [session] { session->client.reset(); });
    const auto owner = session->owner.lock();
    if (owner != nullptr && owner->session_ == session) owner->on_event(event);
  };
  session_->client.emplace(cluster_.config(), cluster_.pump(), on_event);
  session_->client->open();
  ask();
}

void Subscription::end_session() {
  if (session_ == nullptr) return;
  raftcs_client_close(session_->client->handle(), 0);
  session_.reset();
}

void Subscription::start_session_later() {
  end_session();
  auto timer = std::make_shared<boost::asio::steady_timer>(cluster_.io(), kNextSession);
  timer->async_wait([self = weak_from_this(), timer](const boost::system::error_code&) {
    if (const auto owner = self.lock()) owner->start_session();
  });
}

void Subscription::ask() {
  if (is_asking_ || session_ == nullptr) return;
  const std::optional<Message> message = stream_.next();
  if (!message) return;
  is_asking_ = true;
  const auto done = [session = session_](const raftcs::Event& event) {
    const auto owner = session->owner.lock();
    if (owner != nullptr && owner->session_ == session) owner->on_reply(reply_of(event));
  };
  const raftcs::CallOptions options{.user = user_};
  try {
    if (message->is_query)
      session_->client->query(service_, message->payload, done, options);
    else
      session_->client->submit(service_, message->payload, done, options);
  } catch (const raftcs::Error& error) {
    const std::string text(error.text());
    on_reply({.status = error.status(), .outcome = error.outcome(), .text = text});
  }
}

void Subscription::on_reply(const Reply& reply) {
  is_asking_ = false;
  if (reply.status != RAFTCS_OK) {
    const bool is_denied =
        reply.status == RAFTCS_ERR_PERMISSION_DENIED || reply.status == RAFTCS_ERR_SESSION_REJECTED;
    if (has_begun_ && !is_denied) return start_session_later();
    Reply refusal = reply;
    if (is_denied) refusal.status = RAFTCS_ERR_PERMISSION_DENIED;
    return refuse(failure(refusal, Repetition::harmless));
  }
  if (auto refused = stream_.answered(reply)) return refuse(std::move(*refused));
  has_begun_ = true;
  ask();
  tell();
}

void Subscription::refuse(Answer answer) {
  if (is_over_) return;
  refusal_ = std::move(answer);
  is_over_ = true;
  end_session();
  // The caller may be take(), or a loop over all streams, and a write can end any of them.
  boost::asio::post(cluster_.io(), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->tell();
  });
}

void Subscription::on_event(const raftcs::Event& event) {
  if (event.kind() == RAFTCS_EVENT_SESSION_LOST) return start_session_later();
  const auto change = raftcs::Kv::change(event);
  if (!change) return;
  if (change->kind == RAFTCS_KV_LOST) {
    stream_.go_on();
    return ask();
  }
  stream_.changed(event.data());
  if (stream_.is_behind()) {
    is_behind_ = true;
    end_session();
  }
  tell();
}

void Subscription::tell() {
  if (wake_) wake_();
}

std::string Subscription::take() {
  if (refusal_) return {};
  std::string events = stream_.take();
  if (std::exchange(is_behind_, false)) start_session();
  ask();  // resumes after the buffer was full
  return events;
}

}  // namespace gateway
