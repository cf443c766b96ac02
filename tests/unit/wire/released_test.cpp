// released_test.cpp: frames that releases have sent (tests/interface/released) can be decoded, and
// encode to the same content again. So those releases understand what this code sends.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <msgpack.hpp>

#include "tests/support/peer_bodies.hpp"
#include "tests/unit/wire/hex.hpp"
#include "tests/unit/wire/samples.hpp"
#include "wire/check_codec.hpp"
#include "wire/codec.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

template <class Message>
Bytes encoded(const std::vector<Message>& messages) {
  FrameBuilder builder;
  for (const Message& m : messages) builder.add(m);
  const std::vector<Bytes> frames = builder.take();
  return frames.size() == 1 ? frames[0] : Bytes{};
}

// Decodes the frame and encodes it again. Returns no bytes if it is rejected.
Bytes again(const std::string& who, const Bytes& frame) {
  if (who != "peer") {
    const Decoded d = decode(who == "client" ? Speaker::client : Speaker::server, frame);
    return who == "client" ? encoded(d.client) : encoded(d.server);
  }
  PeerEnvelope envelope;
  DecodeError error;
  std::vector<raft::Message> messages;
  if (decode_peer_as(frame, Limits{}, &envelope, &messages, &error))
    return encode_peer_frame(envelope, messages);
  PeerContact contact;
  if (decode_peer_as(frame, Limits{}, &envelope, &contact, &error))
    return encode_peer_contact(envelope, contact);
  PeerCheck check;
  if (decode_peer_as(frame, Limits{}, &envelope, &check, &error))
    return encode_peer_check(envelope, check);
  PeerOffers offers;
  if (decode_peer_as(frame, Limits{}, &envelope, &offers, &error))
    return encode_peer_offers(envelope, offers);
  PeerRead read;
  if (decode_peer_as(frame, Limits{}, &envelope, &read, &error))
    return encode_peer_read(envelope, read);
  return {};
}

// Whether `now` equals `then` except for elements appended to arrays, which older readers skip.
bool extends(const msgpack::object& now, const msgpack::object& then) {
  if (now.type != msgpack::type::ARRAY || then.type != msgpack::type::ARRAY) return now == then;
  if (now.via.array.size < then.via.array.size) return false;
  for (uint32_t i = 0; i < then.via.array.size; ++i)
    if (!extends(now.via.array.ptr[i], then.via.array.ptr[i])) return false;
  return true;
}

constexpr size_t kPeerChecksumAt = 7;

bool says_the_same(const std::string& who, const Bytes& now, const Bytes& then) {
  if (now == then) return true;
  if (who != "peer" || now.size() == 0) return false;
  auto read = [](const Bytes& b) {
    msgpack::object_handle all = msgpack::unpack(reinterpret_cast<const char*>(b.data()), b.size());
    all->via.array.ptr[kPeerChecksumAt] = msgpack::object();
    return all;
  };
  return extends(*read(now), *read(then));
}

TEST(Released, FramesAreUnderstoodAndSentAlike) {
  std::map<std::string, size_t> seen;
  for (const auto& file : std::filesystem::recursive_directory_iterator(
           RAFTCS_SOURCE_DIR "/tests/interface/released")) {
    const std::string name = file.path().filename();
    if (name != "conversation.txt" && name != "peers.txt") continue;
    std::ifstream in(file.path());
    for (std::string who, hex; in >> who >> hex; ++seen[who]) {
      const Bytes then = from_hex(hex), now = again(who, then);
      EXPECT_TRUE(says_the_same(who, now, then))
          << who << " in " << file.path() << "\n  then " << hex << "\n  now  " << to_hex(now);
    }
  }
  EXPECT_GE(seen["client"], 15u);
  EXPECT_GE(seen["server"], 15u);
  EXPECT_GE(seen["peer"], 20u);
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
