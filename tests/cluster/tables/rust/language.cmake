# Table services in Rust. The programs share the build cache of tests/bindings.
if(NOT TARGET bindings_rust_cases)
  return()
endif()
set(rust_cases ${PROJECT_BINARY_DIR}/tests/bindings/cases)
set(rust_cache ${rust_cases}/rust)
file(GLOB_RECURSE rust_sources CONFIGURE_DEPENDS
  ${PROJECT_SOURCE_DIR}/bindings/rust/src/*.rs ${CMAKE_CURRENT_LIST_DIR}/*.rs)
list(APPEND rust_sources ${PROJECT_SOURCE_DIR}/tests/cluster/tables/idioms.txt)

# rcs_tables_cargo(NAME FOLDER PROGRAM ARGUMENT...): builds a package, and runs it as a test.
function(rcs_tables_cargo name folder program)
  set(stamp ${CMAKE_CURRENT_BINARY_DIR}/${name}.stamp)
  add_custom_command(OUTPUT ${stamp} DEPENDS raftcs ${rust_sources} VERBATIM
    WORKING_DIRECTORY ${folder}
    COMMAND ${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${rust_cases}/pkgconfig
      ${RAFTCS_CARGO} build --quiet --offline ${ARGN}
    COMMAND ${CMAKE_COMMAND} -E touch ${stamp})
  add_custom_target(${name} ALL DEPENDS ${stamp})
  add_test(NAME ${name} COMMAND ${program})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS full ENVIRONMENT
    "LD_LIBRARY_PATH=$<TARGET_FILE_DIR:raftcs>;PATH=${PROJECT_BINARY_DIR}/bin:$ENV{PATH}")
endfunction()

rcs_tables_cargo(tables_rust ${CMAKE_CURRENT_LIST_DIR} ${rust_cache}/release/tables
  --release --locked --target-dir ${rust_cache})
foreach(program bank_1 bank_2 values jobs_1 jobs_2 jobs_client tasks)
  rcs_tables_program(rust_${program} "env PROGRAM=${program} '${rust_cache}/release/tables'")
endforeach()
rcs_tables_language(rust)
rcs_tables_test(languages/jobs rust)
rcs_tables_test(languages/tasks rust)
set_property(TEST tables_jobs_rust tables_tasks_rust APPEND PROPERTY LABELS full)

file(GLOB rust_serde /usr/share/cargo/registry/serde_derive-1*)
file(GLOB rust_logger /usr/share/cargo/registry/env_logger-*)
if(rust_serde AND rust_logger)
  set(rust_serde_cache ${CMAKE_CURRENT_BINARY_DIR}/rust-serde)
  rcs_tables_cargo(serde_rust ${CMAKE_CURRENT_LIST_DIR}/serde ${rust_serde_cache}/debug/with-serde
    --config ${CMAKE_CURRENT_LIST_DIR}/debian-crates.toml --target-dir ${rust_serde_cache})
  rcs_tables_program(rust_ordinary "env PROGRAM=ordinary '${rust_serde_cache}/debug/with-serde'")
  rcs_tables_test(programs/compiled_programs rust)
  set_property(TEST tables_compiled_programs_rust APPEND PROPERTY LABELS full)
else()
  rcs_skip(serde_rust "needs librust-serde-dev, librust-serde-derive-dev and librust-env-logger-dev")
endif()
