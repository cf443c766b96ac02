// typed_watch.hpp: a live query whose results are JSON text.
//
// The JSON form of a result depends on its type, which a deployment can change. So the description
// of the service is watched too.
//
// Threads: the one that runs the client's pump.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "raftcs.hpp"
#include "tools/common/methods.hpp"

namespace tools {

// One watch of raftcs_watch.h. No handler runs after its destruction. Throws raftcs::Error.
class PumpedWatch {
 public:
  using Handler = std::function<void(const raftcs::Event&)>;

  PumpedWatch(raftcs::Client& client, const std::string& service, std::string_view query,
              const raftcs::CallOptions& options, Handler handler);
  PumpedWatch(const PumpedWatch&) = delete;
  PumpedWatch& operator=(const PumpedWatch&) = delete;
  ~PumpedWatch();

  void request_next();  // does nothing while it waits

 private:
  raftcs::Client& client_;
  uint64_t number_ = 0, tag_ = 0;
  bool is_waiting_ = false;
};

class TypedWatch {
 public:
  // No handler may destroy the watch.
  struct Handlers {
    // Called once. Returns the result of encode_named_call, or nothing to give up.
    std::function<std::optional<std::string>(const ServiceMethod* method_or_null)> encode;
    std::function<void(const raftcs::Event&, const std::string& json)> on_result;
    // The event has a status or an app code, or else data that cannot be read.
    std::function<void(const raftcs::Event&)> on_error;
    // Optional. Gets each description, and returns false to end the results.
    std::function<bool(const ServiceDescription&)> continues_with{};
  };

  TypedWatch(raftcs::Client& client, std::string service, std::string method,
             raftcs::CallOptions options, Handlers handlers);

  // One result or error follows, which is the newest. Asking again before that does nothing.
  void request_next();

 private:
  void on_description(const raftcs::Event& event);
  void follow(const ServiceMethod* method);
  void on_reply(const raftcs::Event& event);
  void report_error(const raftcs::Event& event);

  raftcs::Client& client_;
  const std::string service_, method_;
  raftcs::CallOptions options_;
  const Handlers handlers_;
  std::optional<std::string> call_;
  ValueType result_type_;
  std::optional<size_t> last_hash_;  // of the last result, unless an error has followed it
  bool is_requested_ = false, may_repeat_ = false;
  PumpedWatch description_;
  std::optional<PumpedWatch> query_;
};

}  // namespace tools
