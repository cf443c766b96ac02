# Linters on files newer than the first release: see lint.py.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
set(cpp_options --tidy-changed)  # scripts/release-check.sh checks the other files
foreach(kind cpp python shell)
  add_test(NAME lint_${kind} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
    ${kind} ${PROJECT_SOURCE_DIR} ${${kind}_options})
  set_tests_properties(lint_${kind} PROPERTIES TIMEOUT 3600 LABELS lint COST 200)
endforeach()
set_tests_properties(lint_cpp PROPERTIES PROCESSORS 2 ENVIRONMENT "${RAFTCS_HUGE_PAGES}")
foreach(name changes receipts)
  add_test(NAME lint_${name}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(lint_${name} PROPERTIES LABELS lint)
endforeach()
