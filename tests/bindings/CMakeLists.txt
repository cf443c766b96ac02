# Tests of the bindings. Three kinds, each registered only where what it needs is built:
# stand-in (the bindings' own code), library (libraftcs.so, no server), cluster (raftcs-server
# and the kv plugin). A sanitized library cannot be loaded into an ordinary Python process, so
# such builds have the C++ tests only.
find_package(Python3 3.9 COMPONENTS Interpreter)
set(here ${CMAKE_CURRENT_SOURCE_DIR})

function(rcs_binding_program name source library)
  add_executable(${name} ${source})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/bindings/cpp)
  target_link_libraries(${name} PRIVATE ${library} rcs_flags GTest::gtest_main Threads::Threads)
  target_compile_options(${name} PRIVATE -O0)  # compiles in half the time
endfunction()

set(cluster_program ${PROJECT_SOURCE_DIR}/tests/rig/cluster.py)
set(python_path PYTHONPATH=${PROJECT_SOURCE_DIR}/bindings/python:${PROJECT_SOURCE_DIR}/tests)

# rcs_binding_python(test file library): with the environment that the helpers read.
function(rcs_binding_python test file library timeout)
  add_test(NAME ${test} COMMAND ${Python3_EXECUTABLE} ${here}/python/${file})
  set(environment "${python_path};PYTHONDONTWRITEBYTECODE=1")
  list(APPEND environment "RAFTCS_LIBRARY=${library}" ${ARGN})
  set_tests_properties(${test} PROPERTIES TIMEOUT ${timeout} ENVIRONMENT "${environment}"
                       ENVIRONMENT_MODIFICATION RAFTCS_ENDPOINTS=unset:)  # of a cluster by hand
endfunction()

