# Extracts the examples from the manual and runs them against a real one-node cluster.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(mode check selftest)  # references by code, number or path
  add_test(NAME documents_references_${mode}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/check_references.py ${mode})
  set_tests_properties(documents_references_${mode} PROPERTIES TIMEOUT 600 LABELS documents)
  add_test(NAME documents_installed_${mode}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/check_installed.py ${mode})
  set_tests_properties(documents_installed_${mode} PROPERTIES TIMEOUT 600 LABELS documents)
  add_test(NAME documents_printed_${mode}  # statuses, refusals, metrics, verbs, exit codes
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/print_pages.py ${mode})
  set_tests_properties(documents_printed_${mode} PROPERTIES TIMEOUT 600 LABELS documents)
endforeach()
add_test(NAME documents_installed_links
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_installed_links.py)
set_tests_properties(documents_installed_links PROPERTIES TIMEOUT 600 LABELS documents)
add_test(NAME documents_compile_examples
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/compile_examples.py)
set_tests_properties(documents_compile_examples PROPERTIES TIMEOUT 600 LABELS documents)
find_program(RAFTCS_DOXYGEN doxygen)
if(RAFTCS_DOXYGEN)
  add_test(NAME documents_c_reference
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_c_reference.py)
  set_tests_properties(documents_c_reference PROPERTIES TIMEOUT 600 LABELS documents)
else()
  rcs_skip(documents_c_reference "needs doxygen")
endif()
if(TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv AND NOT RAFTCS_SANITIZE)
  set(pages readme getting_started installation migration recipes plugin_guide python_readme
    embedding c_pages)
  if(TARGET sql)
    list(APPEND pages sql sql_from_python sql_from_c)
  endif()
  if(TARGET raftcs-gateway)
    list(APPEND pages http)
  endif()
  foreach(page ${pages})
    add_test(NAME documents_${page}
      COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/run_examples.py ${page})
    set_tests_properties(documents_${page} PROPERTIES TIMEOUT 600 LABELS documents
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};CC=${CMAKE_C_COMPILER};CXX=${CMAKE_CXX_COMPILER}")
  endforeach()
  # Nine Python processes must start before the deadline of the page's first call.
  set_tests_properties(documents_getting_started PROPERTIES PROCESSORS 3)
  foreach(language node go rust java)  # where tests/bindings found the language's tools
    if(TARGET bindings_${language}_cases)
      add_test(NAME documents_${language}_readme
        COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/run_client_examples.py ${language})
      set_tests_properties(documents_${language}_readme PROPERTIES TIMEOUT 600 LABELS documents
        ENVIRONMENT
        "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_NODE_MODULES=${RAFTCS_NODE_MODULES}")
    else()
      rcs_skip(documents_${language}_readme "needs the tools for ${language}")
    endif()
  endforeach()
  if(TARGET raftcs-gateway)
    add_test(NAME documents_first_year
      COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/first_year.py)
    set_tests_properties(documents_first_year PROPERTIES TIMEOUT 600 LABELS documents
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};CC=${CMAKE_C_COMPILER}")
  endif()
  if(TARGET raftcs-plugin-host)
    add_test(NAME documents_outgrow_a_cluster
      COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/outgrow_a_cluster.py)
    set_tests_properties(documents_outgrow_a_cluster PROPERTIES TIMEOUT 600 LABELS documents
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};CC=${CMAKE_C_COMPILER}")
  endif()
  add_test(NAME documents_native_tasks
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/native_tasks.py)
  set_tests_properties(documents_native_tasks PROPERTIES TIMEOUT 600 LABELS "documents;full"
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};CC=${CMAKE_C_COMPILER};CXX=${CMAKE_CXX_COMPILER}")
  add_test(NAME documents_mirror
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/mirror.py)
  set_tests_properties(documents_mirror PROPERTIES TIMEOUT 600 LABELS "documents;full"
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}")
  add_test(NAME documents_python_page
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/python_page.py)
  set_tests_properties(documents_python_page PROPERTIES TIMEOUT 600 LABELS "documents;full"
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}")
  add_test(NAME documents_table_recipes
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/table_recipes.py)
  set_tests_properties(documents_table_recipes PROPERTIES TIMEOUT 600 LABELS documents
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}")
  add_test(NAME documents_protocol
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/check_protocol.py)
  set_tests_properties(documents_protocol PROPERTIES TIMEOUT 600 LABELS documents
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}")
endif()
