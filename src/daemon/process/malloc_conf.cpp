// malloc_conf.cpp: jemalloc settings for the programs that hold state.
//
// The state spans many MiB and each command touches a few places in it, so huge pages reduce TLB
// misses. A background thread releases memory that has been free for ten seconds, so no command
// waits for that, and an idle node shrinks too. oversize_threshold: the memory of large entries
// would otherwise be released at once, though the next commands need as much.
// lg_extent_max_active_fit: a small request may split a large free extent. Otherwise each round of
// many small blocks would take new memory while that of the last round waits for its release. The
// environment variable MALLOC_CONF overrides these settings.
extern "C" {
extern const char* malloc_conf;
__attribute__((visibility("default")))  // found by its name
const char* malloc_conf =
    "thp:always,metadata_thp:auto,background_thread:true,oversize_threshold:0,"
    "lg_extent_max_active_fit:64";
}
