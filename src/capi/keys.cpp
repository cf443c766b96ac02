// keys.cpp: key generation.
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "config/key_files.hpp"
#include "net/credentials.hpp"
#include "raftcs.h"

namespace raftcs::capi {
namespace {

Status make_keys(const std::string& path) {
  RCS_ASSIGN(pair, net::make_key_pair());
  return config::write_keys(path, pair.public_key, pair.secret_key);
}

}  // namespace
}  // namespace raftcs::capi

raftcs_status_t raftcs_make_keys(const char* path, raftcs_error_t** out_error) {
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (path == nullptr || *path == '\0') return RAFTCS_ERR_INVALID_ARGUMENT;
    return raftcs::capi::fail(raftcs::capi::make_keys(path), out_error);
  });
}
