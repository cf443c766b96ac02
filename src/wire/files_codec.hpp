// files_codec.hpp: frames by which a node gets the state files of a service from another.
//
// A frame of its own, of type kPeerFilesType: the envelope of all peer frames (codec.hpp), then
// [answers, round, service, what, index, offset, status, data], and then bytes_max and manifest
// unless they are 0. A node that does not know this frame drops it.
#pragma once

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerFilesType = 5;

enum class FilesPart : uint8_t {
  begin = 0,  // requests a checkpoint at `index` or later. The reply has its index, the size
              // of the state outside the files, and the list of files (checkpoints/copy.hpp)
  rest = 1,   // the state outside the files, from `offset` on
  pages = 2,  // request and reply are defined in checkpoints/copy.hpp
  state = 3,  // requests the file list of the checkpoint at `index`, which a snapshot references
};
struct PeerFiles {
  bool answers = false;  // true in a reply, false in a request
  uint64_t round = 0;    // chosen by the requester
  ServiceNum service;
  FilesPart what = FilesPart::begin;
  Index index;
  uint64_t offset = 0;
  int32_t status = 0;  // BUSY: retry later; NOT_FOUND: the checkpoint is gone, so start over
  Bytes data;
  uint64_t bytes_max = 0;          // of the reply's data; 0: 1 MiB. Earlier releases ignore it
  uint64_t manifest = 0;           // with `index`, identifies the checkpoint of a directory
  bool is_engine_corrupt = false;  // in a reply: the sender's engine has reported corrupt data
};
Bytes encode_peer_files(const PeerEnvelope& envelope, const PeerFiles& files);

}  // namespace raftcs::wire
