# The shared test of indexes and live queries in C++. indexes.hpp is a part of tables_harness.
foreach(version 1 2)
  raftcs_add_plugin(cpp_jobs_${version} cpp/jobs.cpp)
  target_compile_definitions(cpp_jobs_${version} PRIVATE JOBS_VERSION=${version})
  rcs_compile_quickly(cpp_jobs_${version})
endforeach()
add_executable(cpp_jobs_client cpp/jobs_client.cpp)
target_compile_definitions(cpp_jobs_client PRIVATE JOBS_VERSION=2)
target_link_libraries(cpp_jobs_client PRIVATE raftcs Threads::Threads)
rcs_compile_quickly(cpp_jobs_client)
rcs_tables_test(languages/jobs cpp)
set_property(TEST tables_jobs_cpp APPEND PROPERTY LABELS full)

# The plugin of test_tasks.py. task_cases.hpp is a part of tables_harness.
raftcs_add_plugin(cpp_tasks cpp/tasks.cpp)
rcs_compile_quickly(cpp_tasks)
rcs_tables_test(languages/tasks cpp)
set_property(TEST tables_tasks_cpp APPEND PROPERTY LABELS full)

rcs_tables_test(cpp/compile_errors)
set_property(TEST tables_compile_errors APPEND PROPERTY ENVIRONMENT CXX=${CMAKE_CXX_COMPILER})
set_property(TEST tables_compile_errors APPEND PROPERTY LABELS full)
