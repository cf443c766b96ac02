# The example plugin "counter": one number, incremented.
raftcs_add_plugin(counter SHARED_RUNTIME counter.cpp)
