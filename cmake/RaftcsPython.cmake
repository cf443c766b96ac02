# If Python's headers are installed, builds the Python binding's C extension next to the library.
#
# Makes the target raftcs_python, and the function rcs_python_extension for the tests.
file(GLOB python_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/bindings/python/extension/*.c)
# The npm package lacks the sources, and an ordinary Python cannot load a sanitized extension.
if(NOT python_sources OR RAFTCS_SANITIZE OR CMAKE_CROSSCOMPILING)
  return()
endif()
find_package(Python3 COMPONENTS Interpreter)
set(python_includes "")
# The extension uses the stable ABI, so the headers of any CPython since 3.9 serve all of them.
foreach(python ${Python3_EXECUTABLE} /usr/bin/python3)
  execute_process(OUTPUT_VARIABLE folder OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET
    COMMAND ${python} -c "import sys, sysconfig
if sys.implementation.name == 'cpython' and sys.version_info >= (3, 9) and 't' not in sys.abiflags:
    print(sysconfig.get_path('include'))")
  list(APPEND python_includes ${folder})
endforeach()
find_path(RAFTCS_PYTHON_INCLUDE Python.h PATHS ${python_includes} NO_DEFAULT_PATH)
if(NOT RAFTCS_PYTHON_INCLUDE)
  return()
endif()
# A compiler with its own system root may not find the headers that Python.h includes.
include(CheckIncludeFile)
set(CMAKE_REQUIRED_INCLUDES ${RAFTCS_PYTHON_INCLUDE})
check_include_file(Python.h RAFTCS_PYTHON_COMPILES)
unset(CMAKE_REQUIRED_INCLUDES)
if(NOT RAFTCS_PYTHON_COMPILES)
  return()
endif()

# rcs_python_extension(TARGET DIRECTORY)
function(rcs_python_extension target directory)
  add_library(${target} MODULE ${python_sources})
  target_include_directories(${target} SYSTEM PRIVATE ${RAFTCS_PYTHON_INCLUDE})
  target_link_libraries(${target} PRIVATE rcs_flags)
  set_target_properties(${target} PROPERTIES PREFIX "" OUTPUT_NAME _rows
    SUFFIX .abi3.so.0 LIBRARY_OUTPUT_DIRECTORY ${directory})
endfunction()
rcs_python_extension(raftcs_python ${PROJECT_BINARY_DIR})
