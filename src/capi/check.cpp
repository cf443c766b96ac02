// check.cpp: the C API for validating a server's settings without starting it.
#include "capi/config.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "server/start/start_check.hpp"

using raftcs::capi::check_handle;
using raftcs::capi::fail;
using raftcs::capi::guard;

raftcs_status_t raftcs_server_check(const raftcs_config_t* config, raftcs_line_fn line,
                                    uint64_t user_data, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (!line) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    const auto options = raftcs::capi::server_options(config->values);
    if (!options) return fail(options.status(), out_error);
    const auto files = raftcs::sys::posix_file_system();
    const auto lines = raftcs::server::check_start(*files, *options);
    if (!lines) return fail(lines.status(), out_error);
    for (const std::string& text : *lines) line(user_data, text.data(), text.size());
    return RAFTCS_OK;
  });
}
