# For programs: libraries, headers, pkg-config files and CMake package. For plugin writers: the
# function raftcs_add_plugin() with its version script.
include(CMakePackageConfigHelpers)
set(RAFTCS_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/raftcs)
set(libraries raftcs)
if(TARGET raftcs_static)
  list(APPEND libraries raftcs_static)
endif()
install(TARGETS ${libraries} EXPORT raftcsTargets
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library NAMELINK_COMPONENT development
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development)
install(DIRECTORY include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development
  FILES_MATCHING PATTERN "*.h" PATTERN "*.hpp")
install(FILES bindings/cpp/raftcs.hpp bindings/cpp/raftcs_kv.hpp bindings/cpp/raftcs_msgpack.hpp
  bindings/cpp/raftcs_queue.hpp bindings/cpp/raftcs_proxy.hpp bindings/cpp/raftcs_test_cluster.hpp
  bindings/cpp/raftcs_harness.hpp bindings/cpp/raftcs_live_query.hpp
  bindings/cpp/raftcs_typed_reply.hpp bindings/cpp/raftcs_table_watch.hpp
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)
include(${CMAKE_CURRENT_LIST_DIR}/RaftcsManual.cmake)
# The Go module, for a `replace` directive. raftcs.pc names the directory as `godir`.
install(DIRECTORY bindings/go DESTINATION share/raftcs COMPONENT development
  FILES_MATCHING PATTERN "*.go" PATTERN go.mod PATTERN "*_test.go" EXCLUDE PATTERN example EXCLUDE)
install(EXPORT raftcsTargets NAMESPACE raftcs:: DESTINATION ${RAFTCS_CMAKE_DIR} COMPONENT development)
configure_package_config_file(cmake/raftcsConfig.cmake.in ${PROJECT_BINARY_DIR}/raftcsConfig.cmake
  INSTALL_DESTINATION ${RAFTCS_CMAKE_DIR} PATH_VARS RAFTCS_PLUGINS_DIR)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/raftcsConfigVersion.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/raftcsConfig.cmake ${PROJECT_BINARY_DIR}/raftcsConfigVersion.cmake
  cmake/RaftcsAddPlugin.cmake cmake/raftcs_plugin.map DESTINATION ${RAFTCS_CMAKE_DIR}
  COMPONENT development)

# The prefix is relative to the file's location, so that an installed tree can be moved.
if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}" OR IS_ABSOLUTE "${CMAKE_INSTALL_INCLUDEDIR}")
  set(RAFTCS_PC_PREFIX ${CMAKE_INSTALL_PREFIX})
  set(RAFTCS_PC_LIBDIR ${CMAKE_INSTALL_FULL_LIBDIR})
  set(RAFTCS_PC_INCLUDEDIR ${CMAKE_INSTALL_FULL_INCLUDEDIR})
else()
  file(RELATIVE_PATH up "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
  string(REGEX REPLACE "/$" "" up "${up}")
  set(RAFTCS_PC_PREFIX "\${pcfiledir}/${up}")
  set(RAFTCS_PC_LIBDIR "\${prefix}/${CMAKE_INSTALL_LIBDIR}")
  set(RAFTCS_PC_INCLUDEDIR "\${prefix}/${CMAKE_INSTALL_INCLUDEDIR}")
endif()
list(TRANSFORM RAFTCS_STATIC_LIBRARIES PREPEND -l REGEX "^[^/]" OUTPUT_VARIABLE RAFTCS_PC_PRIVATE)
list(JOIN RAFTCS_PC_PRIVATE " " RAFTCS_PC_PRIVATE)
foreach(name ${libraries})
  string(REPLACE _ - name ${name})
  configure_file(pkgconfig/${name}.pc.in ${PROJECT_BINARY_DIR}/${name}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
    COMPONENT development)
endforeach()

# The Rust binding, which a project of `raftcs new` uses as a path dependency.
install(DIRECTORY bindings/rust/src bindings/rust/no-serde DESTINATION share/raftcs/rust
  COMPONENT development)
install(FILES bindings/rust/Cargo.toml bindings/rust/build.rs DESTINATION share/raftcs/rust
  COMPONENT development)
