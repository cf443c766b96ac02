// fail_on_check.cpp: makes every failed RCS_CHECK fail the running test of the program that links
// it.
#include <gtest/gtest.h>

#include "base/check.hpp"

namespace {

void fail_running_test(const char* expression, const char* file, int line) {
  ADD_FAILURE_AT(file, line) << "failed check: " << expression;
}

[[maybe_unused]] const raftcs::CheckHandler kPreviousHandler =
    raftcs::set_check_handler(fail_running_test);

}  // namespace
