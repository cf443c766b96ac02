// world.cpp: see world.hpp.
#include "tests/unit/client_shortage/world.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <new>
#include <utility>

#include "wire/codec.hpp"

namespace {

raftcs::client::shortage::Failures planned;
uint64_t allocations = 0;
bool is_in_client = false;

// Returns false if memory ran out.
template <class F>
bool in_client(F&& f) {
  bool is_done = true;
  is_in_client = true;
  try {
    f();
  } catch (const std::bad_alloc&) {
    is_done = false;
  }
  is_in_client = false;
  return is_done;
}

}  // namespace

void* operator new(size_t size) {
  const bool fails =
      is_in_client && ++allocations >= planned.first && allocations < planned.first + planned.count;
  void* piece = fails ? nullptr : std::malloc(size != 0 ? size : 1);
  if (piece == nullptr) throw std::bad_alloc();
  return piece;
}
void operator delete(void* piece) noexcept { std::free(piece); }
void operator delete(void* piece, size_t /*size*/) noexcept { std::free(piece); }

namespace raftcs::client::shortage {
namespace {

constexpr uint64_t kTimeoutMs = 9'000;
constexpr int kTurnsMax = 100'000;

Uuid uuid_of(size_t number) {
  Uuid id;
  id.bytes.fill(static_cast<uint8_t>(number + 1));
  return id;
}

wire::Topology topology() {
  const std::string address = "tcp://the-only-server:1";
  return {{NodeId(1), address}, {{NodeId(1), address}}};
}

}  // namespace

// --- the server -----------------------------------------------------------------------------

Server::Messages Server::answer(const wire::ClientMessage& message) {
  return std::visit([this](const auto& m) { return on(m); }, message);
}

void Server::expire_sessions() {
  for (Session& session : sessions_) session.is_over = true;
}

Server::Messages Server::on(const wire::Hello& /*m*/) {
  wire::Welcome w;
  w.version = w.version_min = w.version_max = 1;
  w.cluster = uuid_of(200);
  w.node = NodeId(1);
  w.leader = topology().leader;
  w.members = topology().members;
  w.payload_bytes_max = kPayloadBytesMax;
  w.requests_max = 1'000;
  w.session_timeout_ms_min = 1;
  w.session_timeout_ms_max = kTimeoutMs;
  return {w};
}

Server::Messages Server::bind(wire::Channel channel, size_t session, uint64_t received,
                              wire::ServerMessage news) {
  bound_[channel] = session;
  Messages all{std::move(news)};
  for (uint64_t id = received + 1; id <= kPushes; ++id)
    all.emplace_back(wire::Push{channel, PushId(id), Bytes::copy("push"), 0});
  return all;
}

Server::Messages Server::on(const wire::CreateSession& m) {
  if (sessions_.empty() || sessions_.back().proof != m.proof)
    sessions_.push_back({m.proof, false, {}});
  const size_t session = sessions_.size() - 1;
  return bind(m.channel, session, 0,
              wire::SessionCreated{m.channel, m.nonce, uuid_of(session), kTimeoutMs});
}

Server::Messages Server::on(const wire::ContinueSession& m) {
  const size_t session = m.session.bytes[0] - 1U;
  if (sessions_.at(session).is_over)
    return {
        wire::SessionRejected{m.channel, m.nonce, wire::RejectReason::session_expired, {}, 0, {}}};
  return bind(m.channel, session, m.received_push.value,
              wire::SessionContinued{m.channel, m.nonce, kTimeoutMs, RequestId()});
}

Server::Messages Server::on(const wire::CloseSession& m) {
  ++closed_sessions;
  sessions_.at(bound_.at(m.channel)).is_over = true;
  return {wire::SessionClosed{m.channel, wire::CloseReason::closed, {}}};
}

Server::Messages Server::on(const wire::KeepAlive& m) {
  return {wire::KeepAliveReply{m.channel, m.timestamp}};
}

Server::Messages Server::on(const wire::Request& m) {
  Session& session = sessions_.at(bound_.at(m.channel));
  const std::string payload = m.payload.str();
  if (session.is_over) return {wire::SessionClosed{m.channel, wire::CloseReason::expired, {}}};
  if (payload.starts_with(kRefused))
    return {
        wire::RequestError{m.channel, m.id, RAFTCS_ERR_NOT_FOUND, 0, "no service has this name"}};
  if (session.applied.insert(m.id).second) ++runs[payload];
  if (payload.starts_with(kIgnored)) return {};
  return {wire::Response{m.channel, m.id, 0, m.payload, Index(1)}};
}

Server::Messages Server::on(const wire::Query& m) {
  if (m.payload.str().starts_with(kIgnored)) return {};
  return {wire::QueryResponse{m.channel, m.correlation, RAFTCS_OK, 0, m.payload, Index(1), {}, 0}};
}

Server::Messages Server::on(const wire::Admin& m) {
  ++runs[m.args];
  if (m.args.starts_with(kIgnored)) return {};
  return {wire::AdminReply{m.correlation, RAFTCS_OK, {}, m.args, {}}};
}

Server::Messages Server::on(const wire::TopologyRequest& /*m*/) { return {topology()}; }

// --- the program ----------------------------------------------------------------------------

World::World(const Failures& failures) {
  planned = failures;
  allocations = 0;
}

bool World::has_failed() const { return allocations >= planned.first; }
void World::end_shortage() { planned.count = 0; }

template <class F>
void World::until_done(F&& f) {
  while (!in_client(f)) {
  }
}

void World::add(const SessionOptions& options) { session_ = runner_.add(options, nullptr); }

void World::post(QueuedCall::Kind kind, bool keep) {
  QueuedCall& c = inbox_.emplace_back();
  c.kind = kind;
  c.keep = keep;
  c.call.session = session_;
}

void World::call(Engine::Call::Kind kind, const std::string& payload, DurationNs timeout_ns) {
  post(QueuedCall::Kind::call);
  Engine::Call& call = inbox_.back().call;
  call.kind = kind;
  call.op_id = payloads.size() + 1;
  call.service = "a service with a long name";
  call.payload = Bytes::copy(payload);
  if (timeout_ns != 0) call.deadline = now_ + timeout_ns;
  payloads[call.op_id] = payload;
}

void World::cancel_last() {
  until_done([this] { runner_.engine().cancel(session_, payloads.size(), now_); });
}

Bytes World::export_session() {
  Bytes token;
  until_done([&] {
    if (auto made = runner_.engine().export_session(session_)) token = *made;
  });
  return token;
}

Status World::resume(const Bytes& token) {
  Status status;
  until_done([&] { status = runner_.engine().resume(session_, token, now_); });
  return status;
}

// --- the event loop, as in runtime.cpp --------------------------------------------------------

void World::cut_links() {
  inputs_.clear();
  for (const LinkId link : links) inputs_.push_back({link, {}});
}

bool World::turn() {
  Engine& engine = runner_.engine();
  Effects effects;
  const bool is_done = in_client([&] {
    runner_.address(&deliveries_);
    runner_.run(now_);
    runner_.take(&inbox_);
    runner_.run(now_);
    for (const Input& in : inputs_) {
      if (in.frame.empty())
        engine.link_down(in.link, now_);
      else
        engine.receive(in.link, in.frame, now_);
    }
    if (engine.next_deadline() <= now_) engine.tick(now_);
    effects = engine.take_effects(now_);
    runner_.collect(&effects.events);
    runner_.address(&deliveries_);
  });
  if (!is_done) {
    cut_links();
    return false;
  }
  for (const Input& in : std::exchange(inputs_, {}))
    if (in.frame.empty()) links.erase(in.link);
  carry_out(effects);
  for (Delivery& each : std::exchange(deliveries_, {})) events.push_back(std::move(each.event));
  return true;
}

void World::carry_out(const Effects& effects) {
  for (const Effects::Open& open : effects.open) links.insert(open.link);
  for (const Effects::Send& send : effects.send) {
    if (!links.contains(send.link)) {
      inputs_.push_back({send.link, {}});
      continue;
    }
    wire::DecodeError error;
    wire::ClientSink messages;
    ASSERT_TRUE(wire::decode_client_frame(send.frame, {}, &messages, &error)) << error.text;
    wire::FrameBuilder answers;
    for (const wire::ClientMessage& message : messages)
      for (const wire::ServerMessage& answer : server.answer(message)) answers.add(answer);
    for (Bytes& frame : answers.take()) inputs_.push_back({send.link, std::move(frame)});
  }
  for (const LinkId link : effects.close) links.erase(link);
}

void World::run(DurationNs duration) {
  const Mono end = now_ + duration;
  for (int turns = 0; turns < kTurnsMax; ++turns) {
    if (!turn() || !inputs_.empty()) continue;
    if (now_ == end) return;
    now_ = std::clamp(runner_.engine().next_deadline(), now_, end);
  }
  FAIL() << "the client never rests";
}

}  // namespace raftcs::client::shortage
