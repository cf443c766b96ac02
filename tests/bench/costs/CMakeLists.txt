# Counts a command's instructions, allocations and bytes, so that a regression fails a test.
# The counts are of x86_64 code.
if(TARGET kv AND TARGET raftcs-plugin-host AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND NOT RAFTCS_SANITIZE AND NOT RAFTCS_MUTANTS AND CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  add_executable(costs costs.cpp allocations.cpp table_workers.cpp ../tables.cpp)
  target_include_directories(costs PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(costs PRIVATE rcs_flags rcs_client rcs_plugin rcs_node_harness)
  rcs_link_hot_first(costs)
  target_compile_definitions(costs PRIVATE RAFTCS_BINARY_DIR="${PROJECT_BINARY_DIR}")
  add_dependencies(costs kv raftcs-plugin-host)
  add_test(NAME costs COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/costs.py
    $<TARGET_FILE:costs>)
  set_tests_properties(costs PROPERTIES TIMEOUT 600 LABELS costs)
  add_executable(growth_costs growth_costs.cpp)
  target_link_libraries(growth_costs PRIVATE rcs_flags rcs_node_harness)
  add_test(NAME growth_costs COMMAND ${Python3_EXECUTABLE} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/growth_costs.py $<TARGET_FILE:growth_costs>)
  set_tests_properties(growth_costs PROPERTIES TIMEOUT 600 LABELS costs)
  find_package(Python3 COMPONENTS Interpreter REQUIRED)
  add_test(NAME kernel_costs COMMAND Python3::Interpreter -B
    ${CMAKE_CURRENT_SOURCE_DIR}/kernel_costs.py)
  set_tests_properties(kernel_costs PROPERTIES TIMEOUT 600 LABELS costs RUN_SERIAL ON
    SKIP_RETURN_CODE 77 ENVIRONMENT RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR})
  set(caller_costs Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/caller_costs.py --only)
  set(groups log python)
  if(TARGET raftcs-gateway)
    list(APPEND groups gateway)
  else()
    rcs_skip(caller_costs_gateway "raftcs-gateway is not built")
  endif()
  if(TARGET bindings_node_cases)
    list(APPEND groups node)
  else()
    rcs_skip(caller_costs_node "it needs Node.js 26 with its headers")
  endif()
  add_test(NAME caller_costs COMMAND ${caller_costs} ${groups})
  add_test(NAME caller_costs_kernel COMMAND ${caller_costs} kernel)
  set_tests_properties(caller_costs caller_costs_kernel PROPERTIES TIMEOUT 600 LABELS costs
    ENVIRONMENT RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR})
  set_tests_properties(caller_costs_kernel PROPERTIES RUN_SERIAL ON SKIP_RETURN_CODE 77)
else()
  rcs_skip(costs "the recorded counts apply only to the release preset on x86-64")
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION MATCHES "^16\\."
   AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_test(NAME compile_cost COMMAND ${Python3_EXECUTABLE}
    ${CMAKE_CURRENT_SOURCE_DIR}/compile_cost.py ${CMAKE_CXX_COMPILER} -I${RAFTCS_MSGPACK_INCLUDE})
  set_tests_properties(compile_cost PROPERTIES TIMEOUT 600 LABELS costs)
else()
  rcs_skip(compile_cost "the bounds apply only to GCC 16 on x86-64")
endif()

add_test(NAME cost_table COMMAND ${Python3_EXECUTABLE} -B
  ${CMAKE_CURRENT_SOURCE_DIR}/test_cost_table.py)
set_tests_properties(cost_table PROPERTIES LABELS costs)

# libzmq finds a daemon's cached getpid only if the daemon exports it.
foreach(daemon server gateway)
  if(TARGET raftcs-${daemon} AND NOT RAFTCS_SANITIZE)
    add_test(NAME cached_pid_${daemon} COMMAND ${CMAKE_NM} -D $<TARGET_FILE:raftcs-${daemon}>)
    set_tests_properties(cached_pid_${daemon} PROPERTIES PASS_REGULAR_EXPRESSION " T getpid\n"
      LABELS costs)
  endif()
endforeach()
