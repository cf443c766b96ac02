// connector.hpp: establishes connections: runs the socket calls and lookups that a Dialer requests.
//
// Each candidate address has its own socket; the one that completes the handshake is returned and
// the others are closed. So a listener with another protocol counts as unreachable. Only the
// handshake shows which trusted key a server has, if any: the keys are tried in turn, starting with
// the one that last worked there.
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "net/context.hpp"
#include "net/credentials.hpp"
#include "net/dialer.hpp"
#include "net/poller.hpp"
#include "sys/resolver.hpp"

namespace raftcs::net {

// Why a connection was not greeted, by its last event. Empty: it ended without a word, as by a
// server that stops or a proxy with nothing behind it, or there was none.
std::string why_refused(const Socket::Event& event, const CredentialsPtr& credentials);

class Connector {
 public:
  using MakeSocket = std::function<Result<Socket>()>;  // ready to be connected, once
  // `greeting_ended`: why a connection without keys ended while it was greeted, where nothing
  // better is known. Empty: it counts as silence.
  explicit Connector(MakeSocket make, std::string greeting_ended = {})
      : make_(std::move(make)),
        greeting_ended_(std::move(greeting_ended)),
        finder_([this] { names_found_.wake(); }) {}
  Status status() const { return names_found_.status(); }  // not OK: it must not be used

  // The id must not be in use. Nothing is done before `at`. For `current`, see Dialer.
  void begin(uint32_t search, const std::string& endpoint, Mono at,
             const CredentialsPtr& credentials = nullptr, const std::string& current = {});
  void end(uint32_t search);

  struct News {
    enum class What : uint8_t { connected, slow, failed };
    What what;
    uint32_t search;
    Socket socket;            // connected: its events are told from now on
    std::string text;         // why; see Dialer::Step
    bool is_silence = false;  // likewise
    CurveKey server;          // connected: the key that it has
  };
  // Appends what became of the searches. Never waits.
  void turn(Mono now, std::vector<News>* out);
  bool idle() const { return searches_ == 0; }
  // When turn() is to be called though no descriptor of watch() is readable.
  Mono due() const;
  void watch(Poller* poller) const;

 private:
  struct Attempt {
    std::string address;
    CredentialsPtr credentials;
    std::vector<CurveKey> untried;  // keys that the server may have, the next one last; none: plain
    CurveKey server;                // the one that is tried
    bool is_connected = false;      // somebody listens there
    Socket socket;
    int fd = -1;
  };

  void hear(Mono now);
  void carry_out(Mono now, std::vector<News>* out);
  Status open(Dialer::AttemptId id, uint32_t search, const std::string& address);
  Status open_next(Attempt& attempt);
  bool try_other_key(Attempt& attempt, const Socket::Event& event);

  MakeSocket make_;
  const std::string greeting_ended_;
  Dialer dialer_;
  std::map<Dialer::AttemptId, Attempt> attempts_;
  std::map<uint32_t, CredentialsPtr> credentials_;  // of the searches that have some
  std::map<std::string, CurveKey> known_;           // by address: the key that was right
  size_t searches_ = 0;
  bool opened_ = false;  // sockets that were not listened to yet
  Waker names_found_;
  sys::Resolver finder_;
};

}  // namespace raftcs::net
