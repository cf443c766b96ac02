// plugin.cpp: the store as a plugin for raftcs-server.
#include "store.hpp"

RAFTCS_PLUGIN("store", "1.0.0", "example.org", "MIT", Store)
