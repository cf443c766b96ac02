// stream.hpp: a checkpoint's files as one byte stream, as in backups: the listed files
// concatenated, each at its listed size.
//
// Threads: none.
#pragma once

#include <functional>

#include "files/copy.hpp"

namespace raftcs::files {

uint64_t bytes_of(const CopyList& list);
// At most up to the end of a file. Requires: `offset` is before the end of the stream.
Result<size_t> read_stream(Store& store, const CopyList& list, uint64_t offset, void* out,
                           size_t size);

// Of a stream that is stored: all that is asked for, or an error.
using ReadAt = std::function<Status(uint64_t offset, void* out, size_t size)>;
Result<CopyPart> part_of(const CopyList& list, const ReadAt& read, const CopyAsk& ask);
// That of the list, if the stream is as it was.
Result<uint64_t> digest_of(const CopyList& list, const ReadAt& read);

}  // namespace raftcs::files
