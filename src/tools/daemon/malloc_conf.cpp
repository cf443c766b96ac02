// malloc_conf.cpp: how the allocator of the programs that hold state is set; jemalloc reads it.
//
// The state is spread over many MiB and each command touches a few places of it, so on huge pages
// it waits less for the processor to find where they are. A thread of its own gives back what was
// free for ten seconds, so that no command waits for that, and an idle node gets smaller too.
// oversize_threshold: the memory of large entries would go back at once, and the next commands need
// as much. What is in the environment variable MALLOC_CONF comes after this and wins.
extern "C" {
extern const char* malloc_conf;
__attribute__((visibility("default")))  // found by its name
const char* malloc_conf =
    "thp:always,metadata_thp:auto,background_thread:true,oversize_threshold:0";
}
