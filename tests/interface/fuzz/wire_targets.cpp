// wire_targets.cpp: the properties, with a plain abort: neither gtest nor a test's globals.
#include "tests/interface/fuzz/wire_targets.hpp"

#include <cstdio>
#include <cstdlib>

#include "wire/codec.hpp"
#include "wire/peer_frame.hpp"

namespace raftcs::fuzz {
namespace {

void require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "wire target: %s\n", what);
  std::abort();
}

bool inside(const Bytes& part, const Bytes& frame) {
  return part.empty() || (part.begin() >= frame.begin() && part.end() <= frame.end());
}

template <class Message>
bool run(const uint8_t* data, size_t size,
         bool (*decode)(const Bytes&, const wire::Limits&, std::vector<Message>*,
                        wire::DecodeError*)) {
  const Bytes frame = Bytes::copy(data, size);
  std::vector<Message> first(1), second;
  wire::DecodeError error;
  if (!decode(frame, wire::Limits{}, &first, &error)) {
    require(first.size() == 1, "a refused frame delivered messages");
    require(!error.text.empty(), "a refusal says nothing");
    return false;
  }
  first.erase(first.begin());
  wire::FrameBuilder builder(SIZE_MAX / 4);
  for (const Message& message : first) {
    std::visit(
        [&](const auto& m) {
          if constexpr (requires { m.payload; })
            require(inside(m.payload, frame), "payload outside");
          if constexpr (requires { m.result; }) require(inside(m.result, frame), "result outside");
        },
        message);
    builder.add(message);
  }
  const auto frames = builder.take();
  require(frames.size() == 1, "one frame became several");
  require(decode(frames[0], wire::Limits{}, &second, &error), "an encoded frame is refused");
  require(first == second, "encoding lost something");
  return true;
}

}  // namespace

bool client_frame(const uint8_t* data, size_t size) {
  return run<wire::ClientMessage>(data, size, wire::decode_client_frame);
}

bool server_frame(const uint8_t* data, size_t size) {
  return run<wire::ServerMessage>(data, size, wire::decode_server_frame);
}

bool peer_frame(const uint8_t* data, size_t size) {
  const Bytes frame = Bytes::copy(data, size);
  wire::DecodeError error;
  const auto first = wire::decode_peer_frame(frame, wire::Limits{}, &error);
  require(first || !error.text.empty(), "a refusal says nothing");
  const auto* messages = first ? std::get_if<wire::RaftMessages>(&first->body) : nullptr;
  if (messages == nullptr) return false;
  const Bytes encoded = wire::encode_peer_frame(first->envelope, *messages);
  const auto second = wire::decode_peer_frame(encoded, wire::Limits{}, &error);
  require(second.has_value(), "an encoded frame is refused");
  require(second && first->envelope == second->envelope &&
              *messages == std::get<wire::RaftMessages>(second->body),
          "encoding lost something");
  return true;
}

}  // namespace raftcs::fuzz
