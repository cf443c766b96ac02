# The test scripts themselves, on a tiny project.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME runner COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_runner.py)
set_tests_properties(runner PROPERTIES TIMEOUT 600)
