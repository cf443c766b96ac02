# Checks the requirements page against the tests. The names in ctest depend on what is built, so
# only a complete build is compared.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME requirements_selftest
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check.py selftest)
if(TARGET raftcs AND TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv AND NOT RAFTCS_SANITIZE)
  add_test(NAME requirements
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check.py check ${PROJECT_BINARY_DIR})
endif()
