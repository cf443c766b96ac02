// values.cpp: the plugin for test_values.py.
#include "values.hpp"

RAFTCS_PLUGIN("values", "1.0.0", "example.org", "MIT", raftcs::TableService<Values>)
