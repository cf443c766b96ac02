// connector.hpp: establishes connections: runs the socket calls and lookups that a Dialer requests.
//
// Each candidate address has its own socket; the one that completes the handshake is returned and
// the others are closed. So a listener with another protocol counts as unreachable. With keys, an
// address may have several handshakes at once (key_search.hpp).
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/context.hpp"
#include "net/credentials.hpp"
#include "net/dialer.hpp"
#include "net/key_search.hpp"
#include "net/poller.hpp"
#include "sys/resolver.hpp"

namespace raftcs::net {

struct ConnectFailure {
  ConnectCause cause = ConnectCause::no_answer;
  std::string text{};
};

// Explains a failed handshake from its last event. The text is "" if there was no connection, or if
// it closed without a reason, as when a server stops or a proxy has no backend.
ConnectFailure why_refused(const Socket::Event& event, const CredentialsPtr& credentials);
// Whether the server has answered that it rejects this key, or this kind of security. That lasts
// until somebody changes a setting.
bool is_refusal(const Socket::Event& event);

class Connector {
 public:
  using MakeSocket = std::function<Result<Socket>()>;  // returns a socket for a single connect
  // `handshake_closed_text` is the reason to report when a connection without keys closes during
  // the handshake and nothing more is known. If it is empty, that counts as no response.
  explicit Connector(MakeSocket make, std::string handshake_closed_text = {})
      : make_(std::move(make)),
        handshake_closed_text_(std::move(handshake_closed_text)),
        finder_([this] { names_found_.wake(); }) {}
  Status status() const { return names_found_.status(); }  // if not OK, do not use this object

  // `search` must not be in use. The search starts at `at`. For `current`, see Dialer.
  void begin(uint32_t search, const std::string& endpoint, Mono at,
             const CredentialsPtr& credentials = nullptr, const std::string& current = {});
  void end(uint32_t search);

  struct News {
    enum class What : uint8_t { connected, slow, failed };
    What what;
    uint32_t search;
    Socket socket;            // if connected; the receiver reads its events from now on
    std::string text;         // see Dialer::Step
    bool is_silence = false;  // see Dialer::Step
    CurveKey server;          // if connected: the server's key
    bool is_refused = false;  // if failed: see is_refusal()
    ConnectCause cause = ConnectCause::no_answer;  // if failed
  };
  // Appends the outcomes of the searches. Never blocks.
  void turn(Mono now, std::vector<News>* out);
  // As Socket::heard_at(), for any of its handshakes. Nothing: it has had no TCP connection.
  std::optional<Mono> heard_at(uint32_t search, Mono now) const;
  bool idle() const { return searches_ == 0; }
  // When to call turn() even if no descriptor of watch() is readable.
  Mono due() const;
  void watch(Poller* poller) const;

 private:
  struct Handshake {
    CurveKey server;  // the key being tried
    Socket socket;
    int fd = -1;
    bool is_connected = false;  // the TCP connection is established
  };
  struct Attempt {
    Mono heard_at(Mono now) const;

    uint32_t search = 0;
    std::string address;
    CredentialsPtr credentials;
    KeySearch keys;
    std::list<Handshake> handshakes{};  // one that has succeeded is the first
    Mono key_refused_at{};
  };

  void hear(Mono now);
  // Returns the reason if the attempt has failed.
  std::optional<ConnectFailure> advance(Dialer::AttemptId id, Attempt& attempt, Mono now);
  bool has_other_keys(Attempt& attempt, const Handshake& failed, const Socket::Event& event);
  void carry_out(Mono now, std::vector<News>* out);
  Status open(Dialer::AttemptId id, uint32_t search, const std::string& address, Mono now);
  Status open_next(Attempt& attempt, bool has_server_responded, Mono now);

  MakeSocket make_;
  const std::string handshake_closed_text_;
  Dialer dialer_;
  std::map<Dialer::AttemptId, Attempt> attempts_;
  std::map<uint32_t, CredentialsPtr> credentials_;  // by search, if it has any
  std::set<uint32_t> refused_;                      // searches that have met a refusal
  KnownKeys known_;
  size_t searches_ = 0;
  bool opened_ = false;  // new sockets exist whose events were not read yet
  Waker names_found_;
  sys::Resolver finder_;
};

}  // namespace raftcs::net
