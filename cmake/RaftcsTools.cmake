# The command-line programs. They use only the C API, so they link only libraftcs.so.
# rcs_tool(NAME FOLDER COMPONENT [TARGET]) builds the program in src/FOLDER. The target name raftcs
# belongs to the library, so that program's target is raftcs-cli. Shared code is compiled once.
# If the folder has cold sources, they are the target's, and rcs_FOLDER_hot has the others.
file(GLOB common CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/tools/common/*.cpp)
add_library(rcs_tools_common STATIC ${common})
target_include_directories(rcs_tools_common PUBLIC ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(rcs_tools_common PUBLIC raftcs rcs_flags Threads::Threads)
# spdlog brings fmt. The shared code uses only its headers, so that no program has to load it.
pkg_check_modules(SPDLOG REQUIRED IMPORTED_TARGET spdlog>=1.10)
target_include_directories(rcs_tools_common SYSTEM PRIVATE ${SPDLOG_INCLUDE_DIRS})
target_compile_options(rcs_tools_common PRIVATE ${SPDLOG_CFLAGS_OTHER} -DFMT_HEADER_ONLY)
rcs_unity(rcs_tools_common)
rcs_optimize_less(rcs_tools_common -O1)
# Relative paths let the programs find the library and the plugins under any prefix.
file(RELATIVE_PATH library_from_bin ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
function(rcs_tool name folder component)
  set(target ${name})
  if(ARGC GREATER 3)
    set(target ${ARGV3})
  endif()
  rcs_sources(${folder} hot cold)
  if(cold)
    add_executable(${target} ${cold})
    rcs_cold(${target})
    add_library(rcs_${folder}_hot STATIC ${hot})
    target_link_libraries(rcs_${folder}_hot PRIVATE rcs_tools_common)
    rcs_unity(rcs_${folder}_hot)
    rcs_link_first(${target} rcs_${folder}_hot)
    rcs_link_first(${target} rcs_tools_common)
  else()
    add_executable(${target} ${hot})
    target_link_libraries(${target} PRIVATE rcs_tools_common)
  endif()
  rcs_unity(${target})
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name}
    INSTALL_RPATH "$ORIGIN/${library_from_bin}"
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  if(RAFTCS_INSTALL)
    install(TARGETS ${target} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${component})
  endif()
endfunction()
rcs_tool(raftcs-server daemon/server server)
rcs_cold(raftcs-server)  # its own code only parses options and writes the log
# Memory allocation for the programs that hold state. Without jemalloc they behave the same, but are
# up to a quarter slower. Sanitizers bring their own allocator.
pkg_check_modules(JEMALLOC IMPORTED_TARGET jemalloc)
function(rcs_daemon target)
  if(RAFTCS_SANITIZE OR NOT JEMALLOC_FOUND)
    target_compile_definitions(${target} PRIVATE RAFTCS_WITHOUT_JEMALLOC)
  else()
    target_sources(${target} PRIVATE ${PROJECT_SOURCE_DIR}/src/daemon/process/malloc_conf.cpp
      ${PROJECT_SOURCE_DIR}/src/daemon/process/huge_pages.cpp)
    target_link_libraries(${target} PRIVATE PkgConfig::JEMALLOC)
  endif()
endfunction()
function(rcs_cache_pid target)
  if(NOT RAFTCS_SANITIZE)
    target_sources(${target} PRIVATE ${PROJECT_SOURCE_DIR}/src/daemon/process/cached_pid.cpp)
  endif()
endfunction()
set_source_files_properties(${PROJECT_SOURCE_DIR}/src/daemon/process/cached_pid.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
rcs_daemon(raftcs-server)
rcs_cache_pid(raftcs-server)
target_link_libraries(raftcs-server PRIVATE PkgConfig::SPDLOG)
target_compile_definitions(raftcs-server PRIVATE
  RAFTCS_PLUGINS_FROM_BIN="${library_from_bin}/raftcs/plugins")
rcs_tool(raftcs cli tools raftcs-cli)
pkg_check_modules(LIBEDIT REQUIRED IMPORTED_TARGET libedit)
target_link_libraries(raftcs-cli PRIVATE PkgConfig::LIBEDIT)
rcs_optimize_less(rcs_cli_hot -O1)  # imports and exports mostly wait for servers
# Embeds the project templates of `raftcs new` as ProjectFile initializers.
set(projects ${PROJECT_SOURCE_DIR}/src/cli/develop/projects)
file(GLOB_RECURSE project_files RELATIVE ${projects} CONFIGURE_DEPENDS ${projects}/*.in)
set(project_texts "")
foreach(path ${project_files})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${projects}/${path})
  file(READ ${projects}/${path} text)
  string(REGEX REPLACE "^([^/]+)/(.+)[.]in$" "\"\\1\", \"\\2\"" names ${path})
  string(APPEND project_texts "{${names}, R\"project(${text})project\"},\n")
endforeach()
configure_file(${projects}/../project_files.cpp.in
  ${PROJECT_BINARY_DIR}/raftcs-new/project_files.cpp @ONLY)
target_sources(raftcs-cli PRIVATE ${PROJECT_BINARY_DIR}/raftcs-new/project_files.cpp)
# In one batch, two local names of the queue commands would clash with those of the kv commands.
if(RAFTCS_UNITY)
  set(queue_commands ${PROJECT_SOURCE_DIR}/src/cli/queue/queue.cpp)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/queue_commands.cpp CONTENT [[
#define finish finish_queue_command
#define add_reads add_queue_reads
#include "@queue_commands@"
]])
  set_source_files_properties(${queue_commands} PROPERTIES HEADER_FILE_ONLY ON)
  target_sources(raftcs-cli PRIVATE ${PROJECT_BINARY_DIR}/queue_commands.cpp)
endif()
rcs_precompile(raftcs-cli <CLI/CLI.hpp> <nlohmann/json.hpp>)
# The CLI uses SQLite files if SQLite can be linked, and finds it as the sql plugin does. Otherwise
# it reports that the feature is missing.
find_library(RAFTCS_SQLITE_STATIC libsqlite3.a)
find_path(RAFTCS_SQLITE_INCLUDE sqlite3.h)
if(RAFTCS_SQLITE_STATIC AND RAFTCS_SQLITE_INCLUDE)
  target_include_directories(rcs_cli_hot SYSTEM PUBLIC ${RAFTCS_SQLITE_INCLUDE})
  target_link_libraries(rcs_cli_hot PUBLIC ${RAFTCS_SQLITE_STATIC} ${CMAKE_DL_LIBS} m)
  set(not_compiled ${PROJECT_SOURCE_DIR}/src/cli/sql/without_sqlite.cpp)
else()
  target_compile_definitions(rcs_cli_hot PUBLIC RAFTCS_WITHOUT_SQLITE)
  file(GLOB not_compiled ${PROJECT_SOURCE_DIR}/src/cli/*/sqlite_*.cpp)
