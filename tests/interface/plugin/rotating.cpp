// rotating.cpp: the types of rotating.hpp as a plugin.
#include "rotating.hpp"

RAFTCS_PLUGIN("rotating", "1.0.0", "example.org", "MIT", raftcs::test::Rotating,
              raftcs::test::CountsStarts)
