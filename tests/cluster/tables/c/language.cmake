# The programs of test_jobs.py. c.cmake has the tests that also run with sanitizers.
foreach(version 1 2)
  raftcs_add_plugin(c_jobs_${version} ${CMAKE_CURRENT_LIST_DIR}/jobs.c)
  target_compile_definitions(c_jobs_${version} PRIVATE JOBS_VERSION=${version})
endforeach()
add_executable(c_jobs_client ${CMAKE_CURRENT_LIST_DIR}/jobs_client.c)
target_link_libraries(c_jobs_client PRIVATE raftcs)
set_target_properties(c_jobs_1 c_jobs_2 c_jobs_client PROPERTIES C_STANDARD 99 C_EXTENSIONS OFF)
rcs_tables_test(languages/jobs c)
set_property(TEST tables_jobs_c APPEND PROPERTY LABELS full)

# The plugin of test_tasks.py.
raftcs_add_plugin(c_tasks ${CMAKE_CURRENT_LIST_DIR}/tasks.c)
set_target_properties(c_tasks PROPERTIES C_STANDARD 99 C_EXTENSIONS OFF)
rcs_tables_test(languages/tasks c)
set_property(TEST tables_tasks_c APPEND PROPERTY LABELS full)
