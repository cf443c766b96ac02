# Indexes, live queries, tasks, sessions and common libraries in Python.
rcs_tables_test(python/python_indexes)
rcs_tables_test(python/python_watches)
rcs_tables_test(languages/jobs python)
set_property(TEST tables_jobs_python APPEND PROPERTY LABELS full)
rcs_tables_test(languages/tasks python)
rcs_tables_test(python/python_tasks)
rcs_tables_test(admin/task_operation)
rcs_tables_test(admin/task_recipes)
set_property(TEST tables_tasks_python tables_python_tasks tables_task_operation tables_task_recipes
             APPEND PROPERTY LABELS full)
rcs_tables_test(python/python_sessions)
# Debian's libraries are for Debian's Python, which may not be the first in PATH.
add_test(NAME tables_python_libraries COMMAND sh -c "PATH=/usr/bin:$PATH exec python3 -B \"$0\""
         ${CMAKE_CURRENT_LIST_DIR}/test_python_libraries.py)
set_tests_properties(tables_python_libraries PROPERTIES TIMEOUT 600 COST 100 LABELS process
                     SKIP_RETURN_CODE 77 ENVIRONMENT RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR})
set_property(TEST tables_python_sessions tables_python_libraries APPEND PROPERTY LABELS full)
