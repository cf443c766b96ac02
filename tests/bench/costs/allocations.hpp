// allocations.hpp: how often this process has asked for memory.
#pragma once

#include <cstdint>

extern uint64_t allocations;
