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
raftcs_add_plugin(typed_wide wide.cpp)
rcs_compile_quickly(typed_wide)
rcs_compile_quickly(typed_seats)
rcs_compile_quickly(typed_checked)
add_executable(typed_driver driver.cpp $<TARGET_OBJECTS:typed_probes>)
target_link_libraries(typed_driver PRIVATE raftcs Threads::Threads)

add_executable(typed_state_cpp state_test.cpp)
target_include_directories(typed_state_cpp PRIVATE ${PROJECT_SOURCE_DIR}/include)
rcs_compile_quickly(typed_state_cpp)
add_test(NAME typed_state_cpp COMMAND typed_state_cpp)

add_executable(typed_headers_cpp headers_test.cpp)
target_include_directories(typed_headers_cpp PRIVATE ${PROJECT_SOURCE_DIR}/include)
rcs_compile_quickly(typed_headers_cpp)
add_test(NAME typed_headers_cpp COMMAND typed_headers_cpp)

function(rcs_typed_test name)  # [LANGUAGE]
  string(JOIN _ test typed ${name} ${ARGN})
  add_test(NAME ${test} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${ARGN})
  # Each instance of a Python service is a process, which starts twice as fast with cached bytecode.
  set_tests_properties(${test} PROPERTIES TIMEOUT 600 COST 100 LABELS process ENVIRONMENT
    "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=;PYTHONPYCACHEPREFIX=${CMAKE_CURRENT_BINARY_DIR}/pycache")
endfunction()
foreach(language cpp python)
  rcs_typed_test(convention ${language})
  rcs_typed_test(cluster ${language})
endforeach()
rcs_typed_test(python)
rcs_typed_test(builds)
rcs_typed_test(large_calls)
rcs_typed_test(codec)
rcs_typed_test(result_codec)
rcs_typed_test(result_codec uncompiled)
set_property(TEST typed_result_codec_uncompiled APPEND PROPERTY ENVIRONMENT RAFTCS_PYTHON_EXTENSION=0)
set_property(TEST typed_result_codec APPEND PROPERTY LABELS full)
# Debian's python3-msgpack is for Debian's Python, which need not be the first in PATH.
function(rcs_codec_extension_test)
  foreach(python ${Python3_EXECUTABLE} /usr/bin/python3)
    execute_process(COMMAND ${python} -c "import msgpack._cmsgpack"
                    RESULT_VARIABLE missing OUTPUT_QUIET ERROR_QUIET)
    if(NOT missing)
      add_test(NAME typed_codec_extension
               COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_codec.py extension)
      set_tests_properties(typed_codec_extension PROPERTIES TIMEOUT 600 ENVIRONMENT
                           RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR})
      # The binding's own C extension would take the place of msgpack's.
      add_test(NAME typed_result_codec_extension
               COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_result_codec.py extension)
      set_tests_properties(typed_result_codec_extension PROPERTIES TIMEOUT 600 LABELS full
        ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_PYTHON_EXTENSION=0")
      return()
    endif()
  endforeach()
  rcs_skip(typed_result_codec_extension "needs Python's msgpack with its C extension")
  rcs_skip(typed_codec_extension "needs Python's msgpack with its C extension")
endfunction()
rcs_codec_extension_test()
if(TARGET raftcs-gateway)
  rcs_typed_test(tools)
  rcs_typed_test(calls)
  if(RAFTCS_INSTALL)
    rcs_typed_test(tutorial)
  endif()
endif()
include(bindings.cmake)
