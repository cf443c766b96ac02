// jobs.cpp: the plugin of test_jobs.py.
#include "jobs.hpp"

RAFTCS_PLUGIN("jobs", JOBS_VERSION == 1 ? "1" : "2", "", "", raftcs::TableService<Jobs>)