file(GLOB sql_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/capi/sql*.cpp)  # they ask no server
list(APPEND sql_sources ${PROJECT_SOURCE_DIR}/src/capi/kv_recipes.cpp)
add_library(raftcs_standin SHARED standin/standin.cpp ${sql_sources})
rcs_cold(raftcs_standin)
set_source_files_properties(${sql_sources} PROPERTIES COMPILE_DEFINITIONS RAFTCS_BUILDING)
target_include_directories(raftcs_standin PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(raftcs_standin PRIVATE rcs_flags rcs_kv rcs_sql rcs_sys Threads::Threads)
set_target_properties(raftcs_standin PROPERTIES  # a folder in which it is found as the library
                      OUTPUT_NAME raftcs SOVERSION 0
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/standin)
target_link_options(raftcs_standin PRIVATE
                    -Wl,--version-script=${PROJECT_SOURCE_DIR}/src/capi/raftcs.map)
rcs_binding_program(bindings_cpp_standin cpp/standin_test.cpp raftcs_standin)
add_test(NAME bindings.cpp.standin COMMAND bindings_cpp_standin)
set_tests_properties(bindings.cpp.standin PROPERTIES TIMEOUT 600)

set(python OFF)
if(Python3_FOUND AND NOT RAFTCS_SANITIZE)
  set(python ON)
  add_test(NAME bindings.generated COMMAND Python3::Interpreter ${here}/python/test_generated.py)
  add_test(NAME bindings.rust.imports COMMAND Python3::Interpreter ${here}/python/test_rust_imports.py)
  set_tests_properties(bindings.generated bindings.rust.imports PROPERTIES TIMEOUT 600)
  rcs_binding_python(bindings.python.standin test_standin.py $<TARGET_FILE:raftcs_standin> 120)
  rcs_binding_python(bindings.python.standin_asyncio test_standin_asyncio.py
                     $<TARGET_FILE:raftcs_standin> 120)
  rcs_binding_python(bindings.python.standin_locks test_standin_locks.py
                     $<TARGET_FILE:raftcs_standin> 60)
  find_program(RAFTCS_MYPY mypy)
  if(RAFTCS_MYPY)
    add_test(NAME bindings.python.typing COMMAND Python3::Interpreter ${here}/python/test_typing.py)
    set_tests_properties(bindings.python.typing PROPERTIES TIMEOUT 600)
  else()
    rcs_skip(bindings.python.typing "needs mypy")
  endif()
  rcs_binding_python(bindings.python.docstrings test_docstrings.py
                     $<TARGET_FILE:raftcs_standin> 60)
  rcs_binding_python(bindings.python.exceptions test_exceptions.py
                     $<TARGET_FILE:raftcs_standin> 60)
endif()

if(TARGET raftcs)
  rcs_binding_program(bindings_cpp_library cpp/library_test.cpp raftcs)
  add_test(NAME bindings.cpp.library COMMAND bindings_cpp_library)
  set_tests_properties(bindings.cpp.library PROPERTIES TIMEOUT 600)
  add_executable(bindings_cpp_example ${PROJECT_SOURCE_DIR}/bindings/cpp/example.cpp)
  target_include_directories(bindings_cpp_example PRIVATE ${PROJECT_SOURCE_DIR}/bindings/cpp)
  target_link_libraries(bindings_cpp_example PRIVATE raftcs rcs_flags Threads::Threads)
  rcs_cold(bindings_cpp_example)
  if(python)
    rcs_binding_python(bindings.python.library test_library.py $<TARGET_FILE:raftcs> 120)
    rcs_binding_python(bindings.python.imports test_imports.py $<TARGET_FILE:raftcs> 120)
  endif()
endif()

if(TARGET raftcs AND TARGET raftcs-server AND TARGET kv AND TARGET queue)
  set(cluster_environment "RAFTCS_SERVER_BIN=$<TARGET_FILE:raftcs-server>"
      "RAFTCS_PLUGINS_DIR=$<TARGET_FILE_DIR:kv>")
  if(python)
    rcs_binding_python(bindings.python.cluster test_cluster.py $<TARGET_FILE:raftcs> 300
                       ${cluster_environment})
    rcs_binding_python(bindings.python.fork test_fork.py $<TARGET_FILE:raftcs> 120
                       ${cluster_environment})
    rcs_binding_python(bindings.python.workers test_workers.py $<TARGET_FILE:raftcs> 120
                       ${cluster_environment})
    rcs_binding_python(bindings.python.untaken test_untaken.py $<TARGET_FILE:raftcs> 120
                       ${cluster_environment})
  endif()
  if(python AND TARGET sql)
    foreach(part sql sql_transactions sql_lock sql_follow sql_histories sql_asyncio
                 sql_differential sql_commits sql_conformance sql_work)
      rcs_binding_python(bindings.python.${part} test_${part}.py $<TARGET_FILE:raftcs> 120
                         ${cluster_environment})
    endforeach()
    # Frameworks, each where it is installed. Debian's packages are for Debian's Python, which need
    # not be the first in PATH.
    function(rcs_framework_test framework)
      foreach(Python3_EXECUTABLE ${Python3_EXECUTABLE} /usr/bin/python3)
        execute_process(COMMAND ${Python3_EXECUTABLE} -c "import ${framework}, pytest"
                        RESULT_VARIABLE missing OUTPUT_QUIET ERROR_QUIET)
        if(NOT missing)
          rcs_binding_python(bindings.python.sql_${framework} test_sql_${framework}.py
                             $<TARGET_FILE:raftcs> 300 ${cluster_environment})
          return()
        endif()
      endforeach()
      rcs_skip(bindings.python.sql_${framework} "needs ${framework} and pytest")
    endfunction()
    rcs_framework_test(sqlalchemy)
    rcs_framework_test(alembic)
    rcs_framework_test(django)
  endif()
  if(Python3_FOUND)
    rcs_binding_program(bindings_cpp_cluster cpp/cluster_test.cpp raftcs)
    add_test(NAME bindings.cpp.cluster COMMAND Python3::Interpreter ${cluster_program} 3
             $<TARGET_FILE:bindings_cpp_cluster>)
    add_test(NAME bindings.cpp.example COMMAND Python3::Interpreter ${cluster_program} 1
             ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:bindings_cpp_example> -P ${here}/cpp/run_example.cmake)
    rcs_binding_program(bindings_cpp_queue cpp/queue_test.cpp raftcs)
    add_test(NAME bindings.cpp.queue COMMAND Python3::Interpreter ${cluster_program} 1
             $<TARGET_FILE:bindings_cpp_queue>)
    set_tests_properties(bindings.cpp.cluster bindings.cpp.example bindings.cpp.queue PROPERTIES
                         TIMEOUT 600
                         ENVIRONMENT "${cluster_environment}")
  endif()
  if(python)
    add_subdirectory(cases)
    add_subdirectory(packages)
  endif()
endif()
