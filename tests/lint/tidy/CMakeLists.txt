# Checks of the source tree's conventions: see tidy.py.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(mode text headers selftest)
  add_test(NAME tidy_${mode}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py ${mode} ${PROJECT_SOURCE_DIR})
  set_tests_properties(tidy_${mode} PROPERTIES TIMEOUT 900 LABELS tidy COST 150)
endforeach()
set_tests_properties(tidy_headers PROPERTIES PROCESSORS 2 TIMEOUT 1800 ENVIRONMENT "${RAFTCS_HUGE_PAGES}")
