// The seat service as a plugin.
#include "seats.hpp"

RAFTCS_PLUGIN("seats", "1.0.0", "example.org", "MIT", raftcs::Service<Seats>)
