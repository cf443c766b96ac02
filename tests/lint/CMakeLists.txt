# Linters on files newer than the first release: see lint.py.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(kind cpp python shell)
  add_test(NAME lint_${kind}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint.py ${kind} ${PROJECT_SOURCE_DIR})
  set_tests_properties(lint_${kind} PROPERTIES TIMEOUT 3600 LABELS lint COST 200)
endforeach()
set_tests_properties(lint_cpp PROPERTIES PROCESSORS 2 ENVIRONMENT "${RAFTCS_HUGE_PAGES}")
add_test(NAME lint_receipts
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_receipts.py)
set_tests_properties(lint_receipts PROPERTIES LABELS lint)