endif()
set_source_files_properties(${not_compiled} PROPERTIES HEADER_FILE_ONLY ON)
if(RAFTCS_BENCH OR RAFTCS_TESTS)
  rcs_tool(raftcs-bench tools/raftcs-bench tools)
endif()
rcs_tool(raftcs-plugin-check tools/raftcs-plugin-check development)
rcs_cold(raftcs-plugin-check)
# This file defines libc functions that a hardened build declares inline.
set_source_files_properties(src/tools/raftcs-plugin-check/fake_environment.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -U_FORTIFY_SOURCE)
rcs_tool(raftcs-plugin-host daemon/plugin_host server)
rcs_daemon(raftcs-plugin-host)
# The HTTP gateway needs OpenSSL for token digests and TLS, and is not built without it.
find_package(OpenSSL)
if(OPENSSL_FOUND)
  rcs_tool(raftcs-gateway gateway gateway)
  rcs_daemon(raftcs-gateway)
  rcs_cache_pid(raftcs-gateway)
  set(openapi ${PROJECT_SOURCE_DIR}/docs/use/openapi.yaml)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${openapi})
  file(READ ${openapi} RAFTCS_OPENAPI)
  configure_file(${PROJECT_SOURCE_DIR}/src/gateway/description.cpp.in
    ${PROJECT_BINARY_DIR}/raftcs-gateway/description.cpp @ONLY)
  target_sources(raftcs-gateway PRIVATE ${PROJECT_BINARY_DIR}/raftcs-gateway/description.cpp)
  target_link_libraries(raftcs-gateway PRIVATE OpenSSL::SSL OpenSSL::Crypto PkgConfig::TOML)
  # These sources use no sockets, so the unit tests link them too.
  set(RAFTCS_GATEWAY_VALUES change_stream conditions connection_limiter digest idempotency
    json_values
    kv_requests message origin outcome routing sql_exchange tokens)
  list(TRANSFORM RAFTCS_GATEWAY_VALUES
    REPLACE "(.+)" "${PROJECT_SOURCE_DIR}/src/gateway/\\1.cpp")
  set_source_files_properties(${RAFTCS_GATEWAY_VALUES} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
  rcs_precompile(raftcs-gateway <CLI/CLI.hpp> <nlohmann/json.hpp> <boost/asio.hpp>
    <boost/asio/ssl.hpp> <boost/beast/http.hpp>)
endif()
