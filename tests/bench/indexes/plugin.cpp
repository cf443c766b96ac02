// plugin.cpp: the class SERVICE of services.hpp as a plugin.
#include "services.hpp"

RAFTCS_PLUGIN("jobs", "1", "", "", raftcs::TableService<bench::Jobs<bench::SERVICE>>)
