# The mutants themselves need a build of their own (scripts/mutants.sh); here only that the table,
# the sources and README.md name the same bugs.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME mutants_table
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py --table)
# Where bugs can be switched in (scripts/test.sh: in the build of the address sanitizer), three of
# them by their direct tests: that they are found, and that run.py does find.
if(RAFTCS_MUTANTS)
  add_test(NAME mutants_smoke
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${PROJECT_BINARY_DIR}
                   --only EL-03,CM-01,PS-02 --no-explore --no-sim)
  set_tests_properties(mutants_smoke PROPERTIES LABELS mutants_smoke TIMEOUT 300)
endif()
