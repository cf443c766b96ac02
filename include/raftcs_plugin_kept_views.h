/* raftcs_plugin_kept_views.h: a host extension with which a query reads the state files as an
 * earlier query saw them. It is offered to the instances that run the concurrent queries of a type
 * with RAFTCS_SM_ON_DISK. Older hosts do not have it.
 *
 * A view is a cache entry of one member. The host drops it ten minutes after its last use, beyond
 * 256 views, when the pages changed since exceed plugins.files_memory_bytes, and at a restart. */
#ifndef RAFTCS_PLUGIN_KEPT_VIEWS_H
#define RAFTCS_PLUGIN_KEPT_VIEWS_H

#include "raftcs_plugin.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RAFTCS_KEPT_VIEWS_EXTENSION "raftcs.kept_views/1"

typedef struct raftcs_kept_views raftcs_kept_views_t;

/* Valid until destroy. [query] */
struct raftcs_kept_views {
  uint32_t struct_size;
  uint32_t reserved;
  void* ctx;
  /* Equal for exactly those instances that share their views. */
  const void* group;
  /* Keeps the running query's view, without its own writes. It replaces any view with this key. */
  raftcs_status_t (*keep)(const raftcs_kept_views_t* views, uint64_t key);
  /* From here to its end, the running query reads that view, and its earlier writes are discarded.
   * NOT_FOUND: the view is not kept, and nothing has changed. If the host drops the view's pages,
   * reads fail, and the query is repeated on an instance that lacks this extension. */
  raftcs_status_t (*use)(const raftcs_kept_views_t* views, uint64_t key);
  /* Since 0.11, so check struct_size. hold is keep in the name of a holder, such as a paged result.
   * Once all holders have released a view, the host drops it one minute after its last use or
   * release, which leaves time for a retry. Repeating either call is harmless. */
  raftcs_status_t (*hold)(const raftcs_kept_views_t* views, uint64_t key, uint64_t holder);
  void (*release)(const raftcs_kept_views_t* views, uint64_t key, uint64_t holder);
};

#ifdef __cplusplus
}
#endif

#endif
