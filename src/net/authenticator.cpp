// authenticator.cpp: see authenticator.hpp.
#include "net/authenticator.hpp"

#include <pthread.h>
#include <signal.h>
#include <zmq.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "net/context.hpp"
#include "sys/signals.hpp"

namespace raftcs::net {
namespace {

constexpr const char* kAddress = "inproc://zeromq.zap.01";
constexpr size_t kKeyBytes = 32;
constexpr size_t kRefusedKeysMax = 16;

// The parts of a request.
enum Part : size_t { kVersion, kRequestId, kDomain, kPeer, kIdentity, kMechanism, kKey, kParts };

bool receive_request(void* socket, std::vector<Bytes>* parts) {
  parts->clear();
  bool more = true;
  while (more) {
    Bytes part;
    if (receive_part(socket, &part, &more) != Received::frame) return false;
    parts->push_back(std::move(part));
  }
  return true;
}

CurveKey key_in(const std::vector<Bytes>& parts) {
  CurveKey key;
  char text[CurveKey::kChars + 1];
  if (parts.size() == kParts && parts[kMechanism].view() == "CURVE" &&
      parts[kKey].size() == kKeyBytes &&
      zmq_z85_encode(text, parts[kKey].data(), kKeyBytes) != nullptr)
    CurveKey::parse(text, &key);
  return key;
}

}  // namespace

bool AllowedKeys::admits(const CurveKey& key) {
  std::lock_guard lock(mutex_);
  if (keys_.contains(key)) return true;
  auto refused = std::find_if(refused_.begin(), refused_.end(),
                              [&](const RefusedKey& each) { return each.key == key; });
  if (refused == refused_.end()) {
    if (refused_.size() < kRefusedKeysMax) refused_.push_back({key});
    refused = std::prev(refused_.end());
  }
  ++refused->times;
  has_refused_ = true;
  return false;
}

std::vector<RefusedKey> AllowedKeys::take_refused() {
  if (!has_refused_) return {};
  std::lock_guard lock(mutex_);
  has_refused_ = false;
  return std::exchange(refused_, {});
}

Result<std::unique_ptr<Authenticator>> Authenticator::start(void* context) {
  void* socket = zmq_socket(context, ZMQ_REP);
  if (socket == nullptr)
    return {RAFTCS_ERR_RESOURCE_LIMIT, "cannot create a ZeroMQ socket: " + zmq_error_text()};
  std::unique_ptr<Authenticator> self(new Authenticator(socket));  // closes the socket
  const int linger_ms = 0;
  zmq_setsockopt(socket, ZMQ_LINGER, &linger_ms, sizeof linger_ms);
  if (zmq_bind(socket, kAddress) != 0)
    return {RAFTCS_ERR_INTERNAL, "cannot start authentication: " + zmq_error_text()};
  RCS_TRY(self->stop_.status());
  const sys::BlockedSignals blocked;
  Status status;
  try {
    self->thread_ = std::thread([raw = self.get()] { raw->run(); });
    pthread_setname_np(self->thread_.native_handle(), "rcs-keys");
  } catch (const std::system_error&) {
    status = {RAFTCS_ERR_RESOURCE_LIMIT, "cannot start the authentication thread"};
  }
  RCS_TRY(status);
  return self;
}

Authenticator::~Authenticator() {
  if (thread_.joinable()) {
    stop_.wake();
    thread_.join();
  }
  zmq_close(socket_);
}

std::string Authenticator::add_domain(const std::shared_ptr<AllowedKeys>& keys) {
  std::lock_guard lock(mutex_);
  std::erase_if(domains_, [](const auto& domain) { return domain.second.expired(); });
  std::string name = "raftcs-" + std::to_string(++last_domain_);
  domains_[name] = keys;
  return name;
}

bool Authenticator::is_allowed(const std::string& domain, const CurveKey& key) {
  std::lock_guard lock(mutex_);
  const auto found = domains_.find(domain);
  const auto keys = found == domains_.end() ? nullptr : found->second.lock();
  return keys != nullptr && !key.is_none() && keys->admits(key);
}

void Authenticator::run() {
  int requests_fd = -1;
  size_t size = sizeof requests_fd;
  zmq_getsockopt(socket_, ZMQ_FD, &requests_fd, &size);
  Poller poller;
  while (true) {
    answer_all();  // also before the first sleep, and after each answer: see Poller
    poller.clear();
    poller.add(stop_.fd());
    poller.add(requests_fd);
    poller.wait(Mono::never());
    if (poller.readable(0)) return;
  }
}

void Authenticator::answer_all() {
  std::vector<Bytes> request;
  while (receive_request(socket_, &request)) {
    const CurveKey key = key_in(request);
    const bool is_good =
        request.size() > kDomain && is_allowed(std::string(request[kDomain].view()), key);
    const std::string user = key.text();
    const std::string_view answer[] = {
        "1.0",
        request.size() > kRequestId ? request[kRequestId].view() : std::string_view(),
        is_good ? "200" : "400",
        is_good ? "" : "this key is not allowed",
        is_good ? user : std::string_view(),
        ""};
    for (const std::string_view& part : answer)
      send_part(socket_, Bytes::borrow(part.data(), part.size()), &part != std::end(answer) - 1);
  }
}

}  // namespace raftcs::net
