// stream.hpp: a checkpoint's files as one byte stream, as in backups: the listed files
// concatenated, each at its listed size.
//
// Threads: none.
#pragma once

#include <functional>

#include "checkpoints/checkpoint_reader.hpp"

namespace raftcs::files {

uint64_t bytes_of(const CopyList& list);
// Reads at most to the end of one file. Requires: `offset` is before the end of the stream.
Result<size_t> read_stream(CheckpointReader& checkpoint, uint64_t offset, void* out, size_t size);

// Reads exactly `size` bytes of a stored stream, or fails.
using ReadAt = std::function<Status(uint64_t offset, void* out, size_t size)>;
// Stores the stream durably as the checkpoint at `index`. CORRUPT: it does not match the list.
Status store_stream(sys::FileSystem& fs, const Where& where, uint64_t index, const CopyList& list,
                    const ReadAt& read);
// Computes the stream's digest, which equals the list's if the stream is intact.
Result<uint64_t> digest_of(const CopyList& list, const ReadAt& read);

}  // namespace raftcs::files
