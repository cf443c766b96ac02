// server.hpp: a node of a cluster inside this process: threads, sockets and disk around
// the pure node (node.hpp).
//
// start() gives back when the node's sockets are bound and its threads run; begin_stop()
// hands leadership over, tells clients and stops; join() waits. Errors of the environment
// never end the process: the node stops taking part and says why in info().health and to
// the observer.
//
// Threads: all functions [any]. The observer is called from the node's threads, must not
// block and must not call back except info().
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "plugin/embedded_type.hpp"
#include "server/core/info.hpp"
#include "server/core/options.hpp"

namespace raftcs::server {

// Accompanies NOT_LEADER when a local admin call did nothing because its verb needs the leader.
constexpr char kNeedsLeaderJson[] = R"({"needs_leader":true})";

class ChangeReader;
class LocalQueries;
struct ChangeFilter;

class Observer {
 public:
  virtual ~Observer() = default;
  virtual void state_changed(const std::string& json) = 0;
  virtual void leads_in(Term term) = 0;  // after each iteration; 0: it does not lead
  virtual void log(int level, const std::string& line) = 0;
  // The last call. It is in the node's check scope, so current_check_status() is the node's.
  virtual void stopped() = 0;
};

class Server {
 public:
  static Result<std::unique_ptr<Server>> start(const Options& options,
                                               const std::vector<plugin::EmbeddedType>& types,
                                               Observer* observer);
  virtual ~Server() = default;  // stops and joins
  virtual void begin_stop() = 0;
  virtual void join() = 0;
  virtual Info info() const = 0;
  virtual std::shared_ptr<LocalQueries> local_queries() const = 0;
  // The same, for LocalQueries::read. Hold it during the call, and the observer even longer: a read
  // keeps its instance alive. Null if the program has registered no type that can be read.
  virtual std::shared_ptr<LocalQueries> direct_reads() const = 0;
  // These three wait for the current iteration of the event loop, which calls the reader.
  virtual void watch_tables(std::shared_ptr<ChangeReader> reader, const ChangeFilter& filter) = 0;
  virtual void unwatch_tables(const ChangeReader* reader) = 0;
  virtual bool is_deterministic(const std::string& service) = 0;  // false if it is not known yet
  virtual void wake() = 0;                                        // causes an iteration
  // Reads keys and the allow list again, as reload_security() does. One call at a time.
  virtual Status reload() = 0;
  virtual void admin(const std::string& verb, const std::string& args_json,
                     std::function<void(AdminResult)> done) = 0;
};

}  // namespace raftcs::server
