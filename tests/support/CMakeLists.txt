# What several kinds of tests share; no test framework in here.
add_library(rcs_test_support STATIC sim_disk.cpp)
target_include_directories(rcs_test_support PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR})
target_link_libraries(rcs_test_support PRIVATE rcs_flags PUBLIC rcs_base rcs_sys)
foreach(name unit_storage unit_checkpoints unit_plugin)
  if(TARGET ${name})
    target_link_libraries(${name} PRIVATE rcs_test_support)
  endif()
endforeach()

# A failed check stops nothing outside a node, and only that node within one. These tests must fail
# with the check's own expression.
foreach(name unit_storage unit_checkpoints unit_isolated unit_server)
  if(TARGET ${name})
    target_sources(${name} PRIVATE fail_on_check.cpp)
    set_source_files_properties(fail_on_check.cpp TARGET_DIRECTORY ${name}
      PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  endif()
endforeach()

# The simulator's state machine, which others use too.
add_library(rcs_ledger STATIC ../sim/ledger_machine.cpp ../sim/ledger_bytes.cpp
  ../sim/spare_machine.cpp ../sim/engine_machine.cpp)
target_include_directories(rcs_ledger PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(rcs_ledger PRIVATE rcs_flags PUBLIC rcs_rsm rcs_plugin)

# A node and its lanes, for the simulator and for unit tests.
add_library(rcs_node_process STATIC node_process.cpp)
target_include_directories(rcs_node_process PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR})
target_link_libraries(rcs_node_process PRIVATE rcs_flags PUBLIC rcs_ledger rcs_test_support
  rcs_server)

# Whole clusters in virtual time, for unit tests.
add_library(rcs_node_harness STATIC node_harness.cpp)
target_link_libraries(rcs_node_harness PRIVATE rcs_flags PUBLIC rcs_node_process)
if(TARGET unit_server)
  target_link_libraries(unit_server PRIVATE rcs_node_harness)
endif()
