# Table services and clients in plain C. Unlike the other languages, these also run with sanitizers.
set(here ${CMAKE_CURRENT_LIST_DIR})
if(TARGET GTest::gtest_main)
  add_executable(tables_c ${here}/calls_test.cpp ${here}/idioms_test.cpp ${here}/lifetimes_test.cpp
                 ${here}/tasks_test.cpp
                 ${here}/programs_test.cpp ${here}/sequences_test.cpp ${here}/sets_test.cpp
                 ${here}/values_test.cpp ${here}/indexes_test.cpp ${here}/watches_test.cpp
                 ${here}/large_replies_test.cpp ${here}/changes_test.cpp)
  target_link_libraries(tables_c PRIVATE raftcs GTest::gtest_main Threads::Threads)
  target_compile_definitions(tables_c PRIVATE IDIOMS_FILE="${here}/../idioms.txt")
  rcs_unity(tables_c)
  rcs_compile_quickly(tables_c)
  add_test(NAME tables_c COMMAND tables_c)
  set_tests_properties(tables_c PROPERTIES TIMEOUT 600 LABELS tables_c)
endif()
foreach(version 1 2)
  raftcs_add_plugin(tables_c_bank_${version} ${here}/bank.c)
  target_compile_definitions(tables_c_bank_${version} PRIVATE BANK_VERSION=${version})
endforeach()
raftcs_add_plugin(tables_c_values ${here}/values.c)
set_target_properties(tables_c_bank_1 tables_c_bank_2 tables_c_values PROPERTIES
                      C_STANDARD 99 C_EXTENSIONS OFF)

# Python cannot load a sanitized library, so the test's clients come from the release build.
if(RAFTCS_SANITIZE MATCHES address)
  set_target_properties(tables_node PROPERTIES LINKER_LANGUAGE CXX)  # for the sanitizers' runtime
  add_custom_target(tables_c_sanitized DEPENDS tables_c_bank_1 tables_c_bank_2 tables_node
                    raftcs-server raftcs-plugin-host)
  add_test(NAME tables_bank_c COMMAND Python3::Interpreter -B ${here}/../languages/test_bank.py c)
  set_tests_properties(tables_bank_c PROPERTIES TIMEOUT 600 COST 100 LABELS tables_c_sanitized
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}/../release;RAFTCS_SANITIZED_DIR=${PROJECT_BINARY_DIR}")
endif()
