# Finds the libraries, under any prefix in CMAKE_PREFIX_PATH. The minimums are the oldest tested.
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
# Ask pkg-config each time. CMake 3.25 caches -isystem in another form, which forces a rebuild.
unset(ZMQ_FOUND CACHE)
pkg_check_modules(ZMQ REQUIRED IMPORTED_TARGET libzmq>=4.3)
pkg_check_modules(TOML REQUIRED IMPORTED_TARGET tomlplusplus>=3.3)

# Not by find_package: the package of msgpack-cxx requires Boost, which the client does not need.
find_path(RAFTCS_MSGPACK_INCLUDE msgpack.hpp)
set(msgpack_major "")
if(RAFTCS_MSGPACK_INCLUDE)
  file(STRINGS ${RAFTCS_MSGPACK_INCLUDE}/msgpack/version_master.hpp msgpack_major REGEX _MAJOR)
  string(REGEX MATCH "[0-9]+" msgpack_major "${msgpack_major}")
endif()
if(NOT msgpack_major GREATER_EQUAL 4)
  message(FATAL_ERROR "msgpack-cxx 4 or later was not found. Install it (libmsgpack-cxx-dev), or "
    "add its prefix to CMAKE_PREFIX_PATH.")
endif()
include_directories(SYSTEM ${RAFTCS_MSGPACK_INCLUDE})

# rcs_find_headers(PACKAGE VERSION TARGET): a header-only library of the server or the programs.
# Optional inside another project, which may link only the client.
function(rcs_find_headers package version target)
  set(mode QUIET)
  if(PROJECT_IS_TOP_LEVEL OR RAFTCS_TOOLS)
    set(mode REQUIRED)
  endif()
  if(NOT TARGET ${target})
    find_package(${package} ${version} CONFIG ${mode})
  endif()
  if(TARGET ${target})
    include_directories(SYSTEM $<TARGET_PROPERTY:${target},INTERFACE_INCLUDE_DIRECTORIES>)
  else()
    message(STATUS "raftcs: ${package} ${version} was not found; raftcs::client builds without it")
  endif()
endfunction()
rcs_find_headers(Boost 1.74 Boost::headers)
rcs_find_headers(nlohmann_json 3.11 nlohmann_json::nlohmann_json)
if(RAFTCS_TOOLS)
  rcs_find_headers(CLI11 2.1 CLI11::CLI11)
endif()

# rcs_summarize(PART TARGET REQUIREMENT): one line of the summary that ends the configuration.
function(rcs_summarize part target requirement)
  if(TARGET ${target})
    message(STATUS "raftcs: ${part}: yes")
  else()
    message(STATUS "raftcs: ${part}: no (needs ${requirement})")
  endif()
endfunction()
