// memory_file.hpp: anonymous files that a write to the wrong descriptor cannot change.
//
// User code that logs to a descriptor which it has closed hits whichever file has that number now.
// These functions return -1 or false on failure, and set errno.
#pragma once

#include <cstdint>

namespace raftcs::sys {

// The largest file that this process may create (RLIMIT_FSIZE).
uint64_t file_size_limit_bytes();

// A sparse file that changes only through mappings: write(), pwrite() and ftruncate() fail.
int create_memory_file(const char* name, uint64_t bytes);

// An empty file for code, which allows sealing. It is executable unless vm.memfd_noexec is 2.
int create_code_file(const char* name);

// Another descriptor of a memory file, which cannot be mapped for writing. It needs /proc.
int reopen_read_only(int fd);

// Forbids all further changes. Requires: the file was created with MFD_ALLOW_SEALING.
bool seal_contents(int fd);

}  // namespace raftcs::sys
