// monitor.hpp: serves metrics, probes and the status page over HTTP.
//
// Requests read a copy that the core publishes a few times a second, so they never delay commands.
// The port opens before the log is read, which may take minutes; meanwhile the node is live but not
// ready.
//
//   /metrics   for Prometheus           /healthz   200, or 503 with the reason: is it alive?
//   /          the page                 /readyz    likewise: is it ready?
//   /state     what the page shows, as JSON
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "http/get_server.hpp"
#include "server/monitor/history.hpp"
#include "server/monitor/probes.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

class Monitor {
 public:
  // `files` must outlive the monitor.
  static Result<std::unique_ptr<Monitor>> listen(const Options& options, sys::FileSystem& files);
  const std::string& address() const { return http_->address(); }

  // The core thread calls these.
  Mono next() const { return next_; }
  void publish(Facts&& facts);
  void stopped();

 private:
  Monitor(const Options& options, sys::FileSystem& files);
  http::Answer answer(std::string_view path);

  const std::string data_dir_;
  sys::FileSystem& files_;
  Mono next_;  // used only by the core thread

  std::mutex mutex_;
  std::shared_ptr<const Facts> facts_;
  History history_;
  Phase phase_ = Phase::starting;
  std::unique_ptr<http::GetServer> http_;  // declared last: its thread reads the other members
};

}  // namespace raftcs::server
