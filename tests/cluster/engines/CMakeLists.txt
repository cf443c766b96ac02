# Services that keep real storage engines in their own directory. Only these plugins link an engine.
if(NOT (TARGET raftcs AND TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv)
   OR RAFTCS_SANITIZE)  # the Python binding cannot load a sanitized library
  return()
endif()
find_package(Python3 COMPONENTS Interpreter REQUIRED)
pkg_check_modules(ROCKSDB QUIET rocksdb)
pkg_check_modules(LMDB QUIET lmdb)

function(rcs_engine_plugin name source)  # LIBRARY...
  raftcs_add_plugin(engine_${name} SHARED_RUNTIME ${source})
  target_link_libraries(engine_${name} PRIVATE rcs_flags ${ARGN})
  set_target_properties(engine_${name} PROPERTIES OUTPUT_NAME ${name}
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-engines)
endfunction()

function(rcs_engine_test name found package file)  # CLASS...
  if(NOT ${found})
    rcs_skip(engines_${name} "needs ${package}")
    return()
  endif()
  add_test(NAME engines_${name}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
  set_tests_properties(engines_${name} PROPERTIES TIMEOUT 600 COST 100 SKIP_RETURN_CODE 77
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}")
endfunction()

if(ROCKSDB_FOUND)
  rcs_engine_plugin(rocksdb ${PROJECT_SOURCE_DIR}/examples/rocksdb/plugin.cpp
    ${ROCKSDB_LINK_LIBRARIES})
  rcs_engine_plugin(timed ${PROJECT_SOURCE_DIR}/tests/bench/engine/plugin.cpp
    ${ROCKSDB_LINK_LIBRARIES})
  set_target_properties(engine_timed PROPERTIES EXCLUDE_FROM_ALL ON)  # for scripts/bench.sh
  add_executable(engine_server ${PROJECT_SOURCE_DIR}/examples/rocksdb/server/main.cpp)
  add_executable(bench_engine_server EXCLUDE_FROM_ALL
    ${PROJECT_SOURCE_DIR}/tests/bench/engine/server.cpp)
  foreach(target engine_server bench_engine_server)
    target_link_libraries(${target} PRIVATE raftcs rcs_flags ${ROCKSDB_LINK_LIBRARIES})
    target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/bindings/cpp)
    set_target_properties(${target} PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-engines)
  endforeach()
  foreach(target engine_rocksdb engine_timed engine_server bench_engine_server)
    target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
    target_include_directories(${target} SYSTEM PRIVATE ${ROCKSDB_INCLUDE_DIRS})
  endforeach()
endif()
if(LMDB_FOUND)
  rcs_engine_plugin(lmdb lmdb_store.c ${LMDB_LINK_LIBRARIES})
  target_include_directories(engine_lmdb SYSTEM PRIVATE ${LMDB_INCLUDE_DIRS})
  rcs_engine_plugin(tickets ${PROJECT_SOURCE_DIR}/examples/tickets.c)
  add_executable(engine_lmdb_heap lmdb_heap_test.c)
  target_link_libraries(engine_lmdb_heap PRIVATE rcs_flags ${LMDB_LINK_LIBRARIES})
  target_include_directories(engine_lmdb_heap PRIVATE ${PROJECT_SOURCE_DIR}/include)
  target_include_directories(engine_lmdb_heap SYSTEM PRIVATE ${LMDB_INCLUDE_DIRS})
  add_test(NAME engines_lmdb_heap COMMAND engine_lmdb_heap)
else()
  rcs_skip(engines_lmdb_heap "needs liblmdb-dev")
endif()
rcs_engine_plugin(buggy buggy.cpp)
add_executable(engine_buggy_node buggy_node.cpp)
target_link_libraries(engine_buggy_node PRIVATE raftcs rcs_flags)
set_target_properties(engine_buggy_node PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-engines)

rcs_engine_plugin(tree tree.cpp)
add_library(engine_no_links MODULE no_links.c)
add_executable(engine_backup_program backup_program.c)
target_link_libraries(engine_backup_program PRIVATE raftcs)
set_target_properties(engine_no_links engine_backup_program PROPERTIES PREFIX ""
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-engines
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-engines)

rcs_engine_test(directories TRUE "" test_directories.py)
if(TARGET sql)
  rcs_engine_test(cached_corruption TRUE "" test_cached_corruption.py)  # needs root
endif()
rcs_engine_test(bugs TRUE "" test_bugs.py)
rcs_engine_test(lmdb LMDB_FOUND liblmdb-dev test_lmdb.py Isolated)
rcs_engine_test(lmdb_in_process LMDB_FOUND liblmdb-dev test_lmdb.py InProcess)
rcs_engine_test(rocksdb ROCKSDB_FOUND librocksdb-dev test_rocksdb.py Isolated)
rcs_engine_test(rocksdb_in_process ROCKSDB_FOUND librocksdb-dev test_rocksdb.py InProcess)
rcs_engine_test(rocksdb_server ROCKSDB_FOUND librocksdb-dev test_server.py)
rcs_engine_test(rocksdb_disks ROCKSDB_FOUND librocksdb-dev test_disks.py)  # needs root
rcs_engine_test(rocksdb_pages ROCKSDB_FOUND librocksdb-dev ../../interface/documents/storage_engines.py)
