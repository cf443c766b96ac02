# rcs_folder(name DEPS ... LINK ...): the static library rcs_<name> of src/<name>.
# Every target gets the same warnings. The scripts make them errors only with the compilers of CI,
# because other compilers, and -O3, give different warnings.
set(RAFTCS_FOLDERS "")
set(RAFTCS_HOT_TARGETS "")
option(RAFTCS_WERROR "Warnings are errors" OFF)
set(RAFTCS_WERROR_FLAG -Wno-error)  # for tests that run a compiler
set(RAFTCS_JAVAC_WARNINGS -Xlint:all)
if(RAFTCS_WERROR)
  set(RAFTCS_WERROR_FLAG -Werror)
  list(APPEND RAFTCS_JAVAC_WARNINGS -Werror)
endif()
add_library(rcs_flags INTERFACE)
target_compile_options(rcs_flags INTERFACE
  -Wall -Wextra -Wpedantic $<$<BOOL:${RAFTCS_WERROR}>:-Werror> -Wshadow
  $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor -Woverloaded-virtual>
  -fno-semantic-interposition)
if(RAFTCS_MUTANTS)
  target_compile_definitions(rcs_flags INTERFACE RAFTCS_MUTANTS)
endif()
if(RAFTCS_SANITIZE)
  # With sanitizers, GCC falsely reports uninitialised reads in variants. The release build keeps
  # the warning.
  target_compile_options(rcs_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  target_compile_options(rcs_flags INTERFACE -fsanitize=${RAFTCS_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(rcs_flags INTERFACE -fsanitize=${RAFTCS_SANITIZE})
endif()

# rcs_precompile(TARGET HEADER...): precompiles third-party headers that take longer to parse than
# the target's own files. Never list raftcs headers, so that each file must include what it uses.
function(rcs_precompile target)
  if(RAFTCS_UNITY)
    return()  # a single batch parses them only once
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    target_compile_options(${target} PRIVATE -fpch-preprocess)
  endif()
  target_precompile_headers(${target} PRIVATE ${ARGN})
endfunction()

# rcs_unity(TARGET): compiles the target in unity batches if RAFTCS_UNITY is on. Each batch parses
# and instantiates the same templates again, so most targets are a single one.
set(RAFTCS_UNITY_FILES 120 CACHE STRING "Sources in one compilation; fewer need less memory")
function(rcs_unity target)
  set_target_properties(${target} PROPERTIES
    UNITY_BUILD ${RAFTCS_UNITY} UNITY_BUILD_BATCH_SIZE ${RAFTCS_UNITY_FILES})
endfunction()

# rcs_fix_batches(TARGET): a source that leaves its batch then changes no other batch. Call it once
# the target has all its sources, because later ones would each be compiled alone.
function(rcs_fix_batches target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  get_target_property(size ${target} UNITY_BUILD_BATCH_SIZE)
  if(NOT size)  # 0 means a single batch
    list(LENGTH sources size)
  endif()
  set(place 0)
  foreach(source ${sources})
    math(EXPR batch "${place} / ${size}")
    math(EXPR place "${place} + 1")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${target}_${batch})
  endforeach()
endfunction()

# rcs_compile_edited_alone(DIRECTORY...): takes these sources out of the unity batches of the targets
# in those directories, so that each further edit compiles one file. scripts/check.sh sets the list.
set(RAFTCS_EDITED "" CACHE STRING "Sources to compile outside their unity batches")
function(rcs_compile_edited_alone)
  foreach(source ${RAFTCS_EDITED})
    set_source_files_properties(${PROJECT_SOURCE_DIR}/${source} DIRECTORY ${ARGN}
      PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  endforeach()
endfunction()

function(rcs_folder name)
  cmake_parse_arguments(ARG "" "" "DEPS;LINK" ${ARGN})
  list(TRANSFORM ARG_DEPS PREPEND rcs_)
  rcs_sources(${name} hot cold)
  set(target rcs_${name})
  set(parts ${target})
  if(cold)
    add_library(${target} STATIC ${cold})
    rcs_cold(${target})
  else()
    add_library(${target} STATIC ${hot})
    list(APPEND RAFTCS_HOT_TARGETS ${target})
  endif()
  # A unity batch has the options of its target. The objects of another target come first in the
  # archive.
  if(hot AND cold)
    add_library(${target}_hot OBJECT ${hot})
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${target}_hot>)
    list(APPEND RAFTCS_HOT_TARGETS ${target}_hot)
    list(APPEND parts ${target}_hot)
  endif()
  foreach(part ${parts})
    rcs_unity(${part})
    rcs_fix_batches(${part})
    target_include_directories(${part}
      PUBLIC ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include)
    target_link_libraries(${part} PRIVATE rcs_flags PUBLIC ${ARG_DEPS} ${ARG_LINK})
  endforeach()
  list(APPEND RAFTCS_FOLDERS ${target})
  return(PROPAGATE RAFTCS_FOLDERS RAFTCS_HOT_TARGETS)
endfunction()

add_compile_definitions(MSGPACK_NO_BOOST)  # msgpack-cxx without its Boost parts
