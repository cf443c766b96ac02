// lock_claim.hpp: releases the SQL write lock of a connection that will never release it itself.
//
// A driver sends the protocol's messages through a client of its choice. The library notes which
// client has carried a connection's request for the lock or for row ids. It sends `unlock` there
// when the connection is destroyed, when that client closes, or when the process exits.
//
// Threads: [any].
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

struct raftcs_client;

namespace raftcs::client {
class Runtime;
}

namespace raftcs::capi {

class ClientCore;

class LockClaim {
 public:
  LockClaim();
  ~LockClaim();  // does not wait
  LockClaim(const LockClaim&) = delete;
  LockClaim& operator=(const LockClaim&) = delete;

  const std::string& name() const { return name_; }  // a random id for the connection
  void settle();                                     // the connection has released everything

  static void note_command(const raftcs_client& client, const char* service,
                           std::string_view command);
  static void release_all_of(const ClientCore& core);

 private:
  struct Registry;
  static Registry* registry(bool create);
  static void release_at_exit();
  void release();  // requires the registry's lock

  Registry* const registry_;
  const std::string name_;
  std::atomic<bool> is_open_{false};
  // Guarded by the registry's lock.
  std::weak_ptr<ClientCore> core_;
  client::Runtime* runtime_ = nullptr;  // valid until that client closes
  std::string service_;
};

}  // namespace raftcs::capi
