// declared_calls.hpp: adapts one client's calls to a service that runs another version of its code.
//
// See docs/extend/changing-methods.md. A call is sent as it is. Only a reply that does not fit the
// client's declaration is held back, while the operation continues with a further request:
//
//   sent ──wrong arguments──▶ refused ──the description, if the call can fit──▶ resent
//     └──an ambiguous result──▶ unread ◀──an ambiguous result─────────────────────┘
//
// The description comes from where the call has run. For a command that is the leader, whose code
// may differ from that of the member that answers the client's queries.
//
// An operation always has exactly one request in the engine, under its own id and deadline. So
// timeouts, cancelling and closing end it as any other.
//
// Pure logic. The caller serializes all functions but is_idle().
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "client/engine.hpp"

namespace raftcs::capi {

struct Declared {
  const char* text = nullptr;  // of the method; null if there is nothing to adapt
  bool is_blocking = false;    // later commands are concurrent with this one, and may pass it
};

class DeclaredCalls {
 public:
  using Call = client::Engine::Call;
  struct KnownMethod;

  class Sender {
   public:
    virtual ~Sender() = default;
    virtual bool send(const Call& call) = 0;  // false: the client is closing
    virtual void discard(const client::Event& reply) = 0;
  };

  explicit DeclaredCalls(uint64_t payload_bytes_max) : payload_bytes_max_(payload_bytes_max) {}

  // As the declaration of the query "$methods", this asks for the code that runs commands.
  static constexpr const char* kOfCommands = "command";
  static bool describes_commands(std::string_view query, const char* declaration);

  // Only a method with defaults, records or former names needs its declaration.
  static const char* if_adaptable(const char* declaration);
  // Null if the declaration is invalid.
  std::shared_ptr<KnownMethod> method_of(const Call& call, std::string_view declaration);
  // Whether a reply can be given out as it is. Any thread may ask.
  static bool fits(const KnownMethod& method, int32_t app_code, std::string_view reply);

  // For each operation of the client, before it is sent. It may change the payload.
  void begin(Call* call, const Declared& declared);
  void forget(uint64_t op_id);  // it was not sent after all
  // A token lists these commands, their session is lost, or the program has cancelled the last.
  void never_resend_through(uint64_t op_id);

  bool is_idle() const { return count_.load(std::memory_order_relaxed) == 0; }
  // True: the operation has ended with `event`, which may have changed. Never throws.
  bool finish(client::Event* event, Sender& sender);

 private:
  enum class Stage : uint8_t { sent, refused, resent, unread };
  struct Operation {
    std::shared_ptr<KnownMethod> method;
    Call call;  // as the program gave it
    bool is_blocking = false;
    Stage stage = Stage::sent;
    bool has_declaration = false;  // in its first request
    client::Event held{};          // in the stages refused and unread

    bool is_command() const { return call.kind == Call::Kind::submit; }
  };
  using MethodKey = std::pair<std::string_view, std::string_view>;  // service and declaration
  struct MethodHash {
    size_t operator()(const MethodKey& key) const;
  };

  // Each returns true if the operation has ended, with `op.held`.
  bool on_reply(Operation& op, Sender& sender);
  bool on_description(Operation& op, const client::Event& description, Sender& sender);
  bool resend(Operation& op, Bytes payload, Sender& sender);

  void leave_stage(const Operation& op);
  void enter_stage(Operation& op, Stage stage);

  const uint64_t payload_bytes_max_;
  std::unordered_map<MethodKey, std::shared_ptr<KnownMethod>, MethodHash> methods_;
  std::unordered_map<uint64_t, Operation> operations_;
  std::atomic<size_t> count_{0};

  // Commands take effect in the order of their ids, so a resent one must not follow a later one.
  uint64_t last_effective_ = 0;  // the latest command that is neither in `sent` nor in `refused`
  size_t sent_commands_ = 0;
  std::set<uint64_t> refused_commands_;
  uint64_t final_through_ = 0;  // see never_resend_through()
};

}  // namespace raftcs::capi
