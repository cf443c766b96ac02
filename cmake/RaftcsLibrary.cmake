# Builds libraftcs.so from src/capi with its version script, and libraftcs.a with the same contents.
# Also builds a client-only library for projects that compile raftcs themselves.
set(capi_map ${PROJECT_SOURCE_DIR}/src/capi/raftcs.map)
set(raftcs_includes $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/bindings/cpp>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

# The commit id has its own source file, which is rewritten when the commit changes.
set(commit_source ${PROJECT_BINARY_DIR}/version_commit.cpp)
set(git_log "")
find_package(Git QUIET)
if(Git_FOUND)
  execute_process(COMMAND ${GIT_EXECUTABLE} rev-parse --path-format=absolute --git-path logs/HEAD
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE git_log OUTPUT_STRIP_TRAILING_WHITESPACE
    ERROR_QUIET)
endif()
if(NOT EXISTS "${git_log}")
  set(git_log "")
endif()
add_custom_command(OUTPUT ${commit_source}
  COMMAND ${CMAKE_COMMAND} -DGIT=${GIT_EXECUTABLE} -DSOURCE=${PROJECT_SOURCE_DIR}
    -DOUT=${commit_source} -P ${PROJECT_SOURCE_DIR}/cmake/RaftcsCommit.cmake
  DEPENDS ${git_log} ${PROJECT_SOURCE_DIR}/cmake/RaftcsCommit.cmake
  COMMENT "Noting the commit" VERBATIM)
set_source_files_properties(${commit_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# rcs_shared(TARGET): a shared library that exports the names of raftcs.h, and no others.
function(rcs_shared target)
  target_compile_definitions(${target} PRIVATE RAFTCS_BUILDING)
  rcs_unity(${target})
  target_sources(${target} PRIVATE ${commit_source})
  target_include_directories(${target}
    PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include INTERFACE ${raftcs_includes})
  target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:rcs_flags>)
  set_target_properties(${target} PROPERTIES VERSION ${PROJECT_VERSION}
    SOVERSION ${PROJECT_VERSION_MAJOR} LINK_DEPENDS ${capi_map})
  # nodelete: a thread that asks a silent name server (src/sys/resolver.cpp) may outlive a dlclose().
  target_link_options(${target} PRIVATE -Wl,-z,nodelete
    -Wl,--version-script=${capi_map} -Wl,-z,now -Wl,-z,relro -Wl,--exclude-libs,ALL)
  if(NOT RAFTCS_SANITIZE)
    target_link_options(${target} PRIVATE -Wl,-z,defs)
  endif()
endfunction()

# rcs_static(TARGET FROM FOLDER...): combines the contents of the shared library FROM into one
# object in which only the names of raftcs.h are global. A program can then use other versions of
# the same header-only libraries, or names that clash with internal ones. Plugins need no symbol
# from the program that loads them, so nothing has to be exported for them.
# Dependencies are named by path: for -lzmq, Meson would link libzmq.a without its dependencies.
set(RAFTCS_STATIC_LIBRARIES ${ZMQ_LINK_LIBRARIES} ${TOML_LINK_LIBRARIES}
  stdc++ m pthread ${CMAKE_DL_LIBS})
function(rcs_static target from)
  set(object ${PROJECT_BINARY_DIR}/${target}.o)
  set(localize ${PROJECT_SOURCE_DIR}/cmake/RaftcsLocalize.cmake)
  list(TRANSFORM ARGN REPLACE "(.+)" "$<TARGET_FILE:\\1>" OUTPUT_VARIABLE archives)
  list(JOIN RAFTCS_RUNTIME " " runtime)
  set(hot "")  # first, as in rcs_link_hot_first
  if(ARGN)
    list(TRANSFORM RAFTCS_HOT_TARGETS REPLACE "(.+)" "$<TARGET_OBJECTS:\\1>" OUTPUT_VARIABLE hot)
  endif()
  add_custom_command(OUTPUT ${object}
    COMMAND ${CMAKE_CXX_COMPILER} -r -nostdlib -o ${object} $<TARGET_OBJECTS:${from}> ${hot}
      -Wl,--start-group ${archives} -Wl,--end-group
    COMMAND ${CMAKE_COMMAND} -DOBJECT=${object} -DNM=${CMAKE_NM} -DOBJCOPY=${CMAKE_OBJCOPY}
      -DCXX=${CMAKE_CXX_COMPILER} -DAR=${CMAKE_AR} -DRUNTIME=${runtime}
      -DOBJCOPY_FLAGS=$<$<NOT:$<CONFIG:Debug>>:--strip-unneeded> -P ${localize}
    DEPENDS ${from} $<TARGET_OBJECTS:${from}> ${ARGN} ${localize}
    COMMENT "Joining the objects of ${target}" COMMAND_EXPAND_LISTS VERBATIM)
  set_source_files_properties(${object} PROPERTIES EXTERNAL_OBJECT ON GENERATED ON)
  add_library(${target} STATIC ${object})
  # C programs link it too, so the C++ runtime is named here.
  set_target_properties(${target} PROPERTIES LINKER_LANGUAGE C)
  target_include_directories(${target} INTERFACE ${raftcs_includes})
  target_link_libraries(${target} INTERFACE ${RAFTCS_STATIC_LIBRARIES})
endfunction()

# rcs_name(NAME SHARED STATIC): defines raftcs::NAME in a build tree as an installation does.
# BUILD_SHARED_LIBS lets an embedding project choose between the two libraries.
function(rcs_name name shared static)
  if(TARGET ${static} AND DEFINED BUILD_SHARED_LIBS AND NOT BUILD_SHARED_LIBS)
    add_library(raftcs::${name} ALIAS ${static})
  else()
    add_library(raftcs::${name} ALIAS ${shared})
  endif()
endfunction()

file(GLOB capi_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/capi/*.cpp)
target_sources(raftcs PRIVATE ${capi_sources})
rcs_shared(raftcs)
rcs_link_hot_first(raftcs)
target_link_libraries(raftcs PRIVATE $<BUILD_INTERFACE:rcs_replay>)

# The client's sources come from the folders that it shares with the server, without the server-only
# files. They keep the unity groups of rcs_fix_batches: a source has one group for all its targets.
set_property(SOURCE ${capi_sources} PROPERTY UNITY_GROUP capi)
set(client_sources "")
foreach(folder base sys config wire net client kv sql tables capi)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/${folder}/*.cpp)
  list(APPEND client_sources ${sources})
endforeach()
set(server_tables ${client_sources})
list(FILTER server_tables INCLUDE REGEX "/src/tables/[a-z_/]+.cpp$")
list(FILTER server_tables EXCLUDE REGEX
  "/(arguments|definition|description_reader|formats|index_(fields|layout)|keys|large_reply|packed_items|translation|type|value_(access|copy|functions|pool|set|tree)).cpp$")
list(REMOVE_ITEM client_sources ${server_tables})
list(FILTER client_sources EXCLUDE REGEX "/wire/(check|files|offers|peer|program|reads|relay|replica)_codec.cpp$")
list(FILTER client_sources EXCLUDE REGEX
  "/net/(ipc_channel|listener|peer_links|receiving_connections|server_sockets).cpp$")
list(FILTER client_sources EXCLUDE REGEX
  "/capi/(backup.*|check|harness|inspect|plugin|recovery|replay|server|server_.*|worker).cpp$")
add_library(raftcs_client SHARED EXCLUDE_FROM_ALL ${client_sources})
rcs_shared(raftcs_client)
target_compile_definitions(raftcs_client PRIVATE RAFTCS_CLIENT_ALONE)
set_target_properties(raftcs_client PROPERTIES OUTPUT_NAME raftcs-client UNITY_BUILD_MODE GROUP)
target_link_libraries(raftcs_client PRIVATE PkgConfig::ZMQ PkgConfig::TOML Threads::Threads)

if(RAFTCS_STATIC AND NOT RAFTCS_SANITIZE)
  rcs_static(raftcs_static raftcs ${RAFTCS_FOLDERS})
  set_target_properties(raftcs_static PROPERTIES OUTPUT_NAME raftcs)
  add_library(raftcs::raftcs_static ALIAS raftcs_static)
  rcs_static(raftcs_client_static raftcs_client)
  set_target_properties(raftcs_client_static PROPERTIES
    OUTPUT_NAME raftcs-client EXCLUDE_FROM_ALL ON)
endif()
rcs_name(raftcs raftcs raftcs_static)
rcs_name(client raftcs_client raftcs_client_static)
