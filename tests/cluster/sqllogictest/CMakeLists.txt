# Runs SQLite's sqllogictest files on sql services (README.md). A sanitized library cannot be loaded
# into Python.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
if(TARGET raftcs AND TARGET raftcs-server AND TARGET raftcs-cli AND TARGET raftcs-plugin-host AND
   TARGET sql AND NOT RAFTCS_SANITIZE)
  add_test(NAME sqllogictest
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_sqllogictest.py)
  set_tests_properties(sqllogictest PROPERTIES TIMEOUT 600 COST 60 LABELS process ENVIRONMENT
    "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;PYTHONDONTWRITEBYTECODE=1")
endif()
