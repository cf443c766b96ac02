// rapidcheck.hpp: RapidCheck for GoogleTest. It uses std::aligned_storage, which C++23 deprecates.
#pragma once

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#pragma GCC diagnostic pop
