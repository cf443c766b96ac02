// files_codec.hpp: frames by which a node gets the state files of a service from another.
//
// A frame of its own, of type kPeerFilesType: the envelope of all peer frames (codec.hpp), then
// [answers, round, service, what, index, offset, status, data], and bytes_max unless it is 0. A
// node that does not know this frame drops it.
#pragma once

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerFilesType = 5;

enum class FilesPart : uint8_t {
  begin = 0,  // asks for a state of `index` or later; told are its index, the size of what the
              // state machine has beside the files, and the list of files (files/copy.hpp)
  rest = 1,   // of what it has beside them, from `offset` on
  pages = 2,  // asked and told as files/copy.hpp has it
  state = 3,  // asks for the state of `index`, which a snapshot names; told is the list of files
};
struct PeerFiles {
  bool answers = false;  // else it asks
  uint64_t round = 0;    // of who asks
  ServiceNum service;
  FilesPart what = FilesPart::begin;
  Index index;
  uint64_t offset = 0;
  int32_t status = 0;  // BUSY: later; NOT_FOUND: that state is gone, begin again
  Bytes data;
  uint64_t bytes_max = 0;  // of the reply's data; 0: 1 MiB. Earlier releases ignore it
};
Bytes encode_peer_files(const PeerEnvelope& envelope, const PeerFiles& files);
bool decode_peer_files(const Bytes& frame, const Limits& limits, PeerEnvelope* envelope,
                       PeerFiles* files, DecodeError* error);

}  // namespace raftcs::wire
