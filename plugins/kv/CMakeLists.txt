# The example plugin "kv": a key-value store.
raftcs_add_plugin(kv SHARED_RUNTIME kv.cpp history.cpp locks.cpp replay.cpp watches.cpp)
rcs_unity(kv)
