# Runs real processes under faults, and checks the results with tests/model/history (README.md). The test
# plugin is built in a separate folder from the plugins that are shipped.
add_library(nemesis_bank MODULE bank.cpp)
target_include_directories(nemesis_bank PRIVATE ${PROJECT_SOURCE_DIR}/include)
set_target_properties(nemesis_bank PROPERTIES PREFIX "" OUTPUT_NAME bank
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-nemesis)
add_library(nemesis_tables MODULE table_bank.cpp)
target_include_directories(nemesis_tables PRIVATE ${PROJECT_SOURCE_DIR}/include)
set_target_properties(nemesis_tables PROPERTIES PREFIX "" OUTPUT_NAME tables
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-nemesis)
rcs_compile_quickly(nemesis_tables)
add_library(nemesis_shim MODULE shim.c)
set_target_properties(nemesis_shim PROPERTIES PREFIX "" C_EXTENSIONS ON
  C_VISIBILITY_PRESET default)
target_link_libraries(nemesis_shim PRIVATE ${CMAKE_DL_LIBS})

find_package(Python3 COMPONENTS Interpreter REQUIRED)
# The counter workload is omitted: with many unknown outcomes, as on a busy machine, its search
# takes too long.
set(workloads register,append,bank,watch,tableappend,tablebank)
if(TARGET sql)
  string(APPEND workloads ,sqlappend,sqlbank)
endif()
# A sanitized library cannot be loaded into Python.
if(TARGET raftcs AND TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv AND NOT RAFTCS_SANITIZE)
  add_test(NAME nemesis_smoke COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/nemesis.py --seconds 12 --net loopback
    --workload ${workloads} --faults kill_leader,pause_leader,one_way,cut_replies)
  set_tests_properties(nemesis_smoke PROPERTIES TIMEOUT 600 COST 50 LABELS nemesis
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;PYTHONDONTWRITEBYTECODE=1")
endif()
