// recovery.cpp: a new cluster from a survivor, behind the C line.
#include "server/backup/recovery.hpp"

#include "capi/checked_files.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "raftcs.h"
#include "sys/random.hpp"

using raftcs::capi::fail;
using raftcs::capi::guard;

raftcs_status_t raftcs_force_new_cluster(const char* data_dir, int32_t confirm, raftcs_line_fn line,
                                         uint64_t user_data, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!data_dir || !line) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    const raftcs::capi::CheckedFiles files;
    auto done =
        raftcs::server::force_new_cluster(*files, data_dir, raftcs::sys::os_random(), confirm != 0);
    if (auto bad = fail(files.result(done.status()), out_error)) return bad;
    const std::string text = raftcs::server::recovery_json(*done);
    line(user_data, text.data(), text.size());
    return RAFTCS_OK;
  });
}
