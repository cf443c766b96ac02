# Benchmarks are built with the full tier, and run by scripts/bench.sh.
if(TARGET raftcs AND NOT RAFTCS_SANITIZE)
  add_executable(bench_embedded embedded.cpp)
  target_include_directories(bench_embedded PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(bench_embedded PRIVATE raftcs rcs_flags Threads::Threads)
  set_target_properties(bench_embedded PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  raftcs_add_plugin(bench_tables tables.cpp)
  target_link_libraries(bench_tables PRIVATE rcs_flags)
endif()
