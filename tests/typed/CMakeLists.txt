# Typed services. languages.py has the table of languages.
if(NOT TARGET raftcs-server OR NOT TARGET kv OR RAFTCS_SANITIZE)  # Python loads the library
  return()
endif()
find_package(Python3 COMPONENTS Interpreter REQUIRED)
link_libraries(rcs_flags)
add_library(typed_probes OBJECT probe.cpp)
target_include_directories(typed_probes PRIVATE ${PROJECT_SOURCE_DIR}/include)
raftcs_add_plugin(typed_probe $<TARGET_OBJECTS:typed_probes>)
raftcs_add_plugin(typed_seats ${PROJECT_SOURCE_DIR}/examples/seats/seats.cpp)
raftcs_add_plugin(typed_checked checked.cpp)
rcs_compile_quickly(typed_seats)
rcs_compile_quickly(typed_checked)
add_executable(typed_driver driver.cpp $<TARGET_OBJECTS:typed_probes>)
target_link_libraries(typed_driver PRIVATE raftcs Threads::Threads)

function(rcs_typed_test name)  # [LANGUAGE]
  string(JOIN _ test typed ${name} ${ARGN})
  add_test(NAME ${test} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${ARGN})
  # Each instance of a Python service is a process, which starts twice as fast with cached bytecode.
  set_tests_properties(${test} PROPERTIES TIMEOUT 300 COST 100 LABELS process ENVIRONMENT
    "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=;PYTHONPYCACHEPREFIX=${CMAKE_CURRENT_BINARY_DIR}/pycache")
endfunction()
foreach(language cpp python)
  rcs_typed_test(convention ${language})
  rcs_typed_test(cluster ${language})
endforeach()
rcs_typed_test(python)
if(TARGET raftcs-gateway)
  rcs_typed_test(tools)
  if(RAFTCS_INSTALL)
    rcs_typed_test(tutorial)
  endif()
endif()
