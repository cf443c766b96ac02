# Table services on real nodes: the same bank in C++ and Python, and a plugin in plain C.
if(NOT TARGET raftcs-server OR NOT TARGET kv OR RAFTCS_SANITIZE)  # Python loads the library
  return()
endif()
find_package(Python3 COMPONENTS Interpreter REQUIRED)
link_libraries(rcs_flags)
foreach(version 1 2)
  raftcs_add_plugin(tables_bank_${version} bank.cpp)
  target_compile_definitions(tables_bank_${version} PRIVATE BANK_VERSION=${version})
  rcs_compile_quickly(tables_bank_${version})
endforeach()
raftcs_add_plugin(tables_tally ${PROJECT_SOURCE_DIR}/examples/tally.c)
raftcs_add_plugin(tables_values values.cpp)
rcs_compile_quickly(tables_values)
add_executable(tables_harness harness_test.cpp)
target_link_libraries(tables_harness PRIVATE raftcs Threads::Threads)
rcs_compile_quickly(tables_harness)
add_test(NAME tables_harness COMMAND tables_harness)
add_executable(tables_node node.c)
target_link_libraries(tables_node PRIVATE raftcs ${CMAKE_DL_LIBS})

function(rcs_tables_test name)  # [ARGUMENT]
  string(JOIN _ test tables ${name} ${ARGN})
  add_test(NAME ${test} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${ARGN})
  set_tests_properties(${test} PROPERTIES TIMEOUT 300 COST 100 LABELS process ENVIRONMENT
    "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=;PYTHONPYCACHEPREFIX=${CMAKE_CURRENT_BINARY_DIR}/pycache")
endfunction()
rcs_tables_test(bank cpp)
rcs_tables_test(bank python)
rcs_tables_test(methods)
rcs_tables_test(operation)
rcs_tables_test(released)
rcs_tables_test(restore)
rcs_tables_test(values cpp)
rcs_tables_test(values python)
rcs_tables_test(python_types)
rcs_tables_test(python_clients)
rcs_tables_test(python_mypy)
rcs_tables_test(python_04)
set_tests_properties(tables_python_mypy tables_python_04 PROPERTIES SKIP_RETURN_CODE 77)
set_property(TEST tables_python_mypy tables_python_04 APPEND PROPERTY LABELS full)
rcs_tables_test(config_map)
set_tests_properties(tables_config_map PROPERTIES SKIP_RETURN_CODE 77)  # without root

# Each other language has a folder, and needs the tools that tests/bindings has found. Its programs
# are plugins, and embedded nodes if their arguments are settings.
function(rcs_tables_program name command)
  file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/${name} CONTENT "#!/bin/sh
export LD_LIBRARY_PATH='$<TARGET_FILE_DIR:raftcs>' RAFTCS_LIBRARY='$<TARGET_FILE:raftcs>'
exec ${command} \"$@\"
" FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
endfunction()
function(rcs_tables_language language)
  foreach(test bank values project)
    rcs_tables_test(${test} ${language})
    set_property(TEST tables_${test}_${language} APPEND PROPERTY LABELS full)
  endforeach()
endfunction()
file(GLOB languages CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/language.cmake)
foreach(language ${languages})
  include(${language})
endforeach()
