// authenticator.hpp: decides for libzmq whether to accept a new connection's key.
//
// Each context has one handler (ZAP, ZeroMQ RFC 27), which must exist before its sockets, reply
// immediately and outlive them; so the context owns it. Sockets are identified by their domain. A
// decision lasts for the connection's lifetime: to detect a revoked key, check the key of each
// message (receive_part).
//
// Threads: one of its own, rcs-keys; all functions [any].
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/curve_key.hpp"
#include "base/result.hpp"
#include "net/poller.hpp"

namespace raftcs::net {

// A key whose connections were rejected.
struct RefusedKey {
  CurveKey key;
  uint64_t times = 0;
  bool is_peer = false;  // it was presented to the peer socket
};

class AllowedKeys {
 public:
  void set(std::set<CurveKey> keys) {
    std::lock_guard lock(mutex_);
    keys_ = std::move(keys);
  }
  // Records a rejected key for take_refused().
  bool admits(const CurveKey& key);
  // The keys rejected since the last call. Keys beyond kRefusedKeysMax count towards the last one.
  std::vector<RefusedKey> take_refused();

 private:
  std::mutex mutex_;
  std::set<CurveKey> keys_;
  std::vector<RefusedKey> refused_;
  std::atomic<bool> has_refused_{false};  // checked in each event-loop iteration
};

class Authenticator {
 public:
  static Result<std::unique_ptr<Authenticator>> start(void* context);
  ~Authenticator();
  Authenticator(const Authenticator&) = delete;
  Authenticator& operator=(const Authenticator&) = delete;

  // Returns a name for ZMQ_ZAP_DOMAIN. The domain expires when the last owner releases `keys`.
  std::string add_domain(const std::shared_ptr<AllowedKeys>& keys);

 private:
  explicit Authenticator(void* socket) : socket_(socket) {}
  void run();
  void answer_all();
  bool is_allowed(const std::string& domain, const CurveKey& key);

  void* const socket_;
  Waker stop_;
  std::mutex mutex_;
  std::map<std::string, std::weak_ptr<AllowedKeys>> domains_;
  uint64_t last_domain_ = 0;
  std::thread thread_;
};

}  // namespace raftcs::net
