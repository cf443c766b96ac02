# Tests with network namespaces as hosts (bed.py). They are reported as skipped, with the reason, if
# this process may not create namespaces.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
if(TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv)
  foreach(name names lines ports)
    add_test(NAME net_${name}
      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
    set_tests_properties(net_${name} PROPERTIES TIMEOUT 600 COST 100 LABELS net
      SKIP_RETURN_CODE 77
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
endif()
