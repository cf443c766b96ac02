# The reference plugin for work dispatch: named queues, workers by capability.
raftcs_add_plugin(queue SHARED_RUNTIME queue.cpp dispatcher.cpp book.cpp)
rcs_unity(queue)
