// join.cpp: hello to every endpoint; the first welcome names the cluster.
#include "server/start/join.hpp"

#include <set>

#include "net/client_links.hpp"
#include "net/poller.hpp"
#include "sys/clock.hpp"
#include "wire/codec.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kJoinAskAgainNs = 1 * kNsPerSecond;

Bytes hello_frame() {
  wire::Hello hello;
  hello.client_name = "joining node";
  wire::FrameBuilder frame;
  frame.add(wire::ClientMessage(hello));
  return frame.take().front();
}

// Nil: the frame says nothing about the cluster.
Uuid cluster_in(const Bytes& frame) {
  wire::ServerSink messages;
  wire::DecodeError error;
  if (!wire::decode_server_frame(frame, {}, &messages, &error)) return {};
  for (const wire::ServerMessage& m : messages)
    if (const auto* welcome = std::get_if<wire::Welcome>(&m)) return welcome->cluster;
  return {};
}

}  // namespace

Result<Uuid> ask_cluster_id(const std::vector<std::string>& endpoints,
                            const net::CredentialsPtr& credentials, DurationNs patience_ns) {
  RCS_ASSIGN(links, net::ClientLinks::create(1 << 20));
  const Mono give_up = sys::mono_now() + patience_ns;
  std::set<uint32_t> open;  // by endpoint; a distant handshake outlasts several rounds
  std::string trouble;
  net::Poller poller;
  for (Mono now = sys::mono_now(); now < give_up; now = sys::mono_now()) {
    for (uint32_t link = 0; link < endpoints.size(); ++link) {
      if (open.insert(link).second) RCS_TRY(links->open(link, endpoints[link], credentials));
      links->send(link, hello_frame());
    }
    const Mono again = std::min(give_up, now + kJoinAskAgainNs);
    std::vector<net::LinkInput> inputs;
    while (sys::mono_now() < again) {
      inputs.clear();
      links->collect(&inputs);
      if (inputs.empty() && links->drained()) {
        poller.clear();
        links->watch(&poller);
        poller.wait(std::min(again, links->due()));
      }
      for (const net::LinkInput& input : inputs) {
        if (!input.trouble.empty()) trouble = "; " + input.trouble;
        if (input.down && open.erase(input.link) > 0) links->close(input.link);
        if (!input.has_frame()) continue;
        if (const Uuid cluster = cluster_in(input.frame); !cluster.is_zero()) return cluster;
      }
    }
  }
  std::string list;
  for (const std::string& e : endpoints) list += (list.empty() ? "" : ", ") + e;
  return {RAFTCS_ERR_UNREACHABLE,
          "no member of the cluster to join answers at " + list + trouble +
              "; these are client addresses of running members. Start one of them first, or "
              "correct server.join"};
}

}  // namespace raftcs::server
