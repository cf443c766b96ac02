# Table services in Go. One program holds all services, so that it is linked only once.
if(NOT TARGET bindings_go_cases)
  rcs_skip(tables_go "needs golang-go")
  return()
endif()
set(go_here ${CMAKE_CURRENT_LIST_DIR})
set(go_program ${CMAKE_CURRENT_BINARY_DIR}/go_services)
set(go_cases ${PROJECT_BINARY_DIR}/tests/bindings/cases)
set(go_environment PKG_CONFIG_PATH=${go_cases}/pkgconfig GOCACHE=${go_cases}/go GOPROXY=off
  GOFLAGS=-mod=mod)
file(GLOB_RECURSE go_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/bindings/go/*.go ${go_here}/*.go)
add_custom_command(OUTPUT ${go_program} DEPENDS raftcs ${go_files} VERBATIM
  WORKING_DIRECTORY ${go_here}
  COMMAND ${CMAKE_COMMAND} -E env ${go_environment} ${RAFTCS_GO} build -buildvcs=false
    -o ${go_program} .
  COMMAND ${CMAKE_COMMAND} -E touch ${go_program})
add_custom_target(tables_go ALL DEPENDS ${go_program})
add_dependencies(tables_go typed_go)  # which fills the build cache
foreach(name bank_1 bank_2 values jobs_1 jobs_2 jobs_client ordinary tasks)
  rcs_tables_program(go_${name} "env SERVICE=${name} '${go_program}'")
endforeach()
rcs_tables_language(go)
rcs_tables_test(languages/jobs go)
rcs_tables_test(languages/tasks go)
rcs_tables_test(programs/compiled_programs go)
set_property(TEST tables_jobs_go tables_tasks_go tables_compiled_programs_go
  APPEND PROPERTY LABELS full)

add_test(NAME tables_unit_go WORKING_DIRECTORY ${go_here}
  COMMAND ${RAFTCS_GO} test -count=1 -vet=off .)
list(APPEND go_environment LD_LIBRARY_PATH=$<TARGET_FILE_DIR:raftcs>
  RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR})
set_tests_properties(tables_unit_go PROPERTIES TIMEOUT 600 LABELS full
  ENVIRONMENT "${go_environment}")
