# Benchmarks are built with the full tier, and run by scripts/bench.sh.
if(TARGET raftcs AND NOT RAFTCS_SANITIZE)
  # embedded/embedded.sh links this itself. It is compiled here so that it keeps up with the headers.
  add_library(bench_embedded OBJECT embedded/raftcs_node.cpp)
  target_include_directories(bench_embedded PRIVATE ${PROJECT_SOURCE_DIR}/bindings/cpp)
  target_link_libraries(bench_embedded PRIVATE raftcs rcs_flags)
  raftcs_add_plugin(bench_tables tables.cpp)
  target_link_libraries(bench_tables PRIVATE rcs_flags)

  # Only scripts/bench.sh builds these.
  add_executable(bench_spike EXCLUDE_FROM_ALL spike/load.cpp)
  target_include_directories(bench_spike PRIVATE ${PROJECT_SOURCE_DIR}/bindings/cpp)
  target_link_libraries(bench_spike PRIVATE raftcs rcs_flags Threads::Threads)
  add_executable(bench_indexes EXCLUDE_FROM_ALL indexes/load.cpp)
  target_include_directories(bench_indexes PRIVATE ${PROJECT_SOURCE_DIR}/bindings/cpp)
  target_link_libraries(bench_indexes PRIVATE raftcs rcs_flags Threads::Threads)
  foreach(service NoIndex OneIndex TwoIndexes TwoByHand)
    raftcs_add_plugin(bench_indexes_${service} EXCLUDE_FROM_ALL indexes/plugin.cpp)
    target_compile_definitions(bench_indexes_${service} PRIVATE SERVICE=${service})
    target_link_libraries(bench_indexes_${service} PRIVATE rcs_flags)
    add_dependencies(bench_indexes bench_indexes_${service})
  endforeach()
endif()
