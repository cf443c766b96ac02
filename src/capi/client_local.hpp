// client_local.hpp: a local client's way to run queries on the calling thread.
//
// A client is local if it reads from a server of this process that has been asked for local
// clients. It finds the server by address, because bindings make their clients from settings.
//
// Threads: any.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "client/own_writes.hpp"
#include "client/runtime.hpp"
#include "server/reads/local_queries.hpp"

namespace raftcs::capi {

class LocalReader {
 public:
  static void offer(const std::string& address, const std::shared_ptr<server::LocalQueries>& node);
  // Null if the client is not local. Requires: options.own_writes is set.
  static std::unique_ptr<LocalReader> find(const client::SessionOptions& options);
  LocalReader(std::shared_ptr<server::LocalQueries> node, const CurveKey& key,
              std::shared_ptr<client::OwnWrites> own_writes)
      : node_(std::move(node)), key_(key), own_writes_(std::move(own_writes)) {}

  // Queries run here only once a session is open: that proves the client's key and cluster.
  void connected();
  void session_lost();
  void close();

  // nullopt: the query has to be sent.
  std::optional<server::LocalAnswer> run(client::Runtime& runtime, client::SessionHandle handle,
                                         const client::Engine::Call& call);

 private:
  SessionNum look_up_session(client::Runtime& runtime, client::SessionHandle handle);

  const std::shared_ptr<server::LocalQueries> node_;
  const CurveKey key_;
  const std::shared_ptr<client::OwnWrites> own_writes_;
  std::atomic<bool> has_session_{false}, is_closed_{false};
  std::atomic<uint64_t> session_{0};  // its number; 0: not known yet
  std::mutex mutex_;                  // orders a lookup of that against the loss of the session
  uint64_t losses_ = 0;
};

}  // namespace raftcs::capi
