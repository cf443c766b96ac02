# Indexes, live queries, tasks, sessions and common libraries in Python.
rcs_tables_test(python/python_indexes)
rcs_tables_test(python/python_constants)
rcs_tables_test(python/python_watches)
rcs_tables_test(python/table_changes)
rcs_tables_test(python/python_breakpoint)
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

# With the C extension built, all other tests use it. These repeat some of them without it.
if(NOT TARGET raftcs_python)
  rcs_skip(tables_python_extension "it needs Python's headers")
  return()
endif()
rcs_tables_test(python/python_extension)
foreach(name rows types indexes)
  set(test tables_python_${name}_without_extension)
  add_test(NAME ${test} COMMAND Python3::Interpreter
           ${CMAKE_CURRENT_LIST_DIR}/test_python_${name}.py)
  get_test_property(tables_python_extension ENVIRONMENT environment)
  set_tests_properties(${test} PROPERTIES TIMEOUT 600
                       ENVIRONMENT "${environment};RAFTCS_PYTHON_EXTENSION=0")
endforeach()

# Python is not sanitized, so it preloads the runtime. It never frees some memory of its own, so
# the test counts references instead of using LeakSanitizer.
execute_process(COMMAND ${CMAKE_C_COMPILER} -print-file-name=libasan.so
                OUTPUT_VARIABLE asan_runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
if(NOT CMAKE_C_COMPILER_ID STREQUAL GNU OR NOT IS_ABSOLUTE "${asan_runtime}")
  rcs_skip(tables_python_extension_asan "it needs gcc and its libasan")
  return()
endif()
rcs_python_extension(tables_python_asan ${CMAKE_CURRENT_BINARY_DIR}/python_asan)
set(sanitizers -fsanitize=address,undefined -fno-sanitize-recover=all)
target_compile_options(tables_python_asan PRIVATE ${sanitizers} -O1 -g1)
target_link_options(tables_python_asan PRIVATE ${sanitizers})
# Without libstdc++ at its start, the runtime cannot pass on the library's exceptions.
add_test(NAME tables_python_extension_asan COMMAND ${CMAKE_COMMAND} -E env ${environment}
         "LD_PRELOAD=${asan_runtime} libstdc++.so.6" ASAN_OPTIONS=detect_leaks=0:malloc_context_size=2
         PYTHONMALLOC=malloc SEEDS=12 ${Python3_EXECUTABLE}
         ${CMAKE_CURRENT_LIST_DIR}/test_python_extension.py $<TARGET_FILE:tables_python_asan>)
set_tests_properties(tables_python_extension_asan PROPERTIES TIMEOUT 600)
rcs_tables_test(languages/session_reads python)
