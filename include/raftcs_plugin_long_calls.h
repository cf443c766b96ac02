/* raftcs_plugin_long_calls.h: a host extension for calls that process gigabytes. It is offered to
 * types with RAFTCS_SM_ON_DISK or RAFTCS_SM_OWN_DIRECTORY. Older hosts do not have it. */
#ifndef RAFTCS_PLUGIN_LONG_CALLS_H
#define RAFTCS_PLUGIN_LONG_CALLS_H

#include "raftcs_plugin.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RAFTCS_LONG_CALLS_EXTENSION "raftcs.long_calls/1"

typedef struct raftcs_long_calls raftcs_long_calls_t;

/* Valid until destroy. [sm]/[query] */
struct raftcs_long_calls {
  uint32_t struct_size;
  uint32_t reserved;
  void* ctx;
  /* The running command is making progress. This extends plugins.timeout_ms and the time after
   * which the service counts as stalled, so the plugin must bound the command's work itself. */
  void (*progress)(const raftcs_long_calls_t* calls);
  /* A scratch file is an unnamed file in the member's data directory, and is not replicated. It
   * may outlive the instance, as do the three functions that take it. UNSUPPORTED: the host has
   * no directory. */
  raftcs_status_t (*scratch_open)(const raftcs_long_calls_t* calls, void** out_file);
  /* Reads exactly `len` bytes. */
  raftcs_status_t (*scratch_read)(void* file, uint64_t offset, void* buf, size_t len);
  raftcs_status_t (*scratch_write)(void* file, uint64_t offset, const void* data, size_t len);
  void (*scratch_close)(void* file);
};

#ifdef __cplusplus
}
#endif

#endif
