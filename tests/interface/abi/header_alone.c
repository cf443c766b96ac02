/* The public headers compile alone, as C99 and as C++. */
#ifdef RAFTCS_ABI_PLUGIN_HEADER
#include "raftcs_method.h"
#include "raftcs_plugin.h"
#include "raftcs_plugin_kept_views.h"
#include "raftcs_sim.h"
#else
#include "raftcs.h"
#include "raftcs_call.h"
#include "raftcs_kv_recipes.h"
#include "raftcs_backup.h"
#include "raftcs_watch.h"
#endif
int raftcs_abi_header_alone(void);
int raftcs_abi_header_alone(void) { return (int)RAFTCS_OK; }
