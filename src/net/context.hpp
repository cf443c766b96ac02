// context.hpp: the process's ZeroMQ context and the few ways raftcs touches sockets.
//
// All of <zmq.h> stays inside src/net. Sockets are plain RAII handles; frames arrive as
// Bytes that own their ZeroMQ message, and leave either copied (small) or shared (large),
// so a payload is never copied for the sake of the transport.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/curve_key.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "net/local_routes.hpp"

namespace raftcs::net {

class Authenticator;  // authenticator.hpp
struct KeyPair;       // credentials.hpp

// Peers have a context of their own, so that no number of clients or handshakes delays Raft.
enum class Users : uint8_t { clients, peers };

// The I/O threads for clients that a server starts by default. It leaves half of the cores to its
// other threads.
constexpr int server_io_threads(uint64_t cores) {
  return static_cast<int>(std::clamp<uint64_t>(cores / 2, 1, 4));
}

// A shared context; made with its first user, ended with its last. Its I/O threads block
// signals like every thread of the library.
class Context {
 public:
  // `io_threads`, from 1 to 64, applies only if the process has no context for these users yet.
  static Result<std::shared_ptr<Context>> get(Users users = Users::clients, int io_threads = 1);
  ~Context();
  void* handle() const { return handle_; }
  Users users() const { return users_; }
  int io_threads() const { return io_threads_; }
  // A mask for ZMQ_AFFINITY that selects one I/O thread, and each in turn.
  int64_t next_affinity();
  bool is_of_this_process() const;               // not so in a forked child
  uint64_t next_number() { return ++numbers_; }  // for names that only the process sees
  Result<Authenticator*> authenticator();        // made with its first user
  LocalRoutes& local_routes() { return local_routes_; }

 private:
  Context(void* handle, Users users, int io_threads);
  void* handle_;
  const Users users_;
  const int io_threads_;
  const int owner_;  // the process
  std::atomic<uint64_t> numbers_{0};
  std::atomic<uint64_t> affinities_{0};
  std::mutex authenticator_mutex_;
  std::unique_ptr<Authenticator> authenticator_;
  LocalRoutes local_routes_;
};

class Socket {
 public:
  Socket() = default;
  Socket(std::shared_ptr<Context> context, void* handle)
      : context_(std::move(context)), handle_(handle) {}
  Socket(Socket&& o) noexcept
      : context_(std::move(o.context_)),
        handle_(std::exchange(o.handle_, nullptr)),
        monitor_(std::move(o.monitor_)),
        line_(o.line_) {}
  Socket& operator=(Socket&& o) noexcept {
    close();
    context_ = std::move(o.context_);
    handle_ = std::exchange(o.handle_, nullptr);
    monitor_ = std::move(o.monitor_);
    line_ = o.line_;
    return *this;
  }
  ~Socket() { close(); }
  static Result<Socket> open(int type, Users users = Users::clients);
  Context& context() const { return *context_; }

  void* handle() const { return handle_; }
  void close();
  Status set(int option, int value);
  Status set64(int option, int64_t value);
  Status set_text(int option, const std::string& value);
  // CURVE, for the connections that follow: as the side that listens, whose visitors the domain
  // tells (authenticator.hpp), and as the one that connects.
  Status ask_for_keys(const KeyPair& own, const std::string& domain);
  Status prove(const KeyPair& own, const CurveKey& server);
  Status bind(const std::string& address);  // the sentence names the address
  Status connect(const std::string& address);
  std::string last_endpoint() const;
  // From now on these events (ZMQ_EVENT_...) of its connections are told by next_event(). Before
  // connect().
  Status watch_connections(int events);
  // Likewise: what becomes of the only connection of a socket (set_single_connection). After
  // ZMQ_EVENT_CONNECTED and ZMQ_EVENT_HANDSHAKE_SUCCEEDED each event means that it is gone.
  Status watch_connection();
  struct Event {
    int what = 0;   // ZMQ_EVENT_...
    int value = 0;  // what it is depends on the event
  };
  bool next_event(Event* out);  // false: none has come
  int monitor_fd() const { return monitor_->event_fd(); }
  struct Traffic {
    uint64_t received = 0, delivered = 0;  // bytes; delivered to the machine there
    bool has_more = false;                 // something waits to be delivered
    uint32_t quiet_ms = 0;                 // since the last bytes were received
  };
  // Of its connection. Requires that ZMQ_EVENT_CONNECTED is watched. When the connection is gone it
  // may be that of another one.
  Traffic traffic() const;
  Mono heard_at(Mono now) const;  // when its connection last received bytes; Mono(): never
  // Readable when the socket may have something (see Poller); -1 when closed.
  int event_fd() const;

 private:
  std::shared_ptr<Context> context_;
  void* handle_ = nullptr;
  std::unique_ptr<Socket> monitor_;
  int line_ = -1;  // the descriptor of its connection
};

// Frames up to this size are copied into the message: cheaper than an allocation for the share and
// a free callback on the I/O thread.
constexpr size_t kCopyBytesMax = 1024;

enum class Received { frame, nothing, failed };
// One part, without waiting. `more`: further parts of the same message follow. `from`: the key that
// its connection came with, none where no key was asked for. `descriptor`: of its connection.
Received receive_part(void* socket, Bytes* out, bool* more, CurveKey* from = nullptr,
                      int* descriptor = nullptr);
// Whether receive_part() may give something. If not, the descriptor tells of the next frame.
bool has_frame(void* socket);
enum class Sent { ok, full, unreachable, failed };
Sent send_part(void* socket, const Bytes& data, bool more);

// The options that every socket of raftcs shares: heartbeats, limits, no lingering.
Status set_common_options(Socket& socket, uint64_t frame_bytes_max, int linger_ms);

// For a socket that is given up with its connection. libzmq must not connect it anew, and is not
// told so: it would drop what has arrived and was not read.
Status set_single_connection(Socket& socket, int connect_timeout_ms);

std::string zmq_error_text();  // of the last failed call in this thread

}  // namespace raftcs::net
