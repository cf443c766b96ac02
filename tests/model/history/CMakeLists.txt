# The history checker (history.hpp) and its own tests.
add_library(rcs_history STATIC history.cpp models.cpp linearizability.cpp checks.cpp
  checks_watch.cpp judge.cpp)
target_include_directories(rcs_history PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(rcs_history PUBLIC rcs_flags rcs_base)
rcs_unity(rcs_history)
add_executable(raftcs-check-history check_history_main.cpp)
target_link_libraries(raftcs-check-history PRIVATE rcs_history)
add_executable(history_test linearizability_test.cpp known_histories_test.cpp checks_test.cpp)
target_link_libraries(history_test PRIVATE rcs_history GTest::gtest_main)
rcs_compile_quickly(history_test)
gtest_discover_tests(history_test DISCOVERY_MODE PRE_TEST PROPERTIES TIMEOUT 600 LABELS history)
